# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A move, a drain and a cluster, judged as a whole."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.common.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.history import ObservedMove
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.node_facts import NodeFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest, Node
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.thresholds import Thresholds
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import Device, GuestConfig
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.jobs import ReplicationJob
from ansible_collections.pve.mobility.plugins.module_utils.model.state import ClusterState
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.disk import Disk, DiskKind
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.refusal import plan_refusal_message
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import (
    PreflightVerdict,
    check_cluster,
    check_drain,
)
from tests.helpers.one_move import check_move

from .fixtures import Fixture

GIB = 2**30

NODES = tuple(Node(name, "online", maxmem=64 * GIB, maxcpu=16) for name in ("pve1", "pve2", "pve3"))
GUEST = Guest(104, "qemu", "pve1", "billing-db", "running", maxmem=8 * GIB)
TANK = Storage("tank", "zfspool", frozenset({"images", "rootdir"}), where="tank/data")


def config(guest: Guest, *disks: Disk, **more: object) -> GuestConfig:
    found = GuestConfig(guest.vmid, guest.type, guest.node, guest.name, memory=guest.maxmem, disks=disks)
    return replace(found, **more)  # type: ignore[arg-type]


def local_disk(vmid: int, size: int = 100 * GIB) -> Disk:
    return Disk("scsi0", DiskKind.DISK, f"tank:vm-{vmid}-disk-0", "tank", size, "raw")


def cluster(*guests: Guest, configs: tuple[GuestConfig, ...] = (), **more: object) -> ClusterState:
    made = ClusterState(
        parts=("nodes", "guests", "cluster", "guest_configs", "storages", "replication", "ha", "options"),
        quorate=True,
        nodes=NODES,
        guests=guests,
        guest_configs=configs,
        storages=(TANK,),
    )
    return replace(made, **more)  # type: ignore[arg-type]


def pinned_cluster(key: str) -> ClusterState:
    return cluster(GUEST, configs=(config(GUEST, devices=(Device(key, "hostpci", "0000:01:00.0"),)),))


def with_nodes(status: str) -> ClusterState:
    others = (replace(NODES[1], status=status), replace(NODES[2], maintenance=status != "online"))
    return cluster(GUEST, configs=(config(GUEST),), nodes=(NODES[0], *others))


def away_from_its_replica(*accept: str) -> PreflightVerdict:
    state = cluster(
        GUEST,
        configs=(config(GUEST, local_disk(104)),),
        replication_jobs=(ReplicationJob("104-0", 104, "pve1", "pve2", last_sync=1_795_000_000),),
    )
    return check_drain(state, "pve1", ("pve3",), options=Options(accept=frozenset(accept)))


FIXTURES = [
    Fixture(
        "pinned",
        lambda: check_cluster(pinned_cluster("hostpci0")),
        lambda: check_cluster(cluster(GUEST, configs=(config(GUEST),))),
    ),
    Fixture(
        "no-target",
        lambda: check_drain(with_nodes("offline"), "pve1"),
        lambda: check_drain(with_nodes("online"), "pve1"),
    ),
    Fixture("plan-unproven", lambda: away_from_its_replica("replica-missing"), away_from_its_replica),
]


def test_a_move_that_nothing_hinders_is_ok() -> None:
    verdict = check_move(cluster(GUEST, configs=(config(GUEST),)), "billing-db", "pve2")
    assert verdict.ok
    assert [item.target for item in verdict.proposals] == ["pve2"]


def test_a_guest_that_is_there_already_needs_no_judgement() -> None:
    verdict = check_move(cluster(GUEST), 104, "pve1")
    assert (verdict.ok, verdict.findings, verdict.title) == (True, (), "104 billing-db is already on pve1")


def test_an_accepted_finding_does_not_block_and_is_still_told() -> None:
    state = pinned_cluster("hostpci0")
    refused = check_move(state, 104, "pve2")
    accepted = check_move(state, 104, "pve2", options=Options(accept=frozenset({"passthrough"})))
    assert not refused.ok
    assert accepted.ok
    assert [item.id for item in accepted.accepted] == ["passthrough"]


