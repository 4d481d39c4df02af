# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Placement rules, partners and shutdowns: what is reported, and the nearest case that is not."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.finding import block
from ansible_collections.pve.mobility.plugins.module_utils.checks.nodes import drained_nodes, with_drains_ended
from ansible_collections.pve.mobility.plugins.module_utils.checks.partners import check_ha_partners, partner_moves
from ansible_collections.pve.mobility.plugins.module_utils.checks.placement import (
    check_placement_rules,
    check_rules_known_to_ha,
    describe_broken,
    describe_violation,
    no_spare_node_warning,
)
from ansible_collections.pve.mobility.plugins.module_utils.checks.rebalancing import check_rebalancing_at_start
from ansible_collections.pve.mobility.plugins.module_utils.checks.receiving_pool import judge_pool
from ansible_collections.pve.mobility.plugins.module_utils.checks.refusal import format_refusal
from ansible_collections.pve.mobility.plugins.module_utils.checks.restarts import check_ha_time_limit
from ansible_collections.pve.mobility.plugins.module_utils.checks.scope import Scope
from ansible_collections.pve.mobility.plugins.module_utils.checks.shared_flag import check_shared_mountpoints
from ansible_collections.pve.mobility.plugins.module_utils.checks.snapshot_support import (
    check_snapshots_after_migration,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.options import ClusterOptions
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.placement import Placement, PlacementRule
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.precondition import Precondition
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.ha_config import HaResource, HaRule
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.manager import Service
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.move import Mode
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.shutdown import GuestShutdown, Occasion
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import WorkSummary
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.zfs_space import ASSUMED, SpaceNeed

from .fixtures import expect
from .made import CT, DISKS, GIB, NODES, VM, cluster, down, managed, move, status, stopped, with_storage
from .made_shutdown import USB

WEB = replace(VM, vmid=105, name="web")
TRIO = frozenset({104, 105, 200, 999})
SPREAD = (VM, replace(WEB, node="pve2"), replace(CT, node="pve3"))
APART = PlacementRule("trio", TRIO, "apart")


@pytest.mark.parametrize(
    ("rules", "target", "more", "summary"),
    [
        ([replace(APART, name="off", relaxed=True), APART], "pve2", {}, "warn placement-preferred"),
        ([APART], "pve2", {"arriving": frozenset({200}), "leaving": frozenset({105})}, "warn placement-preferred"),
        ([APART], "pve2", {"leaving": frozenset({105})}, ""),
        ([APART], "pve1", {}, ""),
    ],
)
def test_a_rule_names_the_guests_that_would_be_neighbours(rules, target, more, summary):
    facts = move(target=target, state={"guests": SPREAD}, placement=Placement(tuple(rules)), **more)
    expect(check_placement_rules(facts), summary)


ALL = "104 billing-db, 105 web on pve9; 200 dns on pve10"


@pytest.mark.parametrize(
    ("fields", "words"),
    [
        ({"keep": "together"}, ALL),
        ({"keep": "apart"}, "104 billing-db, 105 web on pve9"),
        ({"nodes": frozenset({"pve9"})}, "200 dns on pve10"),
        ({"keep": "together", "nodes": frozenset({"pve9", "pve10"})}, ALL),
    ],
)
def test_a_violation_names_only_the_guests_that_break_the_rule(fields, words):
    known = cluster(guests=(replace(VM, node="pve9"), replace(WEB, node="pve9"), replace(CT, node="pve10")))
    assert describe_violation(PlacementRule("trio", TRIO, **fields), known) == words


def test_a_limit_of_guests_that_may_be_down_is_not_called_a_rule():
    assert [
        describe_broken(replace(APART, **fields)) for fields in ({"implied": True, "name": "limit"}, {"strict": True})
    ] == [
        "one node has more guests than the limit lets be down at once",
        "the strict placement rule 'trio' does not hold",
    ]


TWO_NODES = frozenset({"pve1", "pve2"})
RIVALS = HaRule("old", "resource-affinity", (VM.sid, CT.sid), positive=False)


@pytest.mark.parametrize(
    ("nodes", "strict", "positive", "warns"),
    [
        (TWO_NODES, True, False, True),
        (TWO_NODES, False, False, False),
        (TWO_NODES, True, True, False),
        (frozenset(), True, False, False),
    ],
)
def test_a_rule_that_needs_each_of_its_nodes_leaves_none_to_spare(nodes, strict, positive, warns):
    warning = no_spare_node_warning(
        cluster(), replace(APART, nodes=nodes, strict=strict), replace(RIVALS, positive=positive)
    )
    assert warning.startswith("no node is left to spare") is warns


PAIR = PlacementRule("pair", frozenset({104, 200}), "apart")


@pytest.mark.parametrize(
    ("rules", "of_ha", "summary"),
    [
        ([replace(PAIR, name="limit", implied=True), PAIR], (), "warn placement-unknown-to-ha"),
        ([PAIR], (RIVALS,), ""),
    ],
)
def test_ha_knows_a_rule_under_any_name(rules, of_ha, summary):
    resources = (HaResource(VM.sid), HaResource(CT.sid))
    known = cluster(guests=(VM, CT), **managed(VM, *of_ha, ha_resources=resources))
    expect(check_rules_known_to_ha(Scope(known, placement=Placement(tuple(rules)))), summary)


HOME = HaRule("home", "node-affinity", (WEB.sid,), nodes={"pve1": 1})


def with_partner(partner=WEB, **more):
    state = managed(VM, HOME, guests=(VM, partner))
    return move(state=state, precondition=Precondition(True, dependents=(WEB.sid,)), **more)


@pytest.mark.parametrize(
    ("partner", "mode", "its_mode"),
    [
        (WEB, Mode.ONLINE, Mode.ONLINE),
        (WEB, Mode.RESTART, Mode.RESTART),
        (stopped(WEB), Mode.RESTART, Mode.OFFLINE),
        (stopped(WEB), Mode.ONLINE, Mode.OFFLINE),
    ],
)
def test_a_partner_moves_as_the_guest_does_under_its_own_rules(partner, mode, its_mode):
    assert [(item.guest, item.mode, item.rules) for item in partner_moves(with_partner(partner, mode=mode))] == [
        (partner, its_mode, (HOME,))
    ]


def test_each_finding_of_a_partner_is_reported_unless_the_guest_has_the_same():
    findings = [block(name, f"no {name}", "wait") for name in "abc"]
    found = check_ha_partners(with_partner(), lambda _move: findings, findings[:1])
    assert [item.evidence["because"] for item in found] == ["b", "c"]


ON_START = {"options": ClusterOptions(rebalance_on_start=True)}
REBALANCED = "block ha-rebalance"


def rivalled(state):
    found = managed(VM, RIVALS)
    services = {**found["ha"].services, CT.sid: Service(CT.sid, state, "pve2")}
    return found | {"ha": replace(found["ha"], services=services), "nodes": NODES[:2]}


@pytest.mark.parametrize(
    ("state", "occasion", "is_managed", "summary"),
    [
        (down("pve2"), Occasion.DRAIN, True, REBALANCED),
        ({"nodes": (NODES[0], replace(NODES[1], maintenance=True), NODES[2])}, Occasion.DRAIN, True, REBALANCED),
        (
            managed(VM, replace(HOME, sids=(VM.sid,))) | {"nodes": (replace(NODES[0], maintenance=True), NODES[1])},
            Occasion.DRAIN,
            True,
            "",
        ),
        (rivalled("started"), Occasion.DRAIN, True, ""),
        (rivalled("stopped"), Occasion.DRAIN, True, REBALANCED),
        ({}, Occasion.MIGRATION, True, ""),
        ({}, Occasion.DRAIN, False, ""),
        ({"options": ClusterOptions()}, Occasion.DRAIN, True, ""),
    ],
)
def test_the_nodes_to_which_ha_may_take_a_guest_at_its_start(state, occasion, is_managed, summary):
    known = cluster(config=USB, **managed() | ON_START | state)
    expect(check_rebalancing_at_start(GuestShutdown(VM, known, occasion, managed=is_managed)), summary)


@pytest.mark.parametrize(
    ("occasion", "is_managed", "remedies"),
    [
        (Occasion.MIGRATION, True, ["raise restart_timeout if it needs longer"]),
        (Occasion.DRAIN, True, ["raise stop_timeout if it needs longer"]),
        (Occasion.DRAIN, False, []),
    ],
)
def test_the_option_that_gives_a_vm_under_ha_more_time(occasion, is_managed, remedies):
    shutdown = GuestShutdown(VM, cluster(), occasion, managed=is_managed)
    shutdown = replace(shutdown, terms=replace(shutdown.terms, restart_timeout=900))
    assert [found.remedy for found in check_ha_time_limit(shutdown)] == remedies


def test_work_may_fill_only_the_nodes_that_it_has_drained():
    work = (WorkSummary("drain", "pve1"), *(WorkSummary("drain", name, emptied=True) for name in ("pve2", "pve3")))
    assert drained_nodes(with_drains_ended(cluster(work=work), ["pve2"])) == {"pve3"}


FULL = "block space-headroom"


@pytest.mark.parametrize(
    ("free", "need", "is_thin", "summary"),
    [
        (100, SpaceNeed(*[95 * GIB] * 4), True, FULL),
        (100, SpaceNeed(*[95 * GIB] * 4, (ASSUMED,), 20 * GIB, 20 * GIB), True, FULL),
        (100, SpaceNeed(*[95 * GIB] * 4), False, "warn space-headroom"),
        (100, SpaceNeed(*[85 * GIB] * 4), True, "warn space-headroom"),
        (1000, SpaceNeed(*[995 * GIB] * 4), True, "warn space-headroom"),
    ],
)
def test_a_pool_that_holds_thin_volumes_is_not_filled(free, need, is_thin, summary):
    expect(judge_pool(status("tank", "pve2", free * GIB), None, need, "the move", is_thin=is_thin), summary)


FLAGGED = Storage("files", "dir", DISKS, shared=True, where="/files")


@pytest.mark.parametrize(
    ("there", "summary"),
    [
        ({}, ""),
        ({"total": 2000 * GIB}, "warn shared-flag-unsure"),
        ({"used": 505 * GIB}, "warn shared-flag-unsure"),
    ],
)
def test_a_shared_folder_has_the_same_size_and_usage_on_each_node(there, summary):
    lines = {"scsi0": "files:104/vm-104-disk-0.raw"}
    rows = (status("files", "pve1"), replace(status("files", "pve2"), **there))
    configs = cluster(VM, lines).guest_configs + cluster(CT).guest_configs
    known = cluster(guests=(VM, CT), guest_configs=configs, storages=(FLAGGED,), storage_status=rows)
    expect(check_shared_mountpoints(Scope(known, only_guests=frozenset({104, 200}))), summary)


@pytest.mark.parametrize(
    ("guest", "lines", "summary"),
    [
        (VM, {"scsi0": "ceph:vm-104-disk-0", "tpmstate0": "tank:vm-104-disk-1"}, "warn snapshots-unsupported"),
        (VM, {"ide2": "tank:vm-104-cloudinit,media=cdrom"}, ""),
        (CT, {"rootfs": "tank:subvol-200-disk-0,size=8G"}, "warn snapshots-unsupported"),
    ],
)
def test_a_raw_file_takes_no_snapshots(guest, lines, summary):
    state = with_storage(replace(FLAGGED, shared=False))
    expect(check_snapshots_after_migration(move(guest, lines, state=state, storage_map={"tank": "files"})), summary)


def test_a_refusal_has_a_line_for_each_of_several_causes():
    assert [format_refusal("It cannot move", causes) for causes in (["a"], ["a", "b"])] == [
        "It cannot move: a.",
        "It cannot move:\n  - a.\n  - b.",
    ]
