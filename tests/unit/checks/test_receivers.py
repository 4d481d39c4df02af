# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Receivers whose sender has gone."""

from __future__ import annotations

from dataclasses import replace

from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.zfs_facts import parse_zfs_facts

from .fixtures import Fixture
from .made import VM, job, scope


def receiving(node, *, guest=VM, parent="", offline="", **state_of_job):
    known = scope(guest, {"scsi0": "tank:vm-104-disk-0,size=8G"}, replication_jobs=(replace(job(), **state_of_job),))
    nodes = tuple(replace(one, status="offline") if one.name == offline else one for one in known.state.nodes)
    dataset = f"{parent or known.state.storage('tank').where}/vm-104-disk-0"
    facts = parse_zfs_facts(
        {"receivers": [{"disk": "vm-104-disk-0", "dataset": dataset, "pids": [7, 8], "age_s": 400}]}
    )
    return replace(known, state=replace(known.state, nodes=nodes), zfs={node: facts})


ID = "zfs-waiting-receiver"
FIXTURES = [
    Fixture(ID, lambda: receiving("pve2", offline="pve1"), lambda: receiving("pve2", running=True)),
    Fixture(ID, lambda: receiving("pve2", fail_count=1), lambda: receiving("pve2")),
    Fixture(ID, lambda: receiving("pve1"), lambda: receiving("pve1", parent="tank/offsite")),
    Fixture(ID, lambda: receiving("pve3"), lambda: receiving("pve3", guest=replace(VM, lock="migrate"))),
]
