# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What only some nodes have keeps the lab's guest from starting on the others, so that the judges can see it."""

import pytest

from tests.helpers.client import Lab
from tests.helpers.failover import runs_after_failure
from tests.integration.predictions import scarce

KINDS = [scarce.vnet, scarce.hookscript, scarce.cloud_init_snippet, scarce.mapped_device, scarce.shared_disk]


@pytest.mark.parametrize("add", KINDS)
@pytest.mark.parametrize(("standby", "runs"), [("pve2", True), ("pve3", False)])
def test_a_guest_only_recovers_where_it_has_all(add, standby, runs):
    guest = {"node": "pve1", "memory": "1G", "scsi0": "ceph:1G", "ha": True}
    rule = {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["pve1", standby], "strict": True}
    cluster = {
        "nodes": ["pve1", "pve2", "pve3"],
        "storages": {"ceph": {"type": "rbd", "pool": "vms"}},
        "guests": {100: guest},
        "ha": {"settled": True, "rules": {"own": rule}},
    }
    add(cluster, guest, ["pve1", "pve2"])
    lab = Lab.from_dict(cluster)
    lab.advance(60)
    assert runs_after_failure(lab, 100, standby) == runs


def test_a_job_works_although_its_target_lacks_a_shared_storage_of_the_guest():
    """A job only remembers the storages of the volumes that it sends (pve-guest-common Replication.pm:replicate)."""
    guest = {"node": "pve1", "scsi0": "tank:1G", "replicate": ["pve2"]}
    storages = {"tank": {"type": "zfspool", "pool": "tank"}}
    cluster = {"nodes": ["pve1", "pve2"], "storages": storages, "guests": {100: guest}}
    scarce.shared_disk(cluster, guest, ["pve1"])
    lab = Lab.from_dict(cluster)
    lab.advance(1000)
    assert lab.get("/nodes/pve1/replication/100-0/status")["fail_count"] == 0
