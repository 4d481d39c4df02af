# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Calls of ``migrate`` and ``preflight`` to their end: what they print, close, put back and check once more."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import TaskFailed
from ansible_collections.pve.mobility.plugins.module_utils.checks.options import still_running_finding
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor import batch
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.batch import migrate_all, migrate_one
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.preflight import check_moves
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.proofs import Proofs
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.targets import MOST_TARGETS
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.history import ObservedMove
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.ha_config import HaResource, HaRule
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.manager import HaStatus, Service
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Policy
from ansible_collections.pve.mobility.plugins.module_utils.work.claims import Claim, Claims
from ansible_collections.pve.mobility.plugins.module_utils.work.record import Records
from tests.unit.checks.made import CT, NOW, VM, cluster, job, stopped
from tests.unit.move.canned import NODES, Canned, InTurn, Said, raised, refusal, rights, task

OTHER = replace(VM, vmid=105, name="other")
ASK = MoveRequest("104", ("pve2",), preflight="skip", stands_alone=True)


def migrating(*guests, ends=None, answers=None):
    """Each migration ends at once. :param ends: by VMID, its exit status and the guest afterwards."""
    session = Canned(
        rights("VM.Audit", "VM.Migrate", "VM.PowerMgmt", "VM.Config.CDROM", "VM.Config.Disk"), guests=guests
    )
    session.clock.sleep(100)

    def migrate(guest):
        exitstatus, after = (ends or {}).get(guest.vmid, ("OK", replace(guest, node="pve2")))
        session.guests = [*(item for item in session.guests if item.vmid != guest.vmid), *filter(None, [after])]
        session.tasks.append(task(guest.task_type, 100, 101 if exitstatus else None, exitstatus, vmid=guest.vmid))
        return session.tasks[-1]["upid"]

    for guest in guests:
        session.answers[f"{guest.path}/migrate"] = {"running": guest.running}
        session.answers[f"POST {guest.path}/migrate"] = lambda _given, guest=guest: migrate(guest)
        session.answers |= {f"/nodes/{node}/{guest.type}/{guest.vmid}/config": {} for node in NODES}
    for node in NODES:
        session.answers[f"/nodes/{node}/qemu"] = lambda _given, node=node: [
            {"vmid": item.vmid, "status": item.status} for item in session.guests if item.node == node
        ]
    session.answers |= answers or {}
    return session


def notes(session):
    return [record.ran for record in Records(session).all() if record.ran]


@pytest.mark.parametrize(
    ("end", "failed", "kept"), [(("OK", replace(OTHER, node="pve2")), None, []), (("no", OTHER), True, [(104, 105)])]
)
def test_the_note_of_running_guests_stays_until_all_that_were_tried_have_arrived(end, failed, kept):
    session = migrating(VM, OTHER, ends={105: end})
    rows = migrate_all(session, ASK, Said(), ["104", "105"], Policy(), False)["guests"]
    assert [(row.get("failed"), row["node"], row["status"], row["seen_at"] is not None) for row in rows] == [
        (None, "pve2", "running", True),
        (failed, end[1].node, "running", True),
    ]
    assert (notes(session), "shut_down" in rows[1].get("failure", ())) == (kept, False)


@pytest.mark.parametrize(
    ("guest", "after", "shut_down"),
    [(CT, CT, False), (CT, replace(stopped(CT), lock="migrate"), True), (stopped(CT), stopped(CT), None)],
)
def test_a_failed_restart_says_whether_it_has_left_its_guest_off(guest, after, shut_down):
    session = migrating(guest, ends={200: ("no", after)})
    session.written.left_off = set()
    error = raised(migrate_one, session, replace(ASK, guest="200"))
    assert (error.details.get("shut_down"), session.written.left_off) == (shut_down, {200} if shut_down else set())


def test_a_task_that_does_not_wait_returns_the_handle_and_keeps_no_note():
    session = migrating(VM, ends={104: (None, VM)})
    result = migrate_one(session, ASK, wait=False)
    assert (result["changed"], result["moved"], result["task"], result["follow"]["task"], notes(session)) == (
        True,
        False,
        *[session.tasks[0]["upid"]] * 2,
        [],
    )


