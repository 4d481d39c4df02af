# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before a guest is taken from a node that lacks its disks, and before its old disks are set aside."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import TaskFailed
from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import parse_tasks
from ansible_collections.pve.mobility.plugins.module_utils.execution.recovery import ha, misplaced
from ansible_collections.pve.mobility.plugins.module_utils.execution.recovery.old_disks import require_current_disks
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage
from ansible_collections.pve.mobility.plugins.module_utils.planning.recovery.misplaced import (
    Holder,
    Traces,
    choose_holder,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.recovery.plan import RescuePolicy, parse_casualty
from ansible_collections.pve.mobility.plugins.module_utils.planning.recovery.shutdown import PastTask

from .made_datasets import CLEAN, SHARED

GUEST = Guest(100, "qemu", "pve3")
ITEM = parse_casualty(GUEST, "scsi0: tank:vm-100-disk-0\nscsi1: tank:vm-100-disk-1\n")
AHEAD = replace(CLEAN, written=5)
LATER = replace(CLEAN, snapshots=(SHARED, replace(SHARED, name="__replicate_100-0_2000__", guid=3)))
ORIGINAL = Holder(node="pve1", datasets=(AHEAD,))
HELD = replace(CLEAN, snapshots=(SHARED, replace(SHARED, name="mine", guid=2, written=5, held=True)))
OLD_COPY = RescuePolicy(old_copy=frozenset({100}))
REPLICA = Holder(node="pve2", datasets=(CLEAN,), is_target=True)


@pytest.mark.parametrize(
    ("holders", "given", "expected"),
    [
        ([REPLICA, ORIGINAL], {}, "pve1"),
        ([REPLICA, replace(ORIGINAL, datasets=(CLEAN,))], {}, "pve1"),
        ([REPLICA, replace(ORIGINAL, is_target=True)], {}, "pve1"),
        ([replace(REPLICA, datasets=(AHEAD,)), ORIGINAL], {}, "pve1"),
        ([REPLICA, ORIGINAL], {"returned": "pve2"}, "pve1"),
        ([REPLICA], {"returned": "pve2"}, "pve2"),
        ([REPLICA, ORIGINAL], {"offline": ["pve4"]}, "pve1"),
        ([Holder(node="pve1")], {"offline": ["pve4"], "returned": "pve1"}, "pve1"),
        ([Holder(node="pve1")], {"offline": ["pve4"]}, "may be on pve4"),
        ([REPLICA], {"offline": ["pve4"], "returned": "pve2"}, "may be on pve4"),
        ([replace(REPLICA, datasets=(AHEAD,))], {"offline": ["pve4"]}, "may be on pve4"),
        ([], {}, "no node has all its disks"),
        ([Holder(node="pve1"), Holder(node="pve2")], {}, "unknown whether pve1 or pve2"),
        ([Holder(node="pve1"), Holder(node="pve2")], {"policy": RescuePolicy(to=("pve2",))}, "pve2"),
        ([replace(ORIGINAL, locked=("tank",)), REPLICA], {}, "zfs load-key tank"),
        ([REPLICA], {}, "accept_old_copy=100"),
        ([replace(REPLICA, datasets=(replace(AHEAD, left_at=1010),))], {}, "accept_old_copy=100"),
        ([replace(REPLICA, datasets=(LATER, AHEAD))], {}, "accept_old_copy=100"),
        ([ORIGINAL, replace(REPLICA, datasets=(LATER,))], {}, "pve2 only has a copy"),
        ([ORIGINAL, replace(REPLICA, datasets=(LATER,))], {"policy": RescuePolicy(to=("pve1",))}, "pve1 only has a"),
        ([REPLICA], {"policy": OLD_COPY}, "pve2"),
        ([replace(REPLICA, node="pve1"), REPLICA], {"returned": "pve2"}, "pve2"),
        ([replace(REPLICA, datasets=(AHEAD,))], {"offline": ["pve4"], "returned": "pve2"}, "pve2"),
        (
            [replace(REPLICA, datasets=(CLEAN, replace(LATER, snapshots=LATER.snapshots[1:])))],
            {},
            "from different times",
        ),
        ([Holder(node="pve1")], {}, "of unknown age"),
        ([Holder(node="pve1")], {"policy": OLD_COPY}, "pve1"),
        ([Holder(node="pve1")], {"policy": RescuePolicy(to=("pve1",))}, "accept_old_copy=100"),
        ([Holder(node="pve1")], {"returned": "pve1"}, "pve1"),
        ([Holder(node="pve1", ran_at=50)], {"traces": Traces(last_start=50)}, "pve1"),
        ([Holder(node="pve1", ran_at=50)], {"traces": Traces(last_start=51), "returned": "pve1"}, "last started at"),
        ([Holder(node="pve1"), Holder(node="pve2", ran_at=50)], {"traces": Traces(last_start=50)}, "pve2"),
        ([replace(REPLICA, ran_at=50)], {"traces": Traces(last_start=50)}, "only has a copy"),
        ([replace(REPLICA, ran_at=50)], {"traces": Traces(last_start=50), "returned": "pve2"}, "pve2"),
        ([replace(REPLICA, ran_at=50, is_target=False)], {"traces": Traces(last_start=50)}, "pve2"),
        (
            [Holder(node="pve1", datasets=(CLEAN, replace(LATER, snapshots=LATER.snapshots[1:])))],
            {"policy": OLD_COPY},
            "from different times",
        ),
        ([replace(REPLICA, is_target=False)], {}, "only has a copy"),
        ([replace(REPLICA, is_target=False)], {"policy": OLD_COPY}, "pve2"),
        ([REPLICA], {"returned": "pve2", "traces": Traces(replicated=False)}, "only has a copy"),
        ([ORIGINAL], {"traces": Traces(last_start=1000)}, "pve1"),
        ([ORIGINAL], {"traces": Traces(last_start=1001)}, "only has a copy"),
        ([ORIGINAL], {"traces": Traces(replicated=False)}, "only has a copy"),
        ([ORIGINAL], {"traces": Traces(inactive=("pve4",))}, "not active on pve4 (to start"),
        ([], {"traces": Traces(inactive=("pve4",))}, "bring that storage back"),
        ([replace(REPLICA, datasets=(LATER, HELD))], {"policy": OLD_COPY}, "has a hold"),
    ],
)
def test_a_guest_only_goes_to_its_newest_disks_unless_a_copy_is_accepted(holders, given, expected):
    plan = choose_holder(ITEM, holders, **{"returned": "pve3", "offline": [], "policy": RescuePolicy()} | given)
    assert plan.target == expected if " " not in expected and "=" not in expected else expected in plan.problem


def test_an_accepted_original_keeps_the_data_that_it_wrote_after_its_last_copy():
    plan = choose_holder(ITEM, [ORIGINAL], returned="pve3", offline=[], policy=OLD_COPY, traces=Traces(last_start=1001))
    assert (plan.target, plan.snapshot, plan.steps) == ("pve1", None, ())


@pytest.mark.parametrize(
    ("lacking", "present", "inactive", "task", "expected"),
    [
        (2, (), [], "qmstart", ""),
        (2, (), ["tank"], "vzdump", ""),
        (2, (), ["tank"], "qmstart", "it has run there"),
        (1, (CLEAN,), [], "", ""),
        (1, (replace(AHEAD, left_at=1010),), [], "", ""),
        (1, (AHEAD,), [], "", "its other disks"),
        (1, (), [], "", "its other disks"),
        (0, (CLEAN, AHEAD), [], "", "its newest data"),
    ],
)
def test_it_stays_on_a_node_that_may_have_newer_data(lacking, present, inactive, task, expected, monkeypatch):
    monkeypatch.setattr(misplaced, "finished_tasks", lambda *_given: [PastTask(task, "100", 1, 2)])
    finder = Mock(**{"lacking.return_value": ITEM.config.disks[:lacking], "present.return_value": present})
    finder.inactive.return_value, finder.locked.return_value = inactive, ["tank"]
    run = Mock(**{"state.storages": [Storage("tank", "zfspool")]})
    obstacle = misplaced.reason_not_to_move(run, finder, ITEM)
    assert obstacle.startswith(expected) and bool(obstacle) == bool(expected)


@pytest.mark.parametrize(
    ("now", "status", "free"),
    [
        (GUEST, {"status": "stopped"}, True),
        (GUEST, {"status": "stopped", "lock": "suspended"}, True),
        (GUEST, {"status": "stopped", "lock": "migrate"}, False),
        (GUEST, {"status": "running"}, False),
        (replace(GUEST, node="pve2"), {"status": "stopped"}, False),
        (None, {"status": "stopped"}, False),
    ],
)
def test_it_is_only_taken_while_it_is_off_and_unlocked_where_it_was(now, status, free):
    assert (not ha.why_in_use(Mock(**{"session.retry.return_value": status}), GUEST, now)) == free


def test_only_starts_are_cancelled(monkeypatch):
    rows = [
        {"type": "qmigrate", "upid": "A"},
        {"type": "qmstart", "upid": "B"},
        {"type": "qmstart", "upid": "C", "endtime": 5},
    ]
    monkeypatch.setattr(ha, "guest_history", lambda *_given: parse_tasks(rows))
    run = Mock()
    assert "qmigrate" in ha.end_tasks(run, GUEST)
    assert [call.args[1][2] for call in run.shell.run.call_args_list] == ["/nodes/pve3/tasks/B"]


@pytest.mark.parametrize(("items", "lacking", "refusal"), [([ITEM], 1, "lacks scsi0"), ([], 0, "just been moved")])
def test_old_disks_need_successors(items, lacking, refusal):
    run = Mock(unmoved={}, **{"read_configs.return_value": [ITEM]})
    require_current_disks(run, Mock(**{"lacking.return_value": [], "locked.return_value": []}), GUEST, "pve1")
    with pytest.raises(TaskFailed, match="zfs load-key tank"):
        require_current_disks(run, Mock(**{"lacking.return_value": [], "locked.return_value": ["tank"]}), GUEST, "pve1")
    run.read_configs.return_value = items
    with pytest.raises(TaskFailed, match=refusal):
        require_current_disks(run, Mock(**{"lacking.return_value": ITEM.config.disks[:lacking]}), GUEST, "pve1")


@pytest.mark.parametrize(("discard", "kept"), [(frozenset(), True), (frozenset({100}), False)])
def test_newer_data_on_a_copy_is_kept_unless_its_guest_is_named_in_discard(discard, kept):
    holder = replace(REPLICA, datasets=(LATER, AHEAD))
    plan = choose_holder(ITEM, [holder], returned="pve3", offline=[], policy=replace(OLD_COPY, discard=discard))
    assert any(step.keep for step in plan.steps) == kept


def test_a_move_that_check_mode_has_only_planned_counts_as_made():
    run = Mock(unmoved={100: "pve1"})
    require_current_disks(run, Mock(**{"lacking.return_value": ITEM.config.disks}), GUEST, "pve1")
    assert not run.read_configs.called
