# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Several nodes at a time: each rule keeps nodes apart, the plan names it, and the replay notices a breach."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ansible_collections.pve.mobility.plugins.module_utils.common.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import EVERYTHING
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.votes import Votes
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.ha_config import HaRule
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import rounds_of
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Pinned
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.proof import verify_plan
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.planner import plan_upgrade
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.policy import (
    AUTO,
    Homing,
    NodeNeeds,
    UpgradePolicy,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.rounds import obstacle, parse_parallel_nodes
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.plan import upgrade_lines
from tests.unit.placement.samples import SEEDS, WISHES, clusters
from tests.unit.placement.witness import Witness
from tests.unit.placement.world import draw
from tests.unit.upgrade.made import NAMES, REPLICATED, cluster

POLICY = UpgradePolicy(stopped=False, parallel_nodes=AUTO, api_nodes=frozenset(NAMES))


def rounds(state, **changes):
    plan = plan_upgrade(state, replace(POLICY, **changes))
    assert plan.problems == ()
    return [[step.node for step in group] for group in rounds_of(plan.steps)]


@pytest.mark.parametrize(
    ("nodes", "parallel", "sizes"),
    [(3, AUTO, [1] * 3), (6, 4, [1] * 6), (7, 4, [1, 2, 2, 2]), (12, 3, [1, 3, 3, 3, 2]), (12, AUTO, [1, 3, 4, 4])],
)
def test_the_first_node_goes_alone_and_a_vote_is_spared(nodes, parallel, sizes):
    assert list(map(len, rounds(cluster(nodes), parallel_nodes=parallel))) == sizes


def test_nodes_are_sorted_as_people_do_and_the_api_host_is_last():
    assert rounds(cluster(12), parallel_nodes=1) == [[name] for name in (*NAMES[1:], "pve1")]


def test_the_only_api_host_goes_alone():
    assert rounds(cluster(12), api_nodes=frozenset())[-1] == ["pve1"]


def test_order_and_last_hold():
    found = rounds(cluster(9, [REPLICATED]), order=("pve9", "pve2", "pve3"), last=("pve4",))
    assert found[:2] == [["pve9"], ["pve2"]] and "pve3" in found[2] and "pve4" in found[-1]


@pytest.mark.parametrize("parallel", [1, AUTO])
def test_last_holds_for_a_node_that_has_missed_an_update(parallel):
    state = cluster(9)
    facts = tuple(replace(node, version="9.2.1") if node.name == "pve4" else node for node in state.node_facts)
    state = replace(state, node_facts=facts)
    assert rounds(state, parallel_nodes=parallel)[0] == ["pve4"]
    assert "pve4" in rounds(state, parallel_nodes=parallel, last=("pve4",))[-1]


def test_order_and_last_hold_without_reboots():
    needs = dict.fromkeys(NAMES[:3], NodeNeeds(reboot=False))
    assert rounds(cluster(3), needs=needs, parallel_nodes=1, order=("pve3",), last=("pve1",)) == [
        ["pve3"],
        ["pve2"],
        ["pve1"],
    ]


def test_installations_in_place_have_rounds_too():
    assert list(map(len, rounds(cluster(7), needs=dict.fromkeys(NAMES[:7], NodeNeeds(reboot=False))))) == [1, 2, 2, 2]


def test_each_obstacle_is_named():
    state = cluster(7, [REPLICATED, {"node": "pve4", "name": "web", "disk": "nas:4G", "ha": True}])
    state = replace(state, ha_rules=(HaRule("near", "node-affinity", ("vm:101",), True, {"pve4": 1, "pve5": 1}, True),))
    assert obstacle(state, ["pve2", "pve4"], POLICY) == ""
    assert obstacle(state, ["pve2", "pve3"], POLICY) == "all copies of 100 db would be away"
    assert obstacle(state, ["pve4", "pve5"], POLICY) == "101 web could not go to pve5, as its HA rule demands"
    assert "4 of 7 votes left, 4 needed" in obstacle(state, ["pve2", "pve4", "pve6"], POLICY)
    assert "unknown" in obstacle(replace(state, votes=None), ["pve2", "pve4"], POLICY)


def test_ceph_keeps_a_round_within_one_failure_domain():
    state = cluster(9, ceph={})
    assert list(map(len, rounds(state))) == [1] * 9
    assert obstacle(state, ["pve4", "pve5"], POLICY) == "Ceph pool vms could be left with 1 of 3 copies (min_size 2)"
    assert "subset: all" in obstacle(replace(state, ceph=None, parts=tuple(EVERYTHING)), ["pve4", "pve5"], POLICY)
    racks = {f"rack{number}": NAMES[number:9:3] for number in range(3)}
    found = rounds(cluster(9, ceph={"racks": racks, "pools": {"vms": {"domain": "rack"}}}))
    assert len(found) <= 5
    assert all(any(set(nodes) <= set(rack) for rack in racks.values()) for nodes in found)


def test_no_guest_is_shut_down_to_make_a_round_larger():
    # The sum of free memory would do, but only one node is empty, and none has room for two of them.
    state = cluster(7, [{"node": name, "memory": "36G", "disk": "nas:4G"} for name in NAMES[:6]])
    plan = plan_upgrade(state, replace(POLICY, pinned=Pinned.STOP))
    assert plan.stays == ()
    assert [step.round for step in plan.steps] == [1, 2, 3, 4, 5, 6, 7]
    lines = [text for text, _colour in upgrade_lines(plan.as_dict())]
    assert "Round 1 of 7, 1 node: the first node goes alone" in lines
    assert any(line.startswith("Round 2") and line.endswith("could not take all guests") for line in lines)


def test_shutdowns_of_a_round_keep_to_the_budget():
    pinned = [{"node": name, "tags": ["gpu"], "config": {"hostpci0": "0000:01:00.0"}} for name in NAMES[:7]]
    state = cluster(7, pinned)
    assert [len(rounds(state, pinned=Pinned.STOP, max_down={"gpu": most})) for most in (1, 2)] == [7, 4]


def test_the_replay_refuses_a_round_that_is_too_large():
    state = cluster(3, [REPLICATED])
    plan = plan_upgrade(state, POLICY)
    broken = " ".join(
        verify_plan(state, plan.moves, [replace(step, round=1) for step in plan.steps], UpgradePolicy()).broken
    )
    assert all(words in broken for words in ("no vote", "no API host", "no copy of guest 100", "would still run"))


@pytest.mark.parametrize("value", [0, "-1", "many", "1.5", True])
def test_other_values_are_refused(value):
    with pytest.raises(Invalid, match="parallel_nodes"):
        parse_parallel_nodes(value)


@pytest.mark.many_cases
@clusters(40)
@given(SEEDS, WISHES, st.sampled_from(list(Pinned)), st.sampled_from(list(Homing)), st.sampled_from([AUTO, 2, 9]))
def test_random_clusters(seed, wish, pinned, homing, parallel):
    state = draw(seed, replace(wish, nodes=wish.nodes + 4))
    state = replace(state, votes=Votes({node.name: 1 for node in state.nodes}), parts=(*state.parts, "ceph"))
    policy = UpgradePolicy(stopped=False, pinned=pinned, homing=homing, parallel_nodes=parallel)
    plan = plan_upgrade(state, policy)
    assert not plan.proof.broken
    assert Witness(state, plan, policy).watch() == []
    assert sorted([*plan.nodes, *(left.node for left in plan.left)]) == sorted(node.name for node in state.nodes)
    assert plan.bounds.moves <= len(plan.moves)
    assert plan.bounds.seconds <= plan.moving_seconds + 0.01


def test_a_guest_without_a_name_that_blocks_its_node_is_told_once():
    state = cluster(3, [{"node": "pve1", "config": {"hostpci0": "0000:01:00.0"}}])
    state = replace(state, guests=tuple(replace(guest, name="") for guest in state.guests))
    plan = plan_upgrade(state, POLICY)
    (stay,) = plan.stays
    assert len(plan.problems) == 1
    assert [colour for text, colour in upgrade_lines(plan.as_dict()) if stay.why in text] == ["red"]
