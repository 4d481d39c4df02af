# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is read of the nodes before a guest is shut down for its disks, or a ZFS storage is changed."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import TaskList
from ansible_collections.pve.mobility.plugins.module_utils.execution.locate import read_resources
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.reader import Reader
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.request import DiskRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.shutdown import plan_shutdown
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.shutdown_checks import (
    judge_shutdown_for_disks,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.work import DiskStep, DiskWork
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.zfs_nodes import (
    NodeZfs,
    read_nodes,
    refuse_unknown_nodes,
    storage_on_nodes,
)
from tests.unit.checks.made import CT, VM
from tests.unit.move.canned import Canned, refusal, rights
from tests.unit.storage.made_disks import DISK, cluster, config


@pytest.mark.parametrize(("guest", "other_nodes"), [(VM, False), (CT, False), (replace(CT, hastate="started"), True)])
def test_other_nodes_only_matter_for_a_shutdown_if_ha_may_start_the_guest_there(guest, other_nodes):
    session = cluster(
        rights("VM.Audit", "Sys.Audit", "Datastore.Audit") | {f"{guest.path}/config": {}, "/cluster/options": {}}, guest
    )
    session.guests.append(replace(VM, vmid=105))
    judge_shutdown_for_disks(session, guest, 60)
    assert "/nodes/pve1/storage" in session.asked
    assert ("/nodes/pve2/storage" in session.asked) == other_nodes
    assert not [path for path in session.asked if "/105/" in path]


@pytest.mark.parametrize(
    ("guest", "before", "offline"),
    [(VM, [False, True], [False, True]), (CT, [False, False], [True, True]), (VM, [False, False], [False, False])],
)
def test_a_disk_waits_for_the_shutdown_if_it_or_its_guest_needs_that(guest, before, offline):
    known = config(scsi0=DISK)
    steps = [DiskStep(known.disks[0], offline=value) for value in before]
    session, work = cluster(guest=guest), DiskWork(guest, DiskRequest("104", "ceph", allow_stop=True), steps)
    plan_shutdown(session, work, known, TaskList())
    assert ([step.offline for step in steps], work.restart) == (offline, False)
    assert (len(session.asked) > 1) == any(offline)


def test_a_node_that_is_offline_is_not_asked_for_its_pools():
    session = Canned(offline=["pve3"])
    with Reader(session) as reader:
        found = read_nodes(reader, read_resources(session))
    assert (set(found["pve3"].why.values()), [path for path in session.asked if "pve3" in path]) == (
        {"it is offline"},
        [],
    )


@pytest.mark.parametrize(("root", "reserved"), [({"size": 200, "free": 50}, 75), ({"size": 0, "free": 0}, None)])
def test_the_reserved_share_of_a_pool_comes_from_its_root_dataset(root, reserved):
    answers = NodeZfs({"datasets": {"tank": root}, "pools": {"tank": {"health": ""}}})
    (found,) = storage_on_nodes({"pve1": answers}, "tank", "tank/vm")
    assert (found.reserved, found.health, found.dataset) == (reserved, None, False)


def test_unknown_nodes_are_named_in_natural_order():
    said = refusal(refuse_unknown_nodes, "nodes", ["pve10", "pve9", "pve1"], read_resources(Canned()))
    assert said == "nodes: the cluster has no node pve9, pve10 (it has pve1, pve2, pve3)."
