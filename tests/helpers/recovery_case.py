# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``recover_node`` on a lab in the same process."""

from __future__ import annotations

import copy

from ansible_collections.pve.mobility.plugins.module_utils.execution.recovery.request import from_options
from ansible_collections.pve.mobility.plugins.module_utils.execution.recovery.run import run
from pve_lab.guests.replication.jobs import jobs
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabSession
from tests.helpers.lab_host import LabHost

STORAGES = {
    "tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "1T"},
    "nas": {"type": "nfs", "server": "10.0.0.9", "export": "/x", "content": "images,rootdir,backup", "size": "4T"},
    "local": {"type": "dir", "path": "/var/lib/vz", "content": "iso", "size": "100G"},
}
DISK = {"storage": "tank", "size": "8G", "used": "1G", "write_rate": "1M"}


def copies(**ages):
    """Jobs that do not run by themselves during a test."""
    return {node: {"last_sync": age, "schedule": "5:00"} for node, age in ages.items()}


def vm(**more):
    return {
        "node": "pve1",
        "memory": "1G",
        "agent": 1,
        "disks": {"scsi0": DISK},
        "replicate": copies(pve2="10m"),
    } | more


def document(guests, **more):
    return copy.deepcopy({"nodes": ["pve1", "pve2", "pve3"], "storages": STORAGES, "guests": guests} | more)


def alive(guests, **more):
    return Lab.from_dict(document(guests, **more))


def kill(lab, node="pve1", seconds=20):
    lab.cluster.power_off(lab.cluster.nodes[node])
    lab.advance(seconds)
    return lab


def dead(guests, **more):
    return kill(alive(guests, **more))


def bring_back(lab, node="pve1", seconds=200):
    lab.cluster.power_on(lab.cluster.nodes[node])
    lab.advance(seconds)


def recover(lab, *, check=False, session=None, host=None, **options):
    session = session or LabSession(lab, node="pve2")
    request = from_options({"node": "pve1", "powered_off": ["pve1"]} | options)
    return run(session, request, host or LabHost(lab.cluster, "pve2"), check=check)


def running(lab):
    return sorted((vmid, node.name) for node in lab.cluster.nodes.values() for vmid in node.running)


def datasets(lab, node):
    return dict(lab.cluster.storages.backing("tank", node).volumes)


def job_states(lab):
    return {job.id: (job.target, "disabled" if job.disabled else "enabled") for job in jobs(lab.cluster).values()}


def half_replicated(lab, job, target, patience=300):
    """Let a run of a job send only the first disk of its guest."""
    vmid = job.partition("-")[0]
    lab.post(f"/nodes/pve1/replication/{job}/schedule_now")
    for _step in range(patience * 4):
        if len({disk.snapshots[-1].name for name, disk in datasets(lab, target).items() if f"-{vmid}-" in name}) > 1:
            return lab
        lab.advance(0.25)
    raise AssertionError(f"{job} did not run")
