# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What one guest's move can do to others, and what is known to fail before a guest is shut down."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.corosync_link import LongCopy, check_long_copies
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.node_facts import NodeFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.options import ClusterOptions
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.thresholds import Thresholds
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.storage_servers import storages_served_by_node
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import PreflightVerdict

from .fixtures import Fixture, ids
from .made import CT, CT_DISK, DISKS, NFS, NOW, STORAGES, TANK, VM, cluster, job, managed, move, scope, stopped

NO_LOGIN = "command 'ssh' failed: root@10.0.0.12: Permission denied (publickey)."


def filer(user, server="dns.example.org", guest=CT):
    """The container serves the storage nfs, if that has its name."""
    configs = (
        parse_guest_config(200, "lxc", "pve1", CT_DISK),
        parse_guest_config(104, "qemu", "pve1", {"scsi0": "nfs:104/vm-104-disk-0.raw,size=8G"}),
    )
    storages = (*STORAGES[:-1], replace(NFS, server=server))
    return move(guest, state={"guests": (guest, user), "guest_configs": configs, "storages": storages})


def copies(links=("10.0.0.1",), bwlimit=0, ha=False, **more):
    known = {"node_facts": (NodeFacts("pve1", address="10.0.0.1", links=links),), "options": ClusterOptions()}
    found = check_long_copies(
        cluster(**managed() | known | more),
        [LongCopy("104 db", "pve1", "pve2", ha=ha)],
        at_once=2,
        bwlimit=bwlimit * 1024,
        thresholds=Thresholds(link_mbit=1000),
    )
    return PreflightVerdict("", tuple(found))


def after_jobs(*jobs, under_ha=True):
    return move(CT, state={"replication_jobs": jobs, **(managed(CT) if under_ha else {})})


def without_manager(*silent):
    known = managed()
    return known | {"ha": replace(known["ha"], silent=silent)}


def second_id(**nodes):
    storages = [replace(TANK, id=name, nodes=on) for name, on in nodes.items()]
    return scope(storages=(*STORAGES[2:], *storages))


FAILED = job(fail_count=3, error=NO_LOGIN)
FIXTURES = [
    Fixture("storage-server", lambda: filer(VM), lambda: filer(stopped(VM))),
    Fixture("storage-server", lambda: filer(VM), lambda: filer(VM, "nas.example.org")),
    Fixture("storage-server", lambda: filer(VM), lambda: filer(VM, guest=stopped(CT))),
    Fixture("corosync-flooded", copies, lambda: copies(links=("10.0.0.1", "10.1.0.1"))),
    Fixture("corosync-flooded", copies, lambda: copies(ha_resources=())),
    Fixture("corosync-flooded", lambda: copies(bwlimit=80), lambda: copies(bwlimit=41)),
    Fixture(
        "corosync-flooded",
        lambda: copies(bwlimit=41, ha=True),
        lambda: copies(ha=True, options=ClusterOptions(bwlimit={"migration": 41 * 1024})),
    ),
    Fixture("ssh-fails", lambda: after_jobs(FAILED), lambda: after_jobs(FAILED, under_ha=False)),
    Fixture("ssh-fails", lambda: after_jobs(FAILED), lambda: after_jobs(FAILED, job(id="104-9", last_try=NOW))),
    Fixture("ssh-fails", lambda: after_jobs(FAILED), lambda: after_jobs(replace(FAILED, error="out of space"))),
    Fixture("ha-node-state", lambda: move(state=without_manager("pve2")), lambda: move(state=without_manager("pve3"))),
    Fixture("ha-node-state", lambda: move(state=without_manager("pve1")), lambda: move(state=without_manager())),
    Fixture("ha-node-state", lambda: scope(**without_manager("pve3")), lambda: scope(**without_manager())),
    Fixture(
        "storage-per-node",
        lambda: second_id(tank=("pve1",), zfs2=("pve2",)),
        lambda: second_id(tank=("pve1", "pve2"), zfs2=("pve2",)),
    ),
]


@pytest.mark.parametrize(
    ("kind", "server", "served"),
    [
        ("nfs", "10.0.0.1", ["lun", "vg"]),
        ("cifs", "PVE1.example.org", ["lun", "vg"]),
        ("iscsi", "10.0.0.1:3260", ["lun", "vg"]),
        ("iscsi", "[fd00:0::1]:3260", ["lun", "vg"]),
        ("nfs", "10.0.0.11", []),
        ("rbd", "10.0.0.1", []),
    ],
)
def test_a_server_is_recognized_in_each_spelling_and_below_a_volume_group(kind, server, served):
    storages = (Storage("lun", kind, DISKS, server=server), Storage("vg", "lvm", DISKS, base="lun"))
    facts = NodeFacts("pve1", address="10.0.0.1", links=("fd00::1",))
    assert storages_served_by_node(cluster(storages=storages, node_facts=(facts,)), "pve1") == served


def test_guests_that_were_not_read_may_need_the_server():
    facts = filer(stopped(VM))
    assert "storage-server" in ids(replace(facts, state=replace(facts.state, all_guests=False)))
