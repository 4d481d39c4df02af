# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options that all commands share, from a module's parameters to the policy, the request and the record."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.connection import Connection
from ansible_collections.pve.mobility.plugins.module_utils.api.errors import ApiError
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.proofs import Proofs
from ansible_collections.pve.mobility.plugins.module_utils.execution.move import conntrack, repeated
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.budgets import find_exceeded_budget
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.policy import (
    parse_move_policy,
    read_proofs,
    resolve_placement,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest, from_options
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.safeguards import Safeguards
from ansible_collections.pve.mobility.plugins.module_utils.inputs.placement import parse_placement
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.shutdown import ShutdownTerms
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import WorkRecord
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import ParallelLimits
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Pinned, Policy
from tests.unit.checks.made import CT, NODES, VM, managed, move, stopped
from tests.unit.move.canned import Canned, raised, refusal

RULES = [{"guests": [104, 200], "keep": "together"}]
ASK = MoveRequest("104", ("pve2",))


def test_each_option_reaches_the_policy():
    options = {
        "parallel": 1,
        "parallel_target": 2,
        "parallel_cluster": 3,
        "pinned": "auto",
        "relax_ha_rules": True,
        "stopped": False,
        "stay": ["dns"],
        "to": ["pve2"],
        "max_down": {"DNS": 1},
        "placement": RULES,
        "stop_timeout": 60,
        "restart_timeout": 90,
        "proof": "80",
        "proof_by_tag": {"dns": ""},
        "max_pause": 0.5,
        "with_conntrack_state": False,
    }
    terms = ShutdownTerms(
        stop_timeout=60, restart_timeout=90, max_down=(("dns", 1),), proof=True, proof_by_tag=(("dns", False),)
    )
    assert parse_move_policy(options) == Policy(
        judge=replace(parse_move_policy({}).judge, terms=terms, live_options=("max_pause",)),
        limits=ParallelLimits(1, 2, 3),
        pinned=Pinned.AUTO,
        relax_ha_rules=True,
        stopped=False,
        stay=("dns",),
        to=("pve2",),
        max_down={"dns": 1},
        rules=parse_placement(RULES),
    )


@pytest.mark.parametrize(("in_all", "limits"), [(False, ParallelLimits(2, 4, 0)), (True, ParallelLimits(2, 2, 2))])
def test_options_that_are_not_set_have_their_defaults(in_all, limits):
    policy = parse_move_policy({"parallel": 2, "parallel_target": None}, parallel_in_all=in_all)
    assert (policy, policy.judge.terms) == (Policy(judge=policy.judge, limits=limits), ShutdownTerms())


@pytest.mark.parametrize(
    ("name", "least"), [("parallel", 0), ("max_pause", 0), ("restart_timeout", 1), ("stop_timeout", 1)]
)
def test_an_option_below_its_minimum_is_refused(name, least):
    assert [refusal(parse_move_policy, {name: value}) for value in (least - 1, least)] == [
        f"{name} must be at least {least}.",
        "",
    ]


def test_rules_and_stay_are_resolved_to_guests():
    policy = resolve_placement(parse_move_policy({"placement": RULES, "stay": ["dns", "gone"]}), [VM, CT], NODES)
    assert (policy.staying, set(policy.judge.placement.partners(104)) - {104}) == ({200}, {200})


@pytest.mark.parametrize(("lenient", "kind"), [(False, "invalid"), (True, None)])
def test_a_rule_about_a_node_that_is_gone_needs_leniency(lenient, kind):
    error = raised(
        resolve_placement,
        parse_move_policy({"placement": [{"guests": [104], "nodes": ["pve9"]}]}),
        [VM],
        NODES,
        lenient=lenient,
    )
    assert (error and error.kind) == kind


@pytest.mark.parametrize(
    ("moving", "is_new_work", "failing"),
    [([], True, set()), ([1], True, {1}), ([1, 2], False, {1, 2}), ([1, 2], True, None)],
)
def test_guests_that_fail_their_proof_beforehand_are_noted_unless_all_do(moving, is_new_work, failing):
    guests = [replace(VM, vmid=vmid) for vmid in (1, 2, 3)]
    answers = {f"{guest.path}/config": {} for guest in guests} | {
        f"POST {guest.path}/agent/exec": ApiError("no") for guest in guests
    }

    def read():
        request = replace(ASK, proofs=Proofs("80"))
        return read_proofs(
            Canned(answers, guests=guests),
            request,
            Policy(),
            guests=guests,
            moving=moving,
            check=False,
            is_new_work=is_new_work,
        )

    if failing is None:
        assert raised(read).failure() == {"kind": "blocked", "guests": [1, 2]}
    else:
        request, policy, warnings = read()
        assert (request.proofs.failing, policy.failing, len(warnings)) == (failing, failing, bool(failing))


ALL = {"bwlimit": 5, "restart_timeout": 9, "migration_type": "insecure"}


@pytest.mark.parametrize(
    ("guest", "mode", "dropped"),
    [
        (VM, "auto", ["restart_timeout"]),
        (VM, "restart", []),
        (CT, "auto", []),
        (replace(CT, hastate="started"), "auto", ["bwlimit"]),
    ],
)
def test_one_of_many_guests_gets_the_options_that_suit_it_and_the_essential_ones(guest, mode, dropped):
    found = replace(ASK, mode=mode, with_conntrack_state=True, **ALL).for_one_of_many(guest, ("pve3",))
    assert found == MoveRequest(
        str(guest.vmid), ("pve3",), mode, conntrack_if_supported=True, **ALL | dict.fromkeys(dropped)
    )


@pytest.mark.parametrize(
    ("guest", "options", "said"),
    [
        (CT, {"with_conntrack_state": False}, ""),
        (
            CT,
            {"mode": "restart", "bwlimit": 5, "migration_type": "secure"},
            "200 dns is a container, but migration_type is only for VMs.",
        ),
        (VM, {"restart_timeout": 9}, "104 billing-db is a VM, but restart_timeout is only for containers."),
    ],
)
def test_an_option_for_the_other_type_of_guest_is_refused(guest, options, said):
    assert refusal(replace(ASK, **options).require_fitting_type, guest) == said


def test_ha_does_not_mind_the_time_for_a_restart():
    assert refusal(replace(ASK, restart_timeout=9).require_nothing_ignored_by_ha, CT) == ""


def test_the_options_of_migrate_become_a_request():
    root, token = (
        Connection(("pve1",), "root@pam", password="-"),
        Connection(("pve1",), "a@pve", token_name="t", token_secret="-"),
    )
    options = {"target": ["pve2"], "migration_network": "10.1.2.0/255.255.255.0"}
    assert from_options(options, root) == MoveRequest(
        "", ("pve2",), migration_network="10.1.2.0/24", stands_alone=True, has_default_timeout=True
    )
    assert from_options({"target": ["pve2"]}, token).migration_network is None
    assert raised(from_options, options, token).kind == "unsupported"
    assert refusal(from_options, {"target": ["pve2"], "timeout": -1}, root) == "timeout must be at least 0."


@pytest.mark.parametrize(
    ("facts", "wanted", "direct"),
    [
        (move(state=managed()), True, True),
        (move(state=managed()), None, False),
        (move(), True, False),
        (move(state=managed(), mode=Mode.RESTART), True, False),
    ],
)
def test_only_the_connections_of_a_live_move_under_ha_need_a_request_to_the_manager(facts, wanted, direct):
    assert conntrack.needs_direct_ha_request(replace(ASK, with_conntrack_state=wanted), facts) == direct


@pytest.mark.parametrize(
    ("kind", "options", "state", "recorded"),
    [
        ("drain", {"parallel": 4, "trim": False, "target_storage": ""}, "returned", {}),
        (
            "drain",
            {"trim": True, "target_storage": {"a": "b"}},
            "returned",
            {"trim": "true", "target_storage": "a:b", "state": "returned"},
        ),
        ("drain", {"thresholds": {"b": 2.0, "a": 1, "c": None}}, "", {"drain_node_thresholds": "a=1,b=2"}),
        (
            "recovery",
            {"parallel": 2, "parallel_target": 2, "parallel_cluster": 0},
            "",
            {"parallel": "2", "parallel_cluster": "0"},
        ),
        ("upgrade", {"start_until": " 2027-01-05 17:00 +01 "}, "", {"start_until": "2027-01-05T17:00+01"}),
    ],
)
def test_options_that_differ_from_their_defaults_are_recorded(kind, options, state, recorded):
    assert repeated.options_to_record(kind, options, state) == recorded


@pytest.mark.parametrize(
    ("options", "lasting"),
    [
        ({"exclude": "7", "state": "x"}, {}),
        ({"exclude": "7", "trim": "true", "state": "x"}, {"trim": "true", "state": "x"}),
    ],
)
def test_the_options_of_one_run_end_with_its_success(options, lasting):
    assert repeated.after_success(WorkRecord("drain", options=options)) == lasting


@pytest.mark.parametrize(
    ("options", "upgraded", "left"),
    [({}, 1, {}), ({"max_nodes": "3"}, 1, {"max_nodes": "2"}), ({"max_nodes": "3"}, 3, {"max_nodes": "1"})],
)
def test_max_nodes_is_what_a_run_has_not_used_up(options, upgraded, left):
    assert repeated.with_nodes_left(WorkRecord("upgrade", options=options), 3, upgraded) == left


@pytest.mark.parametrize(
    ("noted", "said"),
    [
        (["proof", "max_pause", "other"], ""),
        (
            ["placement"],
            (
                "The unfinished drain was started with the safeguard placement, which this run lacks. Give it again"
                " as before. To continue without it, add drop_safeguards=placement."
            ),
        ),
        (
            ["placement", "after"],
            (
                "The unfinished drain was started with the safeguards placement and after, which this run lacks. If a"
                " playbook of your own began it, run that again. Otherwise give them again as before. To continue"
                " without them, add drop_safeguards=placement,after."
            ),
        ),
    ],
)
def test_work_is_only_resumed_with_its_safeguards_given_or_dropped(noted, said):
    assert refusal(Safeguards(("proof",), ("max_pause",)).require, noted, "drain") == said


def test_a_safeguard_that_is_dropped_and_given_stays():
    own = Safeguards(("proof",), ("proof", "after"))
    assert (own.drops("proof"), own.added_to(["after", "placement", "proof"])) == (False, ("placement", "proof"))
    assert refusal(Safeguards.from_options, {"drop_safeguards": ["prof"]}).startswith(
        "drop_safeguards: unknown safeguard prof."
    )


DNS, SECOND = (replace(CT, vmid=vmid, tags=("dns",)) for vmid in (200, 201))
AS_VM = replace(SECOND, type="qemu")


def test_a_live_move_with_a_proof_is_free_while_no_move_has_another_member_down():
    guests = [AS_VM, stopped(DNS)]
    assert find_exceeded_budget(guests, Policy(max_down={"dns": 1}), AS_VM, proofs=Proofs("53"), down=[201]) is None
