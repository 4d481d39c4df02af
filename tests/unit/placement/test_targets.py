# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Where the guests of a drained node go, and why others stay."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.finding import block
from ansible_collections.pve.mobility.plugins.module_utils.checks.pinned import STAYING_IS_SHORTER
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.running import RunningTask
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.thresholds import Thresholds
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode
from ansible_collections.pve.mobility.plugins.module_utils.model.network.interfaces import Interface
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import WorkSummary
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.estimate import Rates
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.explain import TargetRefusals
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.grade import TargetGrade
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import How
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Pinned
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.stayers import _demand, choose_stayers
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.ways import (
    Means,
    reason_to_stay,
    restart_downtime_s,
)
from tests.unit.checks.made import CEPH, GIB, NOW, STORAGES
from tests.unit.placement.small import (
    OFF,
    PINNED,
    apart,
    ct,
    names,
    placed,
    prefers,
    rule,
    search,
    together,
    vm,
    wish,
    world,
)

AUTO = {"pinned": Pinned.AUTO}
LOCKED = {"status": "stopped", "lock": "migrate"}
DRAINED = {"work": (WorkSummary("drain", "pve3", NOW, emptied=True),)}
HOME = [prefers(1, 101)]
MIXED = ("9.1.4", "9.2.0", "8.4.1")


def result(found):
    """The target of each guest by its number, or the IDs of what holds it."""
    found.place()
    choose_stayers(found)
    held = {vmid: " ".join(item.why.ids) for vmid, item in found.held.items()}
    return {vmid: int(item.target[-1]) for vmid, item in found.placed.items()} | held


@pytest.mark.parametrize(
    "more, leaves",
    [
        ({}, False),
        ({"parts": ()}, True),
        ({"replicas": {101: 2}}, True),
        ({"tasks": (RunningTask("u", "pve1", "qmigrate", "101"),)}, True),
    ],
)
def test_only_a_locked_guest_without_tasks_and_jobs_counts_as_moved_away(more, leaves):
    state = world(vm(101, **LOCKED), **more)
    assert search(state).has_to_leave(state.guest(101)) is leaves


@pytest.mark.parametrize(
    "partner, options, joins",
    [
        (vm(102), {}, True),
        (vm(102, 2), {}, False),
        (vm(999), {}, False),
        (vm(102, **LOCKED), {}, False),
        *((vm(102), {name: frozenset({102})}, False) for name in ("exclude", "off", "staying")),
    ],
)
def test_a_placement_rule_takes_along_only_partners_that_may_leave(partner, options, joins):
    found = search(world(vm(101), partner), wish(rule("together", 101, 102), **options))
    assert [guest.vmid for guest in found._unit(101)] == [101, 102][: 1 + joins]


