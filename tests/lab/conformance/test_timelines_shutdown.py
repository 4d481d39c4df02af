# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Timelines 12d, 12e and 12g: what an API host answers while it is shut down, and after it has booted."""

from __future__ import annotations

from typing import Any

from pve_lab.control import Control
from tests.helpers.client import Lab
from tests.lab.conformance.poll import CONNECTION_ERROR, poll, recorded, span, status, values

SHUTDOWN = "12d-api-host-shuts-down-cleanly-and-returns"
REBOOT = "12e-node-reboot-through-the-api"
ALONE = "12g-api-host-boots-alone-without-quorum-then-quorate"
TIME, VERSION = "GET /nodes/pve3/time @pve3", "GET /version @pve3"
PROXIED = "GET /nodes/pve3/time proxied by pve1 @pve1"
GRAIN = 5.0
"""Seconds by which shutdowns differ: guests, and rounds of the resource manager."""


def lab(**guest: Any) -> Lab:
    lab = Lab.from_dict(
        {
            "nodes": {"pve1": {}, "pve2": {}, "pve3": {"boot": "7s"}},
            "storages": {"shr": {"type": "dir", "path": "/srv/shr", "content": "images", "shared": True}},
            "guests": {120: {"node": "pve3", "disk": "shr:1G", "shutdown": "8s", **guest}},
        }
    )
    lab.advance(20)
    return lab


def shell(lab: Lab, *argv: str) -> None:
    answer = Control(lab.cluster, lab.gateway).handle("POST", "/lab/shell", {"node": "pve3", "argv": list(argv)})
    assert answer == (200, {"exit": 0, "output": ""})


def test_only_the_clock_fails_until_the_api_is_gone() -> None:
    api = lab()
    looks = {
        TIME: status(api, "/nodes/pve3/time", "pve3"),
        VERSION: status(api, "/version", "pve3"),
        PROXIED: status(api, "/nodes/pve3/time", "pve1"),
        "GET /nodes @pve1": lambda: {row["node"]: row["status"] for row in api.get("/nodes", node="pve1")}["pve3"],
    }
    shell(api, "poweroff")
    seen = poll(api, looks, 26)
    for endpoint in (TIME, VERSION, PROXIED):
        genuine = [0.0 if value == 0 else value for value in values(recorded(SHUTDOWN, endpoint, 0.9, 26))]
        mine = [0.0 if value == CONNECTION_ERROR else value for value in values(seen[endpoint])]
        assert mine == [value for value in genuine if value != 200 or endpoint == VERSION], endpoint
    assert abs(span(seen[VERSION], 200)[1] - 21.47) <= GRAIN
    assert abs(span(seen["GET /nodes @pve1"], "online")[1] - 26.18) <= GRAIN


def test_a_host_that_has_booted_knows_nobody_at_first() -> None:
    api = lab()
    api.cluster.power_off(api.cluster.nodes["pve3"])
    api.advance(30)
    api.cluster.power_on(api.cluster.nodes["pve3"])
    api.advance(9)
    rows = api.get("/cluster/resources", node="pve3")
    assert {row["status"] for row in rows if row["type"] in ("node", "qemu")} == {"unknown"}
    assert all(row["online"] for row in api.get("/cluster/status", node="pve3") if row["type"] == "node")
    api.advance(12)
    assert {row["status"] for row in api.get("/nodes", node="pve3")} == {"online"}


def test_guests_under_ha_are_shut_down_last() -> None:
    api = lab(ha=True)
    api.advance(30)
    api.post("/nodes/pve3/status", {"command": "reboot"})
    api.advance(15)
    kinds = [row["type"] for row in api.get("/nodes/pve3/tasks", {"source": "all"}, node="pve1")]
    assert kinds.index("qmshutdown") < kinds.index("stopall")
    genuine = span(recorded(REBOOT, "GET /nodes/pve2/time @pve2", 0, 120), 500)
    assert genuine[1] - genuine[0] > 80, "the API serves until HA guests are down"
    assert api.request("GET", "/version", node="pve3").status == 200


def test_a_host_that_boots_without_quorum_does_not_listen() -> None:
    api = lab()
    nodes = api.cluster.nodes
    for node in nodes.values():
        api.cluster.power_off(node)
    api.advance(30)
    api.cluster.power_on(nodes["pve3"])
    looks = {VERSION: status(api, "/version", "pve3")}
    assert values(poll(api, looks, 50)[VERSION]) == [CONNECTION_ERROR]
    api.cluster.power_on(nodes["pve1"], boot_seconds=6)
    seen = poll(api, looks, 20)[VERSION]
    assert values(seen) == [CONNECTION_ERROR, 200]
    assert abs(seen[-1].at - (recorded(ALONE, VERSION, 50.02, 70)[-1].at)) <= GRAIN
