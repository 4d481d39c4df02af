# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before either copy of a guest that moves between clusters is destroyed."""

from functools import partial
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MobilityError
from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import parse_tasks
from ansible_collections.pve.mobility.plugins.module_utils.execution.remote import attempt, deletion, settle
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest

from . import ask, finish

DISK = SimpleNamespace(key="scsi0", volid="tank:vm-100-disk-0", attached=True)
LATER = {"starttime": 20, "upid": "", "status": "OK"}


def scene(monkeypatch, change, module=deletion):
    """A move that has ended well. :param change: by the path of an attribute."""
    it = Mock()
    for copy, node in ((it.old, "pve1"), (it.new, "new1")):
        copy.configure_mock(raw={"vmgenid": "1"}, volumes=[DISK], **{"config.protection": False})
        copy.guest.configure_mock(vmid=100, node=node, type="lxc", status="stopped", lock=None)
        copy.removal.return_value = f"destroy on {node}"
    it.old.guest.lock = "migrate"
    it.source.find.return_value, it.target.find.return_value = it.old, it.new
    it.attempt.configure_mock(switched=True, originals={DISK.volid}, **{"tunnel.id": "100", "log.upid.start": 10})
    it.received.configure_mock(later=(), started=False, running=False, **{"upid.node": "new1", "upid.start": 10})
    it.target.session.get.return_value = [{"node": "new1"}, {"node": "new2", "status": "online"}]
    it.tasks, it.needed = {}, ""
    monkeypatch.setattr(deletion, "reason_to_keep_guest", lambda *_given: it.needed)
    it.configure_mock(**change)
    monkeypatch.setattr(module, "read_reception", lambda *_given: it.received)
    for name in ("deletion", "recognize"):
        monkeypatch.setattr(
            f"{deletion.__package__}.{name}.guest_history",
            lambda _session, _vmid, node: parse_tasks(it.tasks.get(node)),
        )
    return it


@pytest.mark.parametrize(
    ("change", "objection"),
    [
        ({}, ""),
        ({"source.find.return_value": None}, "belongs to another guest"),
        ({"old.belongs_to.return_value": False}, "belongs to another guest"),
        ({"target.find.return_value": None}, "no longer in cluster"),
        ({"new.belongs_to.return_value": False}, "no longer in cluster"),
        ({"old.guest.lock": None}, "unlocked or started"),
        ({"old.guest.status": "running"}, "unlocked or started"),
        ({"new.config.disk.return_value": None}, "has no scsi0"),
        ({"attempt": None}, "no task log"),
        ({"attempt.switched": False}, "no task log"),
        ({"attempt.tunnel": None}, "no task log"),
        ({"attempt.tunnel.id": "101"}, "no task log"),
        ({"attempt.originals": set()}, "has not copied"),
        ({"tasks": {"pve1": [LATER | {"type": "qmstart"}]}}, "was used after"),
        ({"tasks": {"pve1": [LATER | {"type": "qmstart", "starttime": 5}, LATER | {"type": "vzdump"}]}}, ""),
        ({"tasks": {"pve1": [LATER | {"type": "qmstart", "status": "failed", "endtime": 21}]}}, ""),
        ({"needed": "101 uses it"}, "101 uses it"),
        ({"new.raw": {"vmgenid": "2"}}, "another vmgenid"),
        ({"received": None}, "no longer lists"),
        ({"received.later": ("qmrestore",)}, "was replaced"),
        ({"tasks": {"new2": [LATER | {"type": "qmrestore"}]}}, ""),
        ({"new.guest.node": "new2", "tasks": {"new2": [LATER | {"type": "qmrestore"}]}}, "was replaced"),
        ({"received.later": ("qmigrate",), "tasks": {"new2": [LATER | {"type": "qmrestore"}]}}, "was replaced"),
        ({"new.guest.node": "new2", "target.session.get.return_value": [{"node": "new2"}]}, "cannot be read"),
    ],
)
def test_each_objection_keeps_the_source(change, objection, monkeypatch):
    it = scene(monkeypatch, change)
    said = deletion.reason_to_keep_source(it.source, it.target, it.transfer, it.attempt)
    assert objection in said and bool(said) == bool(objection)


def settling(monkeypatch, change):
    """The same as a settlement, whose commands are only noted."""
    it = scene(monkeypatch, {}, settle)
    it.result = SimpleNamespace(problems=[], notes=[], task="UPID", source_copy="kept", current_disks="target")
    for side in (it.source, it.target):
        side.configure_mock(ask=ask, **{"shell_problem.return_value": ""})
    it.target.read_copy.return_value = it.new
    it._undo.side_effect = lambda _old: iter(())
    it.attempt.configure_mock(start_refused=True, snapshot="", volumes={"tank:vm-100-disk-1"})
    for name in ("may_delete", "never_ran"):
        setattr(it, name, partial(getattr(settle.Settlement, name), it))
    it.configure_mock(**change)
    return it


def sent(it):
    return [call.args[2] for call in it._run_or_suggest.call_args_list]


