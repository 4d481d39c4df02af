# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Maintenance mode through the API, which came within release 9.2."""

from __future__ import annotations

from typing import Any

import pytest

from tests.helpers.client import Lab

CLUSTER: dict[str, Any] = {
    "nodes": {"old": {}, "mid": {"version": "9.2.33"}, "new": {"release": 9.3}, "next": {"version": "9.3.1"}},
    "users": {"mover@pve": {"tokens": {"lab": {"privsep": False}}}, "other@pve": {"password": "x"}},
    "roles": {"Keeper": ["Sys.Modify"]},
    "acl": [{"path": "/", "who": "mover@pve", "role": "Keeper"}],
    "guests": {100: {"node": "mid", "disk": "shared:8G", "ha": True}},
}


@pytest.fixture
def lab() -> Lab:
    return Lab.from_dict(CLUSTER)


def ask(lab: Lab, mode: str, node: str = "mid", api: str = "new", **more: Any) -> tuple[int, str]:
    answer = lab.request("PUT", f"/nodes/{node}/maintenance", {"maintenance-mode": mode}, node=api, **more)
    return answer.status, answer.reason


def row(lab: Lab, node: str = "mid", api: str = "new") -> dict[str, Any]:
    rows = {item["id"]: item for item in lab.get("/cluster/ha/status/current", node=api)}
    return rows[f"lrm:{node}"]


def flags(lab: Lab) -> tuple[int, int]:
    found = row(lab)
    return found["maintenance-requested"], found["maintenance-request-queued"]


def test_versions_within_a_release(lab: Lab) -> None:
    shown = {name: lab.get(f"/nodes/{name}/version") for name in lab.cluster.nodes}
    assert {name: item["version"] for name, item in shown.items()} == {
        "old": "9.2.11", "mid": "9.2.33", "new": "9.3.1", "next": "9.3.1",
    }  # fmt: skip
    assert shown["mid"]["release"] == "9.2" and shown["new"]["release"] == "9.3"


def test_a_token_enables_and_disables_it(lab: Lab) -> None:
    assert flags(lab) == (0, 0)
    assert ask(lab, "enable", auth="token:mover@pve!lab")[0] == 200
    assert flags(lab) == (0, 1)
    lab.advance(120)
    assert flags(lab) == (1, 0)
    assert lab.cluster.ha.status.node_status["mid"] == "maintenance"
    guest = lab.cluster.guest(100)
    assert guest is not None and guest.node != "mid"
    assert ask(lab, "enable")[0] == 200, "it is requested already"
    assert ask(lab, "disable")[0] == 200
    lab.advance(120)
    assert flags(lab) == (0, 0)
    guest = lab.cluster.guest(100)
    assert guest is not None and guest.node == "mid", "services return"


def test_older_nodes_lack_it(lab: Lab) -> None:
    assert ask(lab, "enable", api="old")[0] == 501
    assert ask(lab, "enable", node="old", api="mid")[0] == 200, "who is asked counts, not who is meant"
    assert "maintenance-requested" not in row(lab, api="old")


def test_refusals(lab: Lab) -> None:
    assert ask(lab, "enable", auth="ticket:other@pve")[0] == 403
    assert ask(lab, "perhaps")[0] == 400
    assert ask(lab, "enable", node="nobody") == (500, "no such cluster node 'nobody'")
    start = "cannot enable maintenance mode for node"
    lab.cluster.power_off(lab.cluster.nodes["next"])
    lab.advance(30)
    assert ask(lab, "enable", node="next") == (500, f"{start} 'next' - node is not online")
    lab.post("/cluster/ha/status/disarm-ha", {"resource-mode": "freeze"})
    lab.advance(60)
    assert ask(lab, "enable") == (500, f"{start} 'mid' - HA stack is disarmed")
    assert ask(lab, "disable")[0] == 200, "it is not in maintenance anyway"


def test_without_ha_nothing_tracks_the_nodes() -> None:
    lab = Lab.from_dict({"nodes": {"new": {"release": 9.3}}})
    assert ask(lab, "enable", "new") == (500, "cannot enable maintenance mode for node 'new' - not tracked by HA yet")
