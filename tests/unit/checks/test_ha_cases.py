# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""HA, placement rules, tasks and the state of nodes, in rarer situations."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.cluster import paused_balancer_findings
from ansible_collections.pve.mobility.plugins.module_utils.checks.cluster_faults import check_cluster_faults
from ansible_collections.pve.mobility.plugins.module_utils.checks.failed_moves import check_ssh_before_shutdown
from ansible_collections.pve.mobility.plugins.module_utils.checks.finding import block, warn
from ansible_collections.pve.mobility.plugins.module_utils.checks.ha import check_ha_manager_state, check_ha_rules
from ansible_collections.pve.mobility.plugins.module_utils.checks.judge import judge_move
from ansible_collections.pve.mobility.plugins.module_utils.checks.lifelines import with_all_consents
from ansible_collections.pve.mobility.plugins.module_utils.checks.locks import check_guest_lock
from ansible_collections.pve.mobility.plugins.module_utils.checks.nodes import check_target_node
from ansible_collections.pve.mobility.plugins.module_utils.checks.partners import partner_moves
from ansible_collections.pve.mobility.plugins.module_utils.checks.placement import (
    check_placement_rules,
    check_rules_known_to_ha,
)
from ansible_collections.pve.mobility.plugins.module_utils.checks.rebalancing import check_rebalancing_at_start
from ansible_collections.pve.mobility.plugins.module_utils.checks.refusal import describe_causes
from ansible_collections.pve.mobility.plugins.module_utils.checks.restarts import check_boot_is_seen
from ansible_collections.pve.mobility.plugins.module_utils.checks.scope import Scope
from ansible_collections.pve.mobility.plugins.module_utils.checks.start_again import check_start_on_own_node
from ansible_collections.pve.mobility.plugins.module_utils.checks.storage_loss import (
    StorageLoss,
    StorageUsers,
    check_lost_permissions,
)
from ansible_collections.pve.mobility.plugins.module_utils.checks.tasks import (
    after_temporary_tasks,
    check_awaited_task,
    check_running_backups,
    lock_holder,
)
from ansible_collections.pve.mobility.plugins.module_utils.checks.twins import check_last_twin
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.access import RoleGrant
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.move_failure import FailedMove, Symptom
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.node_facts import NodeFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.options import ClusterOptions
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.running import RunningTask
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.placement import Placement, PlacementRule
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.ha_config import HaResource, HaRule
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.manager import Service
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.shutdown import (
    GuestShutdown,
    Occasion,
    ShutdownTerms,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import WorkSummary
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import StorageStatus

from .fixtures import expect
from .made import CEPH, CT, GIB, NODES, VM, VM_DISK, cluster, down, managed, move, scope, stopped, unread, with_storage

OFF = stopped(VM)
USB = {"usb0": "host=1-1"}


def in_ha(state, **more):
    known = managed(service=Service(VM.sid, state, "pve1"))
    return known | {"ha": replace(known["ha"], **more)}


def affinity(*sids, positive=False):
    return HaRule("apart", "resource-affinity", (VM.sid, *sids), positive=positive)


def home(nodes, **more):
    return HaRule("home", "node-affinity", (VM.sid,), nodes=nodes, **more)


@pytest.mark.parametrize(
    ("facts", "summary"),
    [
        (move(state=in_ha("freeze", silent=("pve1",))), "block ha-disarmed"),
        (move(state=in_ha("freeze", disarm_mode="freeze")), "block ha-disarmed"),
        (move(ha=managed()["ha"]), ""),
    ],
)
def test_a_frozen_guest_has_one_cause(facts, summary):
    expect(check_ha_manager_state(facts), summary)


RIVALS = {
    "guests": (VM, replace(CT, node="pve2"), replace(VM, vmid=7, node="pve3")),
    "ha_resources": tuple(map(HaResource, (VM.sid, CT.sid, "vm:7"))),
}
NEW_MASTER = {"node_facts": (NodeFacts("pve3", version="9.2.1"),), "ha": replace(managed()["ha"], master="pve3")}
PREFERS = home({"pve1": 1})
LOST_TARGET = {"ha": replace(managed()["ha"], nodes={"pve1": "online"})}


@pytest.mark.parametrize(
    ("facts", "summary"),
    [
        (
            move(state=managed(VM, affinity(CT.sid), PREFERS, **RIVALS, **NEW_MASTER)),
            "block ha-rule, block ha-rule, warn ha-preferred-node",
        ),
        (
            move(state=managed(VM, affinity(CT.sid, "vm:7"), **RIVALS), sent_before=frozenset({7})),
            "block ha-rule, block ha-rule",
        ),
        (move(state=managed(VM, affinity("vm:7"), **RIVALS), sent_before=frozenset({200})), ""),
        (move(state=managed(VM, replace(PREFERS, group=True)), must_stay=True), "block ha-preferred-node"),
        (move(state=managed(VM, PREFERS), must_stay=True, ha=None), "warn ha-preferred-node"),
        (
            move(state=managed(VM, PREFERS, ha_resources=()), must_stay=True, ha=managed()["ha"]),
            "warn ha-preferred-node",
        ),
        (move(state=managed(VM, PREFERS, **LOST_TARGET), must_stay=True), "warn ha-preferred-node"),
        (move(OFF, state=managed(OFF, home({"pve1": 1}, strict=True, group=True))), "warn ha-node-affinity"),
    ],
)
def test_rules_against_a_migration(facts, summary):
    expect(check_ha_rules(facts), summary)


@pytest.mark.parametrize(
    "state",
    [
        {"nodes": (replace(NODES[0], maintenance=True), *NODES[1:])},
        {"ha_rules": (home({"pve2": 0, "pve3": 0}, strict=True),)},
    ],
)
def test_ha_repeats_a_migration_of_its_own_that_fails(state):
    known = (
        managed(service=Service(VM.sid, "migrate", "pve1", "pve3"))
        | with_storage(replace(CEPH, nodes=("pve1", "pve2")))
        | state
    )
    expect((found for found in judge_move(move(state=known)) if found.id == "ha-busy"), "warn ha-busy, block ha-busy")


def test_a_partner_moves_without_the_storage_map_of_the_guest():
    facts = move(
        state=managed(VM, affinity("vm:7", positive=True), **RIVALS),
        storage_map={"": "tank"},
        with_local_disks=False,
        ha=None,
    )
    (partner,) = partner_moves(facts)
    assert (
        partner.guest.vmid,
        partner.storage_map,
        partner.with_local_disks,
        partner.arriving,
        partner.as_partner,
    ) == (7, {}, True, {104}, True)


def test_an_unread_balancer_is_not_said_to_be_paused():
    assert paused_balancer_findings(cluster(), "until the end") == []


ON_TANK = {"scsi0": "tank:vm-104-disk-0,size=8G", "scsi1": "ceph:vm-104-disk-0"}
INACTIVE = {"storage_status": (StorageStatus("ceph", "pve2"),), "nodes": NODES[:2]}


@pytest.mark.parametrize(
    ("lines", "state", "occasion", "summary"),
    [
        (ON_TANK, {}, "drain", "warn ha-rebalance"),
        (ON_TANK, {}, "disk-move", ""),
        (ON_TANK | {"args": "-x"}, {"ha": None}, "drain", "warn ha-rebalance"),
        ({"cores": 17}, {}, "drain", "block ha-rebalance"),
        (USB | {"usb1": "mapping=key"}, {}, "drain", ""),
        (USB | VM_DISK, INACTIVE, "drain", "block ha-rebalance"),
        (USB | VM_DISK | {"scsi1": "/dev/sdb"}, INACTIVE, "drain", ""),
        (ON_TANK, {"storage_status": (StorageStatus("tank", "pve1"),)}, "drain", "warn ha-rebalance"),
        (USB, {"ha_rules": (PREFERS,)}, "drain", ""),
        (USB, {"ha_rules": (replace(PREFERS, disabled=True),)}, "drain", "block ha-rebalance"),
    ],
)
def test_a_start_that_ha_may_turn_into_a_migration(lines, state, occasion, summary):
    known = cluster(config=lines, options=ClusterOptions(rebalance_on_start=True), **managed() | state)
    expect(check_rebalancing_at_start(GuestShutdown(VM, known, Occasion(occasion), managed=True)), summary)


@pytest.mark.parametrize(
    ("guest", "lines", "summary"),
    [(VM, {"cores": 17}, "block cannot-start"), (VM, {"hugepages": "2"}, ""), (replace(VM, maxmem=64 * GIB), {}, "")],
)
def test_a_visitor_has_never_started_on_its_node(guest, lines, summary):
    expect(
        check_start_on_own_node(GuestShutdown(guest, cluster(guest, lines), Occasion.UPGRADE, visiting=True)), summary
    )


TWIN = Guest(7, "qemu", "pve2", "twin", "stopped")
DRAIN = WorkSummary("drain", "pve2", stopped=1)


@pytest.mark.parametrize(
    ("twins", "state", "severity"),
    [
        ([replace(TWIN, status="running")], {"work": (DRAIN,)}, "warn"),
        ([replace(TWIN, status="paused")], {}, "warn"),
        ([TWIN, replace(TWIN, vmid=8, status="inmigrate")], {}, "block"),
        ([TWIN], down("pve2"), "warn"),
        ([replace(TWIN, hastate="started")], down("pve2"), "block"),
        ([TWIN], {"work": (WorkSummary("apply"), DRAIN)}, "block"),
        *(
            ([TWIN], {"work": (replace(DRAIN, **change),)}, "warn")
            for change in ({"kind": "recovery"}, {"subject": "pve3"}, {"stopped": 0})
        ),
    ],
)
def test_the_last_twin_only_blocks_if_another_should_run(twins, state, severity):
    known = cluster(guests=(VM, *twins), ha_rules=(affinity("vm:7", "vm:8"),), **state)
    expect(check_last_twin(GuestShutdown(VM, known, Occasion.DRAIN, together=frozenset({7}))), f"{severity} last-twin")


def test_only_blocking_consents_are_named_in_the_offer():
    findings = [
        block("last-twin", "a", "r", way="wait"),
        warn("last-twin", "b", "r"),
        block("controller-stops", "c", "r", way="leave"),
        warn("connection-cut", "d", "r"),
    ]
    offer = ". To take the risk, set accept=controller-stops,last-twin"
    assert [found.remedy for found in with_all_consents(findings)] == [f"wait{offer}", "r", f"leave{offer}", "r"]


@pytest.mark.parametrize(("template", "summary"), [(False, "warn max-down-unproven"), (True, "")])
def test_a_template_is_no_member_of_a_budget(template, summary):
    guest = replace(VM, tags=("dns",))
    state = cluster(guests=(guest, replace(guest, vmid=7, template=template)))
    expect(
        check_boot_is_seen(GuestShutdown(guest, state, Occasion.UPGRADE, terms=ShutdownTerms(max_down=(("dns", 1),)))),
        summary,
    )


PAIR = frozenset({104, 200})
OTHER = frozenset({200})


@pytest.mark.parametrize(
    ("rule", "node", "more", "summary"),
    [
        (PlacementRule("r", PAIR, "together"), "pve1", {}, "warn placement-preferred"),
        (PlacementRule("r", PAIR, "together"), "pve1", {"following": OTHER}, ""),
        (PlacementRule("r", PAIR, "apart"), "pve2", {"leaving": OTHER}, ""),
        (PlacementRule("r", PAIR, "apart", frozenset({"pve2"})), "pve2", {}, "warn placement-preferred"),
        (PlacementRule("r", PAIR, nodes=frozenset({"pve1"}), strict=True), "pve1", {}, "block placement-strict"),
        (PlacementRule("limit", PAIR, "apart", implied=True), "pve2", {}, "warn placement-preferred"),
    ],
)
def test_placement_counts_guests_where_they_will_be(rule, node, more, summary):
    expect(
        check_placement_rules(
            move(state={"guests": (VM, replace(CT, node=node))}, placement=Placement((rule,)), **more)
        ),
        summary,
    )


@pytest.mark.parametrize(
    ("fields", "state", "summary"),
    [
        ({}, {}, "warn placement-unknown-to-ha"),
        ({"strict": True}, {}, "warn placement-unknown-to-ha"),
        ({"ha": True}, {}, "warn placement-unknown-to-ha"),
        ({}, {"nodes": NODES[:2]}, "warn placement-unknown-to-ha"),
        ({}, unread("ha"), ""),
    ],
)
def test_how_ha_learns_of_a_placement_rule(fields, state, summary):
    placement = Placement((PlacementRule("pair", PAIR, "apart", **fields),))
    expect(check_rules_known_to_ha(Scope(cluster(**RIVALS, **state), placement=placement)), summary)


def target(work=(), state=(), **more):
    return move(state={"nodes": (NODES[0], replace(NODES[1], **more)), "work": work, **dict(state)})


EMPTIED = WorkSummary("drain", "pve2", emptied=True)


@pytest.mark.parametrize(
    ("facts", "summary"),
    [
        (target(status="not readable"), "block node-offline"),
        (target(status="not readable", state=unread("storages")), "block node-offline"),
        (target(status="unknown"), "block node-offline"),
        (target((replace(EMPTIED, subject="pve3"),), maintenance=True, state=managed()), "block node-maintenance"),
        (target((EMPTIED,), maintenance=True), "block node-maintenance, block node-drained"),
        (target(maintenance=True, cordon="upgrade"), "block node-maintenance, block node-cordoned"),
        (
            replace(target((EMPTIED,), {"node_facts": (NodeFacts("pve2", uptime=5),)}), must_stay=True),
            "warn node-drained",
        ),
    ],
)
def test_a_target_that_takes_no_guests(facts, summary):
    expect(check_target_node(facts), summary)


def task(kind, subject="104", node="pve1"):
    return RunningTask(f"UPID:{kind}", node, kind, subject)


@pytest.mark.parametrize(
    ("lock", "running", "holds"),
    [
        (None, task("qmmove"), False),
        ("disk", task("qmmove"), True),
        ("disk", task("qmstart"), False),
        ("disk", task("qmmove", "7"), False),
        ("backup", task("vzdump", ""), True),
        ("backup", task("vzdump", "", "pve2"), False),
        ("snapshot", task("vzdump", ""), False),
    ],
)
def test_the_task_that_holds_a_lock(lock, running, holds):
    assert lock_holder([running], replace(VM, lock=lock)) == (running if holds else None)


def test_a_backup_job_that_has_locked_the_configuration_is_awaited():
    expect(check_awaited_task(cluster(config={"lock": "backup"}, tasks=(task("vzdump", ""),)), VM), "warn task-running")


@pytest.mark.parametrize(("during", "after"), [("prelaunch", "stopped"), ("running", "running")])
def test_a_vm_that_was_started_for_its_backup_is_off_afterwards(during, after):
    state = cluster(replace(VM, lock="backup", status=during), tasks=(task("vzdump"),))
    assert after_temporary_tasks(state) == cluster(replace(VM, status=after))
    expect(check_running_backups(Scope(state)), "")


@pytest.mark.parametrize(
    ("guest", "lock"), [(VM, "new-kind"), (OFF, "migrate"), (replace(OFF, hastate="stopped"), "migrate")]
)
def test_a_lock_is_explained_if_its_meaning_is_known(guest, lock):
    expect(check_guest_lock(move(guest, {"lock": lock})), "block guest-locked")


@pytest.mark.parametrize(
    ("kind", "to", "summary"),
    [("host-key", "pve2", "block ssh-fails"), ("host-key", "pve3", ""), ("sizes", "pve2", "")],
)
def test_a_failed_login_spares_a_guest_its_shutdown(kind, to, summary):
    failed = FailedMove("UPID", 7, "pve1", to, Symptom(kind))
    expect(check_ssh_before_shutdown(move(state={"failed_moves": (failed,)}, mode=Mode.RESTART)), summary)


def test_lost_permissions_are_granted_to_their_kind_of_holder():
    grants = [RoleGrant("/storage/old", who, "Use") for who in ("@ops", "a@pve!ci", "a@pve")]
    loss = StorageLoss(storage="old", content={}, guests={}, users=StorageUsers(grants), heirs={"new": StorageUsers()})
    expect(check_lost_permissions(loss), "block storage-has-permissions")


def test_a_refusal_has_certain_causes_first_and_only_the_remedies_of_those_it_names():
    findings = [
        block("maybe", "m", "look", certain=False),
        *(block("sure", f"{n}", "fix" if n < 8 else "unnamed") for n in range(9)),
    ]
    assert describe_causes(findings) == ["0; 1; 2; 3; 4; 5; 6; 7; and 1 more (sure); fix", "m (maybe); look"]


def test_a_missing_content_type_is_one_fault_for_all_nodes():
    expect(
        check_cluster_faults(scope(**with_storage(replace(CEPH, content=frozenset({"rootdir"}))))),
        "warn storage-content",
    )
