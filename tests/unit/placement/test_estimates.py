# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How long moves are expected to take, and how long they take at least."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement import estimate
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.bounds import (
    cheapest_moves,
    seconds_at_least,
    unavoidable_extra_moves,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.cost import (
    Cost,
    cost_of_copy,
    cost_of_migration,
    expected_cost,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.estimate import (
    Estimate,
    Rates,
    estimate_move,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.flooding import (
    _most_beside,
    may_copy_for_long,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.moves import MoveBuilder
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.rate_limit import RateLimit
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.schedule import Job, ParallelLimits
from tests.unit.checks.made import GIB
from tests.unit.placement.small import OFF, ct, planned, vm, world

RATES = Rates(GIB, 2 * GIB, True, 50.0, 2, GIB)
VM_DISKS = {"scsi0": "tank:vm-101-disk-0,size=8G", "scsi1": "tank:vm-101-disk-1,size=4G"}
CT_DISKS = {"rootfs": "tank:subvol-101-disk-0,size=8G", "mp0": "tank:subvol-101-disk-1,mp=/srv,size=4G"}


def move(guest, replicas=(), **options):
    state = world(guest, configs={101: VM_DISKS if guest.type == "qemu" else CT_DISKS}, replicas=replicas)
    return MoveBuilder(state, Options(**options)).move(guest, state.node("pve2"))


@pytest.mark.parametrize(
    ("facts", "expected"),
    [
        (move(vm(101, **OFF)), Estimate(12 * GIB, 13.4, None, True, GIB, True)),
        (move(ct(101)), Estimate(12 * GIB, 18, 18_000, True, GIB, True)),
        (move(ct(101), {101: 2}), Estimate(0, 14, 14_000, False, GIB, True)),
        (
            move(ct(101), bwlimit=2**19),
            Estimate(12 * GIB, 30, 30_000, True, GIB / 2, True, "512 MiB/s (bwlimit of the task)"),
        ),
        (move(ct(101), bwlimit=2**21), Estimate(12 * GIB, 18, 18_000, True, GIB, True)),
    ],
)
def test_a_move_takes_its_copies_and_its_fixed_times(facts, expected):
    assert estimate_move(facts, RATES) == expected


def test_several_moves_have_the_longest_pause_and_the_first_limit():
    moves = [Estimate(1, 9, 10, False, 5, True), Estimate(2, 9, 30, True, 6, False, "slow"), Estimate(4)]
    assert estimate.total(moves, 12) == Estimate(7, 12, 30, True, 5, True, "slow")
    assert estimate.total([], 0) == Estimate()


def test_without_history_an_encrypted_link_is_slower_than_its_port():
    assert Rates.of(world(), Options().thresholds) == Rates(
        7e8, 1.25e9, False, 100, 4, 7e8, fastest=7e8, connection=7e8
    )


@pytest.mark.parametrize(("size", "needs_link"), [(50, False), (51, True)])
def test_only_a_guest_that_is_off_for_a_long_copy_needs_the_link_alone(size, needs_link):
    known = Estimate(size, 20, rate=10, observed=True, limit="slow")
    assert cost_of_migration(move(vm(101)), known) == Cost(size, 20, 10, True, 0, False, "slow")
    restart = cost_of_migration(move(ct(101)), known)
    assert (restart.needs_link, restart.downtime_s > 20) == (needs_link, True)


def test_a_guest_that_was_not_read_has_no_cost():
    facts = move(ct(101))
    assert expected_cost(facts).bytes == 12 * GIB
    assert expected_cost(replace(facts, state=replace(facts.state, guest_configs=()))) == Cost()


@pytest.mark.parametrize(
    ("while_off", "seconds", "downtime_s", "needs_link"),
    [(None, 8, 0, False), (5120, 38, 35, False), (6144, 38, 36, True)],
)
def test_a_copy_to_another_storage_costs_a_restart_if_the_guest_is_off(while_off, seconds, downtime_s, needs_link):
    found = cost_of_copy(8192, while_off, RateLimit(1024, "of tank"))
    assert found == Cost(8192, seconds, 1024, False, downtime_s, needs_link, "1 KiB/s (bwlimit of tank)")


def jobs(count, gib, ha=False):
    return [Job(number, "pve1", "pve2", gib * GIB, 1, 2, ha) for number in range(count)]


@pytest.mark.parametrize(
    ("least", "source", "cluster", "seconds"),
    [
        (jobs(1, 10), 4, 0, 13),
        (jobs(4, 10), 4, 0, 23),
        (jobs(4, 1), 2, 8, 8),
        (jobs(6, 1, ha=True), 6, 0, 12),
        (jobs(6, 1), 6, 0, 6),
    ],
    ids=["longest move", "link", "slots", "workers of HA", "without HA"],
)
def test_the_narrowest_place_bounds_a_drain(least, source, cluster, seconds):
    assert seconds_at_least(least, RATES, ParallelLimits(source=source, cluster=cluster)) == seconds


@pytest.mark.parametrize(
    ("replicas", "target", "size"), [({}, "pve2", 12), ({101: 3}, "pve3", 0), ({101: 2}, "pve2", 0)]
)
def test_the_cheapest_way_leads_to_a_replica(replicas, target, size):
    facts = move(ct(101), replicas)
    job = cheapest_moves(MoveBuilder(facts.state, Options()), [facts], RATES)[101]
    assert (job.target, job.bytes) == (target, size * GIB)


def test_the_guests_of_the_first_node_move_twice_if_no_node_is_safe():
    choices = {("z", frozenset("a")): 9, ("a", frozenset("bc")): 2, ("a", frozenset("bcd")): 1}
    choices |= {("b", frozenset("ac")): 5, ("c", frozenset("ab")): 4}
    assert unavoidable_extra_moves(choices, "abc", frozenset()) == 3


@pytest.mark.parametrize(
    ("storage", "size", "is_long"), [("tank", "1T", True), ("ceph", "1T", False), ("tank", "1G", False)]
)
def test_only_large_local_disks_can_make_a_long_copy(storage, size, is_long):
    guests = (vm(100, **OFF), vm(101, **OFF))
    configs = {101: {"scsi0": f"{storage}:vm-101-disk-0,size={size}"}}
    assert may_copy_for_long(world(*guests, configs=configs), guests) is is_long


@pytest.mark.parametrize(
    ("others", "count"),
    [
        ([planned(2, 1, 3), planned(3, 1, 3)], 3),
        ([planned(2, 3, 2), planned(3, 4, 2)], 3),
        ([planned(2, 3, 4), planned(3, 4, 3), planned(4, start=20)], 1),
    ],
)
def test_moves_share_a_link_if_they_share_a_node_and_a_moment(others, count):
    assert _most_beside(planned(1), [planned(1), *others]) == count


def test_a_guest_has_booted_some_time_after_its_move():
    assert planned(1, start=5, boot=30, mode=Mode.RESTART).booted_at == 45