def test_the_estimate_counts_memory_in_use_and_local_disks_but_not_what_the_replica_has() -> None:
    guest = replace(GUEST, mem=2 * GIB)
    configs = (config(guest, local_disk(104)),)
    job = ReplicationJob("104-0", 104, "pve1", "pve2", last_sync=1_795_000_000)
    state = cluster(guest, configs=configs, replication_jobs=(job,))
    to_replica = check_move(state, 104, "pve2").estimate
    elsewhere = check_move(replace(state, replication_jobs=()), 104, "pve3").estimate
    assert (to_replica.bytes, to_replica.full_copy) == (pytest.approx(2 * GIB, rel=0.05), False)
    assert (elsewhere.bytes - to_replica.bytes, elsewhere.full_copy) == (100 * GIB, True)


def test_time_is_told_from_observed_rates() -> None:
    """Most of a short move is not copying: bytes by its whole duration would be a tenth of the speed of the link."""
    seen = ObservedMove("UPID:a", 104, "qmigrate", "pve1", "pve2", 0, 10, GIB, 80, rate=float(GIB))
    guest = replace(GUEST, mem=4 * GIB)
    state = cluster(guest, configs=(config(guest),), history=(seen,))
    estimate = check_move(state, 104, "pve2").estimate
    assert (estimate.seconds, estimate.downtime_ms, estimate.observed) == (pytest.approx(4 + 9, rel=0.05), 80.0, True)


def test_time_without_observations_rests_on_the_link() -> None:
    guest = replace(GUEST, mem=4 * GIB)
    state = cluster(guest, configs=(config(guest),))
    options = Options(thresholds=Thresholds(link_mbit=2 * 2**30 / 1e6))
    assert check_move(state, 104, "pve2", options=options).estimate.seconds == pytest.approx(16 + 6, rel=0.05)


def test_moves_of_a_drain_that_run_at_the_same_time_are_not_added_up() -> None:
    guests = tuple(Guest(100 + n, "qemu", "pve1", f"vm{n}", "running", maxmem=GIB, mem=2**20) for n in range(4))
    verdict = check_drain(cluster(*guests, configs=tuple(config(guest) for guest in guests)), "pve1")
    assert verdict.estimate.seconds == pytest.approx(6, rel=0.05)


def test_a_drain_spreads_guests_and_prefers_replicas() -> None:
    guests = tuple(Guest(100 + n, "qemu", "pve1", f"vm{n}", "running", maxmem=8 * GIB) for n in range(4))
    configs = tuple(config(guest, local_disk(guest.vmid)) for guest in guests)
    job = ReplicationJob("100-0", 100, "pve1", "pve3", last_sync=1_795_000_000)
    verdict = check_drain(cluster(*guests, configs=configs, replication_jobs=(job,)), "pve1")
    targets = {item.guest.vmid: item.target for item in verdict.proposals}
    assert targets[100] == "pve3"
    assert sorted(str(target) for target in targets.values()) == ["pve2", "pve2", "pve3", "pve3"]


def test_without_quorum_not_even_a_node_without_guests_is_known_to_be_empty() -> None:
    verdict = check_drain(cluster(quorate=False), "pve1")
    assert verdict.plan is not None
    assert [item.id for item in verdict.findings if verdict.blocks(item)] == ["quorum-lost"]
    assert "(quorum-lost); bring back a majority of the nodes" in plan_refusal_message(verdict.plan)


def test_a_drain_says_who_stays_behind() -> None:
    verdict = check_drain(pinned_cluster("hostpci0"), "pve1")
    assert not verdict.ok
    assert [(item.guest.vmid, item.target) for item in verdict.proposals] == [(104, None)]
    assert verdict.estimate.bytes == 0


def test_a_guest_that_only_the_plan_holds_blocks_the_drain() -> None:
    """No check objects to a move to an older release of the same packages; but ``drain`` moves nobody there."""
    facts = (NodeFacts("pve1", True, release="9.2"), NodeFacts("pve2", True, release="9.1"))
    state = cluster(GUEST, configs=(config(GUEST),), node_facts=facts, nodes=NODES[:2])
    verdict = check_drain(state, "pve1")
    assert [item.id for item in verdict.findings if verdict.blocks(item)] == ["pinned"]
    assert verdict.plan is not None
    assert verdict.plan.stays[0].findings == ("older-release",)
    assert check_drain(state, "pve1", options=Options(accept=frozenset({"pinned"}))).ok


