# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before a move is started or cancelled, and before the source of a disk is deleted."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked
from ansible_collections.pve.mobility.plugins.module_utils.api.progress import Phase
from ansible_collections.pve.mobility.plugins.module_utils.checks import disks
from ansible_collections.pve.mobility.plugins.module_utils.checks.finding import Severity
from ansible_collections.pve.mobility.plugins.module_utils.checks.nodes import cordoned_finding
from ansible_collections.pve.mobility.plugins.module_utils.execution.changes import refuse_blocking
from ansible_collections.pve.mobility.plugins.module_utils.execution.move import observe
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.follow import MoveFollower
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.handle import MoveHandle
from ansible_collections.pve.mobility.plugins.module_utils.execution.node import cordon
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.disk import DiskKind

from . import refuses

BLOCKS = cordoned_finding("pve2", "drain")


@pytest.mark.parametrize(
    ("findings", "accept", "preflight", "refused"),
    [
        ([BLOCKS], (), "enforce", True),
        ([], (), "enforce", False),
        ([BLOCKS], (BLOCKS.id,), "enforce", False),
        ([BLOCKS], (), "warn", False),
    ],
)
def test_only_the_user_can_let_a_blocked_move_pass(findings, accept, preflight, refused):
    assert refuses(Blocked, refuse_blocking, "No", findings, frozenset(accept), preflight) == refused


@pytest.mark.parametrize("node", ["pve2", "pve3", "pve4"])
def test_a_node_that_is_emptied_or_in_maintenance_is_no_target(node, monkeypatch):
    monkeypatch.setattr(cordon, "Records", Mock())
    monkeypatch.setattr(cordon, "cordoned_nodes", lambda _records: {"pve2": "drain"})
    monkeypatch.setattr(cordon, "read_resources", Mock())
    monkeypatch.setattr(cordon, "read_closed_nodes", lambda *_facts: {"pve4"})
    monkeypatch.setattr(cordon, "find_node", lambda _seen, name: SimpleNamespace(maintenance=name == "pve2"))
    assert refuses(Blocked, cordon.require_uncordoned, None, node) == (node == "pve2")
    assert refuses(Blocked, cordon.require_in_service, None, node) == (node != "pve3")


@pytest.mark.parametrize(
    ("change", "refused"),
    [({}, True), ({"type": "vzdump"}, False), ({"node": "pve3"}, False)]
    + [({"endtime": end}, end > 85) for end in (9, 85, 86, 99)],
)
def test_a_node_that_is_stopping_its_guests_is_no_target(change, refused, monkeypatch):
    monkeypatch.setattr(cordon, "cluster_time", lambda _session, _node: 100)
    session = Mock(**{"get.return_value": [{"upid": "A", "type": "stopall", "node": "pve2"} | change]})
    assert refuses(Blocked, cordon.require_not_stopping, session, "pve2") == refused


def follower(phase=Phase.MEMORY, **moving):
    found = MoveFollower(
        Mock(), replace(MoveHandle(100, "qemu", "db", "pve1", "pve2", "online", True, task="task"), **moving)
    )
    found.progress.phase = phase
    return found


@pytest.mark.parametrize(
    ("moving", "seen", "limited"),
    [
        ({}, {}, True),
        ({"max_pause_ms": 0}, {}, False),
        ({"cancelled_at_ms": 400}, {}, False),
        ({"phase": Phase.DISKS}, {}, False),
        ({}, {"landed": True}, False),
        ({}, {"cancels": False}, False),
        ({}, {"notes": ["could not be cancelled"]}, False),
    ],
)
def test_the_pause_is_only_limited_while_memory_is_sent(moving, seen, limited):
    assert replace(follower(**{"max_pause_ms": 200} | moving), **seen).enforces_max_pause == limited


@pytest.mark.parametrize(("allowed_ms", "exceeds"), [(None, False), (200, False), (400, True)])
def test_a_pause_has_to_exceed_the_limit(allowed_ms, exceeds):
    move = follower(max_pause_ms=200)
    move.progress.allowed_pause_ms = allowed_ms
    assert move.exceeds_max_pause == exceeds


@pytest.mark.parametrize(
    ("disks", "seen", "cancelled"),
    [
        (["scsi0"], {}, True),
        ([], {}, False),
        (["scsi0"], {"landed": True}, False),
        (["scsi0"], {"cancels": False}, False),
        (["scsi0"], {"_mirror_cancelled": True}, False),
    ],
)
def test_only_a_running_move_with_a_hopeless_mirror_is_cancelled_and_only_once(disks, seen, cancelled):
    move = replace(follower(), progress=Mock(hopeless_disks=disks), **seen)
    assert move.has_endless_mirror == cancelled


@pytest.mark.parametrize(
    ("change", "offline", "hangs"),
    [
        ({}, True, True),
        ({}, False, False),
        ({"still_since": 90.0}, True, False),
        ({"still_since": None}, True, False),
        ({"carried": 5}, True, False),
        ({"phase": Phase.FINISHING}, True, False),
    ],
)
def test_a_move_only_hangs_if_nothing_is_copied_to_a_dead_target(change, offline, hangs, monkeypatch):
    monkeypatch.setattr(observe, "is_node_offline", lambda *_given: offline)
    move = follower(**{"still_since": 0.0} | change)
    assert move.is_stalled_by_lost_target(100.0) == hangs
    assert offline or move.moving.still_since == 100.0


@pytest.mark.parametrize(
    ("change", "found"),
    [
        ({}, []),
        ({"disk.volid": "tank:vm-101-disk-0"}, [Severity.BLOCK]),
        ({"disk.volid": "tank:vm-101-disk-0", "delete": False}, [Severity.WARN]),
        ({"disk.volid": "tank:vm-101-disk-0", "renamed": True}, [Severity.WARN]),
        ({"disk.volid": "tank:vm-101-cloudinit", "disk.kind": DiskKind.CLOUDINIT}, []),
        ({"aliases": ["scsi1"]}, [Severity.BLOCK]),
        ({"aliases": ["scsi1"], "delete": False}, [Severity.BLOCK]),
    ],
)
def test_a_volume_that_others_use_is_not_deleted(change, found):
    move = Mock(delete=True, renamed=False, aliases=[], **{"guest.vmid": 100, "disk.volid": "tank:vm-100-disk-0"})
    move.configure_mock(**change)
    assert [item.severity for item in disks.check_other_volume_users(move)] == found
