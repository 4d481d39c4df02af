# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before a replica, an offsite copy, a storage or a pool is given up, and before a guest is shut down."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    Conflict,
    Invalid,
    NodeUnreachable,
)
from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import TaskList
from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.stop import Shutdowns
from ansible_collections.pve.mobility.plugins.module_utils.execution.offsite import restore_guest
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication import decide
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import prepare, shutdown, zfs_storage
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.work import DiskWork
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.planning.offsite import jobs
from ansible_collections.pve.mobility.plugins.module_utils.planning.replication.replica_set import GuestPlan
from ansible_collections.pve.mobility.plugins.module_utils.planning.storage.zfs_storage import StorageOnNode

TO_2, TO_3 = SimpleNamespace(target="pve2"), SimpleNamespace(target="pve3")
OURS = "rep_offsite_2026-01-01_02:00:00"


@pytest.mark.parametrize(
    ("online", "cleanup", "after", "refused"),
    [
        ("pve2 pve3", "full", [], True),
        ("pve2", "full", ["100-1"], True),
        ("pve2 pve3", "full", ["100-1"], False),
        ("pve2 pve3", "keep", [], False),
        ("pve1 pve2", "full", [], False),
        ("pve3", "full", [], False),
    ],
)
def test_the_last_copy_in_reach_stays(online, cleanup, after, refused):
    todo = SimpleNamespace(guest=Guest(100, "qemu", "pve1"), online=online.split().__contains__, removed=[TO_2])
    todo.before, todo.after = {"100-0": TO_2, "100-1": TO_3}, after
    todo.nodes = ["pve1", "pve2", "pve3"]
    todo.objections_to_removal = lambda: GuestPlan.objections_to_removal(todo)
    if refused:
        with pytest.raises(NodeUnreachable, match="last copy in reach"):
            decide.refuse_last_copy(todo, SimpleNamespace(cleanup=cleanup))
    else:
        assert decide.refuse_last_copy(todo, SimpleNamespace(cleanup=cleanup)) is None


@pytest.mark.parametrize(
    ("held", "cause", "harmful"),
    [
        ({OURS: "1"}, None, None),
        ({OURS: "1", "newer": "2"}, "the newest snapshot", False),
        ({OURS: "2"}, "lost its snapshots", False),
        ({"other": "2"}, "could overwrite it", True),
    ],
)
def test_only_a_copy_of_this_disk_is_continued(held, cause, harmful):
    offsite = SimpleNamespace(destination="backup:vault", name="offsite")
    found = jobs._copy_conflict(offsite, SimpleNamespace(key="scsi0"), {OURS: "1"}, "vm-100-disk-0", held)
    assert (found and cause in found.cause, found and found.harmful) == (cause and True, harmful)


@pytest.mark.parametrize(("source", "name", "refused"), [("copy", "a", True), ("copy", "b", False), ("", "a", False)])
def test_a_restore_replaces_no_volume(source, name, refused):
    (kind,) = (value for value in vars(restore_guest).values() if hasattr(value, "require_free_names"))
    work = Mock(**{"target.datasets": {"a": []}, "plan.disks": [SimpleNamespace(source=source, name=name)]})
    if refused:
        with pytest.raises(Conflict, match="may be newer"):
            kind.require_free_names(work)
    else:
        assert kind.require_free_names(work) is None


@pytest.mark.parametrize(
    ("active", "dataset", "unseen"),
    [(True, True, False), (False, True, True), (False, None, True), (False, False, False)],
)
def test_a_storage_that_is_not_active_may_still_be_used(active, dataset, unseen):
    reader, state = Mock(**{"reasons.return_value": {}}), StorageOnNode("pve1", active=active, dataset=dataset)
    assert bool(zfs_storage.unlisted_nodes(reader, SimpleNamespace(id="tank"), [state]).get("pve1")) == unseen


def disk_work(kind="qemu", renamed=True, allow_stop=True):
    step = SimpleNamespace(
        renamed=renamed, task=None, offline=False, disk=SimpleNamespace(volid="old:disk", storage="old", key="scsi0")
    )
    request = SimpleNamespace(storage="new", allow_stop=allow_stop)
    return DiskWork(Guest(100, kind, "pve1"), request, [step])


def test_a_disk_only_gets_an_id_that_lists_it(monkeypatch):
    monkeypatch.setattr(prepare.read, "volumes", lambda *_given: [SimpleNamespace(volid="new:other")])
    with pytest.raises(Conflict, match="does not list"):
        prepare.require_volumes_on_target(None, disk_work())


@pytest.mark.parametrize(
    ("kind", "renamed", "running", "stops"),
    [("qemu", True, True, True), ("lxc", False, True, True), ("qemu", False, True, False), ("lxc", True, False, False)],
)
def test_a_guest_is_only_shut_down_if_that_is_needed_and_allowed(kind, renamed, running, stops, monkeypatch):
    monkeypatch.setattr(shutdown.read, "is_running", lambda *_given: running)
    monkeypatch.setattr(shutdown, "is_start_owed", lambda *_given, unmoved: not unmoved)
    work = disk_work(kind, renamed)
    shutdown.plan_shutdown(None, work, Mock(), TaskList())
    assert (work.steps[0].offline, work.restart) == (stops, False)
    if stops:
        with pytest.raises(Invalid, match="two IDs" if renamed else "running container"):
            shutdown.plan_shutdown(None, disk_work(kind, renamed, allow_stop=False), Mock(), TaskList())


@pytest.mark.parametrize("noted", [True, False])
def test_a_vm_that_is_off_is_only_started_if_a_move_may_have_shut_it_down(noted, monkeypatch):
    monkeypatch.setattr(shutdown.read, "is_running", lambda *_given: False)
    monkeypatch.setattr(shutdown, "is_start_owed", lambda *_given, unmoved: True)
    monkeypatch.setattr(shutdown, "Records", Mock())
    monkeypatch.setattr(shutdown, "has_note", lambda *_given: noted)
    work = disk_work(renamed=False)
    work.steps[0].offline = True
    shutdown.plan_shutdown(None, work, Mock(disks=()), TaskList())
    assert (work.restart, work.steps[0].offline) == (noted, False)


def test_a_vm_that_may_not_be_shut_down_costs_no_request(monkeypatch):
    monkeypatch.setattr(shutdown.read, "is_running", Mock())
    shutdown.plan_shutdown(None, disk_work(renamed=False, allow_stop=False), Mock(), TaskList())
    shutdown.read.is_running.assert_not_called()


def test_no_more_guests_are_shut_down_than_max_down_allows():
    guests = [Guest(vmid, "qemu", "pve1", status="running", tags=("dns",)) for vmid in (100, 101)]
    policy = SimpleNamespace(max_down={"dns": 1}, failing=frozenset())
    work = SimpleNamespace(view=SimpleNamespace(policy=policy, guests=lambda: guests))
    assert [any(Shutdowns.budget_excess(work, guests[:number])) for number in (1, 2)] == [False, True]


@pytest.mark.parametrize(("cleanup", "missing"), [("full", "pve2"), ("keep", None)])
def test_a_copy_is_only_removed_through_its_node(cleanup, missing):
    plan = SimpleNamespace(guest=Guest(100, "qemu", "pve1"), online=["pve1"].__contains__)
    assert GuestPlan.missing_for_removal(plan, TO_2, cleanup) == missing
