# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before a recovery rolls back, renames or destroys a dataset."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import TaskFailed
from ansible_collections.pve.mobility.plugins.module_utils.execution.recovery import old_disks
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.datasets import Dataset, DatasetSnapshot, PoolRoom
from ansible_collections.pve.mobility.plugins.module_utils.planning.recovery.old_disks import plan_old_disk
from ansible_collections.pve.mobility.plugins.module_utils.planning.recovery.rollback import (
    plan_rollback,
    rollback_commands,
)

from . import OK
from .made_datasets import CLEAN, KEPT, NAME, SHARED

A, B = DatasetSnapshot("a", 2, written=5), DatasetSnapshot("b", 3, written=5)
NEWER = Dataset(NAME, (SHARED, A, B), used=100)
GUEST = Guest(100, "qemu", "pve2")


def commands(disk, copy=None, discard=False):
    step = plan_rollback(disk, SHARED.name, {KEPT: copy} if copy else {}, discard=discard)
    return [line.replace(NAME, "DISK").replace(KEPT, "KEPT") for line in rollback_commands([step], 7)]


def test_newer_data_is_copied_and_the_copy_is_verified_before_the_rollback():
    assert commands(replace(NEWER, written=5)) == [
        "zfs snapshot DISK@kept-7",
        "zfs send -Lc DISK@a | zfs receive -u KEPT",
        "zfs send -Lc -I @a DISK@kept-7 | zfs receive -u KEPT",
        "zfs list -H -o name KEPT@kept-7",
        f"zfs rollback -r DISK@{SHARED.name}",
    ]


@pytest.mark.parametrize(("disk", "discard"), [(CLEAN, False), (NEWER, True)])
def test_nothing_is_copied_without_newer_data_or_with_discard(disk, discard):
    assert commands(disk, discard=discard) == [f"zfs rollback -r DISK@{SHARED.name}"]


@pytest.mark.parametrize(
    ("snapshots", "written", "disk_written", "usable"),
    [
        ((A,), 0, 0, True),
        ((A,), 1, 0, False),
        ((A, B), 1, 0, True),
        ((A, B), 1, 1, False),
        ((B,), 0, 0, False),
        ((replace(A, guid=9),), 0, 0, False),
        ((), 0, 0, False),
    ],
)
def test_an_earlier_copy_is_only_continued_if_it_is_of_this_data(snapshots, written, disk_written, usable):
    copy = Dataset(KEPT, snapshots, written=written)
    step = plan_rollback(replace(NEWER, written=disk_written), SHARED.name, {KEPT: copy}, discard=False)
    assert (step.copy is copy) == usable


def test_an_earlier_copy_only_gets_the_rest():
    assert commands(NEWER, Dataset(KEPT, (A,)))[0] == "zfs send -Lc -I @a DISK@b | zfs receive -u KEPT"


@pytest.mark.parametrize(("written", "to", "stuck"), [(0, "a", False), (5, SHARED.name, True)])
def test_a_held_snapshot_is_only_the_goal_if_it_has_the_same_data(written, to, stuck):
    step = plan_rollback(Dataset(NAME, (SHARED, replace(A, written=written, held=True))), SHARED.name, {}, discard=True)
    assert (step.to, "has a hold" in step.obstacle("pve2")) == (to, stuck)


@pytest.mark.parametrize(
    ("old", "live", "discard", "verb"),
    [
        (CLEAN, CLEAN, False, None),
        (NEWER, CLEAN, False, "rename"),
        (NEWER, CLEAN, True, None),
        (NEWER, None, True, "rename"),
        (NEWER, Dataset(NAME), True, "rename"),
        (Dataset(NAME, (SHARED, replace(A, held=True))), CLEAN, True, "rename"),
        (Dataset("tank/vm-100-cloudinit"), None, False, "destroy"),
        (Dataset("tank/vm-100-cloudinit", referenced=2**30), None, False, "rename"),
        (Dataset("tank/vm-100-cloudinit", (replace(A, held=True),)), None, False, "rename"),
    ],
)
def test_an_old_disk_is_only_given_up_if_nothing_is_lost_or_with_discard(old, live, discard, verb):
    plan = plan_old_disk(old, live, discard=discard, now=7)
    assert [command[1] for command in plan.commands] == [verb] * bool(verb)


def node(name, *disks, available=1000, **pool):
    datasets = {"tank": Dataset("tank", available=available, **pool)} | {disk.name: disk for disk in disks}
    return SimpleNamespace(
        node=name,
        unsaved={100},
        datasets=datasets,
        room=PoolRoom(datasets),
        disks_of=lambda _vmid: [disk for disk in disks if not disk.kept_from],
        kept_of=lambda _vmid: [disk for disk in disks if disk.kept_from],
    )


def make_way(old, live=CLEAN, guest=GUEST):
    """Return what was run."""
    run = Mock(check=False, **{"records.now.return_value": 7, "shell.run.return_value": [OK], "result.notes": []})
    run.read_configs.return_value = []
    old_disks.set_old_disks_aside(run, guest, old=old, live=node("pve2", live), discard=False, replicated=True)
    assert run.result.add_disk.call_count == len([disk for disk in old.disks_of(100) if "cloudinit" not in disk.name])
    return [call.args[1][1] for call in run.shell.run.call_args_list]


@pytest.mark.parametrize("moving", [{"lock": "migrate"}, {"hastate": "migrate"}])
def test_no_disk_is_renamed_under_a_guest_that_may_be_arriving(moving):
    with pytest.raises(TaskFailed, match="It is migrating"):
        make_way(node("pve1", NEWER), guest=replace(GUEST, **moving))


def test_a_pool_that_is_not_imported_or_locked_is_not_taken_for_empty():
    without = node("pve1")
    del without.datasets["tank"]
    with pytest.raises(TaskFailed, match="does not have tank"):
        make_way(without)
    with pytest.raises(TaskFailed, match="zfs load-key tank"):
        make_way(node("pve1", locked_by="tank"))


def test_space_is_only_needed_for_what_is_sent_in_full_and_is_then_taken():
    assert make_way(node("pve1", CLEAN, available=0)) == []
    with pytest.raises(TaskFailed, match="lacks"):
        make_way(node("pve1", NEWER, available=99))
    old = node("pve1", NEWER, available=150)
    assert make_way(old) == ["rename"]
    assert old.room.lacking([(NAME, 100)])


def test_the_reservation_of_a_kept_disk_is_ended():
    assert make_way(node("pve1", Dataset(KEPT, reservation=10))) == ["set"]


def test_disks_that_a_live_move_has_left_are_neither_copied_nor_rolled_back():
    left = Dataset(NAME, (SHARED, replace(A, held=True)), written=5, left_at=1010)
    assert commands(left) == commands(left, discard=True) == []
    assert plan_rollback(left, SHARED.name, {}, discard=False).obstacle("pve2") == ""


@pytest.mark.parametrize(("unused", "advised"), [((), False), (("tank/clone",), True)])
def test_only_an_unused_clone_is_offered_for_destruction(unused, advised):
    disk = Dataset(NAME, (SHARED, replace(A, clones=("tank/clone",))))
    obstacle = plan_rollback(disk, SHARED.name, {}, discard=True).obstacle("pve2", unused)
    assert ("zfs destroy -r tank/clone" in obstacle, "may be in use" in obstacle) == (advised, not advised)
