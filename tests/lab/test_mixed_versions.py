# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Proxmox VE 9.3 beside 9.2: new parameters and options, and what an older node makes of them."""

from __future__ import annotations

from typing import Any

import pytest

from tests.helpers.client import Answer, Lab

POLICY = "the datacenter token policy"


@pytest.fixture
def lab() -> Lab:
    return Lab.from_dict({
        "nodes": {"old": {}, "new": {"release": "9.3"}, "new2": {"release": "9.3"}},
        "users": {"reader@pve": {"password": "x"}, "helper@pve": {"password": "x"}},
        "roles": {"Reader": ["Sys.Audit"], "Helper": ["User.Modify"]},
        "acl": [{"path": "/", "who": "reader@pve", "role": "Reader"},
                {"path": "/access/groups", "who": "helper@pve", "role": "Helper"}],
        "guests": {
            100: {"node": "new", "disk": "shared:8G", "ha": True},
            101: {"node": "old", "disk": "local-zfs:8G"},
            102: {"node": "new", "disk": "local-zfs:8G"},
            200: {"node": "new", "type": "ct", "disk": "shared:4G", "ha": True},
        },
    })  # fmt: skip


def token(lab: Lab, name: str, node: str = "new", user: str = "reader@pve", **more: Any) -> Answer:
    return lab.request("POST", f"/access/users/{user}/token/{name}", more, node=node)


def test_old_nodes_do_not_know_new_parameters(lab: Lab) -> None:
    for path, params in (
        ("/nodes/old/qemu/101/migrate", {"target": "new", "skip-config-check": 1}),
        ("/cluster/ha/resources/vm:100/migrate", {"node": "new2", "skip-config-check": 1}),
        ("/cluster/replication", {"id": "101-0", "type": "local", "target": "new", "skip-freeze-fs": 1}),
    ):
        answer = lab.request("POST", path, params, node="old")
        assert (answer.status, len(answer.body["errors"])) == (400, 1), path
    assert lab.request("PUT", "/cluster/options", {"token-policy": "require-expiry=1"}, node="old").status == 400
    assert lab.request("PUT", "/cluster/options", {"next-id": "lower=200,unique=1"}, node="old").status == 400


def test_ha_migrates_with_new_parameters(lab: Lab) -> None:
    path = "/cluster/ha/resources/{}/migrate"
    given = {"node": "new2", "skip-config-check": 1, "with-conntrack-state": 1}
    lab.post(path.format("vm:100"), given, node="new")
    assert "with-conntrack-state" in lab.request("POST", path.format("ct:200"), given, node="new").body["errors"]
    lab.advance(60)
    (task,) = (task for task in lab.cluster.tasks.of_node("new") if task.type == "qmigrate")
    assert any("conntrack state entries" in line for line in task.lines)


def test_updates_can_be_read_with_less(lab: Lab) -> None:
    who = {"auth": "ticket:reader@pve"}
    assert lab.request("GET", "/nodes/new/apt/update", node="new", **who).status == 200
    assert lab.request("GET", "/nodes/new/apt/update", node="old", **who).status == 403, "whoever is asked decides"
    assert lab.request("GET", "/nodes/old/apt/update", node="new", **who).status == 403


def test_an_old_node_loses_new_options_when_it_writes(lab: Lab) -> None:
    new = {"token-policy": "require-expiry=1", "next-id": "lower=200,upper=300,unique=1,enforce=1"}
    lab.put("/cluster/options", new, node="new")
    seen = lab.get("/cluster/options", node="new")
    assert seen["token-policy"] == {"require-expiry": 1} and seen["next-id"]["unique"] == 1
    assert not new.keys() & lab.get("/cluster/options", node="old").keys()
    assert lab.get("/cluster/nextid", node="old") == "103"
    assert lab.get("/cluster/nextid", node="new") == "201"
    lab.put("/cluster/options", {"keyboard": "de"}, node="old")
    assert not new.keys() & lab.get("/cluster/options", node="new").keys()


def test_an_old_node_loses_new_options_of_replication_jobs(lab: Lab) -> None:
    lab.post(
        "/cluster/replication", {"id": "102-0", "type": "local", "target": "new2", "skip-freeze-fs": 1}, node="new"
    )
    lab.put("/cluster/replication/102-0", {"rate": 10}, node="new")
    assert lab.get("/cluster/replication/102-0", node="new")["skip-freeze-fs"] == 1
    assert "skip-freeze-fs" not in lab.get("/cluster/replication/102-0", node="old")
    lab.post("/cluster/replication", {"id": "101-0", "type": "local", "target": "new"}, node="old")
    assert "skip-freeze-fs" not in lab.get("/cluster/replication/102-0", node="new")