@pytest.mark.parametrize(
    ("change", "objection", "left", "commands"),
    [
        ({}, "", None, ["destroy on pve1 --purge 1"]),
        ({}, "", Guest(100, "lxc", "pve1"), ["destroy on pve1 --purge 1", "pct set 100 --lock migrate"]),
        ({}, "", Guest(100, "lxc", "pve1", lock="migrate"), ["destroy on pve1 --purge 1"]),
        ({}, "it was used", None, []),
        ({"old.config.protection": True}, "", None, []),
    ],
)
def test_the_source_is_only_deleted_without_objection_and_protection(change, objection, left, commands, monkeypatch):
    it = settling(monkeypatch, change | {"source.find.return_value": left and SimpleNamespace(guest=left)})
    monkeypatch.setattr(deletion, "reason_to_keep_source", lambda *_given: objection)
    monkeypatch.setattr(settle.belongings, "forget", lambda *_given: ask(lambda: ([], {})))
    finish(settle.Settlement._delete_source(it, it.old))
    assert (sent(it), bool(it.result.problems)) == (commands, bool(objection))
    assert (it.result.source_copy == "deleted") == (bool(commands) and left is None)


@pytest.mark.parametrize(
    "change",
    [
        {},
        {"new.guest.status": "running"},
        {"new.guest.lock": "migrate"},
        {"new.guest.type": "qemu"},
        {"source.shell_problem.return_value": "no shell"},
        {"target.shell_problem.return_value": "no shell"},
        {"result.task": None},
        {"attempt": None},
        {"attempt.start_refused": False},
        {"received": None},
        {"received.later": ("vzrestore",)},
        {"received.started": True},
    ],
    ids=str,
)
def test_a_copy_is_only_given_up_if_it_has_certainly_never_run(change, monkeypatch):
    it = settling(monkeypatch, change | {"target.find.return_value": None})
    arrival = it.new.guest
    finish(settle.Settlement._return_to_source(it, it.old, arrival))
    assert (sent(it), it._undo.called) == (([], False) if change else (["destroy on new1"], True))
    assert ("`qm unlock 100`" in str(it.result.notes)) == (arrival.type == "qemu")
    assert bool(it.result.notes) == (not change.keys() & {"new.guest.status", "new.guest.lock"})


@pytest.mark.parametrize(
    ("change", "commands", "problem"),
    [
        ({}, ["destroy on new1"], False),
        ({"attempt.snapshot": "tank/a@b"}, ["zfs destroy tank/a@b", "destroy on new1"], False),
        ({"received.running": True}, ["destroy on new1"], False),
        ({"_run_or_suggest.return_value": False}, ["destroy on new1"], True),
        ({"attempt.switched": True}, [], False),
        ({"new.guest.node": "new2"}, [], False),
        ({"new": None, "stub": None}, [], False),
        ({"target.find.return_value": None}, [], False),
        ({"new.guest.lock": None}, [], True),
        ({"target.find.return_value": Mock(**{"guest.lock": "create"})}, [], True),
    ],
)
def test_only_the_untouched_remains_of_this_attempt_are_removed(change, commands, problem, monkeypatch):
    it = settling(monkeypatch, {"attempt.switched": False, "new.guest.lock": "migrate"})
    it.configure_mock(**change)
    it.target.session.get.return_value = []
    finish(settle.Settlement._remove_remains(it, it.attempt, it.received))
    assert (sent(it), bool(it.result.problems), it.target.write.called) == (commands, problem, it.received.running)


def test_only_volumes_that_the_log_names_are_freed(monkeypatch):
    it = settling(monkeypatch, {"attempt.switched": False, "new.guest.lock": "create"})
    it.stub, it.new = it.new, None
    it.target.session.get.return_value = [
        {"storage": "tank", "active": 1, "content": "images"},
        {"storage": "nas", "active": 1, "content": "images", "shared": 1},
        {"storage": "off", "content": "images"},
    ]

    def volumes(_session, _node, storage, _vmid):
        contents = {"vm-100-disk-0": "images", "vm-100-disk-1": "images", "dump": "backup"}
        return [SimpleNamespace(volid=f"{storage}:{name}", content=content) for name, content in contents.items()]

    monkeypatch.setattr(settle.read, "volumes", volumes)
    finish(settle.Settlement._remove_remains(it, it.attempt, it.received))
    assert sent(it) == ["pvesm free tank:vm-100-disk-1 && destroy on new1"]
    assert [note.split()[0] for note in it.result.notes] == ["tank:vm-100-disk-0", "nas:vm-100-disk-1"]


@pytest.mark.parametrize(("command", "took_over"), [("disk", False), ("resume", True), ("unlock", True)])
def test_the_target_has_only_taken_over_when_its_log_says_so(command, took_over, monkeypatch):
    monkeypatch.setattr(attempt.tasks.TaskLog, "read_on", lambda *_given: [f"received command '{command}'"])
    assert attempt.Reception.took_over(Mock(), None) == took_over


@pytest.mark.parametrize(
    ("output", "done"),
    [
        ("could not find any snapshots to destroy; check snapshot names.", True),
        ("cannot open 'existing/vm-100-disk-0': dataset does not exist", True),
        ("cannot destroy snapshot existing/vm-100-disk-0@__migration__: dataset is busy", False),
    ],
)
def test_a_snapshot_only_counts_as_destroyed_if_zfs_says_that_it_is_gone(output, done):
    it = Mock(**{"result.problems": [], "result.commands": []})
    side = Mock(**{"shell_problem.return_value": "", "write.side_effect": MobilityError(output)})
    assert settle.Settlement._run_or_suggest(it, side, "pve1", "zfs destroy existing/…", "to clean up") == done
    assert bool(it.result.commands) != done