@pytest.mark.parametrize(
    "state, policy, expected",
    [
        pytest.param(world(vm(101), vm(102, 2), rules=[together(101, 102)]), wish(), {101: 2}, id="joins its partner"),
        pytest.param(
            world(vm(101), vm(102, 2), rules=[together(101, 102)], configs={101: PINNED}),
            wish(),
            {101: "passthrough-forced"},
            id="only the guest of the node is held",
        ),
        pytest.param(
            world(vm(101), vm(102, 3), rules=[together(101, 102)], node={3: {"status": "offline"}}),
            wish(),
            {101: "ha-partner node-offline"},
            id="partner on a dead node",
        ),
        pytest.param(
            world(vm(101), vm(102, 2), rules=[together(101, 102)], versions=("9.0.1", "9.2.0", "9.1.4")),
            wish(to=("pve3",)),
            {101: "older-release"},
            id="the newer partner counts",
        ),
        pytest.param(
            world(vm(101), vm(102), vm(103, 2), vm(104, 3, 30), rules=[apart(102, 103)]),
            wish(rule("together", 101, 102)),
            {101: 3, 102: 3},
            id="one member has a rival",
        ),
        pytest.param(
            world(vm(101), vm(104, 2)), wish(rule("apart", 101, 999, strict=True)), {101: 3}, id="the rival is gone"
        ),
        pytest.param(
            world(vm(101), vm(102, **OFF), vm(103), rules=[together(101, 102)], configs={103: PINNED}),
            wish(rule("together", 101, 103), stopped=False),
            {101: 2, 102: 2, 103: "passthrough"},
            id="a preferred rule yields",
        ),
        pytest.param(
            world(
                vm(101, gib=22),
                vm(102, gib=20),
                gib=(64, 32, 30),
                configs={102: {"scsi0": "only:vm-102-disk-0,size=8G"}},
                storages=(*STORAGES, replace(CEPH, id="only", where="x", nodes=names(12))),
            ),
            wish(),
            {101: 3, 102: 2},
            id="a placed guest gives way",
        ),
        pytest.param(
            world(vm(101, gib=40), vm(102, 2, 25), vm(103, 3, 30)),
            wish(),
            {102: 3, 101: 2},
            id="a guest of the target gives way",
        ),
        pytest.param(
            world(vm(101, gib=40), vm(102, 2, 25), vm(103, 3, 30)),
            wish(exclude=frozenset({102})),
            {103: 2, 101: 3},
            id="but no excluded one",
        ),
        pytest.param(
            world(vm(101, gib=40), vm(102, 2, 25), vm(103, 3, 30)),
            wish(home=[102]),
            {103: 2, 101: 3},
            id="nor one that is kept at home",
        ),
        pytest.param(
            world(vm(101, gib=40), vm(102, 2, 25), vm(103, 3, 30)),
            wish(rule("", 102, on=23)),
            {103: 2, 101: 3},
            id="nor one with a rule",
        ),
        pytest.param(
            world(vm(101, gib=40), vm(102, 2, 25), vm(103, 3, 30), vm(104, 2, **OFF), rules=[together(102, 104)]),
            wish(),
            {103: 2, 101: 3},
            id="nor one with a partner",
        ),
        pytest.param(
            world(vm(101, gib=40), ct(102, 2, 25), ct(103, 3, 30)), wish(), {102: 3, 101: 2}, id="a container gives way"
        ),
        pytest.param(
            world(vm(101, gib=40), ct(102, 2, 25, tags=("db",)), ct(103, 3, 30)),
            wish(max_down={"db": 1}),
            {103: 2, 101: 3},
            id="but none in a budget",
        ),
        pytest.param(world(vm(101, **OFF), rules=HOME), wish(), {}, id="maintenance mode leaves a stopped guest"),
        pytest.param(
            world(vm(101, hastate="request_start", **OFF), rules=HOME), wish(), {101: 2}, id="unless HA is starting it"
        ),
    ],
)
def test_targets(state, policy, expected):
    assert result(search(state, policy)) == expected


@pytest.mark.parametrize(
    "state, accept, why",
    [
        (world(vm(101), rules=HOME), [], ""),
        (world(vm(101), rules=HOME, **DRAINED), [], "might choose pve3, which is drained"),
        (world(vm(101), rules=HOME, **DRAINED), ["node-drained"], ""),
        (world(vm(101), rules=HOME, versions=MIXED), [], "a node with an older release"),
        (world(vm(101), rules=HOME, node={3: {"arch": "aarch64"}}), [], "another CPU architecture"),
        (world(vm(101), rules=HOME, replicas={101: 2}), [], "a node without a replica"),
        (world(vm(101), rules=HOME, replicas={101: 23}), [], ""),
        (world(vm(101, gib=20), rules=HOME, gib=(64, 64, 16)), [], "pve3, which lacks the memory"),
        (
            world(
                vm(101),
                vm(102, gib=30),
                rules=[*HOME, apart(101, 999), prefers(12, 102, strict=True)],
                gib=(64, 64, 16),
            ),
            [],
            "",
        ),
    ],
)
def test_maintenance_mode_is_only_used_if_each_choice_of_ha_is_safe(state, accept, why):
    found = search(state, wish(accept=accept))
    found.place()
    assert found.held[101].why.first.message.endswith(why) if why else found.placed[101].how is How.MAINTENANCE


@pytest.mark.parametrize(
    "rules, fits",
    [
        ([], True),
        ([prefers(1, 102)], False),
        ([replace(prefers(1, 102, strict=True), nodes={"pve1": 2, "pve2": 1})], True),
    ],
)
def test_guests_that_ha_may_send_to_the_same_node_must_fit_together(rules, fits):
    state = world(vm(101, gib=20), vm(102, gib=20), rules=[prefers(1, 101), *rules], gib=(64, 128, 32))
    found = search(state)
    found.place_unit((state.guest(102),))
    assert found._may_ha_choose((state.guest(101),), [], TargetRefusals((state.guest(101),))) is fits


GROUP = prefers(1, 101, 102, group=True)


@pytest.mark.parametrize(
    "state, options, steered",
    [
        (world(vm(101), rules=HOME), {}, [101]),
        (world(vm(101), rules=HOME), {"prefers_mode": True}, []),
        (world(vm(101), rules=HOME, replicas={101: 2}), {"prefers_mode": True}, [101]),
        (world(vm(101), vm(102), vm(103), rules=[GROUP], replicas={101: 2}), {"prefers_mode": True}, [101, 102]),
        (world(vm(101), vm(102, hastate="request_start", **OFF), rules=[GROUP]), {}, [101]),
        (
            world(vm(101), rules=[GROUP], versions=("9.2.33", "9.2.33", "8.4.1"), node={3: {"maintenance": True}}),
            {},
            [],
        ),
    ],
)
def test_failback_is_borrowed_for_the_guests_that_need_it_and_their_group(state, options, steered):
    found = search(state, wish(steers=True, **options))
    assert 101 in result(found)
    assert sorted(vmid for vmid, item in found.placed.items() if item.steered) == steered