def test_numbers_of_guests_are_enforced(lab: Lab) -> None:
    lab.put("/cluster/options", {"next-id": "lower=300,upper=400,unique=1,enforce=1"}, node="new")

    def create(vmid: int) -> Answer:
        return lab.request("POST", "/nodes/new/qemu", {"vmid": vmid, "memory": 512}, node="new")

    assert create(500).status == 500
    assert lab.wait_task(create(300).data) == "OK"
    assert lab.wait_task(lab.delete("/nodes/new/qemu/300", node="new")) == "OK"
    assert create(300).reason.endswith("guest ID 300 was used before")
    assert lab.get("/cluster/nextid", node="new") == "301"


def test_tokens_against_the_policy_are_refused(lab: Lab) -> None:
    failed = "generating token failed: error with cfs lock 'file-user_cfg':"
    now = int(lab.cluster.engine.now)
    lab.put("/cluster/options", {"token-policy": "max-lifetime=3600,require-privilege-separation=1"}, node="new")
    assert token(lab, "t1").reason == f"{failed} {POLICY} requires an expiration date"
    assert token(lab, "t1", expire=now + 9999).reason == (
        f"{failed} the expiration date exceeds the maximum token lifetime of 3600 seconds set by {POLICY}"
    )
    assert "privilege separation" in token(lab, "t1", expire=now + 99, privsep=0).reason
    assert token(lab, "t1", expire=now + 99).status == 200
    assert token(lab, "t2", node="old").status == 200, "an old node does not know the policy"
    path = "/access/users/reader@pve/token/t1"
    assert lab.request("PUT", path, {"comment": "still fine"}, node="new").status == 200
    assert lab.request("PUT", path, {"expire": 0}, node="new").status == 500

    lab.put("/cluster/options", {"token-policy": "max-lifetime=3600,default-to-max-lifetime=1"}, node="new")
    assert token(lab, "t3").status == 200
    assert lab.get("/access/users/reader@pve/token/t3")["expire"] >= now + 3600

    lab.put("/cluster/options", {"token-policy": "disallow-expiry-extension=1,allow-extension-on-regenerate=1"},
            node="new")  # fmt: skip
    assert lab.request("PUT", path, {"expire": now + 999}, node="new").status == 500
    assert lab.request("PUT", path, {"expire": now + 999, "regenerate": 1}, node="new").status == 200


def test_tokens_of_others_need_more(lab: Lab) -> None:
    path, who = "/access/users/reader@pve/token/x1", {"auth": "ticket:helper@pve"}
    assert lab.request("POST", path, {"privsep": 0}, node="new", **who).status == 403
    assert lab.request("POST", path, node="new", **who).status == 200
    assert lab.request("PUT", path, {"regenerate": 1}, node="new", **who).status == 403
    assert lab.request("PUT", path, {"regenerate": 1}, node="old", **who).status == 200


def test_ha_refuses_nodes_that_affinity_does_not_want() -> None:
    lab = Lab.from_dict({
        "node_defaults": {"release": "9.3"},
        "nodes": ["n1", "n2", "n3", "n4"],
        "guests": {100: {"node": "n1", "disk": "shared:8G", "ha": True}},
        "ha": {"rules": {"home": {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["n1:2", "n2:2", "n3"],
                                  "strict": True}}},
    })  # fmt: skip
    assert [row["affinity"] for row in lab.get("/cluster/ha/rules")] == ["positive"]
    cause = [{"sid": "vm:100", "cause": "node-affinity"}]
    path = "/cluster/ha/resources/vm:100/migrate"
    refused = lab.get("/nodes/n1/qemu/100/migrate")["not_allowed_nodes"]
    assert [refused[node].get("blocking-ha-resources") for node in ("n2", "n3", "n4")] == [None, cause, cause]
    for node in ("n3", "n4"):
        assert lab.post(path, {"node": node})["blocking-resources"] == cause
    lab.advance(60)
    guest = lab.cluster.guest(100)
    assert guest is not None and guest.node == "n1"
    lab.put("/cluster/ha/resources/vm:100", {"failback": 0, "auto-rebalance": 0})
    assert "blocking-resources" not in lab.post(path, {"node": "n3"})
    lab.advance(60)
    guest = lab.cluster.guest(100)
    assert guest is not None and guest.node == "n3"

    avoid = {"type": "node-affinity", "nodes": "n1", "affinity": "negative"}
    lab.put("/cluster/ha/rules/home", avoid)
    assert lab.get("/cluster/ha/rules/home")["affinity"] == "negative"
