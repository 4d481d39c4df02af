# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Two clusters have the same name and nodes of the same names: nothing that is meant for one ever reaches the other."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from pve_lab.node_hosts import write
from tests.helpers.harness import INTEGRATION, Lab, Outcome, play, running_lab

CLUSTER: dict[str, Any] = {
    "name": "twin",
    "node_defaults": {"memory": "32G", "link_speed": "10Gbit", "boot": "20s"},
    "nodes": {"pve1": {"release": "9.1", "upgrade": "9.2"}, "pve2": {}, "pve3": {}},
    "storages": {"shared": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "4T"}},
    "guests": {vmid: {"node": "pve1", "memory": "1G", "disk": "shared:8G"} for vmid in (100, 101)},
}


pytestmark = pytest.mark.plain_cluster("versions")


@pytest.fixture(scope="module")
def twins() -> Iterator[tuple[Lab, Lab]]:
    with ExitStack() as stack:
        yield stack.enter_context(running_lab(CLUSTER, 60.0)), stack.enter_context(running_lab(CLUSTER, 60.0))


def hosts(lab: Lab, folder: Path, **addresses: dict[str, Any]) -> Path:
    """The inventory of a lab's nodes, some of them with variables of their own."""
    inventory = write(folder, lab.info["control"], lab.info["nodes"])
    groups = json.loads(inventory.read_text())
    groups["pve_nodes"]["hosts"] |= addresses
    inventory.write_text(json.dumps(groups))
    return inventory


def variables(inventory: Path, node: str) -> dict[str, Any]:
    found: dict[str, Any] = json.loads(inventory.read_text())["pve_nodes"]["hosts"][node]
    return found


def changed(lab: Lab) -> list[str]:
    """What was written through the API or on a shell, but for tickets."""
    writes = [f"{row['method']} {row['path']}" for row in lab.writes()]
    versions = {lab.api(f"/nodes/{node}/version")["version"] for node in CLUSTER["nodes"]}
    restarted = [node for node in CLUSTER["nodes"] if lab.api(f"/nodes/{node}/status")["uptime"] < 86400]
    return writes + restarted + (["installed"] if versions != {"9.1.4", "9.2.11"} else [])


def upgrade(lab: Lab, folder: Path, inventory: Path, **more: Any) -> Outcome:
    given = {
        "auto": True,
        "nodes": ["pve1"],
        "rolling_upgrade_needs": {"pve1": {"reboot": True}},
        "rolling_upgrade_folder": str(folder / "state"),
        "report": str(folder / "report.json"),
        **more,
    }
    return play("pve.mobility.rolling_upgrade", lab, variables=given, inventory=inventory)


@pytest.mark.long
def test_an_upgrade_stays_on_its_nodes(twins: tuple[Lab, Lab], tmp_path: Path) -> None:
    lab, twin = twins
    there = hosts(twin, tmp_path / "there")
    stranger = variables(there, "pve1")

    wrong = upgrade(lab, tmp_path, hosts(lab, tmp_path / "wrong", pve1=stranger))
    assert wrong.code != 0
    assert "pve1 is the node pve1 of another cluster" in wrong, wrong.text
    assert changed(lab) == changed(twin) == []

    here = hosts(lab, tmp_path / "here")
    hook = {"before": str(INTEGRATION / "hooks/moved_address.yml"), "other_machine": stranger["ansible_ssh_executable"]}
    later = upgrade(lab, tmp_path, here, **hook)
    assert later.code != 0
    assert "pve1 is the node pve1 of another cluster" in later, later.text
    assert changed(twin) == []
    assert {"installed", "pve1"}.isdisjoint(changed(lab))

    lab.control("DELETE", "/requests")
    separate = upgrade(twin, tmp_path, there, start_until="0s")
    assert separate.code == 0, separate.text
    assert "Resuming" not in separate, "the journal of the same name does not count"
    assert changed(lab) == changed(twin) == []

    at = next(row["node"] for row in lab.api("/cluster/resources?type=vm") if row["vmid"] == 100)
    lab.post(f"/nodes/{at}/qemu/100/migrate?target=pve1&online=1")
    last = upgrade(lab, tmp_path, here, drop_safeguards="before")
    assert last.code == 0, last.text
    assert {"installed", "pve1"} <= set(changed(lab))
    assert changed(twin) == []
    report = json.loads((tmp_path / "report.json").read_text())
    assert report["totals"]["moves"] == 3, "two in the run that failed, one in the last"
