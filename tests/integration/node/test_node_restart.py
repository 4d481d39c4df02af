# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``node_restart`` restarts empty nodes alone, and by the shell of the node where the account may not."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.restart import restart_node
from tests.helpers.client import Lab
from tests.helpers.harness import inventory_of, play, running_lab
from tests.helpers.inprocess import LabSession
from tests.helpers.lab_host import LabHost

CLUSTER: dict[str, Any] = {
    "nodes": {"pve1": {}, "pve2": {"boot": "10s"}, "pve3": {}},
    "storages": {"ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "1T"}},
    "guests": {
        100: {"node": "pve1", "name": "web", "disk": "ceph:8G"},
        101: {"node": "pve2", "name": "rests", "disk": "ceph:8G", "running": False},
    },
}
PLAY = """
- hosts: localhost
  gather_facts: false
  tasks:
    - pve.mobility.cluster_ready: {checks: [quorum]}
      register: before
    - pve.mobility.node_restart: {node: pve2}
      delegate_to: "{{ through }}"
    - pve.mobility.cluster_ready: {node: pve2, checks: [], booted_after: "{{ before.time }}", timeout: 10m}
"""


def test_a_guest_that_is_running_forbids_it() -> None:
    lab = Lab.from_dict(CLUSTER)
    with pytest.raises(Blocked, match="100 web"):
        restart_node(LabSession(lab), "pve1")
    restart_node(LabSession(lab), "pve2", check=True)
    assert not lab.cluster.nodes["pve2"].shutting_down
    restart_node(LabSession(lab), "pve2")
    assert lab.cluster.nodes["pve2"].shutting_down


@pytest.mark.parametrize("path", ["/vms/100", "/pool/secret"])
@pytest.mark.parametrize("through", ["pve1", "pve2", None])
def test_a_guest_that_the_account_may_not_see_forbids_it(path: str, through: str | None) -> None:
    users = {"ops@pve": {"tokens": {"t": {"privsep": False, "secret": "11111111-2222-4333-8444-555555555555"}}}}
    acl = [
        {"path": "/", "who": "ops@pve", "role": "Administrator"},
        {"path": path, "who": "ops@pve", "role": "NoAccess"},
    ]
    lab = Lab.from_dict(CLUSTER | {"users": users, "acl": acl})
    lab.post("/pools", {"poolid": "secret"})
    lab.put("/pools", {"poolid": "secret", "vms": "100"})
    session, host = LabSession(lab, auth="token:ops@pve!t"), LabHost(lab.cluster, through) if through else None
    assert session.get("/nodes/pve1/qemu") == []
    with pytest.raises(Blocked, match="running on it: 100" if through else f"NoAccess on {path}"):
        restart_node(session, "pve1", host)
    assert not lab.cluster.nodes["pve1"].shutting_down
    if through:
        restart_node(session, "pve3", host)
        assert lab.cluster.nodes["pve3"].shutting_down


@pytest.mark.plain_cluster("names")
def test_an_account_that_may_not_needs_the_shell_of_that_node(tmp_path: Path) -> None:
    (tmp_path / "play.yml").write_text(PLAY, encoding="utf-8")
    with running_lab(CLUSTER, speed=60.0) as lab:
        nodes = inventory_of(lab, tmp_path / "nodes")
        account = {"features": "audit", "secret_file": str(tmp_path / "secret")}
        assert play("pve.mobility.api_access", lab, variables=account, inventory=nodes).code == 0
        own = {"PROXMOX_USER": "mobility@pve", "PROXMOX_TOKEN_ID": "ansible"}
        own["PROXMOX_TOKEN_SECRET"] = (tmp_path / "secret").read_text().strip()
        for through, code in (("pve1", 2), ("pve2", 0)):
            outcome = play(tmp_path / "play.yml", lab, variables={"through": through}, environment=own, inventory=nodes)
            assert outcome.code == code, outcome.text
            assert ("pve1 is the node pve1, not pve2" in outcome) == (through == "pve1"), outcome.text
