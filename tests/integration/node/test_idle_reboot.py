# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node reboots only when no task needs it, and keeps its storages and services."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked
from ansible_collections.pve.mobility.plugins.module_utils.api.session import Session
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.ready import from_options, run
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.restart import require_idle
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabSession
from tests.helpers.upgrade_job import Job, outdated
from tests.helpers.wire import connected, scratch
from tests.integration.running_tasks import begin

NAS = {"type": "nfs", "server": "10.0.0.9", "export": "/a", "content": "images"}


def cluster(nas=NAS):
    guests = {
        100: {"node": "pve1", "name": "web", "memory": "1G", "disk": "nas:1G"},
        101: {"node": "pve1", "name": "archive", "disk": "tank:40G", "running": False},
        102: {"node": "pve2", "name": "files", "disk": "tank:40G", "running": False},
    }
    storages = {"nas": nas, "tank": {"type": "zfspool", "pool": "tank", "size": "1T"}}
    network = {"eno1": {}, "vmbr0": {"ports": "eno1", "address": "10.0.0.1<n>/24"}}
    defaults = {"release": 9.1, "upgrade": 9.2, "network": network | {"eno2": {"address": "10.0.30.1<n>/24"}}}
    nodes = ["pve1", "pve2", "pve3"]
    lab = Lab.from_dict({"node_defaults": defaults, "nodes": nodes, "storages": storages, "guests": guests})
    lab.advance(30)
    return lab


def upgrade(lab, **variables):
    with scratch(), connected(lab):
        return Job(lab, nodes=["pve1"], **variables).run()


def copy_disk(lab):
    upid = lab.post("/nodes/pve1/qemu/101/move_disk", {"disk": "scsi0", "storage": "nas", "bwlimit": 4096})
    return lab.cluster.tasks.find(upid)


def send_vm(lab, target="pve1"):
    return lab.cluster.tasks.find(lab.post("/nodes/pve2/qemu/102/migrate", {"target": target, "bwlimit": 4096}))


def is_idle(lab):
    """Return what ``cluster_ready`` and ``node_restart`` both say of pve1."""
    verdicts = set()
    ready = from_options({"without": ["pve1"], "checks": ["tasks"]})
    for ask in (lambda session: run(session, ready), lambda session: require_idle(session, "pve1")):
        try:
            ask(LabSession(lab))
        except Blocked:
            verdicts.add(False)
        else:
            verdicts.add(True)
    (verdict,) = verdicts
    return verdict


@pytest.mark.parametrize(
    ("task", "idle"),
    [
        (("pve1", "qmrestore", "300"), False),
        (("pve1", "cephcreateosd", "sdb"), False),
        (("pve1", "qmtunnel", "300"), False),
        (("pve1", "of-a-later-release"), False),
        (("pve2", "imgcopy", "", "target node: pve1"), False),
        (("pve2", "vzmigrate", "300", "shutdown CT 300"), False),
        (("pve2", "migrateall"), False),
        (("pve2", "srvrestart", "cluster-osd"), False),
        (("pve1", "vncshell"), True),
        (("pve1", "vncproxy", "100"), True),
        (("pve1", "aptupdate"), True),
        (("pve2", "qmrestore", "300"), True),
        (("pve2", "imgcopy", "", "target node: pve3"), True),
    ],
)
def test_which_tasks_need_a_node(task, idle):
    lab = cluster()
    begin(lab, *task)
    assert is_idle(lab) is idle


@pytest.mark.parametrize(("target", "idle"), [("pve1", False), ("pve3", True)])
def test_a_migration_needs_its_target(target, idle):
    lab = cluster()
    send_vm(lab, target)
    lab.advance(20)
    assert is_idle(lab) is idle


@pytest.mark.parametrize("server", ["pve1.example.org", "10.0.30.11"])
def test_all_tasks_may_need_a_node_that_serves_a_storage(server):
    lab = cluster(NAS | {"server": server})
    begin(lab, "pve2", "qmrestore", "300")
    assert not is_idle(lab)


def test_the_task_of_a_dead_node_needs_nothing():
    lab = cluster()
    begin(lab, "pve2", "migrateall")
    lab.cluster.power_off(lab.cluster.nodes["pve2"])
    lab.advance(30)
    assert is_idle(lab)


@pytest.mark.many_cases
@pytest.mark.parametrize("start", [copy_disk, pytest.param(send_vm, marks=pytest.mark.long)])
@pytest.mark.parametrize("before", ["begin_round", "allow_restarts", "restart"])
def test_an_upgrade_waits_whenever_the_task_begins(start, before):
    lab, tasks = cluster(), []
    done = upgrade(lab, before_step=lambda step, _node: step == before and tasks.append(start(lab)))
    assert not done.error and "pve1" not in outdated(lab)
    assert [task.exitstatus for task in tasks] == ["OK"]


@pytest.mark.many_cases
def test_no_guest_leaves_while_the_upgrade_waits_and_the_loss_can_be_accepted():
    lab = cluster()
    task = copy_disk(lab)
    assert "accept_checks=tasks" in upgrade(lab, backup_timeout="2m", accept_checks=["backups"]).error
    assert task.running and lab.cluster.guest(100).node == "pve1"
    assert not upgrade(lab, accept_checks=["tasks"], record="file").error
    assert task.exitstatus != "OK"


def lose_with_the_update(monkeypatch, name):
    """Return a hook after which the nodes do not list a storage or a service, as if they had lost its package."""
    get = Session.get

    def get_without(session, path, *arguments, **options):
        answer = get(session, path, *arguments, **options)
        if path not in ("/storage", "/nodes/pve1/storage", "/nodes/pve1/services"):
            return answer
        return [row for row in answer if name not in (row.get("storage"), row.get("service"))]

    return lambda step, _node: step == "finish_installation" and monkeypatch.setattr(Session, "get", get_without)


@pytest.mark.parametrize("reboot", ["always", "never"])
@pytest.mark.parametrize("part", ["storages:tank", "services:pvescheduler"])
@pytest.mark.many_cases
def test_a_part_that_is_no_longer_listed_is_lost(monkeypatch, part, reboot):
    lab = cluster()
    hook = lose_with_the_update(monkeypatch, part.partition(":")[2])
    assert f"accept_checks={part}." in upgrade(lab, reboot=reboot, before_step=hook).error
    assert not upgrade(lab, accept_checks=[part]).error


@pytest.mark.parametrize("change", [None, {"disable": 1}, {"nodes": "pve2,pve3"}])
@pytest.mark.many_cases
def test_a_storage_that_an_administrator_takes_away_is_no_loss(change):
    lab = cluster()

    def take_away(step, _node):
        if step == "finish_installation":
            lab.put("/storage/tank", change) if change else lab.delete("/storage/tank")

    assert not upgrade(lab, before_step=take_away).error


def test_a_node_is_not_back_without_a_storage_that_the_others_know(monkeypatch):
    lab, get = cluster(), LabSession.get

    def get_without(session, path, *arguments, **options):
        answer = get(session, path, *arguments, **options)
        return [row for row in answer if row["storage"] != "tank"] if path == "/nodes/pve1/storage" else answer

    monkeypatch.setattr(LabSession, "get", get_without)
    with pytest.raises(Blocked, match="tank is not active on pve1"):
        run(LabSession(lab), from_options({"node": "pve1"}))
    assert run(LabSession(lab), from_options({"node": "pve2"}))["ready"]
