# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before an old volume of a replica is set aside or destroyed."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from ansible_collections.pve.mobility.plugins.module_utils.model.records.recovery import with_holder
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.jobs import ReplicationJob
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.replica_evidence import ReplicaEvidence
from ansible_collections.pve.mobility.plugins.module_utils.model.state import ClusterState
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.replica import judge_replica
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.datasets import Dataset, DatasetSnapshot
from ansible_collections.pve.mobility.plugins.module_utils.planning.replication.repair import NodeProof, RepairPlanner

GUEST = Guest(100, "qemu", "pve1")
JOB = ReplicationJob("100-0", 100, "pve1", "pve2", last_sync=1000)
POOL = Dataset("tank", available=2**40)
SNAPSHOT = DatasetSnapshot("__replicate_100-0_1000__", guid=1)
ORIGINAL = Dataset("tank/vm-100-disk-0", (SNAPSHOT,))
OLD = replace(ORIGINAL, snapshots=(replace(SNAPSHOT, guid=2),))
CONFIG = parse_guest_config(100, "qemu", "pve1", {"scsi0": "tank:vm-100-disk-0"})
FINE = {"pve1": NodeProof(), "pve2": NodeProof()}


def planned(*, original=ORIGINAL, old=OLD, job=JOB, configs=(CONFIG,), proofs=FINE, discard=(100,), **state):
    datasets = {
        node: {item.name: item for item in (POOL, disk) if item is not None}
        for node, disk in (("pve1", original), ("pve2", old))
    }
    cluster = ClusterState(
        parts=("guests", "replication"),
        guests=(GUEST,),
        guest_configs=configs,
        storages=(Storage("tank", "zfspool", where="tank"),),
        replica_evidence=ReplicaEvidence(datasets=datasets),
    )
    replica = judge_replica(replace(cluster, guest_configs=(CONFIG,)), job)
    return RepairPlanner(replace(cluster, **state), proofs, discard, now=0).plan(GUEST, replica)


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ({"job": with_holder(JOB, "pve3")}, "the recovery of pve3 holds"),
        ({"old": replace(OLD, locked_by="tank")}, "run on pve2: zfs load-key tank"),
        ({"original": replace(ORIGINAL, locked_by="tank")}, "run on pve1: zfs load-key tank"),
        ({"original": None}, "its node pve1 lacks scsi0"),
        ({"proofs": {"pve1": NodeProof()}}, "in the inventory"),
        ({"proofs": {"pve2": NodeProof()}}, "in the inventory"),
        ({"configs": ()}, "could not be read"),
        ({"configs": (replace(CONFIG, node="pve0"),)}, "could not be read"),
        ({"configs": (replace(CONFIG, node="pve3"),)}, "could not be read"),
        ({"configs": (replace(CONFIG, lock="create"),)}, "it is locked (create)"),
        ({"proofs": FINE | {"pve2": NodeProof(running={100})}}, "a process on pve2"),
        ({"proofs": FINE | {"pve1": NodeProof(damaged_pools={"tank": "is FAULTED"})}}, "tank on pve1 is FAULTED"),
        ({"configs": (CONFIG, replace(CONFIG, vmid=101, node="pve2"))}, "because 101 uses it"),
    ],
)
def test_each_doubt_refuses_the_repair(change, words):
    repair = planned(**change)
    assert words in repair.refusal
    assert repair.old == ()


@pytest.mark.parametrize(
    ("change", "deleted"),
    [
        ({}, True),
        ({"proofs": FINE | {"pve1": NodeProof(damaged_pools={"other": "is FAULTED"}, running={100})}}, True),
        ({"discard": (101,)}, False),
        ({"old": replace(OLD, snapshots=(replace(SNAPSHOT, guid=2, held=True),))}, False),
        ({"all_guests": False}, False),
        ({"configs": (replace(CONFIG, lock="backup"),)}, False),
    ],
)
def test_a_volume_is_only_deleted_if_it_is_named_and_proven_unused(change, deleted):
    repair = planned(**change)
    assert repair.refusal == ""
    assert [old.kept_as is None for old in repair.old] == [deleted]


def test_a_job_that_only_has_to_run_needs_no_shell():
    repair = planned(old=None, proofs={})
    assert (repair.refusal, repair.old, repair.send) == ("", (), ("tank:vm-100-disk-0",))


def test_a_base_stays_under_the_replicas_of_its_linked_clones():
    snapshot = DatasetSnapshot("__base__", guid=5, clones=("tank/vm-101-disk-0", "tank/mine"))
    assert [clone.owner for clone in Dataset("tank/base-100-disk-0", (snapshot,)).linked_clones] == [101]
    assert Dataset("tank/vm-100-disk-0", (snapshot,)).linked_clones == []


def test_a_volume_with_linked_clones_refuses_the_repair(monkeypatch):
    monkeypatch.setattr(Dataset, "linked_clones", [Dataset("tank/vm-101-disk-0")])
    repair = planned()
    assert (bool(repair.refusal), repair.old) == (True, ())


@pytest.mark.parametrize(("job", "kept"), [("100-0", True), ("100-1", False)])
def test_a_volume_that_the_next_run_would_delete_is_set_aside_also_with_discard(job, kept):
    other = Dataset("tank/vm-100-disk-1", (replace(SNAPSHOT, name=f"__replicate_{job}_900__"),))
    repair = planned(old=other)
    assert [(old.dataset, bool(old.kept_as)) for old in repair.old] == [(other, True)] * kept
