# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The command that ``status`` prints resumes work as it was asked for."""

import shlex
from dataclasses import replace
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.move.repeated import (
    as_variables,
    options_to_repeat,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import WorkRecord
from tests.helpers import recovery_case
from tests.helpers.by_token import succeeds
from tests.helpers.ha_rules import places, tasks, together
from tests.helpers.inprocess import Killed
from tests.helpers.wire import scratch
from tests.integration.drain.role_case import BALANCED, CONTAINER, drained, is_in_maintenance, role
from tests.integration.drain.role_case import start as start_drain
from tests.integration.upgrade.steps import job, killed, start  # noqa: F401 - a fixture

PLAIN = {"ha": False}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def kill_when(lab, is_due, run):
    advance = lab.advance

    def wait(seconds):
        advance(seconds)
        if is_due():
            raise Killed

    with mock.patch.object(lab, "advance", wait), pytest.raises(Killed):
        run()


def printed(lab):
    """Return the variables of the command, without those that name the work."""
    (row,) = succeeds(lab, "status_info")["work"]
    variables = dict(word.split("=", 1) for word in shlex.split(row["command"]) if "=" in word)
    return {name: value for name, value in variables.items() if name not in ("node", "take_over")}


def killed_drain(maintenance=None, **options):
    guests = {100: {}, 200: CONTAINER, 101: PLAIN | {"disk": "tank:20G"}}
    lab = start_drain(guests, {"pair": together(["vm:100", "ct:200"])}, datacenter=BALANCED)
    kill_when(lab, lambda: tasks(lab, "qmigrate"), lambda: role(lab, "drained", maintenance, **options))
    return lab


@pytest.mark.parametrize(
    ("options", "variables"),
    [
        ({}, {}),
        ({"parallel": 4, "bwlimit": "0", "stop_timeout": "3m", "accept": ["no-backup"]}, {}),
        ({"maintenance": True}, {"maintenance": "true"}),
        ({"maintenance": False}, {"maintenance": "false"}),
        ({"parallel": 1, "bwlimit": "100M"}, {"parallel": "1", "bwlimit": "102400"}),
        ({"stop_timeout": "10m", "sync_first": False}, {"stop_timeout": "600", "sync_first": "false"}),
        ({"target_storage": {"tank": "nas"}}, {"target_storage": "tank:nas"}),
        ({"pinned": "auto"}, {"pinned": "auto", "drain_node_require_empty": "false"}),
    ],
    ids=str,
)
def test_the_command_of_a_drain_has_its_options(options, variables):
    assert printed(killed_drain(**options)) == variables


def test_the_pasted_command_keeps_the_node_empty():
    lab = killed_drain(maintenance=True, require_empty=True)
    assert printed(lab) == {"maintenance": "true"}
    assert not role(lab, "drained", True, require_empty=True, take_over=True).get("failed")
    lab.advance(600)
    assert is_in_maintenance(lab) and "pve1" not in places(lab).values()
    assert printed(lab) == {"state": "returned"}


def test_a_drain_that_is_resumed_without_the_mode_warns_of_the_balancer():
    lab = killed_drain(maintenance=True)
    assert any("may not stay empty" in text for text in role(lab, "drained", take_over=True)["warnings"])


def test_other_options_refuse_no_run():
    lab = killed_drain(parallel=1, bwlimit="100M")
    lab.advance(600)
    assert role(lab, "drained", parallel=2)["empty"]


def test_the_return_gets_the_limits_of_the_drain_but_not_its_storages():
    lab = drained({100: {}, 101: {}}, options={"parallel": 1, "target_storage": "tank", "maintenance": True})
    assert printed(lab) == {"state": "returned", "parallel": "1"}


def test_a_return_excludes_guests_until_it_has_succeeded():
    lab = drained({100: {}, 101: PLAIN, 102: PLAIN})
    away = len(tasks(lab, "qmigrate"))
    kill_when(lab, lambda: tasks(lab, "qmigrate")[away:], lambda: role(lab, "returned", exclude=["102"]))
    assert printed(lab) == {"state": "returned", "exclude": "102"}
    assert not role(lab, "returned", exclude=["102"], take_over=True).get("failed")
    assert printed(lab) == {"state": "returned"}


@pytest.mark.many_cases
def test_a_canary_stays_a_canary_until_it_is_done(start):  # noqa: F811
    lab = start()
    killed(lab, "restart", max_nodes=1, bwlimit="100M")
    assert printed(lab) == {"max_nodes": "1", "bwlimit": "102400"}
    resumed = job(lab, max_nodes=1, bwlimit="100M", take_over=True).succeed()
    assert resumed.result["journal"]["started"] == ["pve1"] and "pve2" in resumed.result["remaining"]
    assert printed(lab) == {"bwlimit": "102400"}


@pytest.mark.many_cases
def test_the_nodes_that_a_killed_run_has_upgraded_count_against_max_nodes(start):  # noqa: F811
    lab, rebooted = start(), []

    def kill(step, node):
        if step == "restart":
            rebooted.append(node)
        if rebooted[1:]:
            raise Killed

    with pytest.raises(Killed):
        job(lab, before_step=kill, restart_only=True, max_nodes=2, start_until="2030-01-01 09:00").run()
    assert printed(lab) == {"max_nodes": "1", "start_until": "2030-01-01T09:00"}
    assert len(job(lab, max_nodes=1, take_over=True).succeed().result["remaining"]) == 1


def test_a_recovery_keeps_its_choice_of_guests_but_no_consent():
    lab = recovery_case.dead({vmid: recovery_case.vm() for vmid in (100, 101, 102)})
    options = {"exclude": "102", "to": ["pve2"], "parallel": 8, "parallel_target": 4, "restore_redundancy": True}
    kill_when(lab, lambda: tasks(lab, "qmstart"), lambda: recovery_case.recover(lab, accept=["no-room"], **options))
    lab.first_node = "pve2"
    limits = {"parallel": "8", "parallel_target": "4"}
    assert printed(lab) == limits | {"exclude": "102", "to": "pve2", "restore_redundancy": "true"}
    assert any("powered_off" in line for line in succeeds(lab, "status_info")["lines"])
    recovery_case.recover(lab, take_over=True, **options)
    assert printed(lab) == limits | {"state": "returned"}


def test_an_edited_record_gets_no_consent_and_no_shell_code_into_the_command():
    record = WorkRecord("recovery", "pve1")
    edited = replace(record, options={"discard": "all", "exclude": "1;reboot", "guests": "web*"})
    assert as_variables(options_to_repeat(edited)) == ["exclude=EXCLUDE", "'guests=web*'"]
