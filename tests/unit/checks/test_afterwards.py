# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A migration is judged by the storages on which it leaves the disks."""

from dataclasses import replace

from ansible_collections.pve.mobility.plugins.module_utils.model.replication.jobs import ReplicationJob

from .fixtures import Fixture
from .made import STORAGES, TANK, VM, move

JOBS = (ReplicationJob("104-0", 104, "pve1", "pve3"),)


def to_pool_of(*nodes):
    state = {"storages": (*STORAGES, replace(TANK, id="fast", where="fast", nodes=nodes)), "replication_jobs": JOBS}
    config = {"scsi0": "tank:vm-104-disk-0,size=8G"}
    return move(replace(VM, status="stopped"), config, state=state, storage_map={"tank": "fast"})


FIXTURES = [Fixture("disk-leaves-replication", lambda: to_pool_of("pve2"), lambda: to_pool_of("pve2", "pve3"))]
