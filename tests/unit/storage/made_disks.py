# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node with a storage of each kind, and what is read and decided about disks there."""

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import PermissionDenied
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import facts, prepare
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.request import (
    DiskRequest,
    wanted_disks,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from tests.unit.checks.made import GIB, VM, stopped
from tests.unit.move.canned import Canned, rights

DENIED = PermissionDenied("no")
OFF = stopped(VM)
DISK = "tank:vm-104-disk-0"
STORAGES = [
    {
        "storage": name,
        "content": "images,rootdir",
        "active": 1,
        "enabled": 1,
        "total": 100 * GIB,
        "avail": 50 * GIB,
        **more,
    }
    for name, more in {
        "tank": {"type": "zfspool", "pool": "tank"},
        "alias": {"type": "zfspool", "pool": "tank"},
        "fast": {"type": "zfspool", "pool": "fast"},
        "ceph": {"type": "rbd", "pool": "vms", "shared": 1},
        "half": {"type": "rbd", "pool": "half", "shared": 1, "nodes": "pve1"},
        "lvm": {"type": "lvm", "vgname": "a", "snapshot-as-volume-chain": 1},
        "nfs": {"type": "nfs", "shared": 1, "snapshot-as-volume-chain": 1},
    }.items()
]


def config(guest=VM, **lines):
    return parse_guest_config(guest.vmid, guest.type, guest.node, lines)


def cluster(answers=None, guest=VM, **more):
    usual = {
        "/storage": STORAGES,
        "/nodes/pve1/storage": STORAGES,
        f"{guest.path}/snapshot": None,
        "/cluster/options": DENIED,
    }
    return Canned(usual | (answers or {}), guests=[guest], **more)


def moves(storage, lines, session=None, guest=VM, **options):
    session, known, request = session or cluster(), config(guest, **lines), DiskRequest("104", storage, **options)
    return facts.read_disk_moves(session, guest, known, request, wanted_disks(guest, known, request), None)


def decide(lines, storage, answers=None, guest=OFF, shell=None, **options):
    session = cluster({f"{guest.path}/config": lines} | rights("VM.Audit", "Sys.Audit") | (answers or {}), guest)
    session.host_of = shell
    return prepare.decide_disks(session, DiskRequest(str(guest.vmid), storage, preflight="skip", **options))
