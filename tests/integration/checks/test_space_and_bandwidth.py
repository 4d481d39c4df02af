# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a move really brings along, whether that fits, and how long it takes."""

from __future__ import annotations

from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.snapshot import serialize_snapshot
from ansible_collections.pve.mobility.plugins.module_utils.planning.drain import plan_drain
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Policy
from pve_lab.snapshot import document
from tests.helpers.as_user import call
from tests.helpers.client import Lab
from tests.helpers.one_move import check_move
from tests.helpers.session import snapshot
from tests.integration.checks.ordinary_clusters import ZFS, start

MOVE = {"guest": "100", "target": "pve2"}
SPARSE = ZFS | {"sparse": 1}
LVM_THIN = {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "size": "1T"}
DIRECTORY = {"type": "dir", "path": "/data", "content": "images", "size": "1T"}


def findings(lab: Lab) -> dict[str, str]:
    verdict = check_move(snapshot(lab, "pve1"), 100, "pve2", "auto")
    return {item.id: item.severity.value for item in verdict.findings if item.guest == 100}


def thin(storage: dict[str, Any], used: str, **guest: Any) -> Lab:
    disk = {"storage": "data", "size": "100G", "used": used}
    small = storage | {"per_node": {"pve2": {"size": "20G"}}}
    return start({"running": False, "disks": {"scsi0": disk}, **guest}, storages={"data": small})


@pytest.mark.parametrize("storage", [SPARSE, DIRECTORY], ids=["zfs", "dir"])
@pytest.mark.parametrize(("used", "expected"), [("2G", {}), ("30G", {"space": "block"})])
def test_the_used_size_decides(storage: dict[str, Any], used: str, expected: dict[str, str]) -> None:
    lab = thin(storage, used)
    assert findings(lab) == expected
    call(lab, "migrate", MOVE | {"preflight": "skip"})
    assert snapshot(lab, "pve1").guests[0].node == ("pve1" if expected else "pve2")


def test_what_the_api_cannot_measure_stays_unsure() -> None:
    assert findings(thin(LVM_THIN, "30G")) == {"space-unsure": "block"}
    assert findings(thin(SPARSE, "2G", snapshots=["old"])) == {"space-unsure": "warn"}


@pytest.mark.parametrize(("own", "severity"), [("2G", "warn"), ("24G", "block")])
def test_memory_that_the_node_itself_uses_counts(own: str, severity: str) -> None:
    guest = {"disk": "shared:1G", "memory": "20G", "memory_used": "6G"}
    nodes = {"pve1": {}, "pve2": {"memory": "32G", "memory_used": own}, "pve3": {}}
    assert findings(start(guest, nodes=nodes, guests={101: guest | {"node": "pve2"}})) == {"memory": severity}


@pytest.mark.parametrize(
    ("kind", "pending", "expected"),
    [
        ("qemu", {"sata1": "local:iso/a.iso,media=cdrom"}, "local-media"),
        ("qemu", {"sata1": "only:vm-100-disk-7,size=1G"}, "storage-not-on-target"),
        ("qemu", {"sata1": "/dev/sdb"}, "local-path"),
        ("lxc", {"mp1": "only:subvol-100-disk-7,mp=/a,size=1G"}, "storage-not-on-target"),
    ],
)
def test_pending_changes_move_too(kind: str, pending: dict[str, str], expected: str) -> None:
    storages = {"only": ZFS | {"pool": "only", "nodes": ["pve1"]}, "tank": ZFS}
    storages["local"] = DIRECTORY | {"content": "iso"}
    lab = start({"type": kind, "disk": "tank:1G", "pending": pending}, storages=storages)
    copy = Lab.from_dict(document(serialize_snapshot(snapshot(lab, "pve1")))[0])
    assert findings(lab)[expected] == findings(copy)[expected] == "block"
    call(lab, "migrate", MOVE | {"preflight": "skip"})
    assert snapshot(lab, "pve1").guests[0].node == "pve1"


@pytest.mark.parametrize(
    ("storage", "guest"),
    [({"bwlimit": "migration=10240"}, {}), ({"bwlimit": "default=10240"}, {"ha": True}), ({}, {"migrate_speed": 5})],
)
def test_estimates_keep_to_the_limits_of_storages_and_guests(storage: dict[str, Any], guest: dict[str, Any]) -> None:
    disks = {"scsi0": {"storage": "tank", "size": "4G", "used": "4G"}}
    quiet = {"disks": disks, "memory": "1G", "memory_used": "1G", "dirty_rate": "1M"}
    lab = start(quiet | guest, storages={"tank": ZFS | storage})
    plan, began = plan_drain(snapshot(lab, "pve1"), "pve1", Policy()), lab.now
    call(lab, "migrate", MOVE)
    assert 200 < plan.seconds == pytest.approx(lab.now - began, rel=0.25)
