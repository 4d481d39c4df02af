# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which tasks hold up a guest, and which unread parts matter."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.scope import Scope
from ansible_collections.pve.mobility.plugins.module_utils.checks.tasks import (
    after_temporary_tasks,
    check_awaited_task,
    check_guest_tasks,
    check_running_backups,
    lock_holder,
)
from ansible_collections.pve.mobility.plugins.module_utils.checks.twins import check_last_twin
from ansible_collections.pve.mobility.plugins.module_utils.checks.unjudged import report_unread_parts
from ansible_collections.pve.mobility.plugins.module_utils.checks.zfs import check_deleted_dataset
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.running import RunningTask
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.unknown import Unknown
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.ha_config import HaRule
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.shutdown import GuestShutdown, Occasion
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.disk import parse_vm_disk

from .fixtures import expect
from .made import CT, VM, cluster, move, stopped


def task(kind, subject="104", node="pve1"):
    return RunningTask(f"UPID:{kind}", node, kind, subject)


@pytest.mark.parametrize(
    ("running", "holds"), [(task("vzdump", ""), True), (task("vzdump", "105"), False), (task("aptupdate", ""), False)]
)
def test_a_backup_of_several_guests_holds_their_locks(running, holds):
    assert lock_holder([running], replace(VM, lock="backup")) == (running if holds else None)


@pytest.mark.parametrize(
    ("lock", "kind", "summary"),
    [(None, "qmsnapshot", "warn task-running"), (None, "qmclone", ""), ("clone", "qmclone", "")],
)
def test_only_a_task_that_leaves_the_guest_as_it_was_is_awaited(lock, kind, summary):
    guest = replace(VM, lock=lock)
    expect(check_awaited_task(cluster(guest, guest_configs=(), tasks=(task(kind),)), guest), summary)


def test_the_cluster_after_its_backups_and_snapshots():
    cloned = replace(VM, vmid=105, lock="clone")
    guests = (replace(VM, lock="snapshot", status="prelaunch"), cloned, replace(CT, lock="backup"))
    configs = tuple(
        replace(cluster(guest).guest_configs[0], lock=guest.lock, snapshot="vzdump", snapshot_disks=())
        for guest in guests
    )
    tasks = (task("qmsnapshot"), task("qmclone", "105"), task("vzdump", ""))
    after = after_temporary_tasks(cluster(guests=guests, guest_configs=configs, tasks=tasks))
    assert (after.guests, after.tasks) == ((replace(VM, status="prelaunch"), cloned, CT), tasks[1:])
    assert [(item.lock, item.snapshot) for item in after.guest_configs] == [
        (None, "vzdump"),
        ("clone", "vzdump"),
        (None, None),
    ]


def test_a_console_is_no_task_of_its_guest():
    assert list(check_guest_tasks(move(state={"tasks": (task("vncproxy"),)}))) == []


def test_only_backups_on_the_nodes_of_the_work_are_reported():
    tasks = (task("aptupdate", ""), task("vzdump", ""), task("vzdump", "", "pve2"))
    found = check_running_backups(Scope(cluster(tasks=tasks), only_nodes=frozenset({"pve1"})))
    assert [(item.node, item.evidence["upid"]) for item in found] == [("pve1", "UPID:vzdump")]


@pytest.mark.parametrize(
    ("item", "only", "matters"),
    [
        (Unknown("node_facts", "Denied.", "pve1"), frozenset({"pve1"}), True),
        (Unknown("node_facts", "Denied.", "pve2"), frozenset({"pve1"}), False),
        (Unknown("storages.volumes", "Denied.", privileges=("Datastore.Allocate",)), None, False),
        (Unknown("storages", "Denied.", privileges=("Datastore.Allocate",)), None, True),
        (Unknown("mappings.pci", "Denied."), None, True),
    ],
)
def test_an_unread_part_is_only_reported_if_it_matters(item, only, matters):
    assert len(list(report_unread_parts(Scope(cluster(unknown=(item,)), only_nodes=only)))) == matters


def test_each_rule_that_keeps_guests_apart_is_asked_for_a_twin():
    rules = (
        HaRule("barred", "node-affinity", (VM.sid, CT.sid), positive=False),
        HaRule("alone", "resource-affinity", (VM.sid, "vm:999"), positive=False),
        HaRule("twins", "resource-affinity", (VM.sid, CT.sid), positive=False),
    )
    known = cluster(guests=(VM, stopped(CT)), ha_rules=rules)
    assert [item.evidence["rule"] for item in check_last_twin(GuestShutdown(VM, known, Occasion.DRAIN))] == ["twins"]


def test_the_snapshots_that_go_with_a_volume_name_their_tools():
    names = ("autosnap_2026-01-01_00:00:00_daily", "mine")
    expect(
        check_deleted_dataset(VM, parse_vm_disk("scsi0", "tank:vm-104-disk-0"), names, "keep it"),
        "block zfs-snapshots-lost",
    )
