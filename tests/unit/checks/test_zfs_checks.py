# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What zfs_info tells of guests and their replicas."""

from __future__ import annotations

import json
from dataclasses import replace
from functools import partial
from typing import Any

from ansible_collections.pve.mobility.plugins.module_utils.checks.judge import judge_scope
from ansible_collections.pve.mobility.plugins.module_utils.checks.scope import Scope
from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.output import parse_number, parse_pools
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import snapshot_disks
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.replica_evidence import ReplicaEvidence
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.datasets import Dataset, DatasetSnapshot
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.zfs_facts import (
    ForeignSnapshot,
    ZfsFacts,
    parse_zfs_facts,
)
from tools.area import CHECKOUT

from .fixtures import Fixture, ids
from .made import VM, job, scope

DATASET = "tank/data/vm-104-disk-0"
DAILY = ForeignSnapshot(DATASET, "autosnap_2026-11-23_00:00:01_daily", "sanoid", vmid=104)
OFFSITE = replace(DAILY, name="rep_off_site_2026-11-23_02:00:00", owner="pve-zsync")
REPLICATED = {"replication_jobs": (job(),)}
ON_ZFS = {"scsi0": "tank:vm-104-disk-0,size=8G"}


def told(node: str, *snapshots: ForeignSnapshot, tools: tuple[str, ...] = (), health: str = "ONLINE",
         **state: Any) -> Scope:  # fmt: skip
    """What zfs_info says of one node."""
    known = scope(VM, ON_ZFS, **state)
    return replace(known, zfs={node: ZfsFacts({"tank": health}, snapshots, tools)})


def copied(node: str, source: str) -> Scope:
    """A node with a snapshot of pve-zsync, and a job for a guest or a dataset."""
    facts = ZfsFacts({}, (OFFSITE,), zsync_jobs=frozenset({(source, "off_site")}))
    return replace(told(node, **REPLICATED), zfs={node: facts})


def with_own_snapshot(name: str) -> Scope:
    known = told("pve1", replace(DAILY, name="before", owner="unknown"))
    config = known.state.config(104)
    config = replace(config, snapshot_disks=snapshot_disks({name: config}))
    return replace(known, state=replace(known.state, guest_configs=(config,)))


def recorded(file: str, *notes: str) -> Scope:
    """A node whose commands print what OpenZFS has printed."""
    rows = json.loads((CHECKOUT / "tests/lab/conformance/openzfs" / file).read_text(encoding="utf-8"))
    printed = {" ".join(row["command"].split()[:2]): row["stdout"] for row in rows if row["note"] in notes}
    facts = {"pools": parse_pools(printed["zpool list"], printed["zpool status"])}
    table = [line.split() for line in printed.get("zfs list", "").splitlines()[1:]]
    facts["datasets"] = [
        {"name": name, "used": parse_number(used), "available": parse_number(free)} for name, used, free, *_ in table
    ]
    return replace(told("pve1"), zfs={"pve1": parse_zfs_facts(facts)})


DAMAGED = partial(recorded, "pool-states-more.json", "permanent data errors")
HEALTHY = partial(recorded, "pool-states.json", "scrubbing")


def reserved() -> Scope:
    return recorded("pool-states-more.json", "draid; old features with a checkpoint; full by reservation", "")


def with_snapshot_of(job_id: str, **state: Any) -> Scope:
    """The original has a replication snapshot of that job."""
    known = told("pve1", **state)
    dataset = Dataset(DATASET, (DatasetSnapshot(f"__replicate_{job_id}_1778000000__", 1, used=3 * 2**30),))
    evidence = ReplicaEvidence(datasets={"pve1": {DATASET: dataset}})
    return replace(known, state=replace(known.state, replica_evidence=evidence))


def taken(seconds_after_run: int) -> Scope:
    return told("pve2", replace(DAILY, creation=job().last_sync + seconds_after_run), **REPLICATED)


def test_the_snapshot_of_a_removed_job_is_named_with_its_size() -> None:
    (found,) = (item for item in judge_scope(with_snapshot_of("104-7")) if item.id == "zfs-removed-job")
    assert "3 GiB of old data" in found.message