@pytest.mark.parametrize(("on_timeout", "cancels"), [("leave", 0), ("cancel", 1)])
def test_a_move_that_outlasts_its_time_is_left_or_cancelled(on_timeout, cancels):
    session = migrating(VM, ends={104: (None, VM)})
    error = raised(migrate_one, session, replace(ASK, timeout=60, on_timeout=on_timeout))
    assert (error.kind, sum(write.startswith("DELETE") for write, _given in session.writes)) == ("timeout", cancels)
    assert 160 <= session.clock.now - 30 * cancels < 170


def test_an_option_that_one_guest_cannot_have_moves_none():
    session, report = migrating(VM, CT), Said()
    rows = migrate_all(session, replace(ASK, restart_timeout=9), report, ["104", "200"], Policy(), False)["guests"]
    why = "104 billing-db is a VM, but restart_timeout is only for containers."
    assert [(row["msg"], row["failure"]["kind"], row["failure"]["node"]) for row in rows] == [
        (why, "unsupported", "pve1"),
        (f"200 dns was not tried, because {why}", "unsupported", "pve1"),
    ]
    assert (report.lines, session.writes) == ([f"  104 billing-db  cannot be migrated: {why}"], [])


def test_check_mode_prints_why_one_of_several_guests_cannot_move():
    report = Said()
    rows = migrate_all(
        migrating(VM, replace(OTHER, lock="backup")), ASK, report, ["104", "105", "gone"], Policy(), True
    )["guests"]
    assert [(row["changed"], row.get("failure", {}).get("kind")) for row in rows] == [
        (True, None),
        (False, "locked"),
        (False, "not_found"),
    ]
    assert report.lines == [f"  105 other  cannot be migrated: {rows[1]['msg']}"]


@pytest.mark.parametrize(
    ("options", "policy", "kind"),
    [({}, Policy(max_down={"dns": 0}), "blocked"), ({"sync_first": True}, Policy(), "not_found"), ({}, Policy(), None)],
)
def test_check_mode_ends_in_the_error_that_the_move_would(options, policy, kind):
    error = raised(
        migrate_one,
        migrating(replace(CT, tags=("dns",))),
        replace(ASK, guest="200", **options),
        check=True,
        policy=policy,
    )
    assert (error and error.kind) == kind


@pytest.mark.parametrize(("guest", "check"), [(VM, False), (stopped(VM), True)])
def test_a_guest_on_its_target_needs_one_reading_whatever_others_claim(guest, check):
    session = migrating(replace(guest, node="pve2"))
    claims = Claims(session.clock, NODES)
    with claims.turn():
        claims.add(Claim(104, "billing-db", "pve1", "pve2", ran=True, stops=True))
    result = migrate_one(session, ASK, check=check)
    claims.close()
    assert (result["changed"], session.asked) == (False, ["/cluster/resources"])


def test_only_guests_that_have_arrived_well_get_a_last_health_check():
    guests = [replace(VM, vmid=vmid) for vmid in (1, 2, 3)]
    passes, fails = {"exited": 1, "exitcode": 0}, {"exited": 1, "exitcode": 1}
    answers = {f"POST /nodes/{node}/qemu/{vmid}/agent/exec": {"pid": 7} for node in NODES for vmid in (1, 2, 3)}
    answers |= {f"/nodes/{node}/qemu/{vmid}/agent/exec-status": passes for node in NODES for vmid in (1, 2, 3)}
    answers["/nodes/pve2/qemu/1/agent/exec-status"] = InTurn([passes, fails])
    answers["/nodes/pve2/qemu/2/agent/exec-status"] = InTurn([passes, *[fails] * 3, passes])
    session = migrating(*guests, answers=answers)
    rows = migrate_all(
        session, replace(ASK, proofs=Proofs("80", timeout=30)), Said(), ["1", "2", "3"], Policy(), False
    )["guests"]
    said = "The health check (proof) of 1 billing-db on pve2 fails after the migration. Find the cause there."
    assert [row.get("msg") for row in rows] == [said, None, None]
    assert [rows[0]["failure"][key] for key in ("guest", "node", "moved")] == [1, "pve2", True]


