# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Who a guest is, and what is owed to it."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Conflict
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.debts import why_void
from ansible_collections.pve.mobility.plugins.module_utils.execution.offsite.restore_guest import Target
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.identity import (
    Identity,
    Occupants,
    compare_identities,
    parse_marks,
    short_hash,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import (
    HELD,
    RULE_DISABLED,
    RecordedGuest,
    RecordFlag,
    WorkRecord,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts import pending_undo
from ansible_collections.pve.mobility.plugins.module_utils.planning.drift.found import FoundCluster

A, B = "a" * 8, "b" * 8
VM = Identity(type="qemu", name="db", uuid=A, mac=A, created=1000, seen=5000)
CT = Identity(type="lxc", name="dns", mac=A, seen=5000)


@pytest.mark.parametrize(
    ("known", "change", "deleted_at", "answer"),
    [
        (VM, {"name": "erp", "mac": B}, 0, "same"),
        (VM, {"uid": A, "created": 0}, 6000, "same"),
        (VM, {"type": "lxc"}, 0, "another"),
        (VM, {"created": 2000}, 0, "another"),
        (VM, {"created": 500}, 0, "another"),
        (VM, {"uuid": B, "mac": B}, 0, "another"),
        (VM, {"uuid": B}, 0, "unsure"),
        (replace(VM, uuid=B), {"uuid": A}, 0, "unsure"),
        (CT, {"name": "ns1"}, 4000, "same"),
        (CT, {}, 5000, "same"),
        (CT, {}, 5001, "unsure"),
        (CT, {"mac": B}, 0, "unsure"),
        (CT, {"mac": B}, 6000, "another"),
        (replace(CT, uid=A), {"mac": B}, 6000, "same"),
        (replace(CT, uid=A), {"uid": B, "mac": B}, 0, "another"),
        (Identity(name="db"), {"created": 6000}, 6000, "same"),
        (Identity(name="db"), {"name": "erp"}, 0, "unsure"),
        (Identity(seen=5000), {"created": 5001}, 0, "another"),
        (Identity(seen=5000), {"created": 5000}, 0, "same"),
        (Identity(seen=5000), {"created": 1000}, 6000, "unsure"),
        (Identity(seen=5000, created=6000), {}, 0, "same"),
    ],
)
def test_same_another_or_unsure(known, change, deleted_at, answer):
    stored = parse_marks(known.marks, name=known.name)
    assert compare_identities(stored, replace(known, **change), deleted_at).value == answer


def test_a_mark_that_was_cut_short_is_missing_and_not_different():
    assert parse_marks("100 qemu uuid=aaa") == Identity(type="qemu")


def test_a_debt_stands_only_for_the_same_guest():
    debt, guest = RecordedGuest(100, "pve1", marks=f"lxc mac={A}", since=5000), Guest(100, "lxc", "pve2")
    assert why_void(debt, guest, Occupants({100: CT}, {100: 4000})) == ""
    assert why_void(debt, None, Occupants({}, {})) == ""
    assert "was deleted" in why_void(debt, None, Occupants({}, {100: 6000}))
    assert "may be another" in why_void(debt, guest, Occupants({100: CT}, {100: 6000}))
    assert "is another" in why_void(debt, guest, Occupants({100: VM}, {}))


def test_a_setting_is_left_to_the_work_that_owes_it():
    records = [WorkRecord("drain", "pve1", flags=(RecordFlag(RULE_DISABLED, "etcd"), RecordFlag(HELD, "100-0 for a")))]
    assert "keeps the HA rule etcd disabled" in pending_undo.why_setting_is_held(records, RULE_DISABLED, {"etcd"})
    assert "job 100-0 disabled" in pending_undo.why_setting_is_held(records, HELD, {"100-0"})
    assert not pending_undo.why_setting_is_held(records, HELD, {"etcd"})
    assert not pending_undo.why_setting_is_held(records, RULE_DISABLED, {"100-0"})


@pytest.mark.parametrize("kind", ["apply", "upgrade"])
@pytest.mark.parametrize(
    ("owed", "now", "goal"), [(True, "c", "b"), (True, "0", "b"), (True, "a", "a"), (False, "c", "a")]
)
def test_later_work_takes_a_guest_home_unless_earlier_work_still_does(kind, owed, now, goal):
    first = WorkRecord("drain", "a", away=(RecordedGuest(100, "a"),))
    later = WorkRecord(kind, away=(RecordedGuest(100, "b", home="a"), RecordedGuest(101, "b")))
    found = pending_undo.with_return_nodes(later, [first] if owed else [], {100: now})
    assert [debt.node for debt in found.away] == [goal, "b"]


@pytest.mark.parametrize(
    ("fields", "guest", "disks"),
    [
        ({"away": (RecordedGuest(101, "pve1"),)}, False, False),
        ({"away": (RecordedGuest(100, "pve1"),)}, True, False),
        ({"stopped": (RecordedGuest(100, "pve1"),)}, True, True),
        ({"flags": (RecordFlag("emptied", "pve1"),)}, False, True),
        ({"lease_until": 5}, True, True),
        ({"cordoned": ("pve1",)}, True, True),
        ({"problem": "damaged"}, True, True),
    ],
)
def test_maintenance_blocks_only_what_conflicts(fields, guest, disks):
    records = (WorkRecord("drain", "pve1", **fields),)
    found = FoundCluster(state=None, definitions={}, options={}, networks=(), records=records, hidden={})
    assert (bool(found.why_unmovable({100})), bool(found.why_unmovable({100}, disks=True))) == (guest, disks)


@pytest.mark.parametrize(
    ("kind", "offline", "blocks"), [("recovery", {"a"}, True), ("recovery", set(), False), ("upgrade", {"a"}, False)]
)
def test_a_recovery_blocks_disks_until_its_node_is_back(kind, offline, blocks):
    state, records = SimpleNamespace(offline=offline), (WorkRecord(kind, "a"),)
    found = FoundCluster(state=state, definitions={}, options={}, networks=(), records=records, hidden={})
    assert bool(found.why_unmovable({100}, disks=True)) is blocks


def test_a_copy_replaces_only_its_own_guest():
    target = Target(
        host=SimpleNamespace(text=lambda _path: "name: new\nsmbios1: uuid=1\n"), node="pve2", storage="tank"
    )
    target.guests = {100: {"node": "pve1", "type": "qemu"}}
    target.require_same_guest(100, SimpleNamespace(name="old", marks=f"uuid={short_hash('1')}"))
    with pytest.raises(Conflict, match="Another guest, new"):
        target.require_same_guest(100, SimpleNamespace(name="new", marks=f"uuid={A}"))
    with pytest.raises(Conflict, match="may be of another guest"):
        target.require_same_guest(100, SimpleNamespace(name="old", marks=""))


@pytest.mark.parametrize(
    ("guest", "replicas", "goal", "waits"),
    [
        ({}, "a", "a", True),
        ({"node": "0"}, "a", "a", True),
        ({"type": "lxc", "running": True}, "a", "a", True),
        ({"running": True}, "a", "a", False),
        ({"node": "b"}, "a", "a", False),
        ({}, "ab", "a", False),
        ({}, "", "a", False),
        ({}, "a", "b", False),
        ({}, "a", "0", False),
    ],
)
def test_a_return_waits_only_if_it_would_leave_a_replica_on_a_third_node(guest, replicas, goal, waits):
    guests = {
        99: SimpleNamespace(node="c", type="qemu", running=True),
        100: SimpleNamespace(**{"node": "c", "type": "qemu", "running": False} | guest),
    }
    jobs = [SimpleNamespace(guest=100, target=node) for node in replicas]
    state = SimpleNamespace(guest=guests.get, replication_jobs=jobs)
    later = WorkRecord("drain", "b", away=tuple(RecordedGuest(vmid, "b", home="a") for vmid in (98, 99, 100)))
    assert list(pending_undo.deferred_returns(state, {98: "a", 99: "a", 100: goal}, [later])) == [100] * waits
