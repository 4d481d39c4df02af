# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before a request makes Proxmox VE delete or overwrite a volume."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked, Conflict, NotFound
from ansible_collections.pve.mobility.plugins.module_utils.checks.sources import check_source_users
from ansible_collections.pve.mobility.plugins.module_utils.execution import volume_gate
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication import repair, writes
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import old_disks
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.request import DiskRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.work import DiskStep, DiskWork
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import (
    SnapshotDisk,
    parse_guest_config,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.jobs import ReplicationJob
from ansible_collections.pve.mobility.plugins.module_utils.model.state import ClusterState
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import SeenVolume, Storage
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.unused import (
    VolumeUse,
    VolumeUsers,
    VolumeVerdict,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.replication.replica_set import JobChange

GUEST = Guest(100, "qemu", "pve1")
VOLID = "tank:vm-100-disk-0"
VOLUME = SeenVolume("pve1", VOLID)
STORAGES = (Storage("tank", "zfspool", where="tank"), Storage("ceph", "rbd", where="rbd", shared=True))
JOB = ReplicationJob("100-0", 100, "pve1", "pve2")
OFF = replace(JOB, disabled=True)


def config(vmid, node="pve1", **disks):
    return parse_guest_config(vmid, "qemu", node, disks)


OWNER = config(100, scsi0=VOLID)
KEPT = config(100, unused0=VOLID)


def users(*configs, **more):
    guests = tuple(Guest(item.vmid, "qemu", item.node) for item in configs)
    return VolumeUsers(
        replace(ClusterState(parts=("guests",), guests=guests, guest_configs=configs, storages=STORAGES), **more)
    )


@pytest.mark.parametrize(
    ("others", "more", "use"),
    [
        ([], {}, "unused"),
        ([config(99, scsi0=VOLID)], {}, "in-use"),
        ([config(101, unused0=VOLID)], {}, "in-use"),
        ([config(101, "pve2", scsi0=VOLID)], {}, "unused"),
        ([config(101, scsi0="/dev/zvol/tank/vm-100-disk-0")], {}, "in-use"),
        ([config(101, scsi0="/dev/zvol/tank/kept-20260101-120000-vm-100-disk-0")], {}, "unused"),
        ([], {"guests": (GUEST, Guest(101, "qemu", "pve1"))}, "unknown"),
        ([], {"guests": (GUEST, Guest(101, "qemu", "pve2"))}, "unused"),
        ([], {"all_guests": False}, "hidden"),
        ([], {"storages": ()}, "unknown"),
    ],
)
def test_a_source_is_judged_by_all_but_its_guest(others, more, use):
    judge = users(OWNER, *others, **more)
    assert judge.judge_source(VOLUME, 100).use.value == use
    assert bool(judge.judge_vmid(100, "pve1", STORAGES)) == (use == "in-use")
    assert judge.judge_vmid(100, "pve1", ()) == judge.judge_vmid(98, "pve1", STORAGES) == []


def test_a_linked_clone_only_holds_a_base_that_the_operator_would_delete():
    template = config(100, unused0="tank:base-100-disk-0")
    judge = users(template, config(101, scsi0="tank:base-100-disk-0/vm-101-disk-0"))
    assert not judge.judge_source(SeenVolume("pve1", "tank:base-100-disk-0"), 100).needed
    assert judge.judge_entry(template, template.disks[0]).needed


@pytest.mark.parametrize(
    ("own", "use"),
    [
        (KEPT, "unused"),
        (config(101, unused0=VOLID), "in-use"),
        (config(100, scsi0=VOLID, unused0=VOLID), "in-use"),
        (replace(KEPT, snapshot="a"), "unknown"),
        (replace(KEPT, snapshot="a", snapshot_disks=()), "unused"),
        (replace(KEPT, snapshot="a", snapshot_disks=(SnapshotDisk(OWNER.disks[0], ("a",)),)), "in-use"),
    ],
)
def test_an_unused_disk_is_also_judged_by_the_rest_of_its_guest(own, use):
    assert users(own).judge_entry(own, own.disks[-1]).use.value == use


@pytest.mark.parametrize(
    ("use", "severities"), [("unused", []), ("in-use", ["block"]), ("unknown", ["block"]), ("hidden", ["warn"])]
)
def test_only_guests_that_the_token_cannot_see_do_not_block(use, severities):
    found = check_source_users(GUEST, OWNER.disks[0], VolumeVerdict(VOLUME, VolumeUse(use)))
    assert [item.severity.value for item in found] == severities


@pytest.mark.parametrize(
    ("options", "step", "refused"),
    [
        ({}, {}, True),
        ({"preflight": "skip"}, {}, True),
        ({"delete": False}, {}, False),
        ({"accept": frozenset({"disk-in-use"})}, {}, False),
        ({}, {"renamed": True}, False),
        ({}, {"task": "UPID"}, False),
    ],
)
def test_each_move_that_would_delete_its_source_passes_the_gate(options, step, refused, monkeypatch):
    monkeypatch.setattr(volume_gate, "judge_source", lambda *_given: VolumeVerdict(VOLUME, VolumeUse.IN_USE))
    monkeypatch.setattr(volume_gate, "snapshots_lost_with", lambda *_given: ())
    work = DiskWork(GUEST, DiskRequest("100", "ceph", **{"delete": True} | options), [DiskStep(OWNER.disks[0], **step)])
    assert is_refused(old_disks.require_sources_unneeded, Mock(), work, work.steps) == refused


@pytest.mark.parametrize(
    ("names", "accept", "refused"), [(("a",), (), True), (("a",), ("zfs-snapshots-lost",), False), (None, (), False)]
)
def test_a_source_with_snapshots_of_other_tools_needs_consent(names, accept, refused, monkeypatch):
    monkeypatch.setattr(volume_gate, "judge_source", lambda *_given: VolumeVerdict(VOLUME, VolumeUse.UNUSED))
    monkeypatch.setattr(volume_gate, "snapshots_lost_with", lambda *_given: names)
    request = DiskRequest("100", "ceph", delete=True, accept=frozenset(accept))
    work = DiskWork(GUEST, request, [DiskStep(OWNER.disks[0])])
    assert is_refused(old_disks.require_sources_unneeded, Mock(), work, work.steps) == refused


def is_refused(function, *given):
    try:
        function(*given)
    except (Blocked, Conflict):
        return True
    return False


@pytest.mark.parametrize(
    ("before", "after", "cleanup", "refused"),
    [
        (None, JOB, "full", True),
        (OFF, JOB, "full", True),
        (JOB, None, "full", True),
        (JOB, None, "keep", False),
        (JOB, None, "force", False),
        (None, OFF, "full", False),
        (JOB, OFF, "full", False),
        (JOB, replace(JOB, rate=1), "full", False),
    ],
)
def test_each_change_of_a_job_that_touches_its_target_passes_the_gate(before, after, cleanup, refused, monkeypatch):
    monkeypatch.setattr(writes, "require_replica_unused", Mock(side_effect=Blocked("in use")))
    session = Mock()
    assert is_refused(writes.write_job_change, session, JobChange(before, after), cleanup) == refused
    assert bool(session.method_calls) != refused


@pytest.mark.parametrize(
    ("answer", "refused"),
    [
        (OWNER, False),
        (replace(OWNER, lock="backup"), False),
        (replace(OWNER, lock="migrate"), True),
        (NotFound(""), True),
    ],
)
def test_old_volumes_only_go_while_the_guest_is_still_on_its_node(answer, refused, monkeypatch):
    monkeypatch.setattr(repair, "require_replica_unused", Mock())
    monkeypatch.setattr(repair.read, "config", Mock(side_effect=[answer]))
    assert is_refused(repair.require_as_planned, Mock(), Mock(guest=GUEST)) == refused


def test_old_volumes_only_go_while_nothing_on_the_target_uses_them(monkeypatch):
    monkeypatch.setattr(repair, "require_replica_unused", Mock(side_effect=Blocked("in use")))
    monkeypatch.setattr(repair.read, "config", Mock(return_value=OWNER))
    assert is_refused(repair.require_as_planned, Mock(), Mock(guest=GUEST))
