# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the checks are told about each target of a move, and what a refusal of all targets says."""

import logging
from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.finding import Finding, Severity
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.targets import (
    GuestEvidence,
    MoveContext,
    TargetChoice,
    judge_targets,
    log,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Resources
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.precondition import Precondition
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode, MoveFacts
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.moves import judge_cluster_scope
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options
from tests.unit.checks.made import NODES, VM, cluster
from tests.unit.move.canned import refusal

STATE = cluster()
SEEN = Resources(nodes=STATE.nodes, guests=STATE.guests)


def facts_of(around=None, **options):
    request = MoveRequest("104", ("pve2",), preflight="skip", **options)
    evidence = GuestEvidence(VM, Precondition(True), None, (), ())
    return judge_targets(request, MoveContext(STATE, SEEN, **around or {}), STATE, evidence, Mode.ONLINE).best[0]


ARRIVING = {"arriving": {104: "pve2", 1: "pve2", 2: "pve3"}}


@pytest.mark.parametrize(
    ("around", "options", "name", "value"),
    [
        (ARRIVING, {}, "arriving", {1}),
        (ARRIVING, {}, "sent_before", set()),
        (ARRIVING, {"stands_alone": True}, "sent_before", {1, 104}),
        ({}, {"stands_alone": True}, "must_stay", True),
        ({}, {"max_pause": 0.5}, "max_pause", 0.5),
        ({"following": {1: "pve2"}}, {}, "following", set()),
        ({"judge": Options(bwlimit=9)}, {}, "bwlimit", 9),
        ({"judge": Options(homes={104: "pve2"})}, {}, "homeward", True),
        ({"judge": Options(homes={104: "pve3"})}, {}, "homeward", False),
    ],
)
def test_the_checks_learn_the_options_and_the_other_moves(around, options, name, value):
    assert getattr(facts_of(around, **options), name) == value


def test_the_checks_judge_by_the_rules_of_the_caller():
    judge = Options()
    facts = facts_of({"judge": judge, **ARRIVING})
    assert facts.thresholds is judge.thresholds
    assert facts.placement is judge.placement
    assert facts.terms is judge.terms
    assert facts.whereabouts == MoveContext(STATE, SEEN, **ARRIVING).whereabouts


def choice(mode, *causes):
    """:param causes: for each target, a letter for each finding that blocks it."""
    judged = [
        (
            MoveFacts(VM, replace(NODES[1], name=f"n{number}"), mode, Precondition(mode is Mode.ONLINE)),
            [Finding(letter, Severity.BLOCK, "no", "fix") for letter in letters],
        )
        for number, letters in enumerate(causes, 1)
    ]
    return TargetChoice(MoveRequest("104", tuple(facts.target.name for facts, _found in judged)), judged)


@pytest.mark.parametrize(("causes", "found"), [(("a", "b"), ["a", "b"]), (("a", ""), [])])
def test_the_findings_of_all_targets_only_count_if_each_is_blocked(causes, found):
    assert [item.id for item in choice(Mode.OFFLINE, *causes).findings] == found


@pytest.mark.parametrize(
    ("mode", "causes", "said"),
    [
        (Mode.OFFLINE, ["a"], "n1: no (a); fix."),
        (Mode.ONLINE, ["a"], "n1 while it runs: no (a); fix. Or migrate it with mode=restart."),
        (Mode.OFFLINE, ["a", "a"], "n1 nor to n2: n1, n2: no (a); fix."),
        (Mode.OFFLINE, ["ab", "a", "a", "a"], "n2 nor to n3 nor to n4 (and 1 more): n2, n3, n4: no (a); fix."),
        (
            Mode.ONLINE,
            ["a", "b"],
            "n1 nor to n2 while it runs:\n  - n1: no (a); fix.\n  - n2: no (b); fix.\nOr migrate it with mode=restart.",
        ),
    ],
)
def test_a_refusal_names_the_causes_by_target(mode, causes, said):
    assert choice(mode, *causes).refusal().message == f"104 billing-db cannot migrate from pve1 to {said}"


def judged(state=STATE, around=None, **options):
    request = MoveRequest("104", ("pve2", "pve3"), **options)
    context = MoveContext(state, Resources(nodes=state.nodes, guests=state.guests), **around or {})
    return judge_targets(request, context, state, GuestEvidence(VM, Precondition(True), None, (), ()), Mode.ONLINE)


FIRST_IS_OFF = cluster(nodes=(NODES[0], replace(NODES[1], status="offline"), NODES[2]))


@pytest.mark.parametrize(
    ("judges_cluster", "preflight", "found"),
    [(True, "enforce", True), (False, "enforce", False), (True, "skip", False)],
)
def test_findings_about_the_cluster_only_count_where_no_plan_has_weighed_them(judges_cluster, preflight, found):
    state = cluster(quorate=False)
    of_cluster = list(judge_cluster_scope(state, Options(), {"pve1", "pve2"}, [VM]))
    findings = judged(state, {"judges_cluster": judges_cluster}, preflight=preflight).judged[0][1]
    assert [item in findings for item in of_cluster] == [found]


def test_a_skipped_preflight_finds_nothing():
    assert judged(FIRST_IS_OFF, preflight="skip").findings == []


def test_a_storage_map_reaches_the_checks_unless_its_source_does_not_exist():
    assert facts_of(storage_map={"tank": "ceph"}).storage_map == {"tank": "ceph"}
    assert "gone" in refusal(facts_of, storage_map={"gone": "ceph"})


def test_the_trace_says_why_a_target_was_passed_over(caplog):
    with caplog.at_level(logging.INFO, log.name):
        judged(FIRST_IS_OFF)
    (line,) = caplog.messages
    assert line.startswith(
        "104 billing-db goes to pve3, because it is the first of the best in the given order (pve2: blocked"
    )
    assert line.endswith("; pve3: no drawback)")


@pytest.mark.parametrize(("eject", "offer"), [(False, "eject=true"), (True, "mode=restart")])
def test_a_refusal_offers_no_option_that_is_set_already(eject, offer):
    state = cluster(VM, {"scsi0": "ceph:vm-104-disk-0", "ide2": "local:iso/a.iso,media=cdrom", "boot": "order=scsi0"})
    facts = MoveFacts(VM, NODES[1], Mode.ONLINE, Precondition(True), state=state, eject=eject)
    blocked = TargetChoice(MoveRequest("104", ("pve2",)), [(facts, [Finding("a", Severity.BLOCK, "no", "fix")])])
    assert blocked.refusal().message.endswith(f"fix. Or migrate it with {offer}.")
