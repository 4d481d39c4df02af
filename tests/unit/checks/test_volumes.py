# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Volumes of other owners, aliases, and what replication leaves out."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.disk import owner_of

from .fixtures import Fixture, ids
from .made import CT, STORAGES, TANK, VM, job, move, scope

OWN = {"scsi0": "tank:vm-104-disk-0,size=1G"}
FOREIGN = OWN | {"scsi1": "tank:vm-9999-pvc-1a2b,size=1G"}
CLONE = {"scsi0": "tank:base-900-disk-0/vm-104-disk-0,size=1G"}
TWICE = OWN | {"unused0": "tank2:vm-104-disk-0"}


def lent(volid):
    """The move of a VM whose neighbour has attached a volume."""
    facts = move(VM, OWN)
    state, other = facts.state, parse_guest_config(999, "qemu", VM.node, {"scsi1": volid})
    guests = (*state.guests, replace(VM, vmid=999))
    return replace(facts, state=replace(state, guests=guests, guest_configs=(*state.guest_configs, other)))


def replicated(features):
    return scope(CT, {"rootfs": "tank:subvol-200-disk-0", "features": features}, replication_jobs=(job(guest=CT.vmid),))


FIXTURES = [
    Fixture("volume-foreign", lambda: move(VM, FOREIGN), lambda: move(VM, OWN | {"scsi1": "ceph:vm-9999-pvc-1a2b"})),
    Fixture(
        "volume-aliased",
        lambda: move(VM, TWICE, state={"storages": (*STORAGES, replace(TANK, id="tank2"))}),
        lambda: move(VM, TWICE, state={"storages": (*STORAGES, replace(TANK, id="tank2", where="other"))}),
    ),
    Fixture("volume-in-use", lambda: lent("tank:vm-104-disk-0"), lambda: lent("tank:vm-104-disk-1")),
    Fixture(
        "replica-skipped",
        lambda: scope(VM, FOREIGN, replication_jobs=(job(),)),
        lambda: scope(VM, OWN, replication_jobs=(job(),)),
    ),
    Fixture("replica-fuse", lambda: replicated("fuse=1,nesting=1"), lambda: replicated("nesting=1")),
    Fixture(
        "replica-clone",
        lambda: scope(VM, CLONE, replication_jobs=(job(last_sync=0),)),
        lambda: scope(VM, CLONE, replication_jobs=(job(last_sync=0), job(id="900-0", guest=900))),
    ),
]


@pytest.mark.parametrize(
    ("volid", "owner"),
    [
        ("tank:subvol-200-disk-0", 200),
        ("tank:base-900-disk-0/vm-104-disk-0", 104),
        ("local:900/base-900-disk-0.qcow2/104/vm-104-disk-0.qcow2", 104),
        ("local:104/vm-105-disk-0.raw", 104),
        ("local:104/anything.raw", 104),
        ("local:iso/debian.iso", None),
        ("/dev/zvol/tank/vm-105-disk-0", None),
    ],
)
def test_the_owner_is_read_as_the_storage_plugins_do(volid: str, owner: int | None) -> None:
    assert owner_of(volid) == owner


def test_an_image_named_cloudinit_is_an_ordinary_one() -> None:
    assert ids(move(VM, OWN | {"ide2": "local:iso/cloudinit.iso,media=cdrom"})) - ids(move(VM, OWN)) == {"local-media"}
