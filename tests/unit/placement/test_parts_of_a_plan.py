# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The small decisions that plans are made of: room, budgets, partners, order and the fate of guests."""

import math
from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.finding import block
from ansible_collections.pve.mobility.plugins.module_utils.checks.judge import HARMS
from ansible_collections.pve.mobility.plugins.module_utils.checks.locks import LOCKED
from ansible_collections.pve.mobility.plugins.module_utils.checks.placement import STRICT, YIELDS
from ansible_collections.pve.mobility.plugins.module_utils.checks.protection import BACKUP_LOST
from ansible_collections.pve.mobility.plugins.module_utils.checks.receiving_pool import UNHEALTHY
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.history import ObservedMove
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.node_facts import HugePages, NodeFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.thresholds import Thresholds
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.placement import Placement
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.final_state import ClosingLook
from ansible_collections.pve.mobility.plugins.module_utils.planning.drain import plan_drain, stay_of
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.affinity import Affinity, is_running
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.bounds import unavoidable_extra_moves
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.budgets import (
    DisruptionBudget,
    budgets_of,
    parse_max_down,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.capacity import Ledger, ResourceNeed
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.causes import is_caused_by_guest
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.choice import Rank, explain_choice
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.downtime import power_times
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.estimate import Rates
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.explain import HA_CHOICE, TargetRefusals
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.grade import (
    TargetGrade,
    grade_by_findings,
    missing_replicas,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.ha_limits import ignored_limit_findings
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.home import required_returns
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.moves import (
    JudgedMove,
    MoveBuilder,
    find_mode,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.partners import find_partners
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.placed import HeldGuest
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import Fate, How, ParallelLimits
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Pinned
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.progress import (
    AS_PARTNER,
    DrainMove,
    initial_guest_states,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.projection import (
    after_moves,
    after_upgrade,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.rate_limit import lowest_limit
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.refusal import _with_remedy
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.repair import Repair
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.schedule import Job, schedule
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.shortage import (
    ChoiceCost,
    RoomDemand,
    cost_of,
    share_memory,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.shutdowns import judge_shutdowns
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.spread import plan_spread
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.steps import schedule_moves
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.verdict import (
    DrainGoal,
    DrainHistory,
    drain_verdict,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.versions import node_versions
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import (
    _only_prefers_its_node,
    check_cluster,
    check_drain,
)
from tests.unit.api.canned import outcome
from tests.unit.checks.made import GIB, NOW, status
from tests.unit.placement.small import (
    OFF,
    ct,
    hops,
    names,
    placed,
    planned,
    prefers,
    rule,
    staying,
    together,
    vm,
    wish,
    world,
)

FULL, RULE = (
    block("no-memory", "full", "wait"),
    replace(block("ha-rule", "ruled", "change"), evidence={"cause": "node-affinity"}),
)
BROKEN = block("passthrough", "broken", "fix it")
LOCAL_DISK = {"scsi0": "tank:vm-101-disk-0,size=8G"}


def test_needs_add_up():
    one = ResourceNeed(5, {"tank": 3}, {"gpu": 1}, unused=2, huge=4)
    assert ResourceNeed.total([one, one, ResourceNeed(1)]) == ResourceNeed(11, {"tank": 6}, {"gpu": 2}, 4, 8)


@pytest.mark.parametrize(
    "node, need, fits",
    [
        ("pve1", ResourceNeed(100 * GIB), False),
        ("pve2", ResourceNeed(100 * GIB), True),
        ("pve1", ResourceNeed(0, {"nfs": GIB, "tank": GIB}), True),
        ("pve1", ResourceNeed(0, {"nfs": GIB, "tank": 900 * GIB}), False),
    ],
)
def test_what_has_an_unknown_size_has_room(node, need, fits):
    state = world(gib=(64, 0), storage_status=(status("tank", "pve1"), status("nfs", "pve1", 0, 0)))
    assert Ledger.of(state, Thresholds()).fits(node, need) is fits


def test_free_huge_pages_of_all_sizes_count():
    state = world(node_facts=(NodeFacts("pve1", huge_pages=(HugePages(2, GIB), HugePages(1024, 2 * GIB))),))
    assert Ledger.of(state, Thresholds()).pages == {"pve1": 3 * GIB}


@pytest.mark.parametrize(
    "value, expected",
    [
        (None, {}),
        ({" DB ": "1"}, {"db": 1}),
        ({"db": -1}, "Invalid: max_down: the limit of the tag db must be a number of guests, such as 1, not -1."),
    ],
)
def test_max_down_is_a_number_of_guests(value, expected):
    assert outcome(parse_max_down, value) == expected


def test_templates_are_in_no_budget_and_a_guest_in_transit_is_not_down():
    guests = [vm(1, template=True, **OFF), vm(2, **OFF), vm(3, lock="migrate", **OFF), vm(4), vm(5)]
    found = budgets_of([replace(guest, tags=("db",)) for guest in guests], {"db": 1}, [5])
    assert found == [DisruptionBudget("db", 1, {vmid: str(vmid) for vmid in (2, 3, 4, 5)}, frozenset({2, 5}))]
    assert [is_running(vm(1, template=template)) for template in (False, True)] == [True, False]


def test_affinity_leaves_out_guests_that_ha_does_not_have_and_rules_that_are_accepted():
    state, strict = world(vm(101), vm(102), rules=[together(101, 102, 999)]), rule("apart", 101, 102, strict=True)
    pair = {101: (101, 102), 102: (101, 102)}
    assert Affinity.of(state, wish(strict).judge) == Affinity(pair, {101: {102}, 102: {101}}, {}, {101, 102})
    assert Affinity.of(state, wish(strict, accept=[STRICT.id]).judge).apart == {}


def test_the_highest_priority_of_positive_rules_counts():
    rules = (prefers(2, 101), prefers(3, 101), replace(prefers(2, 101, positive=False), nodes={"pve2": 9}))
    assert [Affinity(places={101: rules}).priority(101, node) for node in names(12)] == [-1, 1]


@pytest.mark.parametrize(
    "reasons, room, later, lack",
    [
        ({"pve2": (FULL,)}, True, True, FULL),
        ({"pve2": (FULL, BROKEN)}, False, False, None),
        ({"pve2": (BROKEN,), "pve3": (FULL, FULL)}, True, True, FULL),
        ({"pve2": (FULL,), "pve3": (block(HA_CHOICE, "", ""),)}, True, False, FULL),
    ],
)
def test_what_refusals_amount_to(reasons, room, later, lack):
    why = TargetRefusals((vm(101),), reasons=reasons)
    assert (why.room, why.later, why.lack_of_room) == (room, later, lack)


def test_without_any_reason_the_guest_is_not_to_blame():
    assert (is_caused_by_guest([]), is_caused_by_guest([BROKEN.id])) == (False, True)


@pytest.mark.parametrize(
    "guest, pinned, fault, fate, why",
    [
        (vm(101, **OFF), Pinned.FAIL, None, Fate.STAYS, "broken"),
        (vm(101, hastate="request_start", **OFF), Pinned.FAIL, None, Fate.HOLDS, "broken"),
        (vm(101, lock="backup", **OFF), Pinned.FAIL, None, Fate.HOLDS, "broken"),
        (vm(101, lock="backup", **OFF), Pinned.AUTO, FULL, Fate.STAYS, "broken"),
        (vm(101), Pinned.AUTO, FULL, Fate.HOLDS, "full"),
        (vm(101), Pinned.STOP, FULL, Fate.STOP, "broken"),
    ],
)
def test_the_fate_of_a_guest_that_cannot_leave(guest, pinned, fault, fate, why):
    stay = stay_of(
        HeldGuest(guest, TargetRefusals((guest,), reasons={"pve2": (BROKEN,)}, fault=fault)), 1, wish(pinned=pinned)
    )
    assert (stay.fate, stay.why) == (fate, why)


def test_a_locked_guest_gets_the_remedy_for_its_lock():
    guest = vm(101, lock="backup")
    why = TargetRefusals((guest,), reasons={"pve2": (BROKEN, block(LOCKED.id, "locked", "unlock"))})
    stay = stay_of(HeldGuest(guest, why), 1, wish(pinned=Pinned.STOP))
    assert (stay.fate, stay.remedy) == (Fate.HOLDS, "unlock")


def test_a_drain_refuses_to_move_an_excluded_partner():
    plan = plan_drain(world(vm(101), vm(102), rules=[together(101, 102)]), "pve1", wish(exclude=frozenset({102})))
    assert plan.problems == (
        "102 is excluded, but an HA rule migrates it with its partners; exclude all of them, or none.",
    )


def test_preflight_warns_of_targets_without_return_and_a_single_node_cannot_fail_over():
    assert check_drain(world(vm(101), versions=("8.4.1", "9.1.4", "9.1.4")), "pve1").warnings == (
        "Guests cannot return from pve2 before pve1 is upgraded.",
    )
    assert check_cluster(world(vm(101), gib=(64,))).node_failures == ()


@pytest.mark.parametrize(
    "blocking, only", [({"pve2": [RULE], "pve3": [BROKEN]}, True), ({"pve2": [RULE, BROKEN]}, False)]
)
def test_a_guest_that_only_prefers_its_node_is_not_pinned(blocking, only):
    assert _only_prefers_its_node(Affinity(), vm(101), blocking) is only


@pytest.mark.parametrize(
    "running, mode",
    [
        (False, Mode.OFFLINE),
        (
            True,
            (
                "Invalid: 101 is a container: containers cannot migrate live. Use mode: restart (it is shut"
                " down, migrated and started), or auto."
            ),
        ),
    ],
)
def test_only_a_running_container_cannot_be_asked_to_move_live(running, mode):
    assert outcome(find_mode, ct(101), "online", running) == mode


@pytest.mark.parametrize(
    "guests, accept, uses", [((101, 102), [], True), ((102, 103), [], False), ((101,), [UNHEALTHY.id], False)]
)
def test_only_data_that_arrives_uses_an_unhealthy_pool(guests, accept, uses):
    state = world(
        vm(101),
        vm(102),
        vm(103, 2),
        configs={101: LOCAL_DISK, 103: LOCAL_DISK},
        storage_status=(replace(status("tank", "pve2"), health="DEGRADED"),),
    )
    assert (
        MoveBuilder(state, wish(accept=accept).judge).uses_unhealthy_pool(map(state.guest, guests), state.node("pve2"))
        is uses
    )


def test_one_harm_among_the_findings_makes_a_move_harmful():
    assert [JudgedMove(None, found, None).harmful for found in ((BROKEN,), (BROKEN, block(min(HARMS), "", "")))] == [
        False,
        True,
    ]


def test_moves_of_unknown_guests_or_to_their_own_node_change_nothing():
    state = world(vm(101), guest_configs=())
    assert after_moves(state, {101: "pve1", 999: "pve2"}) is state
    assert after_moves(state, {101: "pve2"}).guests == (vm(101, 2),)


def test_a_storage_of_unknown_size_stays_as_it_is():
    state = world(vm(101), configs={101: LOCAL_DISK}, storage_status=(status("tank", "pve2", 0, 0),))
    assert after_moves(state, {101: "pve2"}).storage_status == state.storage_status


def test_an_upgraded_node_without_a_model_has_unknown_packages():
    state = world(node_facts=(NodeFacts("pve1", version="9.1.4", packages={"a": "1"}),))
    assert after_upgrade(state, "pve1", "9.2.1").node_facts == (NodeFacts("pve1", release="9.2", version="9.2.1"),)


def test_an_earlier_move_of_a_guest_that_is_gone_shows_no_fixed_cost():
    history = tuple(
        ObservedMove("u", vmid, "qemu", "pve1", "pve2", NOW, seconds, downtime_ms=9)
        for vmid, seconds in ((101, 8), (999, 50))
    )
    assert Rates.of(world(vm(101), history=history), Thresholds()).fixed_s == {Mode.ONLINE: 8}


def test_a_limit_of_zero_for_the_task_is_no_limit():
    assert [lowest_limit("migration", None, of_task_kib=limit).rate for limit in (0, 2)] == [math.inf, 2048]


def test_moves_wait_only_for_guests_that_move_and_replicas_save_all_their_disks():
    lines = LOCAL_DISK | {"scsi1": "tank:vm-101-disk-1,size=2G"}
    state = world(vm(101), vm(102), replicas={101: 2}, configs={101: lines})
    items = [placed(state, 101, after=(999,)), placed(state, 102, how=How.AS_PARTNER, leader=998)]
    timed = schedule_moves(items, Rates.of(state, Thresholds()), ParallelLimits())
    assert [(move.guest, move.start, move.after) for move in timed.moves] == [(101, 0, ()), (102, 0, ())]
    assert timed.blind_bytes - sum(move.bytes for move in timed.moves) == 10 * GIB


@pytest.mark.parametrize(
    "first, last, start",
    [
        ({}, {}, 0),
        ({"exclusive": True}, {}, 2),
        ({"budgets": (("a", 1),)}, {"budgets": (("b", 1), ("a", 1))}, 2),
        ({"budgets": (("a", 2),)}, {"budgets": (("a", 2),)}, 0),
    ],
)
def test_a_move_waits_for_any_link_or_budget_that_is_taken(first, last, start):
    jobs = [Job(1, "a", "b", 0, 1, 1, **first), Job(2, "c", "d", 0, 1, 1), Job(3, "a", "d", 0, 1, 1, **last)]
    assert schedule(jobs, Rates.of(world(), Thresholds()), ParallelLimits(), 0)[3][0] == start


@pytest.mark.parametrize(
    "choices, extra",
    [({"ab": 2, "ba": 3, "cd": 4, "dc": 5}, 6), ({"ab": 2, "ba": 3, "xa": 9}, 2), ({"as": 2, "ba": 3}, 0)],
)
def test_nodes_that_can_only_use_each_other_cost_second_moves(choices, extra):
    found = {(pair[0], frozenset(pair[1])): count for pair, count in choices.items()}
    assert unavoidable_extra_moves(found, "abcd", frozenset("s")) == extra


def test_grades_count_each_missing_replica_and_breach():
    assert missing_replicas("pve2", [{"pve3"}, {"pve3"}, {"pve2"}, ()]) == 2
    findings = [block(YIELDS.id, "", ""), block(BACKUP_LOST.id, "", ""), BROKEN]
    assert grade_by_findings("pve2", (), findings) == TargetGrade(breaches=2)


def test_a_target_can_win_by_its_priority():
    best = Rank(False, TargetGrade(), False, False, -2, 0.8, 0)
    ranks = {"pve2": best, "pve3": best._replace(ha_priority=-1, load=0.1)}
    assert (
        explain_choice("pve2", world().nodes[1:], lambda node: ranks[node.name], TargetRefusals(()))
        == "compared with pve3, HA rules prefer it"
    )


def test_a_cost_adds_up_all_nodes_and_budgets():
    state = world(vm(101), vm(102, 2))
    claims = [
        RoomDemand((guest.vmid,), guest.node, 1, (), 1, 0, 100, {guest.vmid: power_times(state, guest)}, 1, 1)
        for guest in state.guests
    ]
    budgets = [DisruptionBudget(str(vmid), 0, {vmid: ""}, frozenset()) for vmid in (101, 102)]
    assert cost_of(claims, [], budgets) == ChoiceCost(2, 2, 2, 2, 2 * cost_of(claims[:1], [], []).seconds)


def test_only_guests_that_are_away_have_to_return():
    homes = dict.fromkeys((101, 102, 103, 999), "pve1")
    assert required_returns(
        world(vm(101), vm(102, 2), vm(103, 2)), Placement(home=frozenset({101, 102, 999})), homes
    ) == {102: "pve1"}


@pytest.mark.parametrize(
    "partner, comes", [(vm(102, hastate="started"), True), (vm(102), False), (vm(102, 2, hastate="started"), False)]
)
def test_a_partner_comes_along_if_ha_has_it_and_it_is_not_there_yet(partner, comes):
    found = find_partners([together(101, 102)], [vm(101, hastate="started"), partner], [101], [101], ["pve2"])
    assert (found.of(101), found.of(7), found.leaders) == ([102] * comes, [], {102: 101} if comes else {})


@pytest.mark.parametrize("guests, moves", [([vm(101), vm(102, 4)], "101:1>2 102:4>3"), ([vm(101, 3)], "101:3>2")])
def test_guests_of_several_nodes_are_spread(guests, moves):
    state = world(*guests, gib=(64,) * 4)
    assert hops(plan_spread(state, guests, wish(to=names(23)), {})) == moves


def test_limits_that_ha_ignores_are_named_with_all_their_guests():
    moves = [
        planned(101, how=How.MAINTENANCE, ha=True),
        planned(102, how=How.AS_PARTNER, along=101, mode=Mode.OFFLINE, ha=True),
    ]
    policy = replace(wish(), judge=Options(live_options=("bwlimit",)))
    assert [found.with_remedy for found in ignored_limit_findings(moves, world(), policy)] == [
        (
            "HA migrates 101 by itself, and does not obey bwlimit; drain with pinned=auto and a token with"
            " the feature ha, or limit HA with the datacenter option max_workers"
        )
    ]


@pytest.mark.parametrize(
    "guest, judged", [(vm(101), True), (vm(101, **OFF), False), (vm(101, 2), False), (vm(102), False)]
)
def test_a_shutdown_is_only_judged_for_a_guest_that_runs_there(guest, judged):
    state = world(guest)
    state = replace(state, guest_configs=(replace(state.guest_configs[0], controller=True),))
    for moves, stays in (([planned(101, mode=Mode.RESTART)], []), ([], [staying(101)])):
        assert bool(judge_shutdowns(state, wish(), moves, stays)[1]) is judged


def test_only_a_running_guest_needs_maintenance_mode():
    assert [planned(101, how=How.MAINTENANCE, mode=mode).needs_maintenance for mode in (Mode.ONLINE, Mode.OFFLINE)] == [
        True,
        False,
    ]


@pytest.mark.parametrize(
    "cause, said",
    [
        ("why.", "why. To fix that, remedy."),
        ("why; remedy.", "why; remedy."),
        ("Other.", "Other. 101 cannot leave pve1 either: why; remedy."),
    ],
)
def test_a_refusal_names_reason_and_remedy_once(cause, said):
    assert _with_remedy(cause, staying(101)) == said


def test_a_partner_on_its_way_may_be_off():
    assert [
        start.ran
        for start in initial_guest_states([DrainMove(planned(101), AS_PARTNER), DrainMove(planned(102))], [101, 102])
    ] == [False, True]


@pytest.mark.parametrize(
    "guest, fate, history, look, why, moving, fails",
    [
        (vm(101, lock="migrate", **OFF), Fate.STAYS, {}, {}, "why", False, False),
        (vm(101, lock="migrate", **OFF), Fate.STAYS, {"in_transit": [101]}, {}, "why", True, False),
        (vm(101), Fate.STAYS, {}, {}, "it was started during the run", False, True),
        (
            vm(101, **OFF),
            Fate.STAYS,
            {},
            {"in_backup": [101]},
            "a backup has halted it, and will start it again",
            True,
            True,
        ),
        (vm(101, **OFF), Fate.STOP, {}, {"in_backup": [101]}, "why", True, False),
        (vm(101, **OFF), Fate.STOP, {"not_stopped": {101: "slow"}}, {}, "slow", False, True),
    ],
)
def test_why_a_guest_is_left_and_whether_that_fails_the_drain(guest, fate, history, look, why, moving, fails):
    history = DrainHistory(
        cluster=world(guest), entries=[], stays=[staying(101, fate)], **{"not_stopped": {}} | history
    )
    verdict = drain_verdict(DrainGoal(nodes=("pve1",)), history, ClosingLook({101: guest}, **look))
    assert ([(left.why, left.moving) for left in verdict.left], bool(verdict.failure)) == ([(why, moving)], fails)


def test_a_failed_drain_names_only_the_guests_that_still_run_as_not_shut_down():
    state = world(vm(101), vm(102), vm(103, **OFF))
    history = DrainHistory(cluster=state, entries=[], stays=[staying(102), staying(103)], not_stopped={})
    assert drain_verdict(
        DrainGoal(nodes=("pve1",)), history, ClosingLook({guest.vmid: guest for guest in state.guests})
    ).failure == (
        "pve1 is not empty: 101: it appeared on the node during the run. 0 of 0 guests migrated. 102 is"
        " not shut down. Fix the cause and run this again."
    )


PAIR, SPLIT = (vm(101), vm(102, gib=8)), rule("apart", 101, 102)


@pytest.mark.parametrize(
    "state, policy, expected",
    [
        (world(*PAIR), wish(SPLIT), {101: "pve2"}),
        (world(*PAIR), wish(SPLIT, to=("pve3",)), {101: "pve3"}),
        (world(*PAIR, node={2: {"maintenance": True}}), wish(SPLIT), {101: "pve3"}),
        (world(*PAIR), wish(SPLIT, exclude=frozenset({101})), {102: "pve2"}),
        (world(vm(101), vm(102, gib=8, **OFF)), wish(SPLIT), {102: "pve2"}),
        (world(vm(101), ct(102, **OFF)), wish(SPLIT), {102: "pve2"}),
        (world(vm(101), ct(102)), wish(SPLIT), {101: "pve2"}),
        (
            world(*PAIR, vm(103, gib=1), rules=[together(101, 103)]),
            wish(SPLIT, exclude=frozenset({103})),
            {102: "pve2"},
        ),
        (world(*PAIR, vm(103, 2)), wish(SPLIT, rule("together", 101, 103)), {101: "pve2"}),
        (
            world(*PAIR, vm(103, 2)),
            wish(rule("together", 101, 103, strict=True), rule("", 103, on=2), rule("apart", 101, 102)),
            {101: "pve2"},
        ),
        (world(*PAIR, vm(103)), wish(rule("apart", 101, 102, 103, strict=True)), {101: "pve2", 103: "pve3"}),
        (
            world(vm(101, gib=20), vm(102, gib=20), vm(103, 2, 1), gib=(64, 32, 1)),
            wish(rule("", 101, 102, on=23)),
            {101: "pve2"},
        ),
        (world(*PAIR, node={2: {"arch": "aarch64"}}), wish(SPLIT), {101: "pve3"}),
    ],
)
def test_a_repair_makes_the_cheapest_moves_that_are_allowed(state, policy, expected):
    assert Repair(state, policy, node_versions(state), None).targets() == expected


@pytest.mark.parametrize(
    ("claims", "shares"),
    [
        # Size, targets, and whether HA manages it.
        ([(4, "a", 0), (4, "ab", 0)], {0: "a", 1: "b"}),
        ([(4, "ab", 1), (4, "a", 0)], {0: "b", 1: "a"}),
        ([(4, "a", 0), (4, "a", 1)], {1: "a"}),
        ([(3, "a", 0), (2, "a", 0), (2, "a", 0)], {1: "a", 2: "a"}),
        ([(5, "ab", 1), (1, "", 0)], {}),
    ],
)
def test_scarce_memory_keeps_the_most_guests_up_and_those_of_ha_first(claims, shares):
    made = [
        RoomDemand(
            (at,), "pve1", size, tuple(targets), managed, 0.0, 300.0, {at: power_times(world(vm(101)), vm(101))}, 0
        )
        for at, (size, targets, managed) in enumerate(claims)
    ]
    found = share_memory(made, {"a": 4, "b": 4}, ())
    assert {claim.vmids[0]: node for claim, node in found.items()} == shares
