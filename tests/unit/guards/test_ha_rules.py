# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each check of pve-ha-manager's Rules.pm, NodeAffinity.pm and ResourceAffinity.pm, on either side of its limit."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.effects import RULE_IS_WRITTEN
from ansible_collections.pve.mobility.plugins.module_utils.checks.ha_rules import RuleChange
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.ha_config import NODES, RESOURCES, HaRule


def sids(digits):
    return tuple(f"vm:10{digit}" for digit in digits)


def on(digits, **nodes):
    return HaRule(f"on-{digits}", NODES, sids(digits), nodes=nodes)


def together(digits):
    return HaRule(f"together-{digits}", RESOURCES, sids(digits))


def apart(digits):
    return HaRule(f"apart-{digits}", RESOURCES, sids(digits), positive=False)


def objections(rule, others):
    return " ".join(found.message for found in RULE_IS_WRITTEN.judge(RuleChange(rule, tuple(others), 3)))


@pytest.mark.parametrize(
    ("rules", "words"),
    [
        ([on("12", a=0), on("23", a=0)], "already says where vm:102"),
        ([together("1")], "fewer than two"),
        ([apart("1234")], "4 guests apart on 3 nodes"),
        ([together("12"), apart("123")], "vm:101, vm:102 are separated"),
        ([together("12"), together("23"), apart("13")], "are separated"),
        ([together("12"), on("1", a=1, b=0)], "different priorities"),
        ([apart("12"), on("1", a=1, b=2), on("2", c=0)], "different priorities"),
        ([together("12"), together("23"), on("1", a=0), on("3", a=0)], "stay together"),
        ([apart("123"), on("12", a=0, b=0), on("3", b=0)], "only 2 nodes"),
        ([on("1", a=0), replace(apart("23"), id="on-1")], "another type"),
    ],
)
def test_each_rule_of_a_conflict_is_refused_and_no_other(rules, words):
    for rule in rules:
        assert words in objections(rule, rules)
    assert objections(on("9", a=0), rules) == ""


@pytest.mark.parametrize(
    "rules",
    [
        [on("12", a=0), on("3", a=1, b=2)],
        [on("12", a=0), replace(on("23", a=0), disabled=True)],
        [apart("123"), together("14"), together("25")],
        [together("1234"), on("12", a=5, b=5)],
        [apart("123"), on("1", a=0), on("24", b=0)],
        [apart("12"), on("12", a=0, b=0, c=0)],
        [apart("12"), replace(on("12", a=0), positive=False)],
    ],
)
def test_rules_that_fit_are_written(rules):
    assert [objections(rule, rules) for rule in rules] == [""] * len(rules)