def pairs():
    """Two pairs of HA partners: 1 with 2, and 3 with 4."""
    guests = tuple(replace(VM, vmid=vmid, hastate="started") for vmid in (1, 2, 3, 4))
    return cluster(
        guests=guests,
        guest_configs=tuple(cluster(guest, {}).guest_configs[0] for guest in guests),
        ha=HaStatus(
            "pve1",
            NOW,
            True,
            {guest.sid: Service(guest.sid, "started", "pve1") for guest in guests},
            dict.fromkeys(NODES, "online"),
        ),
        ha_resources=tuple(HaResource(guest.sid) for guest in guests),
        ha_rules=tuple(HaRule(f"pair{n}", "resource-affinity", (f"vm:{n}", f"vm:{n + 1}")) for n in (1, 3)),
    )


@pytest.mark.parametrize(
    ("typed", "title", "proposed"),
    [
        (["2"], "2 billing-db from pve1", [2, 1]),
        (["1", "2"], "2 guests", [1, 2]),
        (["4", "2"], "2 guests", [2, 4, 1, 3]),
    ],
)
def test_preflight_proposes_each_guest_once_and_the_named_ones_first(typed, title, proposed):
    verdict = check_moves(pairs(), typed, ["pve2"], Options(accept=frozenset({"a"})))
    assert (verdict.title, verdict.accept) == (f"Migrating {title} to pve2", {"a"})
    assert [(item.guest.vmid, item.target) for item in verdict.proposals] == [(vmid, "pve2") for vmid in proposed]
    assert verdict.estimate.bytes == sum(item.estimate.bytes for item in verdict.proposals) > 0


ON_TANK = {"scsi0": "tank:vm-104-disk-0,size=1G"}
WITH_ISO = {"scsi0": "ceph:vm-104-disk-0,size=1G", "ide2": "local:iso/a.iso,media=cdrom", "boot": "order=scsi0"}


@pytest.mark.parametrize(
    ("config", "options", "more", "target"),
    [
        (ON_TANK, {}, {}, "pve2"),
        (ON_TANK, {"with_local_disks": False}, {}, None),
        (WITH_ISO, {}, {}, None),
        (WITH_ISO, {}, {"eject": True}, "pve2"),
    ],
)
def test_preflight_judges_with_the_options_of_migrate(config, options, more, target):
    assert check_moves(cluster(VM, config), ["104"], ["pve2"], Options(**options), **more).proposals[0].target == target


@pytest.mark.parametrize(("removing", "target"), [(None, "pve3"), ("full", "pve2")])
def test_a_replica_that_is_being_removed_draws_no_guest(removing, target):
    state = cluster(VM, ON_TANK, replication_jobs=(job("pve3", removing=removing),))
    verdict = check_moves(state, ["104"], ["pve2", "pve3"], Options(frozenset({"replica-missing", "replica-removal"})))
    assert (verdict.proposals[0].target, verdict.title) == (target, f"Migrating 104 billing-db from pve1 to {target}")


@pytest.mark.parametrize(
    ("granted", "refused"), [(["VM.Migrate"], True), (["VM.Migrate", "VM.PowerMgmt"], False), (["VM.Audit"], False)]
)
def test_preflight_judges_privileges_if_this_account_is_the_one_to_migrate(granted, refused):
    verdict = check_moves(cluster(), ["104"], ["pve2"], Options(), mode="restart", session=Canned(rights(*granted)))
    assert any("VM.PowerMgmt" in item.message for item in verdict.findings) == refused


def test_a_refusal_names_only_the_nearest_of_many_targets():
    names = [f"n{number}" for number in range(MOST_TARGETS + 2)]
    rows = [{"type": "node", "node": name, "status": "offline"} for name in names]
    session = migrating(VM)
    session.answers["/cluster/resources"] = [*session.get("/cluster/resources"), *rows]
    said = refusal(migrate_one, session, MoveRequest("104", tuple(names)), check=True)
    assert said.startswith(
        f"104 billing-db cannot migrate from pve1 to {' nor to '.join(names[:MOST_TARGETS])} (and 2 more)"
    )


@pytest.mark.parametrize(
    ("typed", "said"), [([], "guest is empty. Set it to the ID or name of a guest."), (["104"], "")]
)
def test_preflight_needs_a_guest(typed, said):
    assert refusal(check_moves, cluster(), typed, ["pve2"], Options()) == said


def test_preflight_says_why_nothing_has_to_move():
    assert check_moves(cluster(), ["all"], ["pve1"], Options()).title == "104 billing-db is already on pve1"


