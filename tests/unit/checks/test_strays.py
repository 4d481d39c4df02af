# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Disks that moves have left, and rules that HA does not know: what only the audit reports."""

from dataclasses import replace

from ansible_collections.pve.mobility.plugins.module_utils.checks.scope import Scope
from ansible_collections.pve.mobility.plugins.module_utils.checks.strays import check_leftover_disks
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.placement import Placement, PlacementRule
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.ha_config import HaResource
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import SeenVolume
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.zfs_facts import ZfsFacts

from .fixtures import Fixture
from .made import move

STATE = move(config={"scsi0": "tank:vm-104-disk-0,size=32G"}).state
RULE = PlacementRule("licence", frozenset({104}), nodes=frozenset({"pve1", "pve2"}))


def with_volume(node, name="vm-104-disk-0"):
    return Scope(replace(STATE, strays=(SeenVolume(node, f"tank:{name}"),)))


def with_rule(rule):
    return Scope(replace(STATE, ha_resources=(HaResource("vm:104"),)), placement=Placement((rule,)))


FIXTURES = [
    Fixture("volume-leftover", lambda: with_volume("pve2"), lambda: with_volume("pve1")),
    Fixture(
        "volume-leftover", lambda: with_volume("pve1", "vm-999-disk-0"), lambda: with_volume("pve1", "vm-9999-pvc-1")
    ),
    Fixture("placement-unknown-to-ha", lambda: with_rule(RULE), lambda: with_rule(replace(RULE, tagged=True))),
]


def test_what_the_api_hides_is_read_from_zfs_or_unknown():
    state = replace(STATE, unsearched=("tank",))
    assert [item.severity.value for item in check_leftover_disks(Scope(state))] == ["info"]
    zfs = {node.name: ZfsFacts({}) for node in state.nodes}
    zfs["pve2"] = ZfsFacts({}, datasets=(f"{state.storage('tank').where}/vm-104-disk-0",))
    assert list(check_leftover_disks(Scope(state, zfs=zfs))) == [], (
        "the node of the guest lacks the disk, so this is its only copy"
    )
    zfs["pve1"] = zfs["pve2"]
    assert [(item.severity.value, item.node) for item in check_leftover_disks(Scope(state, zfs=zfs))] == [
        ("warn", "pve2")
    ]
