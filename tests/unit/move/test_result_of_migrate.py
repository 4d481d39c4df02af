# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The result of ``migrate``: for one guest, with its partners, and for several."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    Blocked,
    TaskFailed,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.batch_result import (
    MigrationOutcome,
    combined_result,
    outcome_of_unmoved,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.overrun import warn_of_overrun
from ansible_collections.pve.mobility.plugins.module_utils.execution.time_limit import TimeLimit
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode
from tests.unit.checks.made import CT, VM
from tests.unit.move.canned import Canned, Said


def row(name, error=None, **result):
    return {
        "name": name,
        **MigrationOutcome(outcome_of_unmoved(VM, "pve2", Mode.ONLINE).result | result, error).as_row(),
    }


@pytest.mark.parametrize(
    ("rows", "changed", "said"),
    [
        ([], False, None),
        ([row("b", Blocked("B.")), row("c", TaskFailed("C."))], False, "2 of 3 guests did not migrate: B."),
        (
            [row("b", Blocked("B.")), row("c", TaskFailed("C."), changed=True)],
            True,
            "2 of 3 guests did not migrate: C.",
        ),
        ([row("b", Blocked("B.")), row("c", TaskFailed("C."), moved=True)], False, "2 of 3 guests have failed: B."),
        (
            [row("b", Blocked("B."), changed=True), row("c", TaskFailed("C.", died=True))],
            True,
            "2 of 3 guests have failed: C.",
        ),
    ],
)
def test_the_message_about_several_guests_names_the_worst_cause(rows, changed, said):
    result = combined_result([row("a"), *rows])
    assert (result["changed"], result.get("msg"), result.get("failed")) == (changed, said, said and True)
    assert result["diff"] == {"before": {"a": "pve1"}, "after": {"a": "pve2"}}


def test_the_row_of_a_failure_has_the_node_and_the_findings_of_its_error():
    error = Blocked("No.", node="pve3", findings=[{"id": "a"}])
    assert MigrationOutcome(error=error).as_row() == {
        "changed": False,
        "moved": False,
        "failed": True,
        "msg": "No.",
        "failure": error.failure(),
        "node": "pve3",
        "findings": [{"id": "a"}],
    }


BLAMED = "104 billing-db is on pve1, but its HA partner has failed. Its."


@pytest.mark.parametrize(
    ("own", "elsewhere", "its", "taken", "said"),
    [
        (None, False, None, True, None),
        (None, False, "Its.", False, BLAMED),
        ("Own.", True, "Its.", True, BLAMED),
        ("Own.", False, "Its.", True, "Own. Its."),
        ("Own.", False, "Its.", False, "Own."),
        ("Own.", False, None, True, "Own."),
    ],
)
def test_a_guest_fails_with_its_unnamed_partner(own, elsewhere, its, taken, said):
    found = replace(outcome_of_unmoved(VM, "pve2", Mode.ONLINE), error=own and TaskFailed(own), is_elsewhere=elsewhere)
    partner = replace(outcome_of_unmoved(CT, "pve2", Mode.RESTART), error=its and TaskFailed(its))
    partner.result["changed"] = taken
    found.add_partner(partner)
    assert (
        found.error and found.error.message,
        found.result["changed"],
        [item["vmid"] for item in found.result["partners"]],
    ) == (said, taken, [200])
    assert found.error is None or found.error.details["partners"] == found.result["partners"]


@pytest.mark.parametrize(
    ("timeout", "limit", "off_s", "said"),
    [
        (0, "", 0, None),
        (120, "", 0, None),
        (60, "", 0, ", but the task only waits 1 min. Raise timeout."),
        (60, "1 MiB/s", 0, " at 1 MiB/s, but the task only waits 1 min. Raise timeout, or that limit."),
        (60, "", 30, ", with a downtime of 30 s. The task waits until the guest runs again."),
    ],
)
def test_work_that_may_outlast_its_task_gets_a_warning(timeout, limit, off_s, said):
    session, report = Canned(), Said()
    warn_of_overrun(session, report, "It", 120, TimeLimit(timeout), limit, off_s=off_s)
    assert (session.written.warnings, report.lines) == (
        ([f"It may take 2 min{said}"], [f"  Warning: It may take 2 min{said}"]) if said else ([], [])
    )
