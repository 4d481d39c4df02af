# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What comes before a migration: the update of its replica, the discs that are taken out, and the queue for a link."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.migrate import ChosenGuests, migrate
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest import discs
from ansible_collections.pve.mobility.plugins.module_utils.execution.move import sync
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Policy
from tests.unit.checks.made import VM, job
from tests.unit.move.canned import Canned, Said, raised

ISO = "local:iso/a.iso"


@pytest.mark.parametrize(("rate", "limit"), [(None, ""), (2.5, ", and the rate of 104-2 limits it to 2.5 MB/s")])
def test_a_running_job_is_named_with_its_limit(rate, limit):
    jobs = [job("pve3"), replace(job(), running=True, rate=rate)]
    assert sync.why_replicating("104", jobs) == f"the replication of 104 is running{limit}"


@pytest.mark.parametrize(
    ("status", "ended"),
    [
        ({"last_sync": 5}, False),
        ({"last_sync": 6}, True),
        ({"last_sync": 6, "pid": 7}, False),
        ({"last_sync": 6, "fail_count": 1}, True),
        ({"last_sync": 5, "fail_count": 1, "pid": 7}, False),
    ],
)
def test_a_replica_is_updated_once_a_newer_run_has_ended(status, ended):
    session = Canned(
        {"/nodes/pve1/replication/104-2/status": {"id": "104-2", "guest": 104, "target": "pve2", **status}}
    )
    assert sync.has_synced(session, replace(job(), last_sync=5)) is ended


@pytest.mark.parametrize(
    ("ejected", "is_recorded", "said"),
    [
        ({}, True, []),
        ({"ide2": ISO}, True, ["to be put back when it returns home"]),
        ({"ide2": ISO}, False, ["not put back after the migration"]),
    ],
)
def test_an_ejected_disc_is_printed_with_whether_it_comes_back(ejected, is_recorded, said):
    report = Said()
    discs.report_ejected(report, VM, ejected, is_recorded=is_recorded)
    assert report.lines == [f"  104 billing-db  ejected {ISO} (ide2), {later}" for later in said]


def test_no_disc_to_put_back_needs_no_request():
    session = Canned()
    assert (discs.put_back(session, VM, {}), session.asked) == ({}, [])


@pytest.mark.parametrize(
    ("one", "trim", "wait", "kind"),
    [
        (True, True, False, "invalid"),
        (True, True, True, "not_found"),
        (True, False, False, "not_found"),
        (False, True, False, None),
    ],
)
def test_a_trim_needs_a_migration_that_is_followed(one, trim, wait, kind):
    request = MoveRequest("", ("pve2",), trim=trim)
    error = raised(migrate, Canned(), ChosenGuests(["gone"], one), request, Policy(), Said(), check=True, wait=wait)
    assert (error and error.kind) == kind


def test_the_end_of_a_run_that_was_in_progress_ends_the_wait():
    status = {"id": "104-2", "guest": 104, "target": "pve2", "last_sync": 5}
    session = Canned({"/nodes/pve1/replication/104-2/status": status})
    assert sync.has_synced(session, replace(job(), last_sync=5, running=True))