def test_guests_of_other_nodes_that_make_room_are_told() -> None:
    here = replace(GUEST, maxmem=40 * GIB)
    small = replace(GUEST, vmid=105, name="small", node="pve2", maxmem=30 * GIB)
    large = replace(GUEST, vmid=106, name="large", node="pve3", maxmem=25 * GIB)
    guests = (here, small, large)
    verdict = check_drain(cluster(*guests, configs=tuple(config(guest) for guest in guests)), "pve1")
    assert verdict.ok
    assert {item.guest.vmid: (item.guest.node, item.target) for item in verdict.proposals} == {
        104: ("pve1", "pve3"),
        106: ("pve3", "pve2"),
    }


def test_guests_that_are_held_by_the_same_thing_are_each_told() -> None:
    """Messages need not name the guest, so two guests may have the same one."""
    near = Storage("near", "dir", frozenset({"images"}), nodes=("pve1",), where="/near")
    guests = (GUEST, replace(GUEST, vmid=105, name="twin"))
    disk = Disk("scsi0", DiskKind.DISK, "near:a", "near", 8 * GIB, "raw")
    state = cluster(*guests, configs=tuple(config(guest, disk) for guest in guests), storages=(near,))
    verdict = check_drain(state, "pve1")
    assert [(item.guest, item.id) for item in verdict.findings if item.severity.value == "block"] == [
        (104, "storage-not-on-target"),
        (105, "storage-not-on-target"),
    ]


def test_what_two_checks_say_of_one_guest_is_told_once() -> None:
    job = ReplicationJob("104-0", 104, "pve1", "pve2", last_sync=0)
    state = cluster(GUEST, configs=(config(GUEST, local_disk(104)),), replication_jobs=(job,))
    verdict = check_move(state, 104, "pve2")
    assert [item.id for item in verdict.findings].count("replica-never") == 1


@pytest.mark.parametrize(
    ("ask", "sentence"),
    [
        (lambda state: check_move(state, 999, "pve2"), "No guest has the VMID 999"),
        (lambda state: check_move(state, "nobody", "pve2"), "No guest is called nobody"),
        (
            lambda state: check_move(state, 104, "pve9"),
            "The cluster has no node pve9; its nodes are: pve1, pve2, pve3.",
        ),
        (lambda state: check_move(state, "twin", "pve2"), "2 guests are named twin (105, 106)"),
        (lambda state: check_drain(state, "pve9"), "The cluster has no node pve9"),
    ],
)
def test_a_question_that_makes_no_sense_is_answered_by_a_sentence(
    ask: Callable[[ClusterState], PreflightVerdict], sentence: str
) -> None:
    twins = (Guest(105, "qemu", "pve1", "twin"), Guest(106, "qemu", "pve1", "twin"))
    with pytest.raises(Invalid) as refused:
        ask(cluster(GUEST, *twins))
    assert sentence in str(refused.value)


def test_a_name_that_nobody_knows_is_not_denied() -> None:
    with pytest.raises(Invalid) as refused:
        check_move(cluster(GUEST, Guest(105, "qemu", "pve2")), "wiki", "pve3")
    assert "105 on pve2 (online)" in str(refused.value)


def test_a_pinned_guest_is_told_what_holds_it_everywhere_before_what_holds_it_on_one_node() -> None:
    usb = Device("usb0", "usb", "1234:5678")
    disk = Disk("scsi0", DiskKind.DISK, "near:vm-104-disk-0", "near", 8 * GIB, "raw")
    near = Storage("near", "dir", frozenset({"images"}), nodes=("pve1", "pve3"), where="/near")
    state = cluster(GUEST, configs=(config(GUEST, disk, devices=(usb,)),), storages=(near,))
    (finding,) = (item for item in check_cluster(state).findings if item.id == "pinned")
    assert "usb0" in finding.message
    assert "near" not in finding.message
    assert finding.evidence["blocked_by"] == {"pve3": ["passthrough"], "pve2": ["passthrough", "storage-not-on-target"]}


def test_a_pinned_guest_is_told_each_reason_once() -> None:
    disk = Disk("scsi0", DiskKind.DISK, "near:vm-104-disk-0", "near", 8 * GIB, "raw")
    near = Storage("near", "dir", frozenset({"images"}), nodes=("pve1", "pve3"), where="/near")
    full = (NODES[0], NODES[1], replace(NODES[2], maxmem=4 * GIB))
    state = cluster(GUEST, configs=(config(GUEST, disk),), storages=(near,), nodes=full)
    (finding,) = (item for item in check_cluster(state).findings if item.id == "pinned")
    assert finding.evidence["blocked_by"] == {"pve2": ["storage-not-on-target"], "pve3": ["memory-too-big"]}
    assert "storage near is not available on pve2; " in finding.message