@pytest.mark.parametrize(("guest", "runs"), [(VM, True), (stopped(VM), False)])
def test_preflight_judges_an_offline_move_as_if_the_guest_were_shut_down_by_then(guest, runs):
    verdict = check_moves(cluster(guest), ["104"], ["pve2"], Options(), mode="offline")
    assert list(verdict.findings) == [still_running_finding(VM)] * runs


@pytest.mark.parametrize(("granted", "refused"), [([], True), (["Datastore.AllocateSpace", "VM.Config.Disk"], False)])
def test_preflight_judges_the_privileges_for_a_storage_map(granted, refused):
    session, options = Canned(rights("VM.Migrate", *granted)), Options(storage_map={"tank": "ceph"})
    verdict = check_moves(cluster(VM, ON_TANK), ["104"], ["pve2"], options, session=session)
    assert any("Datastore.AllocateSpace" in item.message for item in verdict.findings) == refused


def test_preflight_keeps_what_is_accepted_for_the_choice_of_a_target():
    state = cluster(VM, ON_TANK, replication_jobs=(job("pve3"),))
    verdicts = [check_moves(state, ["104"], ["pve2"], Options(frozenset(ids))) for ids in ((), ["replica-missing"])]
    assert [verdict.proposals[0].target for verdict in verdicts] == [None, "pve2"]


def test_a_target_that_does_not_exist_fails_each_guest():
    session = migrating(VM, OTHER)
    rows = migrate_all(session, replace(ASK, targets=("pve9",)), Said(), ["104", "105"], Policy(), False)["guests"]
    assert ([row["failure"]["kind"] for row in rows], session.writes) == (["not_found"] * 2, [])


def test_a_guest_that_is_named_after_one_that_is_missing_still_moves():
    rows = migrate_all(migrating(VM), ASK, Said(), ["gone", "104"], Policy(), False)["guests"]
    assert sorted(row["changed"] for row in rows) == [False, True]


def test_preflight_estimates_by_the_earlier_moves_of_its_guests_or_else_by_those_of_others():
    def rate(*history):
        return check_moves(cluster(history=history), ["104"], ["pve2"], Options()).estimate.rate

    own = ObservedMove("a", 104, "qemu", "pve1", "pve2", NOW - 900, 60, rate=1e7)
    other = replace(own, upid="b", vmid=105, start=NOW - 500, rate=2e7)
    assert (rate(own, other), rate(other)) == (1e7, 2e7)


def test_a_guest_that_fails_the_last_look_gets_no_health_check_afterwards():
    answers = {f"POST /nodes/{node}/qemu/{vmid}/agent/exec": {"pid": 7} for node in NODES for vmid in (104, 105)}
    session = migrating(VM, OTHER, answers=answers)

    def passes_and_ends_the_first(_given):
        session.guests = [stopped(guest) if guest.vmid == 104 else guest for guest in session.guests]
        return {"exited": 1, "exitcode": 0}

    session.answers |= {
        f"/nodes/{node}/qemu/{vmid}/agent/exec-status": {"exited": 1, "exitcode": 0}
        for node in NODES
        for vmid in (104, 105)
    }
    session.answers["/nodes/pve2/qemu/105/agent/exec-status"] = passes_and_ends_the_first
    rows = migrate_all(session, replace(ASK, proofs=Proofs("80")), Said(), ["104", "105"], Policy(), False)["guests"]
    assert [(row.get("failed"), row["status"]) for row in rows] == [(True, "stopped"), (None, "running")]
    checks = [write for write, _given in session.writes if write.startswith("POST /nodes/pve2")]
    assert [checks.count(f"POST /nodes/pve2/qemu/{vmid}/agent/exec") for vmid in (104, 105)] == [1, 2]


def test_one_failure_among_guests_that_have_arrived_before_gets_a_closing_look(monkeypatch):
    def resume(records, guests, **options):
        if guests[0].vmid == 105:
            raise TaskFailed("It stays paused.")
        return resume_left_paused(records, guests, **options)

    resume_left_paused = batch.resume_left_paused
    monkeypatch.setattr(batch, "resume_left_paused", resume)
    session = migrating(replace(VM, node="pve2"), replace(OTHER, node="pve2"))
    rows = migrate_all(session, ASK, Said(), ["104", "105"], Policy(), False)["guests"]
    assert [(row.get("failed"), row.get("seen_at") is not None) for row in rows] == [(None, True), (True, True)]
    assert session.writes == []
