# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before a guest is destroyed, or a node is restarted."""

from functools import partial
from itertools import count
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    Blocked,
    Conflict,
    NotFound,
    PermissionDenied,
    TaskFailed,
)
from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import parse_tasks
from ansible_collections.pve.mobility.plugins.module_utils.execution.failover import drill_steps
from ansible_collections.pve.mobility.plugins.module_utils.execution.imports import existing, importing
from ansible_collections.pve.mobility.plugins.module_utils.execution.node import restart

from . import ask, finish

PATH = "/nodes/pve1/qemu/9000100"
MARKED = {"description": drill_steps.drill_guest_marker(9000100)}
PURGE = (PATH, {"purge": True, "destroy-unreferenced-disks": True})


@pytest.fixture(autouse=True)
def gate(monkeypatch):
    monkeypatch.setattr(drill_steps, "require_vmid_unused", Mock())
    return drill_steps.require_vmid_unused


def test_a_drill_destroys_no_volume_that_another_guest_uses(gate):
    site, gate.side_effect = drill_site(MARKED, {"status": "stopped"}), Conflict("in use")
    with pytest.raises(Conflict):
        finish(drill_steps.Site.remove(site, PATH))
    assert gate.call_args.args[1:] == (9000100, "pve1") and not site.session.delete.called


def drill_site(*answers):
    session = Mock(**{"get.side_effect": [*answers, NotFound("gone")], "clock.monotonic.side_effect": count(step=50)})
    return SimpleNamespace(session=session, ask=ask, task=ask)


@pytest.mark.parametrize(
    ("answers", "stops", "destroys"),
    [
        ([], 0, 0),
        ([{"description": "mine"}], 0, 0),
        ([MARKED, {"status": "stopped"}], 0, 1),
        ([MARKED, {"status": "running"}], 1, 1),
        ([{"lock": "create"}, MARKED, {"status": "stopped"}], 0, 1),
        ([{"lock": "create"}] * 3 + [MARKED], 0, 0),
        ([TaskFailed("locked"), MARKED, {"status": "stopped"}], 0, 1),
    ],
)
def test_a_drill_only_destroys_the_guest_with_its_mark(answers, stops, destroys):
    site = drill_site(*answers)
    assert finish(drill_steps.Site.remove(site, PATH)) == bool(destroys)
    assert site.session.post.call_count == stops
    assert [call.args for call in site.session.delete.call_args_list] == [PURGE] * destroys


def test_a_drill_does_not_try_for_ever():
    with pytest.raises(TaskFailed):
        finish(drill_steps.Site.remove(drill_site(*[TaskFailed("locked")] * 3), PATH))


@pytest.mark.parametrize("used", [True, False])
def test_an_import_is_only_discarded_if_nobody_has_used_it(used, monkeypatch):
    monkeypatch.setattr(importing, "may_be_used", lambda *_given: used)
    (kind,) = (value for value in vars(importing).values() if hasattr(value, "discard_vm"))
    work = Mock(row={"vmid": 100}, path=PATH, **{"cluster.ask": ask, "cluster.task": ask})
    work.remove_vm = partial(kind.remove_vm, work)
    if used:
        with pytest.raises(Conflict, match="may have been used"):
            finish(kind.discard_vm(work, "why", ()))
    else:
        finish(kind.discard_vm(work, "why", ()))
    assert [call.args for call in work.cluster.session.delete.call_args_list] == [(PATH, {"purge": True})] * (not used)


@pytest.mark.parametrize(
    ("lacking", "by_api", "by_shell"), [("", 1, 0), ("node_restart.api", 0, 1), ("node_restart", 0, 0)]
)
def test_a_node_is_not_restarted_by_an_account_that_cannot_see_its_guests(lacking, by_api, by_shell, monkeypatch):
    def require(_rights, uses, _purpose, **_where):
        if lacking in uses:
            raise PermissionDenied(lacking)

    session, instead = Mock(**{"get.return_value": []}), Mock()
    for name, value in {
        "require_privileges": require,
        "fall_back_to_shell": instead,
        "read_rights": Mock(),
        "hidden_guests_path": lambda _: None,
    }.items():
        monkeypatch.setattr(restart, name, value)
    if by_api or by_shell:
        restart.restart_node(session, "pve1")
    else:
        with pytest.raises(PermissionDenied):
            restart.restart_node(session, "pve1")
    assert (session.post.call_count, instead.call_count) == (by_api, by_shell)


@pytest.mark.parametrize("seen_by", ["list", "processes", "permissions"])
def test_each_way_to_see_a_guest_prevents_a_restart(seen_by, monkeypatch):
    rows = [{"vmid": 100, "status": "running" if seen_by == "list" else "stopped"}]
    session, host = Mock(**{"get.return_value": rows}), Mock(**{"run_on.return_value": [None]})
    monkeypatch.setattr(restart, "read_rights", Mock())
    monkeypatch.setattr(restart, "require_privileges", Mock())
    monkeypatch.setattr(restart, "usable_host", lambda *_given: host if seen_by == "processes" else None)
    monkeypatch.setattr(restart, "running_guests", lambda *_given: {101})
    monkeypatch.setattr(restart, "read_resources", lambda _session: Mock(guests=()))
    monkeypatch.setattr(restart, "hidden_guests_path", lambda _session: "/vms/102" * (seen_by == "permissions"))
    with pytest.raises(Blocked, match={"list": "100", "processes": "101", "permissions": "102"}[seen_by]):
        restart.restart_node(session, "pve1", host)
    assert not session.post.called


CREATED, STARTED = {"type": "qmcreate", "starttime": 20}, {"type": "qmstart", "starttime": 30}


@pytest.mark.parametrize(
    ("keys", "tasks", "used"),
    [
        ([], [], False),
        (["scsi0"], [CREATED], False),
        (["scsi0"], [CREATED, STARTED | {"starttime": 10}], False),
        (["scsi0"], [CREATED, STARTED], True),
        (["scsi0"], [], True),
        (["scsi0", "scsi1"], [CREATED], True),
        (["scsi0", "unused0"], [CREATED], True),
    ],
)
def test_an_import_may_be_used_if_it_has_run_or_got_another_disk(keys, tasks, used, monkeypatch):
    monkeypatch.setattr(existing, "guest_history", lambda *_given: parse_tasks(row | {"upid": ""} for row in tasks))
    session = Mock(**{"get.return_value": dict.fromkeys(keys, "tank:vm-100-disk-0,size=1G")})
    monkeypatch.setattr(existing, "reason_to_keep_guest", lambda *_given: "")
    assert existing.may_be_used(session, "pve1", 100, ["scsi0"]) == used
    monkeypatch.setattr(existing, "reason_to_keep_guest", lambda *_given: "101 uses it")
    assert existing.may_be_used(session, "pve1", 100, ["scsi0"]) == bool(keys)
