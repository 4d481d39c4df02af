# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How the options of a move are fitted to its guest, repeated in commands, and kept as safeguards."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.connection import Connection
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.proofs import Proofs
from ansible_collections.pve.mobility.plugins.module_utils.execution.move import conntrack, repeated
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.budgets import find_exceeded_budget
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.prepare import (
    MoveDecision,
    decide_move,
    snapshot_for_moves,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest, from_options
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.safeguards import (
    Safeguards,
    filter_known_safeguards,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.sync import job_to_sync
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.targets import choose_mode, fit_request
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Resources
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.manager import Service
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.cost import Cost
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Policy
from tests.unit.checks.made import CT, GIB, NODES, NOW, VM, cluster, job, stopped
from tests.unit.move.canned import MANAGER, Canned, handle, manager, raised, refusal, rights, task

ASK = MoveRequest("104", ("pve2",))
ON_TANK = cluster(VM, {"scsi0": "tank:vm-104-disk-0,size=1G"})


@pytest.mark.parametrize(
    ("state", "storage_map", "refused"),
    [
        (cluster(), {"": "x"}, False),
        (ON_TANK, {"lvm": "x"}, False),
        (ON_TANK, {"tank": "x"}, True),
        (ON_TANK, {"": "x"}, True),
        (cluster(guest_configs=()), {"lvm": "x"}, True),
        (None, {"lvm": "x"}, True),
    ],
)
def test_under_ha_a_storage_map_is_only_dropped_if_it_is_for_other_guests(state, storage_map, refused):
    error = raised(fit_request, replace(ASK, storage_map=storage_map), VM, state, managed=True)
    assert (error and error.details) == ({"options": ["target_storage"]} if refused else None)


@pytest.mark.parametrize(
    ("passed_on", "words"),
    [((), "bwlimit, with_conntrack_state: omit them"), (["with_conntrack_state"], "bwlimit: omit it")],
)
def test_options_that_ha_ignores_are_named(passed_on, words):
    request = replace(ASK, bwlimit=5, with_conntrack_state=True)
    assert f"ignores {words}. " in refusal(fit_request, request, VM, None, managed=True, passed_on=passed_on)


@pytest.mark.parametrize(("guest", "passed_on"), [(VM, ["with_conntrack_state"]), (CT, [])])
def test_ha_passes_the_state_of_connections_on_for_vms_only(guest, passed_on):
    session = Canned({path: {"version": "9.3.0"} for path in ("/version", "/nodes/pve1/version")})
    assert conntrack.options_that_ha_passes_on(session, replace(ASK, with_conntrack_state=True), guest) == passed_on


@pytest.mark.parametrize(
    ("guest", "said"),
    [
        (
            replace(VM, status="paused"),
            (
                "104 billing-db is paused on pve1, and mode is offline: resume it and shut it down first, or use mode"
                " online."
            ),
        ),
        (CT, "200 dns is running on pve1, and mode is offline: shut it down first, or use mode restart."),
    ],
)
def test_a_guest_with_a_process_cannot_move_offline(guest, said):
    assert refusal(choose_mode, guest, "offline", True) == said


def test_a_target_of_blanks_is_none():
    assert refusal(from_options, {"target": [" "]}, Connection(("pve1",), "root@pam")).startswith("target is empty.")


@pytest.mark.parametrize(("now", "runs"), [(NOW, False), (0, True)])
def test_without_the_time_every_copy_counts_as_old(now, runs):
    assert job_to_sync(ASK, VM, "pve2", [job()], now) == (job() if runs else None)


def test_a_decision_without_a_new_move_has_no_cost_and_no_partners():
    decision = MoveDecision(VM, "pve1", "online")
    assert (decision.cost, decision.partners, decision.restarting) == (Cost(), (), [])


@pytest.mark.parametrize(
    ("end", "said"),
    [(None, "200 dns is still arriving on pve1: wait until its migration from pve3 has ended."), (9, "")],
)
def test_a_container_is_not_moved_on_before_its_arrival_has_ended(end, said):
    listed, own = (task("vzmigrate", 0, at, vmid=200, node="pve3") for at in (None, end))
    session = Canned(
        {f"{CT.path}/migrate": {"running": 0}, "/cluster/tasks": [listed]}, guests=[stopped(CT)], tasks=[own]
    )
    assert refusal(decide_move, session, MoveRequest("200", ("pve2",), preflight="skip")) == said


DNS = replace(CT, tags=("dns",))
DOWN = replace(stopped(DNS), vmid=201)


@pytest.mark.parametrize(
    ("guest", "proof", "waits"),
    [
        (DNS, "", True),
        (replace(DNS, lock="migrate"), "", False),
        (stopped(DNS), "", False),
        (replace(DNS, type="qemu"), "", False),
        (replace(DNS, type="qemu"), "53", True),
        (replace(stopped(DNS), type="qemu"), "53", False),
    ],
)
def test_a_budget_only_holds_back_a_move_that_can_cost_a_service(guest, proof, waits):
    excess = find_exceeded_budget([guest, DOWN], Policy(max_down={"dns": 1}), guest, proofs=Proofs(proof), down=[201])
    assert (excess and set(excess.members)) == ({200, 201} if waits else None)


@pytest.mark.parametrize(
    ("options", "recorded"),
    [
        ({"stop_timeout": 90.0, "boot_timeout": 1.5}, {"stop_timeout": "90", "boot_timeout": "1.5"}),
        ({"exclude": "a" * 2000}, {"exclude": "a" * 2000}),
        ({"exclude": "a" * 2001}, {"exclude": "EXCLUDE"}),
        ({"exclude": "a b"}, {"exclude": "EXCLUDE"}),
    ],
    ids=["numbers", "long", "too long", "blank"],
)
def test_only_short_words_are_recorded(options, recorded):
    assert repeated.options_to_record("drain", options) == recorded


@pytest.mark.parametrize(
    ("options", "given"),
    [({}, ()), ({"proof": "80", "proof_by_tag": {"dns": "53", "web": ""}}, ("proof", "proof_by_tag:dns"))],
)
def test_each_tag_with_a_proof_is_a_safeguard(options, given):
    assert Safeguards.from_options(options).given == given


@pytest.mark.parametrize(
    ("dropped", "drops"), [("proof_by_tag", True), ("proof_by_tag:dns", True), ("proof_by_tag:web", False)]
)
def test_the_proofs_of_tags_are_dropped_singly_or_all_at_once(dropped, drops):
    assert Safeguards.from_options({"drop_safeguards": [dropped]}).drops("proof_by_tag:dns") == drops


def test_names_that_were_edited_into_a_record_are_no_safeguards():
    assert filter_known_safeguards(["proof", "other", "proof_by_tag:dns"]) == ["proof", "proof_by_tag:dns"]


def test_a_proof_inside_a_container_is_refused_also_for_a_move_that_is_adopted():
    guest, row = (
        replace(CT, lock="migrate"),
        task("vzmigrate", vmid=200, log=["starting migration of CT 200 to node 'pve2'"]),
    )
    said = refusal(decide_move, Canned(guests=[guest], tasks=[row]), MoveRequest("200", ("pve2",), proofs=Proofs("80")))
    assert said.startswith("The health check (proof) cannot run for 200 dns")


TEMPLATE = replace(stopped(VM), template=True)
LOCAL_DISK = {"local_disks": [{"volid": "tank:base-104-disk-0"}]}


@pytest.mark.parametrize(
    ("guest", "before", "config", "options", "read"),
    [
        (VM, {}, {}, {"preflight": "skip"}, []),
        (VM, {}, {}, {"preflight": "skip", "eject": True}, [104]),
        (TEMPLATE, {}, {}, {}, [104]),
        (VM, LOCAL_DISK, {}, {}, [104]),
        (TEMPLATE, LOCAL_DISK, {}, {}, [104, 105]),
        (stopped(VM), {}, {"hostpci0": "mapping=gpu"}, {}, [104, 106]),
    ],
)
def test_other_guests_are_only_read_if_they_may_be_clones_or_hold_a_device(guest, before, config, options, read):
    guests = [
        guest,
        replace(VM, vmid=105),
        replace(VM, vmid=106, node="pve2"),
        replace(stopped(VM), vmid=107, node="pve2"),
    ]
    guests = [replace(item, maxmem=0) for item in guests]
    answers = {f"{item.path}/config": config for item in guests} | {
        f"{VM.path}/migrate": {"running": guest.running, **before}
    }
    session = Canned(answers | rights("VM.Audit", "Sys.Audit"), guests=guests)
    raised(decide_move, session, replace(ASK, **options))
    assert [item.vmid for item in guests if f"{item.path}/pending" in session.asked] == read


def decided(guest=VM, answers=None, others=(), tasks=(), **options):
    usual = {f"{guest.path}/migrate": {"running": guest.running}} | rights("VM.Audit", "Sys.Audit")
    session = Canned(usual | (answers or {}), guests=[guest, *others], tasks=tasks)
    return decide_move(session, MoveRequest(str(guest.vmid), ("pve2",), **{"preflight": "skip"} | options))


MANAGED = replace(VM, hastate="started")
IN_HA = manager(Service("vm:104", "started", "pve1"))
OLD = task("qmigrate", -90, -80)


@pytest.mark.parametrize(
    ("given", "moving", "known"),
    [
        ({"max_pause": 0.25, "tasks": [OLD]}, {"max_pause_ms": 250}, {OLD["upid"]}),
        ({"guest": MANAGED, "answers": IN_HA}, {"ha": True, "since": NOW}, set()),
        ({"guest": MANAGED, "answers": {MANAGER: {"manager_status": {"disarm": {"mode": "ignore"}}}}}, {}, set()),
        (
            {
                "answers": {
                    f"{VM.path}/config": {"startup": "down=900", "scsi0": "tank:vm-104-disk-0"},
                    "/storage": [{"storage": "tank", "type": "zfspool"}],
                },
                "eject": True,
            },
            {"stop_timeout": 900, "copied_from": ["tank"]},
            set(),
        ),
    ],
)
def test_the_handle_of_a_new_move(given, moving, known):
    decision = decided(**given)
    expected = handle(**{"memory": VM.maxmem, "proof_s": 300.0} | moving)
    assert (decision.moving, decision.known, decision.restarting) == (expected, known, [])


def test_guests_that_ha_takes_along_are_partners_and_restart_with_a_container():
    answers = manager(Service("ct:200", "started", "pve1")) | {
        f"{CT.path}/migrate": {"running": 1, "dependent-ha-resources": ["vm:104"]}
    }
    under_ha, alone = (decided(replace(CT, hastate=state), answers, [MANAGED]) for state in ("started", None))
    assert (under_ha.partners, alone.partners) == (("vm:104",), ())
    assert [guest.vmid for guest in alone.restarting] == [200]


@pytest.mark.parametrize(
    ("listed", "now", "kind"), [("inmigrate", "inmigrate", "blocked"), ("inmigrate", "running", None)]
)
def test_a_vm_that_waits_for_a_dead_migration_is_refused_unless_it_was_repaired(listed, now, kind):
    error = raised(decided, replace(VM, status=listed), {f"{VM.path}/status/current": {"status": now}})
    assert (error and error.kind) == kind


BALANCER = " If HA's balancer keeps migrating it, turn off ha-auto-rebalance."


@pytest.mark.parametrize(
    ("guest", "status", "more"),
    [
        (VM, "running", ""),
        (replace(VM, type="lxc"), "unknown", ""),
        (replace(VM, hastate="migrate"), "unknown", BALANCER),
    ],
)
def test_a_move_to_another_node_is_a_conflict(guest, status, more):
    row = task("qmigrate", log=["starting migration of VM 104 to node 'pve3'"])
    error = raised(decided, guest, manager(Service("vm:104", "migrate", "pve1", "pve3")), tasks=[row])
    assert error.message == (
        "104 billing-db is already migrating from pve1 to pve3, not to pve2: wait until that migration has"
        f" finished.{more}"
    )
    assert (error.kind, error.setback.status, error.setback.target) == ("conflict", status, "pve3")


def test_the_refusal_of_an_option_also_names_what_would_block_without_it():
    error = raised(
        decided, CT, {f"{CT.path}/config": {"mp0": "/srv,mp=/srv"}}, with_conntrack_state=True, preflight="enforce"
    )
    assert error.message.startswith(
        "200 dns is a container, but with_conntrack_state is only for VMs.\n200 dns cannot migrate from pve1 to pve2"
    )
    assert (error.kind, bool(error.setback.findings)) == ("unsupported", True)


def test_no_container_is_shut_down_while_an_earlier_one_is_left_off():
    session = Canned({f"{CT.path}/migrate": {"running": 1}}, guests=[CT, stopped(VM)])
    session.written.left_off = {104}
    assert refusal(decide_move, session, MoveRequest("200", ("pve2",), preflight="skip")).startswith(
        "200 dns is not shut down while 104"
    )


def test_a_target_that_the_cluster_lacks_is_refused_also_if_the_guest_is_on_another():
    assert raised(decide_move, Canned(), MoveRequest("104", ("pve1", "pve9"))).kind == "not_found"


@pytest.mark.parametrize(
    ("memory", "hastate", "timed", "read", "history"),
    [
        (8, None, False, [104], False),
        (7, None, False, [104, 105], False),
        (8, "started", False, [104], True),
        (8, None, True, [104], True),
    ],
)
def test_guests_on_a_target_are_read_if_memory_may_be_short_and_history_for_estimates(
    memory, hastate, timed, read, history
):
    guests = [VM, replace(VM, vmid=105, node="pve2", hastate=hastate), replace(stopped(VM), vmid=106, node="pve2")]
    session = Canned({f"{guest.path}/config": {} for guest in guests} | rights("VM.Audit", "Sys.Audit"), guests=guests)
    seen = Resources(tuple(guests), tuple(replace(node, maxmem=memory * GIB) for node in NODES))
    state = snapshot_for_moves(session, seen, [104], ["pve2"], timed=timed)
    assert ([config.vmid for config in state.guest_configs], "history" in state.parts, len(state.guests)) == (
        read,
        history,
        3,
    )
    assert not [path for path in session.asked if path.startswith("/nodes/pve3/storage")]


@pytest.mark.parametrize(("lines", "read"), [({"hostpci0": "mapping=gpu"}, [104, 105, 107]), ({}, [104, 107])])
def test_the_vms_on_a_target_are_read_if_one_of_the_guests_needs_a_mapped_device(lines, read):
    guests = [VM, replace(VM, vmid=105, node="pve2"), replace(VM, vmid=107)]
    answers = {f"{guest.path}/config": {} for guest in guests} | {f"{VM.path}/config": lines}
    session = Canned(answers | rights("VM.Audit", "Sys.Audit"), guests=guests)
    state = snapshot_for_moves(session, Resources(tuple(guests), NODES), [104, 107], ["pve2"], timed=False)
    assert sorted(config.vmid for config in state.guest_configs) == read


def test_a_snapshot_for_a_guest_that_is_gone_has_no_source_to_time():
    session = Canned(rights("VM.Audit", "Sys.Audit"), guests=[])
    assert snapshot_for_moves(session, Resources((), NODES), [104], ["pve2"], timed=True).guests == ()
