# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the playbook ``rolling_upgrade`` against a served lab."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from tests.helpers.harness import Lab, Outcome, inventory_of, play

CLUSTER: dict[str, Any] = {
    "name": "rolling",
    "node_defaults": {"release": "9.1", "upgrade": "9.2", "memory": "32G", "link_speed": "10Gbit", "boot": "20s"},
    "nodes": {"pve1": {"pci": ["0000:41:00.0"]}, "pve2": {}, "pve3": {"release": "9.2"}},
    "storages": {"shared": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "4T"}},
    # pve1 has no part in Ceph, and is the API host.
    "ceph": {"nodes": ["pve2", "pve3"]},
    "guests": {
        100: {"node": "pve1", "name": "web", "memory": "2G", "disk": "shared:8G", "ha": True},
        102: {"node": "pve1", "name": "app", "memory": "2G", "disk": "shared:8G"},
        101: {"node": "pve1", "name": "rests", "memory": "2G", "disk": "shared:8G", "running": False},
        120: {"node": "pve1", "name": "gpu", "memory": "2G", "disk": "shared:8G", "hostpci0": "0000:41:00.0"},
        110: {"node": "pve2", "name": "stays", "memory": "2G", "disk": "shared:8G"},
        200: {"node": "pve2", "type": "ct", "name": "dns", "memory": "512M", "disk": "shared:4G"},
    },
    "ha": {"settled": True},
}
QUICK = {"ANSIBLE_PIPELINING": "1"}
RUNS = {100, 102, 110, 120, 200}


def upgrade(lab: Lab, folder: Path, *arguments: str, **variables: Any) -> Outcome:
    inventory = inventory_of(lab, folder / "hosts")
    given = {
        "auto": True,
        "pinned": "stop",
        "rolling_upgrade_folder": str(folder / "state"),
        "report": [str(folder / "report.html"), str(folder / "report.json"), str(folder / "report.md")],
        "rolling_upgrade_needs": {"pve2": {"reboot": False}},
        **variables,
    }
    return play(
        "pve.mobility.rolling_upgrade", lab, *arguments, variables=given, inventory=inventory, environment=QUICK
    )


def guests(lab: Lab) -> dict[int, dict[str, Any]]:
    return {row["vmid"]: row for row in lab.api("/cluster/resources?type=vm")}


def node_states(lab: Lab) -> set[str]:
    """As the HA manager has them."""
    return set(lab.api("/cluster/ha/status/manager_status")["manager_status"]["node_status"].values())