@pytest.mark.parametrize(
    "state, policy, restarts",
    [
        (world(vm(101)), wish(**AUTO), True),
        (world(vm(101), vm(102)), wish(**AUTO), False),
        (
            world(vm(101), vm(102, tags=("db",)), rules=[together(101, 102)]),
            wish(upgrading=True, max_down={"db": 1}, **AUTO),
            True,
        ),
        (world(vm(101), vm(102), rules=[together(101, 102)]), wish(upgrading=True, max_down={"db": 1}, **AUTO), False),
    ],
)
def test_which_groups_may_restart(state, policy, restarts):
    assert search(state, policy)._allowed_means(state.guests) == list(Means)[: 2 + restarts]


def test_a_stopped_guest_neither_restarts_nor_delays_its_node():
    state = world(vm(101, **OFF), ct(102, **OFF), ct(103), gib=(64, 64))
    found = search(state, means={101: Means.RESTART})
    assert found.facts_for(state.guest(101), state.node("pve2")).mode is Mode.OFFLINE
    assert [found._restarts(guest) for guest in state.guests[1:]] == [False, True]
    later = []
    for guest in state.guests[1:]:
        found.hold((guest,), block("no-memory", "full", "wait"))
        later.append(found.better_later)
    assert later == [False, True]


def test_a_group_with_a_guest_that_is_to_stay_has_no_choice_and_a_closed_node_takes_nobody():
    state = world(vm(101), vm(102), node={3: {"maintenance": True}})
    found = search(state, wish(staying=frozenset({102})))
    assert [found.has_choice(state.guests[:1]), found.has_choice(state.guests)] == [True, False]
    assert [found.place_on(state.guests[:1], node) for node in names(32)] == [False, True]


@pytest.mark.parametrize(
    "guests, rules, freed",
    [
        ([vm(101, 2)], [], {"pve2": (101,)}),
        ([], [], {}),
        ([vm(101, 2)], [rule("", 101, on=23)], {}),
        ([vm(101, 2), vm(102, 3, 62)], [], {}),
    ],
)
def test_only_visitors_without_ties_go_home_early(guests, rules, freed):
    found = search(world(*guests), wish(*rules, homes={101: "pve3"}))
    assert (found.send_visitors_home(), found.freed) == (bool(freed), freed)


@pytest.mark.parametrize("reserved, target, avoided", [(0, 2, False), (10, 3, False), (60, 3, True)])
def test_memory_that_later_guests_need_is_used_last(reserved, target, avoided):
    state = world(vm(101), vm(102, 3))
    found = search(state, reserved={"pve2": reserved * GIB})
    assert found._ranking(state.guests[:1])(state.node("pve2")).avoided is avoided
    assert result(found) == {101: target}


def test_a_rank_counts_the_whole_group_except_the_memory_that_is_there_already():
    rules = [prefers(2, 101), replace(prefers(3, 102), nodes={"pve2": 5})]
    state = world(vm(101), vm(102, gib=8), vm(103, 2, 16), rules=rules, versions=("9.0.1", "9.2.0", "9.1.4"))
    found = search(state)
    ranks = map(found._ranking(state.guests), state.nodes[1:])
    share = 28 * GIB / found.ledger.limits["pve2"]
    assert [(rank.older, rank.ha_priority, rank.load) for rank in ranks] == [(False, -5, share), (True, 1, share)]


def test_a_grade_sums_up_the_drawbacks_of_all_members():
    state = world(vm(101), vm(102), gib=(64,) * 4, replicas={101: 23, 102: 23})
    jobs = tuple(replace(item, last_sync=0) if item.target == "pve3" else item for item in state.replication_jobs)
    found = search(replace(state, replication_jobs=jobs), wish(rule("", 101, on=2), rule("", 102, on=2)))
    assert found._grades(state.guests) == {
        "pve2": TargetGrade(),
        "pve3": TargetGrade(breaches=2, incomplete_replicas=2),
        "pve4": TargetGrade(missing_replicas=2, breaches=2),
    }


