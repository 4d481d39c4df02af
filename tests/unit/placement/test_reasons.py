# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a candidate move is made of, and the reasons for and against a target."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.checks.finding import Severity, block, finding
from ansible_collections.pve.mobility.plugins.module_utils.checks.judge import HARMS, RISKS
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.placement import Placement
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.capacity import Ledger, ResourceNeed
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.choice import Rank, explain_choice
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.explain import TargetRefusals
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.grade import FLAWLESS
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.moves import (
    JudgedMove,
    MoveBuilder,
    find_mode,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options, thresholds
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.progress import (
    AS_PARTNER,
    DrainMove,
    GuestStart,
    initial_guest_states,
)
from tests.unit.checks.made import GIB
from tests.unit.placement.small import OFF, PINNED, planned, prefers, rule, vm, world

BEST = Rank(False, FLAWLESS, False, False, 0, 0.25, 0)
NODES = world().nodes


def blocks(*ids):
    return tuple(block(id, "why", "remedy") for id in ids)


@pytest.mark.parametrize(
    ("second", "why"),
    [
        (BEST._replace(older=True), "its release is not older"),
        (BEST._replace(grade=FLAWLESS._replace(missing_replicas=1)), "it has a replica"),
        (BEST._replace(grade=FLAWLESS._replace(breaches=1)), "it keeps more placement rules and backups"),
        (BEST._replace(grade=FLAWLESS._replace(unhealthy_pool=True)), "its pool is healthy"),
        (BEST._replace(saturated=True), "it has spare CPU capacity"),
        (BEST._replace(avoided=True), "it is not needed or drained later"),
        (BEST._replace(load=0.5), "it would be less full (25% against 50%)"),
        (BEST._replace(arriving=1), "fewer guests arrive there"),
        (BEST, "it is as good, and comes first by name"),
    ],
)
def test_the_first_difference_explains_a_choice(second, why):
    rank = {NODES[1]: BEST, NODES[2]: second}.get
    assert explain_choice("pve2", NODES[1:], rank, TargetRefusals(())) == f"compared with pve3, {why}"


@pytest.mark.parametrize(
    ("reasons", "why"),
    [
        ({"pve2": blocks("a", "b")}, "pve2 would be better, but refuses it (a, b)"),
        ({}, "pve2 would be as good, but has more warnings or has to make room"),
    ],
)
def test_a_second_choice_says_what_is_wrong_with_the_first(reasons, why):
    assert explain_choice("pve3", NODES[1:], lambda _node: BEST, TargetRefusals((), reasons=reasons)) == why


def test_the_node_that_comes_closest_is_named_first():
    reasons = {"a": blocks("x", "y"), "b": blocks("ha-node-affinity"), "c": blocks("x"), "d": blocks("no-storage")}
    reasons |= {"e": blocks("no-memory"), "near": blocks("x", "y")}
    assert list(TargetRefusals((), frozenset({"near"}), reasons).ranked) == ["near", "e", "d", "c", "b", "a"]


UNSURE = blocks("x")[0].unsure("It may work")


@pytest.mark.parametrize(
    ("reasons", "full", "helps"),
    [
        ({"a": (UNSURE,), "b": blocks("y")}, "", True),
        ({"a": (UNSURE,), "b": blocks("y")}, "a", False),
        ({"a": (UNSURE, *blocks("y"))}, "", False),
    ],
)
def test_accept_only_helps_on_a_node_with_room_and_no_certain_obstacle(reasons, full, helps):
    assert TargetRefusals((), reasons=reasons, also_full=dict.fromkeys(full)).may_be_accepted is helps


def test_the_most_common_cause_excludes_most_nodes():
    why = TargetRefusals((vm(101),), reasons={"a": blocks("x", "y"), "b": blocks("y"), "c": blocks("y", "z")})
    assert why.most_common_cause(blocks("x", "y", "z")).id == "y"


def test_a_refusal_has_the_figures_of_its_node():
    why, ledger = TargetRefusals(()), Ledger({}, {"a": 3 * GIB}, {"a": GIB}, {("tank", "b"): GIB})
    why.memory("a", ResourceNeed(4 * GIB), ledger)
    why.storage("b", ResourceNeed(0, {"tank": 2 * GIB}), ledger)
    why.rule("c", ())
    assert [found.message for (found,) in why.reasons.values()] == [
        "a has 2 GiB of memory available, and 4 GiB are needed",
        "tank has 1 GiB available on b, and 2 GiB are needed",
        "an HA rule keeps it off c",
    ]


@pytest.mark.parametrize(
    ("ids", "risky", "harmful"),
    [(["x", "y"], False, False), (["x", min(RISKS - HARMS)], True, False), (["x", min(HARMS)], True, True)],
)
def test_one_warning_makes_a_move_risky_or_harmful(ids, risky, harmful):
    judged = JudgedMove(None, (*blocks("z"), *(finding(Severity.WARN, id, "", "") for id in ids)), Options())
    assert (judged.risky, judged.harmful, judged.warnings) == (risky, harmful, 2)


def test_a_move_carries_the_options_and_what_the_cluster_says_of_its_guest():
    state = world(vm(101), vm(102), replicas={101: 2}, rules=[prefers(12, 101)])
    given = {"thresholds": thresholds({"memory_headroom": 1}), "bwlimit": 5, "storage_map": {"tank": "ceph"}}
    given["placement"] = Placement((rule("apart", 101, 102),))
    movers = MoveBuilder(state, Options(homes={101: "pve2"}, **given))
    managed = movers.move(vm(101), NODES[1], arriving=frozenset({7}), eject=True)
    assert {name: getattr(managed, name) for name in given} == given
    assert (managed.ha, managed.rules, managed.replication) == (state.ha, state.ha_rules, state.replication_jobs)
    assert (managed.arriving, managed.eject, managed.homeward, bool(managed.whereabouts)) == ({7}, True, True, True)
    plain = movers.move(vm(102), NODES[1], others_follow=True)
    assert (plain.ha, plain.rules, plain.homeward, plain.whereabouts) == (None, (), False, None)


def test_a_map_of_an_unknown_storage_is_refused():
    with pytest.raises(Invalid, match="tnak"):
        MoveBuilder(world(), Options(storage_map={"tnak": "ceph"}))


def test_a_stopped_guest_moves_offline_whatever_is_asked():
    assert find_mode(vm(101, **OFF), "restart", False) is Mode.OFFLINE


def test_obstacles_are_only_listed_if_no_node_takes_the_guest():
    state = world(vm(101), vm(102), configs={102: PINNED}, gib=(64, 2, 64))
    movers = MoveBuilder(state, Options())
    assert movers.obstacles(vm(101), state.nodes[1:]) == {}
    assert [(node, len(found)) for node, found in movers.obstacles(vm(102), state.nodes[1:]).items()] == [
        ("pve3", 1),
        ("pve2", 2),
    ]


def test_a_run_answers_for_guests_that_ran_unless_they_are_on_their_way():
    moves = [DrainMove(planned(1, name="a")), DrainMove(planned(2), AS_PARTNER, ran=True)]
    moves.append(DrainMove(planned(3), row={"ran": True}))
    first, second, third = (Guest(vmid, "qemu", "pve1") for vmid in (1, 2, 3))
    assert initial_guest_states(moves, [1, 3, 4]) == [
        GuestStart(replace(first, name="a"), ran=True, arrived=False),
        GuestStart(second, ran=False),
        GuestStart(third, ran=True),
        GuestStart(Guest(4, "", ""), ran=True, arrived=False),
    ]


@pytest.mark.parametrize(("reached", "target"), [("", "pve2"), ("pve3", "pve3")])
def test_a_row_names_the_target_that_was_reached(reached, target):
    assert DrainMove(planned(1), target=reached).common_row_fields()["target"] == target
