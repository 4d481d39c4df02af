# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Room on the target for what would really be copied."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.finding import Severity
from ansible_collections.pve.mobility.plugins.module_utils.checks.judge import judge_move
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import MoveFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage

from .fixtures import Fixture, ids
from .made import CEPH, DISKS, GIB, STORAGES, VM, job, move, status, stopped

THICK = Storage("vg", "lvm", DISKS, where="vg0")
THIN = Storage("thin", "lvmthin", DISKS, where="pve/data")
PLACES = (*STORAGES, THICK, THIN)
SECOND = Guest(105, "qemu", "pve1", "web", "stopped", maxmem=GIB)


def disk(storage: str, free: int, guest: Guest = VM, size: str = "32G", **more: Any) -> MoveFacts:
    """A VM with one disk, and some GiB free for it on the target."""
    known = {"storages": PLACES, "storage_status": (status(storage, "pve2", free * GIB, 100 * GIB),)}
    known |= more.pop("state", {})
    return move(guest, {"scsi0": f"{storage}:vm-104-disk-0,size={size}"}, state=known, **more)


def together(storage: str, free: int) -> MoveFacts:
    """Another VM of 20 GiB comes first."""
    line = f"{storage}:vm-{{}}-disk-0,size=20G"
    configs = tuple(parse_guest_config(vmid, "qemu", "pve1", {"scsi0": line.format(vmid)}) for vmid in (104, 105))
    known = {"guests": (stopped(VM), SECOND), "guest_configs": configs}
    return disk(storage, free, stopped(VM), state=known, arriving=frozenset({105}))


def leaving(free: int, guest: Guest) -> MoveFacts:
    """A thick volume of 32 GiB, and some GiB free on its source."""
    thick = Storage("thick", "zfspool", DISKS, where="thick")
    statuses = (status("thick", "pve1", free * GIB), status("thick", "pve2"))
    return disk("thick", 0, guest, state={"storages": (thick,), "storage_status": statuses})


def onto(health: str | None, **more: Any) -> MoveFacts:
    """A small VM, and a pool on the target with this health."""
    pool = replace(status("tank", "pve2", 90 * GIB, 100 * GIB), health=health)
    return disk("tank", 90, size="1G", state={"storage_status": (pool,), **more})


FIXTURES = [
    Fixture("target-pool-health", lambda: onto("DEGRADED"), lambda: onto("ONLINE")),
    Fixture("target-pool-health", lambda: onto("DEGRADED", replication_jobs=(job(),)), lambda: onto(None)),
    Fixture("space-source", lambda: leaving(20, stopped(VM)), lambda: leaving(40, stopped(VM))),
    Fixture("space-source", lambda: leaving(20, stopped(VM)), lambda: leaving(20, VM)),
    Fixture("space", lambda: disk("vg", 20), lambda: disk("vg", 90)),
    Fixture("space", lambda: disk("vg", 20, stopped(VM)), lambda: disk("vg", 90, stopped(VM))),
    Fixture("space", lambda: disk("thin", 20), lambda: disk("thin", 20, stopped(VM))),
    Fixture("space", lambda: together("vg", 30), lambda: together("vg", 50)),
    Fixture("space-unsure", lambda: disk("tank", 20), lambda: disk("tank", 90)),
    Fixture(
        "space-unsure",
        lambda: disk("tank", 20),
        lambda: disk("tank", 20, state={"replication_jobs": (job(),)}),
    ),
    Fixture("space-unsure", lambda: disk("tank", 20), lambda: disk("tank", 20, storage_map={"tank": "ceph"})),
    Fixture(
        "space",
        lambda: disk("tank", 0, state={"replication_jobs": (job(),)}),
        lambda: disk("tank", 2, state={"replication_jobs": (job(),)}),
    ),
    Fixture("space-headroom", lambda: disk("tank", 36), lambda: disk("tank", 40)),
]


def test_shared_storage_may_be_as_full_as_it_likes() -> None:
    assert not ids(disk(CEPH.id, 1)) & {"space", "space-unsure", "space-headroom"}


def test_what_a_job_sends_stays_on_its_storage_whatever_the_mapping() -> None:
    """Also when the job has never run: then all of it is sent there."""
    for last_sync in (0, 1):
        known = {"replication_jobs": (job(last_sync=last_sync),)}
        (volume,) = disk("tank", 90, storage_map={"tank": "vg"}, state=known).volumes
        assert (volume.to, volume.replicated, volume.full_copy) == ("tank", True, 0 if last_sync else 32 * GIB)


def test_what_is_said() -> None:
    (finding,) = (item for item in judge_move(disk("vg", 20)) if item.id == "space")
    assert finding.message == "storage vg on pve2 has 20 GiB free, 32 GiB needed for scsi0 of 104 billing-db"
    assert finding.evidence == {"needed": 32 * GIB, "free": 20 * GIB, "keys": ["scsi0"]}


@pytest.mark.parametrize("free", [10, 30])
def test_thin_guests_on_their_way_together_only_warn(free: int) -> None:
    found = [item for item in judge_move(together("tank", free)) if item.id == "space-unsure"]
    assert [item.severity for item in found] == [Severity.WARN]


def test_a_mapping_to_shared_storage_needs_room_there() -> None:
    facts = disk("tank", 90, storage_map={"tank": "ceph"}, state={
        "storage_status": (status("ceph", "pve2", 10 * GIB), status("tank", "pve2"))})  # fmt: skip
    (finding,) = (item for item in judge_move(facts) if item.id == "space")
    assert finding.storage == "ceph"


def test_space_on_a_node_that_did_not_say_is_not_guessed() -> None:
    assert not ids(disk("vg", 20, state={"storage_status": ()})) & {"space", "space-unsure"}
