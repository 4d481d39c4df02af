# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which copy a guest starts from, by the snapshots that have arrived."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.replication.jobs import ReplicationJob
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.datasets import Dataset, DatasetSnapshot
from ansible_collections.pve.mobility.plugins.module_utils.planning.recovery.plan import RescuePlanner, parse_casualty
from tests.unit.checks.made import NODES, VM, cluster

CONFIG = "memory: 1024\nscsi0: tank:vm-104-disk-0,size=8G\nscsi1: tank:vm-104-disk-1,size=8G\n"
JOBS = tuple(ReplicationJob(f"104-{n}", 104, "pve1", f"pve{n + 2}") for n in (0, 1))
STATE = cluster(nodes=(replace(NODES[0], status="offline"), *NODES[1:]), replication_jobs=JOBS)


def node(times_by_disk, available):
    pool = STATE.storage("tank").where
    found = {pool: Dataset(pool, available=available)}
    for number, times in enumerate(times_by_disk):
        snapshots = tuple(DatasetSnapshot(f"__replicate_104-0_{time}__", time * 10 + number, 5, 100) for time in times)
        found[f"{pool}/vm-104-disk-{number}"] = Dataset(f"{pool}/vm-104-disk-{number}", snapshots, used=100)
    return found


def planned(pve2, pve3, available=1000):
    datasets = {"pve2": node(pve2, available), "pve3": node(pve3, available)}
    return RescuePlanner(state=STATE, datasets=datasets).plan([parse_casualty(VM, CONFIG)], frozenset({104}))[0]


@pytest.mark.parametrize(
    ("pve2", "pve3", "expected"),
    [
        ([[1], [1]], [[1, 2], [1, 2]], ("planned", "pve3", 2, (), ())),
        ([[1, 2, 3], [1]], [[1, 2], [1, 2]], ("planned", "pve3", 2, (), ("pve2",))),
        ([[1], [1]], [[1, 2]], ("planned", "pve2", 1, (), ("pve3",))),
        ([[1], [2]], [], ("blocked", "pve2", 1, ("scsi1",), ())),
        ([[], []], [], ("no_copy", "", None, (), ())),
    ],
    ids=["the newest", "half of a newer run", "complete before newer", "first run of a new disk", "still receiving"],
)
def test_the_newest_complete_copy_is_chosen(pve2, pve3, expected):
    plan = planned(pve2, pve3)
    assert (plan.state, plan.target, plan.snapshot and plan.snapshot.time, plan.missing, plan.newer_on) == expected


def test_newer_data_is_not_dropped_for_lack_of_space():
    plan = planned([[1, 2], [1]], [], available=99)
    assert plan.state == "blocked" and "discard=104" in plan.problem
