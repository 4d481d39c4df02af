# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest's only data is never called a leftover, and nothing advises deleting it."""

import pytest

from tests.helpers.by_token import audit, sh, task
from tests.helpers.client import Lab
from tests.helpers.ha_rules import tasks
from tests.helpers.wire import scratch

POOL = {"type": "zfspool", "content": "images,rootdir", "size": "4T"}
MOVE = {"guest": "200", "disk": "all", "storage": "tank"}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def misnamed(kind, *, missing):
    """The guest's configuration names tank2, but its volume is on tank."""
    storages = {
        "tank": POOL | {"pool": "tank"},
        "tank2": POOL | {"pool": "tank2", "per_node": {"pve1": {"missing": missing}}},
    }
    guests = {200: {"node": "pve1", "type": kind, "disk": "tank:8G", "running": False}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"], "storages": storages, "guests": guests})
    path = f"nodes/pve1/{'lxc' if kind == 'ct' else 'qemu-server'}/200.conf"
    lab.cluster.fs.write(path, lab.cluster.fs.read(path).replace("tank:", "tank2:"))
    lab.advance(60)
    return lab


@pytest.mark.parametrize("kind", ["vm", "ct"])
def test_a_source_that_is_gone_is_refused(kind):
    lab = misnamed(kind, missing=True)
    result = task(lab, "move_disk", **MOVE)
    assert "storage-not-on-source" in [found["id"] for found in result["findings"]]
    assert result["failure"]["kind"] == "blocked" and tasks(lab, "qmmove", "move_volume") == []


@pytest.mark.parametrize("missing", [False, True], ids=["empty pool", "no pool"])
@pytest.mark.parametrize("kind", ["vm", "ct"])
def test_no_message_advises_deleting_the_only_volume(kind, missing):
    lab = misnamed(kind, missing=missing)
    result = task(lab, "move_disk", preflight="skip", **MOVE)
    assert result["failed"] and not result["failure"].get("leftovers")
    unchanged = task(lab, "move_disk", **MOVE | {"storage": "tank2"})
    advice = [found.remedy for login in ({}, {"shells": False}) for found in audit(lab, **login)]
    assert "pvesm free" not in str([result, unchanged, advice])


def test_a_failed_move_does_not_claim_an_older_leftover_and_the_audit_still_finds_that():
    storages = {"tank": POOL | {"pool": "tank"}, "tank2": POOL | {"pool": "tank2"}}
    guests = {200: {"node": "pve1", "disk": "tank2:8G"}}
    faults = [{"task": "qmmove", "effect": {"fail": "boom"}}]
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"], "storages": storages, "guests": guests, "faults": faults})
    sh(lab, "pve1", "zfs create -V 1G tank/vm-200-disk-7")
    lab.advance(60)
    assert "tank:vm-200-disk-7" not in task(lab, "move_disk", **MOVE)["failure"]["leftovers"]
    assert any("pvesm free tank:vm-200-disk-7" in found.remedy for found in audit(lab))


def test_a_disk_outside_zfs_does_not_count_as_missing_in_a_repair():
    guests = {100: {"node": "pve1", "disks": {"scsi0": "local-zfs:4G", "scsi1": "shared:8G"}, "replicate": ["pve2"]}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"], "guests": guests})
    lab.advance(240)
    sh(lab, "pve2", f"zfs destroy {sh(lab, 'pve2', 'zfs list -H -t snapshot -o name').strip()}")
    assert not task(lab, "replication_job", guest="100", target="pve2", repair=True, wait_for_sync=True).get("failed")
    assert sh(lab, "pve2", "zfs list -H -t snapshot -o name").count("/vm-100-disk-0@") == 1