@pytest.mark.parametrize("replicas, spared", [(3, {"pve3"}), (34, set()), ("", set())])
def test_the_only_way_out_of_a_rival_is_spared(replicas, spared):
    state = world(vm(101), vm(102, 2), gib=(64,) * 4, replicas={102: replicas})
    found = search(state, wish(rule("apart", 101, 102, 999, strict=True)), later={"pve2"})
    assert found._ways_out_of_partners(state.guests[:1]) == spared


def test_guests_of_a_local_network_follow_most_of_their_peers():
    lines = {"net0": "virtio=BC:24:11:00:00:01,bridge=vmbr0", "net1": "virtio=BC:24:11:00:00:02,bridge=vmbr9"}
    bridges = (Interface("vmbr0", "bridge", True, ports=("eno1",)), Interface("vmbr9", "bridge", True))
    vmids = range(101, 105)
    state = world(vm(101), vm(102, 2), vm(103, 3), vm(104, 3), configs=dict.fromkeys(vmids, lines))
    state = replace(state, node_facts=tuple(replace(facts, interfaces=bridges) for facts in state.node_facts))
    found = search(state, wish(homes=dict.fromkeys(vmids, "pve1")))
    assert found._nodes_with_most_peers(state.guests[:1]) == [{"pve2", "pve3"}, {"pve3"}]


def test_a_guest_moves_alone_if_no_rule_joins_it_with_another():
    state = world(vm(101), vm(102), vm(103))
    found = search(state, wish(rule("together", 101, 102)))
    assert [found.moves_alone(placed(state, vmid)) for vmid in (101, 103)] == [False, True]


def test_a_claim_sums_up_its_running_guests_and_only_vms_count_as_lifelines():
    state = world(vm(101), vm(102), ct(103), ct(104), vm(105, **OFF), rules=[together(101, 102, "ct:103")])
    state = replace(
        state, guest_configs=tuple(replace(item, controller=item.vmid < 104) for item in state.guest_configs)
    )
    found, rates = search(state, wish(homes=dict.fromkeys((101, 102), "pve3"))), Rates.of(state, Thresholds())
    way = [placed(state, vmid) for vmid in (103, 104)]
    claim = _demand(found, state.guests, [way], rates)
    assert (claim.size, claim.visitors, claim.lifelines, claim.managed) == (10 * GIB, 2, 2, 2)
    assert claim.moving_s == 2 * sum(restart_downtime_s(item.judged.facts, rates) for item in way)


LOCAL_CT = {"rootfs": "tank:subvol-101-disk-0,size=40G"}


@pytest.mark.parametrize(
    "guest, how, options, stays",
    [
        (ct(101), How.REQUEST, {}, False),
        (ct(101), How.REQUEST, {"returning": True}, True),
        (ct(101), How.REQUEST, {"home": [101]}, True),
        (ct(101), How.MAINTENANCE, {}, True),
        (ct(101), How.REQUEST, {"absences": {"pve1": 60, "pve2": 60}}, True),
        (ct(101), How.REQUEST, {"returning": True, "absences": {}}, False),
        (ct(101, **OFF), How.REQUEST, {"returning": True}, False),
        (vm(101), How.REQUEST, {}, True),
        (vm(101), How.REQUEST, {"homes": {101: "pve3"}}, False),
    ],
)
def test_a_guest_stays_if_its_restart_migrations_take_longer_than_the_reboot(guest, how, options, stays):
    state = world(guest, configs={101: LOCAL_CT} if guest.type == "lxc" else {})
    item = placed(state, 101, mode=Mode.RESTART if guest.running else None, how=how)
    reason = reason_to_stay(item, wish(**{"absences": {"pve1": 60}} | options), Rates.of(state, Thresholds()), [])
    assert (reason is not None) is stays


@pytest.mark.parametrize("max_down, stays", [({"db": 1, "web": 1}, True), ({"db": 0, "web": 1}, False)])
def test_it_only_stays_within_each_budget(max_down, stays):
    state = world(ct(101, tags=("db",)), configs={101: LOCAL_CT})
    found = search(state, wish(absences={"pve1": 10}, returning=True, max_down=max_down, **AUTO))
    assert result(found) == {101: STAYING_IS_SHORTER if stays else 2}


def test_when_memory_is_short_the_ha_guest_gets_it_and_a_stopped_guest_still_moves():
    state = world(vm(101, gib=22), vm(102, gib=20, hastate="started"), vm(103, **OFF), gib=(64, 32))
    assert result(search(state, wish(**AUTO))) == {102: 2, 103: 2, 101: "no-memory"}


def test_a_visitor_that_cannot_go_home_keeps_no_other_away():
    found = search(world(vm(101, 3), vm(102, 2)), wish(homes={100: "pve3", 101: "pve3", 102: "pve3"}))
    assert (found.send_visitors_home(), found.freed) == (True, {"pve2": (102,)})
