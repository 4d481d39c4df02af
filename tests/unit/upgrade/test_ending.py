# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How a run of an upgrade ends: complete, paused, failed or given up."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked
from ansible_collections.pve.mobility.plugins.module_utils.execution.loans.give_back import Returns
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.recorded import UnpaidStarts
from ansible_collections.pve.mobility.plugins.module_utils.execution.upgrade import finish
from ansible_collections.pve.mobility.plugins.module_utils.execution.upgrade.journal import read_journal, write_journal
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import (
    FAILBACK_OFF,
    FROM_HA,
    NOOUT,
    RULE_DISABLED,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.loans.loan import Loan
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import Step, StepKind
from tests.unit.api.canned import outcome
from tests.unit.checks.made import CT, NOW, VM
from tests.unit.move.canned import raised
from tests.unit.upgrade.made_run import (
    AWAY_VM,
    CT_DEBT,
    DONE,
    DRAIN,
    INSTALL,
    OFF_VM,
    RESTART,
    SETTLE,
    VERIFY,
    VM_DEBT,
    WAITING,
    at,
    failed,
    plan_with,
    printed,
)

LAST_STEPS = "count_unseen_moves give_back give_back hand_over warn_of_unrestored_guests settle_changes require_serving"
STOPPED = "The upgrade has stopped. Run this again to resume it. To give the upgrade up instead, add state=abandoned."
UNKNOWN = "What it had changed is unknown, so nothing was undone. Check Ceph for noout (ceph health detail)."
OFFLINE = "TaskFailed: pve1 was upgraded, but is offline now. Bring it back, or set accept_checks=nodes:pve1."


def owed(kind, node=""):
    return SimpleNamespace(
        loans=[Loan(kind, "x", node=node)],
        advice={"failback is off": "on"},
        sentences=lambda with_commands=True: [f"{kind} is owed{' (command)' * with_commands}."],
    )


@pytest.fixture
def ending(calls):
    calls.watch(
        finish,
        "move_all count_unseen_moves warn_of_unrestored_guests settle_changes require_serving save_homes unlock"
        " require_running require_none_recovered await_earlier_step start_left_off",
        give_back=Returns(),
        hand_over=[],
        hand_over_starts=UnpaidStarts([]),
        describe_old_code=[],
        suggest_test_moves=["Try it."],
    )
    return calls


@pytest.mark.parametrize(
    ("given", "last", "seconds"),
    [
        ({}, "save_homes save", 0),
        ({"marked": True}, "save_homes check unlock save", 0),
        ({"away": (VM_DEBT,)}, "save_homes save", 12),
        ({"proven": (104,)}, "save_homes save", 12),
    ],
)
def test_the_last_steps_of_a_complete_upgrade(upgrade, ending, given, last, seconds):
    run = upgrade(pve1=at(DONE), **given)
    finish.complete(run, 7)
    assert ending.names == f"{'move_all ' * 5}{LAST_STEPS} {last}"
    assert ending.of("give_back") == ["give_back [ha-balancer-off] is_ending=True", "give_back"]
    assert (run.progress.complete, run.session.clock.monotonic()) == (True, seconds)


@pytest.mark.parametrize(
    ("step", "looks", "running"),
    [
        (DRAIN, [], (104,)),
        (WAITING, ["require_running is_last_look=True", "require_none_recovered", "require_serving"], ()),
    ],
)
def test_guests_get_a_last_look_before_a_pause_but_not_within_a_round(upgrade, ending, step, looks, running):
    run = upgrade(pve1=at(step), running=(104,))
    finish.complete(run, 7)
    assert (ending, run.progress.running, run.progress.complete) == ([*looks, "save"], running, False)


@pytest.mark.parametrize(
    ("offline", "accepted", "result"),
    [
        ("pve1", [], OFFLINE),
        ("pve1", ["nodes"], None),
        ("pve1", ["nodes:pve1"], None),
        ("pve1", ["nodes:pve2"], OFFLINE),
        ("pve2", [], None),
    ],
)
def test_an_upgraded_node_has_to_be_online_at_the_end(upgrade, ending, offline, accepted, result):
    assert (
        outcome(finish.complete, upgrade(pve1=at(DONE), offline=[offline], request={"accept_checks": accepted}), 0)
        == result
    )


@pytest.mark.parametrize(
    ("kind", "result", "lines"),
    [
        (RULE_DISABLED, "Blocked: ha-rule-disabled is owed.", []),
        (NOOUT, None, ["pve2  noout is owed (command). Noted."]),
    ],
)
def test_only_a_disabled_rule_keeps_an_upgrade_open(upgrade, ending, kind, result, lines):
    ending.watch(finish, give_back=Returns(owed=[owed(kind)]), hand_over=["Noted."])
    run = upgrade(pve1=at(DONE), pve2=at(DONE))
    assert (outcome(finish.complete, run, 0), printed(run)) == (result, lines)


@pytest.mark.parametrize(("given", "has_progress"), [({}, True), ({"data": {}}, False), ({"recorded": False}, False)])
def test_versions_come_from_the_record_if_it_has_a_progress(upgrade, calls, given, has_progress):
    calls.watch(finish, tested_versions={"pve-manager": "9.2"})
    run = upgrade(save_versions="v.yml", **given)
    assert finish.save_versions(run.task, SimpleNamespace(save_versions=bool)) == {"changed": True}
    assert (calls.given["tested_versions"][1] is not None, printed(run)) == (
        has_progress,
        ["The versions are saved in v.yml: pve-manager 9.2."],
    )


def test_check_mode_saves_no_versions(upgrade):
    run = upgrade(save_versions="v.yml", check=True)
    assert (finish.save_versions(run.task, None), printed(run)) == ({}, ["The versions would be saved in v.yml."])


@pytest.mark.parametrize(
    ("node", "text"),
    [
        (at(DRAIN), ["pve1 stays out of service: no guests are migrated to it."]),
        (failed(SETTLE, modified=True), ["pve1 is in service."]),
        (failed(WAITING), ["pve1 is in service again; nothing was installed on it."]),
        (at(DONE, modified=True), []),
    ],
)
def test_a_stop_says_what_has_become_of_each_node(upgrade, calls, node, text):
    calls.watch(finish, pending_undo_commands={}, still_owed=[owed(FAILBACK_OFF)])
    run, error = upgrade(pve1=node), Blocked("No.")
    finish.explain_stop(run, error)
    lines = ["No.", *text, "Until the upgrade goes on, failback is off.", STOPPED]
    assert (error.message.splitlines(), error.is_refusal, read_journal(run.task.journal_path)["stopped"]) == (
        lines,
        False,
        " ".join(lines),
    )


@pytest.mark.parametrize(
    ("given", "done"),
    [
        ({"recorded": False}, ["tidy"]),
        ({"recorded": False, "check": True}, []),
        ({"lease_until": 0}, []),
        ({"owner": None}, []),
    ],
)
def test_a_run_without_the_lease_has_nothing_to_close(upgrade, calls, given, done):
    assert (finish.close(upgrade(**given).task, NOW), calls) == ({}, done)


def closed(run):
    write_journal(run.task.journal_path, run.journal)
    return finish.close(run.task, NOW)


@pytest.mark.parametrize(
    ("node", "state", "rebooted", "why", "has_note"),
    [
        (at(DONE, restarted_at=1), "done", True, "", True),
        (at(RESTART, restarted_at=1), "open", False, "", False),
        (failed(VERIFY), "failed", False, "old", False),
        (at(), "waiting", False, "", False),
    ],
)
def test_the_report_gets_the_state_of_each_node(upgrade, ending, node, state, rebooted, why, has_note):
    run = upgrade(pve1=node)
    run.note("pve1", why="old")
    row = closed(run)["journal"]["nodes"]["pve1"]
    assert (row["state"], row["rebooted"], row["why"], bool(row["notes"])) == (state, rebooted, why, has_note)


FULL = {"max_nodes": 1, "journal": {"started": ["pve1"]}}
PAUSED = "All nodes are in service; max_nodes is 1. Run this again to upgrade pve2."
TASK = "A task has failed; see the output of the playbook."


@pytest.mark.parametrize(
    ("given", "paused", "message", "place", "last"),
    [
        ({"complete": True}, "", None, "", ["close"]),
        (
            dict(pve2=at(), **FULL),
            PAUSED,
            None,
            "",
            ["give_back [ha-balancer-off] is_ending=True tolerant=True", "release"],
        ),
        ({"pve2": at()}, "", f"{TASK} {STOPPED}", "before the upgrade of pve2", ["release"]),
        (
            dict(pve2=at(SETTLE), **FULL),
            "",
            f"{TASK} {STOPPED}",
            "while checking guests and replication after pve2",
            ["release"],
        ),
        (
            {"journal": {"stopped": "No."}},
            "",
            "The upgrade has failed after the last node.",
            "after the last node",
            ["release"],
        ),
    ],
)
def test_a_run_ends_complete_paused_or_failed(upgrade, ending, given, paused, message, place, last):
    run = upgrade(pve1=at(DONE), **given)
    result = closed(run)
    journal = result["journal"]
    assert (journal["paused"], journal["canary"], journal["failed"]) == (paused, ["Try it."] * bool(paused), place)
    assert (result.get("msg"), result.get("failed", False), run.session.written.mention_none) == (
        message,
        bool(message),
        not message,
    )
    assert (ending.of("give_back", "close", "release"), read_journal(run.task.journal_path)["failed"]) == (last, place)


def test_only_steps_of_finished_nodes_count_as_done(upgrade, ending):
    steps = [
        Step(1, "pve1", StepKind.UPGRADE),
        Step(2, "pve2", StepKind.UPGRADE),
        Step(3, "pve3", StepKind.UPGRADE, skipped=True),
    ]
    run = upgrade(pve1=at(DONE), pve2=at(), journal={"plan": plan_with(*steps).as_dict()})
    run.note("pve1", times={"drain": 1})
    result = closed(run)
    assert (result["journal"]["done"], result["remaining"], result["journal"]["nodes"]["pve1"]["notes"]) == (
        [1],
        ["pve2"],
        [],
    )


@pytest.mark.parametrize(
    ("guests", "row", "moved", "has_left"),
    [
        ([AWAY_VM], "pve1", [], True),
        ([VM], "pve1", [], False),
        ([], "pve1", [], False),
        ([AWAY_VM], "pve1", [104], False),
        ([AWAY_VM], "homing 1", [], False),
    ],
)
def test_the_report_names_a_guest_that_was_to_stay_and_is_elsewhere(upgrade, guests, row, moved, has_left):
    run = upgrade(pve1=at(DONE), guests=guests)
    run.note(row, left=[{"vmid": 104}])
    finish._correct_stayers(run, moved)
    note = f"{VM.label} was to stay, but is on pve2 now. If it was recovered from a replica, it lacks its last writes."
    assert (run.journal["nodes"][row]["left"], run.journal["nodes"][row]["notes"]) == (
        ([], [note]) if has_left else ([{"vmid": 104}], [])
    )


@pytest.mark.parametrize(
    ("node", "hooks", "is_safe"),
    [
        (at(DRAIN), (), True),
        (at(INSTALL, modified=True), (), False),
        (at(VERIFY, modified=True), (), True),
        (at(VERIFY, modified=True), ("after",), False),
        (at(RESTART, modified=True), (), False),
        (at(RESTART, modified=True, restarted_at=1), (), True),
        (at(INSTALL, modified=True, restarted_at=1), (), False),
    ],
)
def test_check_mode_says_which_nodes_giving_up_would_return(upgrade, node, hooks, is_safe):
    run = upgrade(pve1=node, hooks=hooks, check=True, state="abandoned")
    fate = "return to service if it is healthy" if is_safe else "stay out of service: it is not proven healthy"
    assert finish.abandon(run.task) == {"changed": True, "left": []}
    assert printed(run) == [
        "The upgrade would be given up. Guests would stay on the nodes where they are.",
        f"pve1 would {fate}.",
    ]


@pytest.fixture
def giving_up(upgrade, ending):
    def give_up(given, **answers):
        run = upgrade(state="abandoned", **given)
        ending.watch(
            finish,
            **{
                "acquire": run,
                "release_unfinished_node": None,
                "require_healthy_as_before": None,
                "require_health_restored": None,
                "unexpectedly_down": [],
                "pending_undo_commands": {"noout is set": "unset"},
            }
            | answers,
        )
        return run, outcome(finish.abandon, run.task)

    return give_up


@pytest.mark.parametrize(("marked", "last"), [(False, "close"), (True, "unlock close")])
def test_giving_up_proves_a_rebooted_node_and_returns_it(giving_up, ending, marked, last):
    run, result = giving_up({"pve1": at(RESTART, restarted_at=5, kernel="7.0"), "marked": marked})
    assert result == {"changed": True, "left": [], "answer": "The upgrade was given up.", "steps": []}
    assert ending[1:7] == [
        "await_earlier_step pve1",
        "start_left_off",
        "require_healthy_as_before pve1 [quorum,ceph] timeout=300 timeout_option= booted_after=5 kernel=7.0",
        "require_health_restored pve1",
        "release_unfinished_node pve1",
        "give_back is_ending=True tolerant=True",
    ]
    assert ending.names.endswith(f"hand_over_starts {last}")
    assert (printed(run), run.session.clock.monotonic()) == (
        ["pve1 is in service again.", "The upgrade was given up."],
        12,
    )


def test_giving_up_lists_all_that_is_left(giving_up):
    returns = Returns(
        owed=[owed(NOOUT, "pve1"), owed(RULE_DISABLED)], given=[Loan(FAILBACK_OFF, "ct:200"), Loan(FROM_HA, "vm:104")]
    )
    given = {
        "pve1": at(INSTALL),
        "pve2": at(),
        "guests": [AWAY_VM, replace(CT, node="pve2")],
        "away": (VM_DEBT, CT_DEBT),
        "owed": {"pve3": {}},
        "after_drain": "a.yml",
    }
    run, result = giving_up(
        given,
        release_unfinished_node=Blocked("Unproven."),
        give_back=returns,
        unexpectedly_down=[OFF_VM],
        undo_changes=SimpleNamespace(warnings=["Disc."]),
        describe_changes={104: "Changed."},
        describe_pending_hooks=["Hook."],
        describe_old_code=["Old."],
        hand_over=["Loan."],
        require_protection_kept=[],
        hand_over_starts=UnpaidStarts(["Start."]),
    )
    assert (
        printed(run)[1:]
        == result["left"]
        == [
            "pve1 was not returned to service. Unproven. Check it (dpkg --audit, pveversion -v) before it gets guests.",
            "pve1: noout is set. When the node is healthy, run there: unset",
            "ha-rule-disabled is owed (command).",
            f"{VM.label} ran before and is stopped on pve1.",
            "Not migrated back to the node in parentheses: 1 guest, 104 (pve1).",
            "Disc.",
            "Changed.",
            "Not upgraded: pve2.",
            "The hook after_drain runs next for pve3.",
            "Hook.",
            "Old.",
            "Loan.",
            "Start.",
        ]
    )


def test_the_record_stays_while_a_guest_is_not_back_in_ha(giving_up, ending):
    run = giving_up({})[0]
    ending.watch(finish, give_back=Returns(owed=[owed(NOOUT), owed(FROM_HA)]))
    error = raised(finish.abandon, run.task)
    assert (error.details, ending[-1]) == (
        {"changed": True, "left": ["noout is owed (command).", "ha-ignored is owed (command)."]},
        "release",
    )


@pytest.mark.parametrize(
    ("given", "lock", "text", "done"),
    [
        ({"take_over": True}, None, None, ["unlock", "acquire upgrade take_over discard", "close"]),
        ({"check": True}, None, "{", []),
        ({"recorded": False}, None, "{", ["unlock"]),
        ({"recorded": False}, "Upgrade", None, ["unlock"]),
    ],
)
def test_an_unreadable_upgrade_is_removed_and_nothing_is_undone(upgrade, calls, given, lock, text, done):
    calls.watch(finish, "find_unfinished unlock", comment_of_lock=lock)
    run = upgrade(
        guests=[OFF_VM, CT, replace(OFF_VM, vmid=9, template=True)], rows={"pve2": {"hastate": "maintenance"}}, **given
    )
    path = run.task.journal_path
    path.parent.mkdir()
    if text:
        path.write_text(text)
    left = [
        UNKNOWN,
        "pve2 is in HA maintenance mode. To end that: ha-manager crm-command node-maintenance disable pve2",
        f"Check whether these stopped guests should run: {VM.label}.",
    ]
    assert (finish.abandon(run.task)["left"], calls.of("unlock", "acquire", "close")) == (left, done)
    assert printed(run)[0] == f"The upgrade {'was' if done else 'would be'} given up."
    assert path.with_suffix(".json.old").exists() is bool(text and done)


def test_without_an_upgrade_nothing_is_given_up(upgrade):
    run = upgrade(recorded=False, request={"mark": ""})
    assert (finish.abandon(run.task), printed(run)) == (
        {"changed": False, "left": []},
        ["This cluster has no unfinished upgrade."],
    )


@pytest.mark.parametrize(("given", "options"), [(FULL, {"state": "paused"}), ({}, {"max_nodes": "1"})])
def test_only_a_pause_changes_the_options_of_the_next_run(upgrade, ending, given, options):
    ending.watch(finish, after_success={"state": "paused"})
    run = upgrade(pve1=at(DONE), pve2=at(), options={"max_nodes": "1"}, **given)
    closed(run)
    assert run.lease.record.options == options


def test_the_report_is_corrected_for_each_guest_that_has_not_stayed(upgrade, ending):
    run = upgrade(pve1=at(DONE), guests=[CT, AWAY_VM], complete=True)
    run.note("pve1", left=[{"vmid": 200}, {"vmid": 104}])
    assert closed(run)["journal"]["nodes"]["pve1"]["left"] == [{"vmid": 200}]


def test_a_stop_says_what_keeps_a_node_out_of_service(upgrade, calls):
    calls.watch(finish, pending_undo_commands={"noout is set": "", "104 is shut down": ""})
    error = Blocked("No.")
    finish.explain_stop(upgrade(pve1=at(DRAIN)), error)
    assert error.message.splitlines()[1] == "pve1 stays out of service: noout is set; 104 is shut down."
