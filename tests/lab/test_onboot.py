# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which guests a node starts when it boots."""

from __future__ import annotations

import pytest

from pve_lab.pve.daemons import proxy_restart
from tests.helpers.client import Lab


def test_a_boot_starts_guests_with_onboot_and_not_those_that_ran():
    off = {"node": "pve2", "running": False, "onboot": 1}
    guests = {
        100: off,
        101: {"node": "pve2"},
        102: off | {"template": True},
        103: off | {"ha": {"state": "stopped"}},
        104: off | {"node": "pve3"},
        200: off | {"type": "ct", "disk": "tank:1G", "startup": "order=1"},
    }
    storages = {"tank": {"type": "zfspool", "pool": "tank", "size": "50G"}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "storages": storages, "guests": guests})
    proxy_restart(lab.cluster, lab.cluster.nodes["pve3"])
    lab.post("/nodes/pve2/status", {"command": "reboot"})
    lab.advance(400)
    assert [list(node.running) for node in lab.cluster.nodes.values()] == [[], [200, 100], []]


def test_a_boot_resumes_hibernated_vms_and_removes_only_the_locks_of_backups():
    off = {"node": "pve2", "running": False, "onboot": 1}
    guests = {vmid: off | {"lock": lock} for vmid, lock in enumerate(("suspended", "backup", "snapshot"), 100)}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "guests": guests})
    lab.post("/nodes/pve2/status", {"command": "reboot"})
    lab.advance(400)
    rows = lab.get("/nodes/pve2/qemu")
    assert sorted((row["vmid"], row["status"], row.get("lock")) for row in rows) == [
        (100, "running", None),
        (101, "running", None),
        (102, "stopped", "snapshot"),
    ]


@pytest.mark.parametrize("release", ["8.4", "9.2"])
def test_the_next_guest_waits_for_the_delay_of_the_one_before(release):
    off = {"node": "pve2", "running": False, "onboot": 1}
    guests = {100: off, 101: off, 102: off | {"startup": "order=1,up=90"}}
    lab = Lab.from_dict({"node_defaults": {"release": release}, "nodes": ["pve1", "pve2", "pve3"], "guests": guests})
    lab.post("/nodes/pve2/status", {"command": "reboot"})
    lab.advance(400)
    started = {vmid: round(process.started) for vmid, process in lab.cluster.nodes["pve2"].running.items()}
    assert 90 <= started[100] - started[102] < 100
    assert 3 <= started[101] - started[100] < 10