FIXTURES = [
    Fixture("zfs-removed-job", lambda: with_snapshot_of("104-7"), lambda: with_snapshot_of(job().id, **REPLICATED)),
    Fixture(
        "zfs-removed-job",
        lambda: with_snapshot_of("104-7", **REPLICATED),
        lambda: with_snapshot_of("104-7", replication_jobs=(job(last_sync=0),)),
    ),
    Fixture("zfs-replica-snapshots", lambda: taken(60), lambda: taken(-60)),
    Fixture("zfs-pool-health", DAMAGED, HEALTHY),
    Fixture("zfs-pool-full", reserved, HEALTHY),
    Fixture("zfs-foreign-snapshots", lambda: with_own_snapshot("other"), lambda: with_own_snapshot("before")),
    Fixture("zfs-foreign-snapshots", lambda: copied("pve1", "105"), lambda: copied("pve1", "104")),
    Fixture("zfs-replica-snapshots", lambda: copied("pve2", DATASET), lambda: told("pve2", OFFSITE, **REPLICATED)),
    Fixture("zfs-foreign-snapshots", lambda: told("pve1", DAILY), lambda: told("pve1")),
    Fixture("zfs-foreign-snapshots", lambda: told("pve1", DAILY), lambda: told("pve2", DAILY)),
    Fixture(
        "zfs-replica-snapshots", lambda: told("pve2", DAILY, **REPLICATED), lambda: told("pve1", DAILY, **REPLICATED)
    ),
    Fixture(
        "zfs-hold",
        lambda: told("pve2", replace(DAILY, owner="replication", held=True), **REPLICATED),
        lambda: told("pve2", replace(DAILY, owner="replication"), **REPLICATED),
    ),
    Fixture(
        "zfs-leftover",
        lambda: told("pve1", ForeignSnapshot(DATASET, "__migration__", "migration", vmid=104)),
        lambda: told(
            "pve1",
            ForeignSnapshot(DATASET, "__migration__", "migration", vmid=104),
            guests=(replace(VM, lock="migrate"),),
        ),
    ),
    Fixture(
        "zfs-tools", lambda: told("pve2", tools=("sanoid",), **REPLICATED), lambda: told("pve2", tools=("sanoid",))
    ),
    Fixture("zfs-tools", lambda: told("pve1", tools=("zrepl",), **REPLICATED), lambda: told("pve1", **REPLICATED)),
    Fixture("zfs-pool-health", lambda: told("pve2", health="DEGRADED"), lambda: told("pve2")),
]


def test_snapshots_of_one_guest_are_counted_not_listed() -> None:
    many = [replace(DAILY, name=f"autosnap_2026-11-{day:02}_00:00:01_daily") for day in range(1, 21)]
    many.append(replace(DAILY, name="by-hand", owner="unknown"))
    (finding,) = (item for item in judge_scope(told("pve2", *many, **REPLICATED)) if item.guest == 104
                  and item.id.startswith("zfs"))  # fmt: skip
    assert finding.message == "the replica of 104 billing-db on pve2 has 21 snapshots by sanoid, an unknown tool"


def test_pools_that_are_online_can_be_in_trouble() -> None:
    assert [item.message for known in (DAMAGED(), reserved()) for item in judge_scope(known) if "pool" in item.id] == [
        "ZFS pool tank1 on pve1 is ONLINE, but has 5 permanent data errors",
        "ZFS pool tank3 on pve1 is 86 per cent used or reserved, although data only fills 0 per cent",
    ]


def test_snapshots_of_proxmox_ve_itself_are_not_foreign() -> None:
    own = [replace(DAILY, owner=owner) for owner in ("replication", "guest", "vzdump", "template", "cv4pve-autosnap")]
    assert not [found for found in ids(told("pve1", *own)) if found.startswith("zfs")]


def test_guests_that_the_work_does_not_concern_are_left_out() -> None:
    assert "zfs-foreign-snapshots" not in ids(replace(told("pve1", DAILY), only_guests=frozenset({999})))


def test_from_a_result_of_zfs_info() -> None:
    facts = parse_zfs_facts(
        {
            "pools": [{"name": "tank", "health": "DEGRADED"}],
            "datasets": [{"name": DATASET, "vmid": 104}],
            "snapshots": [{"dataset": DATASET, "name": DAILY.name, "owner": "sanoid"}],
            "tools": [{"tool": "sanoid"}, {"tool": "sanoid"}],
        }
    )
    assert ids(replace(told("pve1"), zfs={"pve1": facts})) >= {"zfs-foreign-snapshots", "zfs-pool-health"}
    assert facts.tools == ("sanoid",)
