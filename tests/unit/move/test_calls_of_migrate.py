# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whole calls of ``migrate``, ``preflight`` and ``node_maintenance`` that end early, and the journal of a run."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import ApiError, PermissionDenied
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor import maintenance
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.batch import migrate_all, migrate_one
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.ha_moves import HaMove, HaMoves
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.journal import ADVICE, VERSION, Journal
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.maintenance import MaintenanceRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.migrate import (
    ChosenGuests,
    choose_guests,
    migrate,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.preflight import check_moves
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.safe_switch import require_safe_switch
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.proofs import Proofs
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.manager import Service
from ansible_collections.pve.mobility.plugins.module_utils.model.records.recovery import with_holder
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Policy
from ansible_collections.pve.mobility.plugins.module_utils.work.owner import NotOwner
from tests.unit.checks.made import CT, VM, cluster, job, managed, stopped
from tests.unit.move.canned import MANAGER, Canned, InTurn, Said, manager, raised, refusal, rights

OTHER = replace(VM, vmid=105, name="other")
ASK = MoveRequest("104", ("pve2",), preflight="skip")
EMPTY = "guest is empty. Set it to the ID or name of a guest."


def answering(*guests, answers=None, **more):
    usual = rights("VM.Audit", "VM.Migrate", "VM.PowerMgmt") | {
        f"{guest.path}/migrate": {"running": guest.running} for guest in guests
    }
    return Canned(usual | (answers or {}), guests=guests, **more)


def test_no_guest_is_no_choice():
    assert (
        refusal(choose_guests, Canned(), [" "]) == refusal(check_moves, cluster(), [" "], ["pve2"], Options()) == EMPTY
    )


@pytest.mark.parametrize(
    ("options", "said"),
    [
        (
            {"trim": True},
            "trim needs the end of the migration, so it does not work with wait: false. Omit one of them.",
        ),
        (
            {"mode": "restart"},
            "104 billing-db has to be started after its migration, so mode restart needs wait: true.",
        ),
        ({}, ""),
    ],
)
def test_check_mode_refuses_what_needs_a_task_that_waits(options, said):
    assert (
        refusal(
            migrate,
            answering(VM),
            ChosenGuests(["104"], True),
            replace(ASK, **options),
            Policy(),
            Said(),
            check=True,
            wait=False,
        )
        == said
    )


def test_without_waiting_a_refused_move_is_still_an_error():
    session = answering(VM, answers={f"POST {VM.path}/migrate": PermissionDenied("Denied.")})
    assert refusal(migrate_one, session, ASK, wait=False) == "Denied. 104 billing-db is still on pve1."


def test_a_migration_that_only_warns_of_its_health_check_keeps_earlier_warnings():
    awaited = replace(stopped(OTHER), node="pve2", hastate="started")
    session = answering(
        VM,
        awaited,
        answers={
            f"{VM.path}/config": {},
            f"POST {VM.path}/agent/exec": ApiError("no"),
            f"POST {VM.path}/migrate": PermissionDenied("no"),
        },
    )
    result = migrate_all(session, replace(ASK, proofs=Proofs("80")), Said(), ["104", "105"], Policy(), False)
    assert [text[:30] for text in result["warnings"]] == [
        "HA was to start 105 other, but",
        "The health check (proof) alrea",
    ]


@pytest.mark.parametrize(("node", "kind"), [("pve1", "permission"), ("pve2", None)])
def test_ha_rules_must_be_readable_if_a_guest_under_ha_is_to_migrate(node, kind):
    guests = replace(VM, node=node, hastate="started"), replace(OTHER, hastate="migrate")
    session = answering(*guests, answers={"/cluster/ha/rules": PermissionDenied("no"), **manager()})
    error = raised(migrate_all, session, ASK, Said(), ["104"], Policy(), True)
    assert (error and error.kind) == kind


@pytest.mark.parametrize(
    ("guest", "options", "read"),
    [
        (VM, {}, []),
        (VM, {"eject": True}, [104, 105]),
        (VM, {"preflight": "warn"}, [104, 105]),
        (replace(stopped(VM), template=True), {"preflight": "warn"}, [104, 105, 106]),
    ],
)
def test_several_guests_are_read_for_checks_or_isos_and_a_template_with_its_neighbours(guest, options, read):
    guests = guest, OTHER, replace(OTHER, vmid=106), replace(OTHER, vmid=107, node="pve3")
    session = answering(*guests, answers={f"{item.path}/config": {} for item in guests})
    migrate_all(session, replace(ASK, **options), Said(), ["104", "105"], Policy(), True)
    assert [item.vmid for item in guests if f"{item.path}/pending" in session.asked] == read


@pytest.mark.parametrize(
    ("typed", "lock", "title", "blocked"),
    [
        (["104"], None, "104 billing-db is already on pve1", []),
        (["104", "200"], "backup", "2 guests are already on pve1", []),
        (["104"], "migrate", "104 billing-db is already on pve1", [104]),
    ],
)
def test_preflight_of_guests_on_their_target_only_doubts_one_that_migrates(typed, lock, title, blocked):
    verdict = check_moves(
        cluster(guests=(replace(VM, lock=lock), CT), guest_configs=()),
        typed,
        ["pve1"],
        Options(accept=frozenset({"a"})),
    )
    assert (verdict.title, [item.guest for item in verdict.findings], verdict.accept) == (title, blocked, {"a"})


def test_preflight_of_several_reports_a_mode_that_one_container_cannot_have():
    state = cluster(guests=(VM, CT), guest_configs=(*cluster().guest_configs, *cluster(CT).guest_configs))
    verdict = check_moves(state, ["104", "200"], ["pve2"], Options(), mode="online")
    assert [item.guest for item in verdict.findings if verdict.blocks(item)] == [200]
    assert raised(check_moves, state, ["200"], ["pve2"], Options(), mode="online").kind == "invalid"


@pytest.mark.parametrize(("configs", "ok"), [({}, True), ({"guest_configs": ()}, False)])
def test_preflight_believes_the_node_that_a_guest_is_off(configs, ok):
    session = answering(stopped(VM))
    verdict = check_moves(cluster(**configs), ["104"], ["pve2"], Options(), mode="offline", session=session)
    assert (
        f"{VM.path}/migrate" in session.asked,
        not any("running" in item.message or "runs" in item.message for item in verdict.findings),
    ) == (ok, ok)


def test_preflight_judges_a_guest_under_ha_without_the_storage_map_that_it_refuses():
    state = cluster(VM, {"scsi0": "tank:vm-104-disk-0,size=1G"}, **managed())
    with_map, without = (
        [item.id for item in check_moves(state, ["104"], ["pve2"], Options(storage_map=names)).findings]
        for names in ({"": "gone"}, {})
    )
    assert len(set(with_map) - set(without)) == 1
    assert set(without) <= set(with_map)


@pytest.mark.parametrize(
    ("event", "version", "refused"), [("begin", VERSION, False), ("begin", VERSION + 1, True), ("other", VERSION, True)]
)
def test_only_a_journal_of_a_known_version_is_read(tmp_path, event, version, refused):
    path = tmp_path / "journal"
    Journal.open(path).note(event, version=version)
    assert refusal(Journal.open, path) == f"{path} is not a journal of this version of pve.mobility. {ADVICE}" * refused


def test_a_journal_that_another_run_has_written_to_is_left_alone(tmp_path):
    path = tmp_path / "journal"
    own = Journal.open(path)
    Journal.open(path).note("begin", version=VERSION)
    assert isinstance(raised(own.note, "begin"), NotOwner)
    assert Journal.open(path).events == [{"event": "begin", "version": VERSION}]


MANAGED = replace(VM, hastate="started")


@pytest.mark.parametrize(
    ("guest", "old", "refused"), [(MANAGED, "pve3", True), (stopped(MANAGED), "pve3", False), (MANAGED, "pve1", False)]
)
def test_maintenance_mode_is_refused_if_it_could_move_a_running_guest_onto_kept_data(guest, old, refused):
    held = {"id": "104-0", "guest": 104, "target": "pve2", "disable": 1, "comment": with_holder(job(), old).comment}
    said = refusal(
        require_safe_switch, Canned({"/cluster/replication": [held], **manager()}, guests=[guest]), "pve1", active=True
    )
    assert said.startswith("The maintenance mode of pve1 cannot be switched") == refused


def ha(*services):
    found = manager(Service("vm:999", "stopped", "pve3"), *services)[MANAGER]
    return found | {"lrm_status": {"pve1": {"mode": "active"}}}


SWITCH = "PUT /nodes/pve1/maintenance"


def switching(answers, **more):
    return Canned(
        {MANAGER: ha(), "/version": {"version": "9.9"}} | rights("Sys.Console", "Sys.Modify", "Sys.Audit") | answers,
        **more,
    )


@pytest.mark.parametrize(("queued", "writes"), [(0, []), (1, [(SWITCH, {"maintenance-mode": "disable"})])])
def test_a_request_for_maintenance_mode_that_is_still_queued_is_countered(queued, writes):
    session = switching(
        {"/cluster/ha/status/current": [{"id": "lrm:pve1", "quorate": 1, "maintenance-request-queued": queued}]}
    )
    assert (maintenance.run(session, MaintenanceRequest("pve1", False, wait=False))["changed"], session.writes) == (
        bool(queued),
        writes,
    )


def test_a_request_that_the_manager_ignores_fails_also_without_a_timeout():
    said = refusal(maintenance.run, switching({}), MaintenanceRequest("pve1", True, timeout=0))
    assert said.startswith("The HA manager did not accept the request for pve1 within ")


def test_guests_that_are_on_their_way_back_are_awaited():
    coming, there = (
        ha(Service("vm:7", "migrate", "pve2", "pve1", uid="a")),
        ha(Service("vm:7", "started", "pve1", uid="b")),
    )
    result = maintenance.run(switching({MANAGER: InTurn([coming, coming, there])}), MaintenanceRequest("pve1", False))
    assert (result["changed"], [(row["vmid"], row["state"]) for row in result["moves"]]) == (False, [(7, "moved")])


def moves_of_ha(*rows, **more):
    found = (
        HaMove(replace(VM, vmid=vmid), Service(f"vm:{vmid}", "started", "pve1"), True, True, row=row)
        for vmid, row in enumerate(rows, 104)
    )
    return HaMoves(Canned(guests=[stopped(VM)]), Said(), moves={move.service.sid: move for move in found}, **more)


DEAD = {"state": "failed", "harm": "it crashed", "msg": "It crashed."}


@pytest.mark.parametrize("accepts", [False, True])
def test_two_deaths_end_a_switch_unless_they_are_accepted(accepts):
    assert bool(moves_of_ha(DEAD, DEAD, accepts_deaths=accepts).why_to_give_up) != accepts
