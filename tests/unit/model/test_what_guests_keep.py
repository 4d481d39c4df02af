# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Homes, backups, gateways and rules that a guest has to keep through the work."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.node_facts import NodeFacts
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.backup import BackupJob
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.placement import PlacementRule
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.ha_config import HaRule
from ansible_collections.pve.mobility.plugins.module_utils.model.network.interfaces import Interface
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import RecordedGuest, WorkRecord
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import parse_storage
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.final_state import (
    ClosingLook,
    End,
    GuestStart,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.ha_placement import (
    as_ha_rules,
    normalize_ha_rule,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.huge_pages import bytes_in_pages
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.lifelines import is_lifeline
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.local_networks import (
    connected_nics,
    local_nics,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.pending_undo import (
    home_nodes,
    with_return_nodes,
    without_guests,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.protection import (
    homes_with_lost_protection,
    protection_losses,
)
from tests.unit.checks.made import CT, GIB, TANK, VM, cluster, configured, managed, stopped, with_storage

FIRST = WorkRecord("drain", "pve1", away=(RecordedGuest(104, "pve1", since=1),))
SECOND = WorkRecord("drain", "pve2", away=(RecordedGuest(104, "pve2", "pve1", since=2),))


@pytest.mark.parametrize(
    ("records", "homes"),
    [
        ([FIRST, replace(SECOND, away=(RecordedGuest(104, "pve2", since=2),))], {104: "pve1"}),
        ([SECOND], {104: "pve1"}),
        ([replace(FIRST, kind="remote")], {}),
    ],
)
def test_the_home_of_a_guest_is_where_the_earliest_work_has_found_it(records, homes):
    assert home_nodes(records) == homes


@pytest.mark.parametrize(
    ("record", "others", "where", "node"),
    [
        (SECOND, [FIRST], "pve3", "pve2"),
        (SECOND, [FIRST], "pve1", "pve1"),
        (SECOND, [], "pve3", "pve1"),
        (SECOND, [replace(FIRST, subject="pve2")], "pve3", "pve1"),
        (FIRST, [], "pve3", "pve1"),
    ],
)
def test_a_guest_goes_straight_home_unless_other_work_owes_the_rest_of_the_way(record, others, where, node):
    assert [debt.node for debt in with_return_nodes(record, [record, *others], {104: where}).away] == [node]


def test_a_record_forgets_all_about_a_guest():
    debts = (RecordedGuest(104, "pve1"), RecordedGuest(200, "pve1"))
    found = without_guests(replace(FIRST, away=debts, stopped=debts, ran=(104, 200)), debts[:1])
    assert (found.away, found.stopped, found.ran) == (debts[1:], debts[1:], (200,))


FLEECED = (BackupJob("daily", storage="nfs", everything=True, fleecing="tank"), BackupJob("other", storage="local"))


@pytest.mark.parametrize(
    ("guest", "losses"),
    [
        (VM, ["104 billing-db is backed up by job daily on pve1, but not on pve2, which cannot use storage tank"]),
        (CT, []),
    ],
)
def test_only_the_backup_of_a_vm_needs_the_storage_for_fleecing(guest, losses):
    away = replace(guest, node="pve2")
    known = cluster(away, backup_jobs=FLEECED, **with_storage(replace(TANK, nodes=("pve1",))))
    assert [loss.message for loss in protection_losses(known, guest, away)] == losses
    assert homes_with_lost_protection(known, {guest.vmid: "pve1"}) == ({104: "pve1"} if losses else {})


BRIDGES = (
    Interface("vmbr0", "bridge", True, ports=("eno1",), gateways=("10.0.0.1",)),
    Interface("inner", "bridge", True),
)
NETWORK = {"node_facts": (NodeFacts("pve1", interfaces=BRIDGES),)}


@pytest.mark.parametrize(
    ("state", "told", "is_vital"),
    [
        (configured(controller=True), (), True),
        (configured(addresses=("10.0.0.1/24",), agent=True), (), True),
        (configured(agent=True), ("10.0.0.1",), True),
        (configured(), ("10.0.0.1",), False),
        ({"guest_configs": ()}, (), False),
    ],
)
def test_the_controller_and_the_gateway_are_lifelines(state, told, is_vital):
    assert is_lifeline(cluster(**NETWORK, **state, agent_addresses=lambda _guest: told), VM) is is_vital


def test_only_a_connected_card_can_be_on_a_network_of_its_node():
    lines = {
        "net0": "virtio,bridge=vmbr0",
        "net1": "virtio,bridge=inner",
        "net2": "virtio,bridge=inner,link_down=1",
        "net3": "virtio",
    }
    known = cluster(VM, lines, **NETWORK)
    assert [[nic.key for nic in nics(known, VM)] for nics in (connected_nics, local_nics)] == [
        ["net0", "net1"],
        ["net1"],
    ]


def test_a_rule_for_ha_has_a_valid_id_and_only_its_guests():
    rule = PlacementRule("Near the DB!", frozenset({104, 200}), nodes=frozenset({"pve10", "pve9"}))
    (found,) = as_ha_rules(cluster(guests=(VM, CT), **managed()), rule)
    assert (found.id, found.sids, list(found.nodes)) == ("placement-near-the-db", (VM.sid,), ["pve9", "pve10"])


@pytest.mark.parametrize(
    ("fields", "nodes"),
    [
        ({"nodes": {"pve1": 5, "pve2": 5, "gone": 9}}, {"pve1": 0, "pve2": 0}),
        ({"nodes": {"pve3": 0}, "positive": False}, {"pve1": 0, "pve2": 0}),
        ({"nodes": {"pve1": 5, "pve2": 1}}, {"pve1": 5, "pve2": 1}),
    ],
)
def test_rules_that_mean_the_same_have_the_same_nodes(fields, nodes):
    assert normalize_ha_rule(cluster(), HaRule("a", "node-affinity", **fields)).nodes == nodes


def test_huge_pages_count_by_their_size():
    configs = [
        cluster(VM, {"memory": 1024, "hugepages": size}).guest_configs[0] for size in ("2", "1024", "1024", None)
    ]
    assert [bytes_in_pages(configs, size) // GIB for size in (2, 1024, None)] == [1, 2, 3]


@pytest.mark.parametrize(
    ("now", "look", "start", "why"),
    [
        ({"status": "paused"}, {"halted_by": {104: "eve"}}, {"arrived": False}, "eve has paused it"),
        ({"status": "paused"}, {}, {}, "somebody has paused it"),
        ({"status": "paused"}, {}, {"arrived": False}, None),
        ({}, {"in_backup": {104}}, {}, "it is being backed up"),
        ({"hastate": "relocate"}, {}, {}, "it is being migrated"),
        ({"lock": "migrate", "type": "lxc"}, {}, {}, "it is being migrated"),
        ({"lock": "migrate", "status": "postmigrate"}, {}, {}, "it is being migrated"),
        ({"lock": "migrate"}, {}, {}, None),
        ({"type": "lxc"}, {}, {}, None),
        ({"lock": "migrate", "status": "io-error"}, {"halted_by": {104: "eve"}}, {}, None),
        ({"status": "prelaunch"}, {"halted_by": {104: "eve"}}, {}, "eve has stopped it"),
        ({}, {"halted_by": {104: "eve"}}, {"left_off": True}, None),
        ({"hastate": "stopped"}, {}, {}, "somebody has told HA to stop it"),
        ({"hastate": "started"}, {"halted_by": {104: "eve"}}, {}, None),
    ],
)
def test_a_guest_that_does_not_run_is_down_unless_others_have_halted_it(now, look, start, why):
    guest = replace(stopped(VM), **now)
    end = ClosingLook({104: guest}, **look).end_of(GuestStart(VM, ran=True, **start))
    if why:
        assert (end.end, end.sentence) == (End.BY_OTHERS, f"104 billing-db is {guest.status} on pve1: {why}")
    assert (end.may_be_down, bool(end.lost), bool(end.command)) == (why is None,) * 3


@pytest.mark.parametrize(
    ("row", "field", "value"),
    [
        ({"type": "lvm", "vgname": "vg", "base": "san:0.0.1"}, "where", "vg"),
        ({"type": "lvm", "vgname": "vg", "base": "san:0.0.1"}, "base", "san"),
        ({"type": "rbd", "monhost": "a b"}, "server", "a,b"),
        ({"type": "dir", "path": "/srv/"}, "backing", {"/srv"}),
        ({"type": "nfs", "server": "nas", "export": "/x"}, "backing", {"nfs nas /x", "/mnt/pve/a"}),
        ({"type": "zfspool", "pool": "tank"}, "backing", {"zfspool  tank"}),
        ({"type": "nfs"}, "shared_by_mark", False),
    ],
)
def test_where_a_storage_keeps_its_volumes(row, field, value):
    assert getattr(parse_storage({"storage": "a"} | row), field) == value
