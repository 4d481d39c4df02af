# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest gets an identity on a new node, and cannot go back to nodes that would forget it."""

from __future__ import annotations

import re
from typing import Any

import pytest

from tests.helpers.client import Lab

CLUSTER: dict[str, Any] = {
    "nodes": {"old": {}, "elder": {}, "new": {"release": "9.3", "qemu": "11.0.0"}, "mid": {"version": "9.2.33"}},
    "guests": {
        100: {"node": "old", "disk": "shared:8G"},
        101: {"node": "new", "disk": "shared:8G", "running": {"machine": "pc-i440fx-11.0+pve0"}},
        200: {"node": "old", "type": "ct", "disk": "shared:4G", "running": False},
        201: {"node": "new", "type": "ct", "disk": "shared:4G", "running": False},
    },
}
REFUSED = (
    "node 'old' runs Proxmox VE 9.2.11, keeping the guest identity requires 9.2.33 or newer - upgrade the node first"
)


@pytest.fixture
def lab() -> Lab:
    return Lab.from_dict(CLUSTER)


def uid(lab: Lab, vmid: int, node: str = "new") -> str | None:
    rows = {row["vmid"]: row for row in lab.get("/cluster/resources", {"type": "vm"}, node=node)}
    found: str | None = rows[vmid].get("uid")
    return found


def migrate(lab: Lab, vmid: int, source: str, target: str, **more: Any) -> tuple[int, str]:
    kind = "qemu" if vmid < 200 else "lxc"
    answer = lab.request("POST", f"/nodes/{source}/{kind}/{vmid}/migrate", {"target": target, **more})
    if answer.status == 200:
        assert lab.wait_task(answer.data) == "OK"
    return answer.status, answer.reason


def test_a_guest_that_arrives_on_a_new_node_cannot_go_back(lab: Lab) -> None:
    assert uid(lab, 100) is None
    assert migrate(lab, 100, "old", "elder", online=1)[0] == 200
    assert uid(lab, 100) is None, "old nodes give none"
    assert migrate(lab, 100, "elder", "mid", online=1)[0] == 200
    own = uid(lab, 100)
    assert own is not None and re.fullmatch(r"[a-z2-7]{20}", own)
    assert uid(lab, 100, node="old") is None, "an old node does not show it"
    assert f"uid={own}" in lab.get("/nodes/mid/qemu/100/config")["meta"]
    assert lab.get("/nodes/mid/qemu/100/status/current")["uid"] == own
    assert migrate(lab, 100, "mid", "old", online=1) == (500, REFUSED)
    lab.post("/nodes/mid/qemu/100/status/stop")
    lab.advance(10)
    assert migrate(lab, 100, "mid", "old") == (500, REFUSED)
    assert migrate(lab, 100, "mid", "new")[0] == 200
    assert uid(lab, 100) == own


def test_containers_too(lab: Lab) -> None:
    assert migrate(lab, 200, "old", "new")[0] == 200
    assert re.fullmatch(r"rtime=\d{13},uid=[a-z2-7]{20}", lab.get("/nodes/new/lxc/200/config")["meta"])
    assert migrate(lab, 200, "new", "old") == (500, REFUSED)


def test_the_precondition_names_old_nodes(lab: Lab) -> None:
    reason = {"guest-identity-unsupported": {"version": "9.2.11", "required-version": "9.2.33"}}
    answer = lab.get("/nodes/new/qemu/101/migrate")
    assert answer["allowed_nodes"] == ["mid"]
    assert answer["not_allowed_nodes"]["old"] == reason
    answer = lab.get("/nodes/new/lxc/201/migrate")
    assert (answer["allowed-nodes"], answer["not-allowed-nodes"]) == (["mid"], {"old": reason, "elder": reason})
    assert "new" in lab.get("/nodes/old/qemu/100/migrate")["allowed_nodes"]


def test_the_lock_is_looked_at_later(lab: Lab) -> None:
    lab.cluster.set_lock(lab.cluster.entry_on(lab.cluster.nodes["new"], "qemu", 101), "backup")
    assert migrate(lab, 101, "new", "old", online=1) == (500, REFUSED)


def test_any_write_gives_an_identity(lab: Lab) -> None:
    """A node that was upgraded has guests without one, until something writes."""
    lab.cluster.nodes["old"].version = "9.3.1"
    assert uid(lab, 100) is None
    assert "elder" in lab.get("/nodes/old/qemu/100/migrate")["allowed_nodes"]
    lab.put("/nodes/old/qemu/100/config", {"description": "a note"})
    own = uid(lab, 100)
    assert own is not None
    lab.put("/nodes/old/qemu/100/config", {"description": "another note"})
    assert uid(lab, 100) == own
    assert "elder" not in lab.get("/nodes/old/qemu/100/migrate")["allowed_nodes"]


def test_meta_is_read_only(lab: Lab) -> None:
    for kind, vmid in (("qemu", 101), ("lxc", 201)):
        path = f"/nodes/new/{kind}/{vmid}/config"
        assert "meta" in lab.request("PUT", path, {"meta": "ctime=1"}).body["errors"]
        assert "read-only" in lab.request("PUT", path, {"delete": "meta"}).body["errors"]["delete"]


def test_ha_cannot_leave_for_an_old_node_but_recovers_there() -> None:
    lab = Lab.from_dict({
        "nodes": {"old": {}, "elder": {}, "new": {"release": "9.3"}},
        "guests": {100: {"node": "new", "disk": "shared:8G", "ha": True, "machine": "pc-i440fx-10.1"}},
    })  # fmt: skip
    own = uid(lab, 100)
    lab.post("/cluster/ha/resources/vm:100/relocate", {"node": "old"}, node="new")
    lab.advance(60)
    entry = lab.cluster.guest(100)
    assert entry is not None and entry.node == "new" and lab.cluster.is_running(entry), "it was not even stopped"
    assert any("keeping the guest identity" in line[3] for line in lab.cluster.ha.journal)

    lab.cluster.power_off(lab.cluster.nodes["new"])
    lab.advance(400)
    entry = lab.cluster.guest(100)
    assert entry is not None and entry.node in {"old", "elder"} and lab.cluster.is_running(entry)
    path = f"/nodes/{entry.node}/qemu/100/config"
    assert own is not None and own in (lab.cluster.fs.read(entry.path) or "")
    assert "meta" not in lab.get(path)
    lab.put(path, {"description": "a note"})
    assert "meta" not in (lab.cluster.fs.read(entry.path) or "")


@pytest.mark.parametrize(("version", "has_them"), [("9.2.11", False), ("9.2.41", True), ("9.3.1", True)])
def test_late_versions_of_9_2_have_four_more_fields(version, has_them):
    lab = Lab.from_dict(
        {
            "nodes": ["pve1", "pve2"],
            "node_defaults": {"release": float(version[:3]), "version": version},
            "datacenter": {"crs": {"ha": "static"}},
            "guests": {100: {"node": "pve1", "ha": True}},
            "ha": {"rules": {"home": {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["pve1"]}}},
        }
    )
    lab.advance(200)
    (service,) = (row for row in lab.get("/cluster/ha/status/current") if row["type"] == "service")
    found = (
        lab.get("/cluster/ha/rules/home").get("affinity"),
        service.get("auto-rebalance"),
        # One of two nodes has all the load.
        lab.get("/cluster/ha/status/manager_status")["manager_status"].get("imbalance"),
        "cluster-id" in lab.get("/cluster/status")[0],
    )
    assert found == (("positive", 1, pytest.approx(1), True) if has_them else (None, None, None, False))
