# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How a node shuts its guests down before it reboots."""

from __future__ import annotations

from tests.helpers.client import Lab


def test_guests_shut_down_against_their_startup_order_and_each_with_its_timeout() -> None:
    guests = {
        100: {"node": "pve2", "startup": "order=1", "shutdown": "60s"},
        101: {"node": "pve2", "startup": "order=2,down=400", "shutdown": "300s"},
        102: {"node": "pve2", "shutdown": "never"},
    }
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "guests": guests})
    lab.post("/nodes/pve2/status", {"command": "reboot"})
    for seconds, running in ((170, {100, 101, 102}), (300, {100, 101}), (40, {100}), (60, set())):
        lab.advance(seconds)
        assert set(lab.cluster.nodes["pve2"].running) == running
