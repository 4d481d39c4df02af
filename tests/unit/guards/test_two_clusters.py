# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before either copy of a guest that moves between clusters is destroyed."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import parse_tasks
from ansible_collections.pve.mobility.plugins.module_utils.execution.remote import attempt, deletion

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


@pytest.mark.parametrize(("command", "took_over"), [("disk", False), ("resume", True), ("unlock", True)])
def test_the_target_has_only_taken_over_when_its_log_says_so(command, took_over, monkeypatch):
    monkeypatch.setattr(attempt.tasks.TaskLog, "read_on", lambda *_given: [f"received command '{command}'"])
    assert attempt.Reception.took_over(Mock(), None) == took_over
