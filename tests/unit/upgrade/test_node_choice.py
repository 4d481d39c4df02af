# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which nodes the role upgrades in the user's play."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.node_choice import PlayShape, choose_nodes
from ansible_collections.pve.mobility.plugins.plugin_utils.play_keywords import names_one_host


@pytest.mark.parametrize(
    ("in_play", "batch", "entered", "keywords", "choice"),
    [
        ("123", "123", "1", "names_nodes names_host", "NAMED"),
        ("", "", "", "", "CLUSTER"),
        ("1", "1", "1", "", "CLUSTER_BY_ONE_HOST"),
        ("1", "1", "", "", "CLUSTER_BY_ONE_HOST"),
        ("1", "1", "1", "is_run_once", "CLUSTER"),
        ("1", "1", "1", "has_serial", "LAST_NODE"),
        ("1", "1", "1", "has_serial is_run_once", "LAST_NODE"),
        ("1", "1", "1", "is_limited", "BATCH"),
        ("12", "12", "12", "", "BATCH"),
        ("12", "12", "1", "names_host", "BATCH"),
        ("12", "12", "1", "is_run_once", "BATCH"),
        ("123", "1", "1", "has_serial names_host", "BATCH"),
        ("123", "123", "1", "has_serial names_host", "BATCH"),
        ("123", "123", "123", "has_serial", "CLUSTER"),
        ("123", "23", "2", "is_limited names_host", "BATCH"),
        ("123", "123", "1", "is_run_once", "CLUSTER"),
        ("123", "123", "1", "is_run_once names_host", "CLUSTER"),
        ("123", "23", "2", "is_run_once", "BATCH"),
        ("123", "123", "123", "", "CLUSTER"),
        # The usual way to say "once", also for a host that is no node.
        ("123", "123", "1", "names_host", "CLUSTER_BY_ONE_HOST"),
        ("123", "321", "3", "names_host", "CLUSTER_BY_ONE_HOST"),
        ("123", "321", "1", "names_host", "CLUSTER_BY_ONE_HOST"),
        ("123", "123", "", "names_host", "CLUSTER_BY_ONE_HOST"),
        # Other conditions, and failures.
        ("123", "123", "2", "names_host", "LAST_NODE"),
        ("123", "123", "1", "", "LAST_NODE"),
        ("123", "23", "2", "names_host", "LAST_NODE"),
        ("123", "3", "3", "", "LAST_NODE"),
        ("123", "123", "12", "names_host", "BATCH"),
        ("123", "321", "13", "names_host", "BATCH"),
        ("123", "23", "23", "", "BATCH"),
        ("123", "123", "", "", "BATCH"),
    ],
)
def test_the_choice_in_a_cluster_of_three(in_play, batch, entered, keywords, choice):
    play = PlayShape(
        cluster=frozenset("123"),
        in_play=frozenset(in_play),
        batch=tuple(batch),
        entered=frozenset(entered),
        first=in_play[:1],
        **dict.fromkeys(keywords.split(), True),
    )
    assert choose_nodes(play).name == choice


@pytest.mark.parametrize("has_serial", [False, True])
def test_the_only_node_of_a_cluster_is_the_whole_cluster(has_serial):
    node = frozenset("1")
    play = PlayShape(cluster=node, in_play=node, batch=("1",), entered=node, has_serial=has_serial)
    assert choose_nodes(play).name == "CLUSTER"


@pytest.mark.parametrize(
    ("condition", "is_once"),
    [
        ("inventory_hostname == 'pve1'", True),
        ("inventory_hostname==groups['pve'] | ansible.builtin.first", True),
        ("(ansible_play_hosts[0] == inventory_hostname) and patch_today", True),
        ("{{ inventory_hostname == first }}", True),
        ("inventory_hostname != 'pve2'", False),
        ("not inventory_hostname == 'pve2'", False),
        ("inventory_hostname == 'pve1' or patch_today", False),
        ("hostvars[inventory_hostname].day == today", False),
        ("inventory_hostname in due", False),
        ("note == 'inventory_hostname == x'", False),
        ("True", False),
        ("inventory_hostname ==", False),
    ],
)
def test_which_conditions_name_one_host(condition, is_once):
    assert names_one_host(condition) is is_once


@pytest.mark.parametrize(
    "other",
    [
        "item",
        "item.name",
        "item['name']",
        "item.name | lower",
        "item.0",
        "node",
        "groups.pve[item]",
        "groups.pve | select('match', item) | first",
    ],
)
def test_in_a_loop_a_comparison_with_a_variable_gives_each_host_a_turn(other):
    assert not names_one_host(f"inventory_hostname == {other}", in_loop=True)


@pytest.mark.parametrize("other", ["'pve1'", "groups[item][0]", "groups.pve.0", "ansible_play_hosts | sort | first"])
def test_in_a_loop_a_comparison_with_a_fixed_host_still_says_once(other):
    assert names_one_host(f"inventory_hostname == {other}", in_loop=True)
