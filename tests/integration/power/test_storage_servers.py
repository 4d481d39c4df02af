# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""No work takes a storage from running guests by switching off the node or the guest that serves it."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.planning.access import AccessScope, least_grants
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import check_cluster
from tests.helpers.as_user import call, grant
from tests.helpers.drift_case import run
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected
from tests.integration.checks.audits import snapshot
from tests.integration.drift.apply_case import cluster
from tests.integration.own_folder import _own_folder

pytestmark = pytest.mark.plain_cluster("disks")

__all__ = ["_own_folder"]
NODES = {"address": "10.0.0.1<n>", "release": "9.1", "upgrade": "9.2"}
TIED = {"node": "pve1", "name": "filer", "disk": "tank:2G", "hostpci0": "0000:01:00.0"}
CONTAINER = {
    "node": "pve1",
    "type": "ct",
    "disk": "tank:2G",
    "config": {"net0": "name=eth0,bridge=vmbr0,ip=10.0.0.50/24"},
}
SERVERS = {
    "node": ("10.0.0.11", {}),
    "cloud-init": ("10.0.0.50", {150: TIED | {"cloudinit": "tank", "ipconfig0": "ip=10.0.0.50/24"}}),
    "agent": ("10.0.0.50", {150: TIED | {"agent": 1, "addresses": ["10.0.0.50/24"]}}),
    "name": ("filer.example.org", {150: TIED}),
    "container": ("10.0.0.50", {150: CONTAINER}),
}


MOVES_OF_DISKS = {
    "move_disk": {"guest": 150, "disk": ["rootfs"], "storage": "spare"},
    "drain_storage": {"storage": "tank", "targets": ["spare"]},
}


def served(how, user="pve2", **app):
    server, guests = SERVERS[how]
    nas = {"nas": {"type": "nfs", "server": server, "export": "/vms", "content": "images,rootdir"}}
    nas["spare"] = {"type": "dir", "path": "/spare", "content": "images,rootdir"}
    lab = cluster(guests | {151: {"node": user, "name": "app", "disk": "nas:2G", **app}}, nas, node_defaults=NODES)
    lab.advance(30)
    return lab


def upgrade(lab, **variables):
    with connected(lab):
        return Job(lab, check=True, nodes=["pve1"], **{"pinned": "stop"} | variables).run().error


@pytest.mark.many_cases
@pytest.mark.parametrize("how", SERVERS)
def test_an_upgrade_is_refused_unless_that_is_accepted_or_the_users_are_off(how):
    assert "storage-server" in upgrade(served(how))
    assert not upgrade(served(how), accept=["storage-server"])
    assert not upgrade(served(how, running=False))


@pytest.mark.parametrize("pinned", ["stop", "auto"])
@pytest.mark.parametrize("how", sorted(SERVERS.keys() - {"node"}))
def test_a_drain_does_not_shut_the_server_down(how, pinned):
    lab = served(how)
    result = run(lab, "drain", node="pve1", pinned=pinned)
    assert result["failure"]["kind"] == "blocked" and "151 app" in result["msg"]
    assert not lab.get("/nodes/pve1/tasks")


def test_the_drain_of_a_serving_node_warns():
    result = run(served("node", user="pve1"), "drain", node="pve1")
    assert [row["severity"] for row in result["findings"] if row["id"] == "storage-server"] == ["warn"]


def test_a_server_moves_live_but_not_with_a_restart():
    assert "storage-server" in run(served("container"), "migrate", guest=150, target="pve3")["msg"]
    lab = cluster({150: {"node": "pve1", "name": "filer", "disk": "tank:2G"}, 151: {"node": "pve2", "disk": "nas:2G"}},
                  {"nas": {"type": "nfs", "server": "filer", "export": "/vms"}})  # fmt: skip
    assert run(lab, "migrate", guest=150, target="pve3")["moved"]


@pytest.mark.parametrize("how", SERVERS)
def test_a_guest_cannot_fail_over_if_its_storage_fails_with_its_node(how):
    rows = {node: run(served(how, user=node), "failover_info")["guests"][-1] for node in ("pve1", "pve2")}
    assert (rows["pve1"]["ok"], rows["pve1"]["expected_loss_s"]) == (False, None)
    assert rows["pve2"]["ok"] and any("on nas" in text for text in rows["pve2"]["warnings"])
    failure = check_cluster(snapshot(served(how, user="pve1"))).node_failures[0]
    assert failure.restarts[-1].fate.value == "cannot_start"


def test_the_everyday_token_recognizes_a_server_by_its_agent():
    lab = served("agent")
    rights = [(item.path, right) for item in least_grants(["everyday"], AccessScope(), "") for right in item.privileges]
    assert "storage-server" in call(lab, "drain", {"node": "pve1", "pinned": "stop"}, grant(lab, rights)).result["msg"]


@pytest.mark.parametrize("module", MOVES_OF_DISKS)
@pytest.mark.many_cases
def test_a_server_is_not_shut_down_to_move_its_disks(module):
    def has_moved(lab, **options):
        result = run(lab, module, allow_stop=True, **MOVES_OF_DISKS[module], **options)
        moved = lab.get("/nodes/pve1/lxc/150/config")["rootfs"].startswith("spare:")
        assert moved or ("storage-server" in str(result) and not lab.get("/nodes/pve1/tasks"))
        return moved

    assert not has_moved(served("container"))
    assert has_moved(served("container"), accept=["storage-server"])
    assert has_moved(served("container", running=False))
