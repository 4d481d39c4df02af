# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a snapshot works out from its parts."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.memory import Load
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.node_facts import NodeFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.state_after import (
    state_of_guest,
    with_guest,
    with_guest_started,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.disk import owner_of, parse_vm_disk
from tests.unit.checks.made import CT, GIB, VM, cluster, job, stopped, unread

BUSY = replace(VM, mem=GIB, maxcpu=4)


@pytest.mark.parametrize(
    ("guest", "lines", "load"),
    [
        (BUSY, {"memory": 4096}, Load(4 * GIB, 4 * GIB, GIB, 4)),
        (BUSY, {"memory": 4096, "balloon": 2048}, Load(4 * GIB, 2 * GIB, GIB, 4)),
        (replace(CT, mem=5, maxcpu=16), {"cores": 2}, Load(GIB, GIB, 5, 2)),
        (stopped(BUSY), {}, Load()),
    ],
)
def test_the_load_of_a_guest(guest, lines, load):
    known = cluster(guest, lines, node_facts=(NodeFacts("pve1", memory_shared=3),))
    assert (known.load_of(guest.vmid), known.load_of(999)) == (load, Load())
    assert known.loads["pve1"].shared == 3 * guest.running


def test_a_guest_counts_for_the_memory_that_a_plan_has_given_it():
    assert cluster(BUSY).with_least_memory({104: 3 * GIB}).load_of(104).used == 3 * GIB


def test_only_local_disks_count_for_the_size_of_a_guest():
    lines = {
        "scsi0": "tank:vm-104-disk-0,size=1G",
        "scsi1": "tank:vm-104-disk-1,size=2G",
        "scsi2": "ceph:vm-104-disk-0,size=4G",
    }
    assert cluster(VM, lines).local_sizes == {104: 3 * GIB}


def test_a_replica_is_on_another_node_and_stays():
    assert cluster(replication_jobs=(job("pve1"), job(), job("pve3", removing="full"))).replicas_of(VM) == {"pve2"}


@pytest.mark.parametrize(
    ("hastate", "state", "is_managed"),
    [
        ("started", {}, False),
        ("started", unread("ha"), True),
        ("started", {"parts": ()}, True),
        (None, unread("ha"), False),
    ],
)
def test_the_list_of_guests_is_only_believed_about_ha_if_ha_was_not_read(hastate, state, is_managed):
    assert cluster(**state).managed(replace(VM, hastate=hastate)) is is_managed


def test_a_snapshot_without_votes_or_times_assumes_them():
    known = cluster()
    assert (known.voting.known, known.voting.expected, known.times_of(104).vmid) == (False, 3, 104)


@pytest.mark.parametrize(
    ("line", "fields"),
    [
        ("volume=tank:vm-104-disk-0,size=1G,cache=none", ("tank", "raw", {"cache": "none"})),
        ("nfs:104/vm-104-disk-0.raw,format=qcow2", ("nfs", "qcow2", {})),
        ("nfs:104/vm-104-disk-0.old", ("nfs", "raw", {})),
        ("tank:qcow2", ("tank", "raw", {})),
        ("/dev/pve/vm-104-disk-0", (None, None, {})),
    ],
)
def test_the_storage_and_the_format_of_a_drive(line, fields):
    disk = parse_vm_disk("scsi0", line)
    assert (disk.storage, disk.format, disk.options) == fields


def test_a_path_has_no_owner():
    assert owner_of("/dev/pve/vm-104-disk-0") is None


def test_a_state_that_follows_from_another_answers_like_a_new_one():
    def answers(state):
        lists = [(state.guests_on(node.name), state.seen_on(node.name, "tank:vm-104-disk-0")) for node in state.nodes]
        return lists, state.guest(104), state.config(104), state.jobs_of(104), state.jobs_of(200), state.loads

    jobs = (job(), job(id="200-0", guest=200))
    start = cluster(stopped(BUSY), guests=(stopped(BUSY), CT), replication_jobs=jobs).with_shared_indexes()
    before = answers(start)
    config = replace(start.config(104), node="pve2")
    moved = with_guest(start, state_of_guest(start, replace(stopped(BUSY), node="pve2"), config, ()))
    started = with_guest_started(moved, 104)
    for state in (moved, started):
        plain = {
            name: tuple(getattr(state, name)) for name in ("guests", "guest_configs", "replication_jobs", "volumes")
        }
        assert answers(state) == answers(replace(state, **plain))
    assert started.loads["pve2"].used == GIB and not started.jobs_of(104) and answers(start) == before
