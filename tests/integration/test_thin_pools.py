# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""No command fills a pool of LVM-thin, and what does fit there is not refused."""

from __future__ import annotations

import json

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import (
    SnapshotParts,
    collect_snapshot,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.projection import after_moves
from tests.chaos import drift_world as world
from tests.integration.drift_case import EVERYTHING, run
from tests.integration.inprocess import LabSession, reading
from tests.integration.test_apply import _own_folder, cluster

__all__ = ["_own_folder"]
GIB = 2**30
THIN = {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "content": "images,rootdir", "size": "200G"}
NEIGHBOUR = {"node": "pve2", "name": "neighbour", "disk": {"storage": "thin", "size": "2G", "used": "1G"}}
TO_PVE2 = {"guest": 100, "target": "pve2"}
TO_THIN = {"guest": 100, "disk": "scsi0", "storage": "thin", "delete": True}
MOVES = [
    ("migrate", TO_PVE2),
    ("migrate", {"guest": "all", "target": "pve2"}),
    ("drain", {"node": "pve1", "to": ["pve2"]}),
    ("apply", {"wanted": {"pve_placement": [{"guests": [100], "nodes": ["pve2"]}]}, "allow": EVERYTHING}),
]
DISK_MOVES = [("move_disk", TO_THIN), ("drain_storage", {"storage": "tank", "targets": ["thin"], "reserve": 0})]


def vm(storage="thin", **more):
    return {
        "node": "pve1",
        "name": "db",
        "disk": {"storage": storage, "size": "8G", "used": "1G", "discard": "on"},
    } | more


def with_thin(guest, more=None, **per_node):
    storages = {"thin": THIN | {"per_node": per_node}, "files": {"type": "dir", "path": "/srv", "content": "images"}}
    return cluster({100: guest, 101: NEIGHBOUR, **(more or {})}, storages)


def tasks(lab):
    return [row["type"] for row in lab.get("/nodes/pve1/tasks")]


@pytest.mark.parametrize("accept", [[], ["no-storage"]])
@pytest.mark.parametrize(("name", "options"), MOVES)
def test_a_live_move_that_cannot_fit_in_full_is_refused(name, options, accept):
    lab = with_thin(vm(), pve2={"size": "6G"})
    result = run(lab, name, accept=accept, **options)
    assert result.get("failed") and "accept=" not in json.dumps(result)
    assert not tasks(lab)


def test_nobody_is_advised_to_use_up_the_headroom_with_a_disk_that_is_filled():
    advised = {
        running: "accept=no-storage"
        in run(with_thin(vm(running=running), pve2={"size": "9300M"}), "drain", node="pve1", to=["pve2"])["msg"]
        for running in (True, False)
    }
    assert advised == {True: False, False: True}


@pytest.mark.parametrize(("name", "options"), DISK_MOVES)
def test_a_live_disk_move_from_a_block_device_counts_in_full(name, options):
    lab = with_thin(vm("tank"), pve1={"size": "6G"})
    assert "disk-space" in json.dumps(run(lab, name, **options))
    assert not tasks(lab)


@pytest.mark.parametrize(
    ("name", "options", "guest"),
    [
        ("migrate", TO_PVE2, vm(running=False)),
        (*DISK_MOVES[0], vm("tank", running=False)),
        (*DISK_MOVES[0], vm("files")),
    ],
)
def test_a_copy_that_stays_thin_is_made(name, options, guest):
    lab = with_thin(guest, pve1={"size": "6G"} if name == "move_disk" else {}, pve2={"size": "6G"})
    assert not run(lab, name, **options).get("failed")
    assert lab.cluster.storages.find("thin:vm-100-disk-0", world.node_of(lab, 100)).used == GIB


def test_a_plan_does_not_count_on_space_that_a_leaving_disk_never_took():
    stays = {"node": "pve1", "running": False, "disk": {"storage": "thin", "size": "4G", "used": "4G"}}
    session = LabSession(with_thin(vm(), {102: stays}, pve1={"size": "10G"}))
    with reading(session):
        state = collect_snapshot(session, SnapshotParts())
    away = after_moves(state, {100: "pve2"})
    assert away.storage_on("thin", "pve1").avail == 6 * GIB
    onward = after_moves(away, {100: "pve3"})
    assert onward.storage_on("thin", "pve2").avail == state.storage_on("thin", "pve2").avail


def test_linked_clones_and_their_template_leave_a_node():
    lab = with_thin(vm(template=True, running=False), {102: {"node": "pve1", "clone_of": 100}})
    assert not run(lab, "drain", node="pve1").get("failed")
    assert "pve1" not in {world.node_of(lab, 100), world.node_of(lab, 102)}
