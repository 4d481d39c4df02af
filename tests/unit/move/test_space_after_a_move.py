# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a move leaves on storages: whole disks on LVM-thin, and the copies of one that has failed."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import ApiError, MaybeSent, PermissionDenied
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.leftovers import (
    MoveLeftovers,
    find_move_leftovers,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.thin_space import (
    ThinSpace,
    add_up_thin_space,
    describe_cost,
    settle_thin_space,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage
from tests.unit.checks.made import DISKS, GIB, VM, cluster, status
from tests.unit.move.canned import RIGHTS, Canned, InTurn, Said, handle, rights

THIN = Storage("thin", "lvmthin", DISKS, where="pve/data")
DISK = "thin:vm-104-disk-0,size=32G,discard=on"
TRIM = "POST /nodes/pve2/qemu/104/agent/fstrim"
POOL = "/nodes/pve2/storage/thin/status"


def holds(gib):
    return {"total": 1000 * GIB, "used": gib * GIB}


def settled(answers, config=None, trim=True, pools=None):
    """Both pools were empty before the move. That of the target holds 32 GiB, and 2 GiB after a trim."""
    usual = {"/nodes/pve1/storage/thin/status": holds(0), POOL: InTurn([holds(32), holds(2)])}
    pools = tuple(status("thin", node, 1000 * GIB) for node in ("pve1", "pve2", "pve3")) if pools is None else pools
    before = cluster(VM, config or {"scsi0": DISK, "agent": "1"}, storages=(THIN,), storage_status=pools)
    report = Said()
    return settle_thin_space(
        Canned(usual | answers), before, {104: "pve2"}, MoveRequest("", (), trim=trim), report=report
    ), report.lines


@pytest.mark.parametrize(
    ("answer", "config", "why"),
    [
        (None, None, ""),
        ({"result": {"paths": None}}, None, ""),
        ({"result": {"paths": [{"error": "no"}, {}]}}, None, ""),
        ({"result": {"paths": [{"error": "no"}]}}, None, "its agent could not trim any file system"),
        ({"result": {"error": "no"}}, None, "its agent could not trim any file system"),
        (MaybeSent("lost"), None, "its agent has not answered in time, and may still be trimming"),
        (PermissionDenied("Denied."), None, "Denied"),
        (None, {"scsi0": DISK}, "it has no guest agent"),
        (None, {"scsi0": DISK, "scsi1": "thin:vm-104-disk-1,size=1G", "agent": "1"}, ""),
        (
            None,
            {"scsi1": "thin:vm-104-disk-1,size=1G", "agent": "1"},
            "without discard=on for scsi1, a trim does not reach the storage",
        ),
    ],
)
def test_a_vm_counts_as_trimmed_if_any_file_system_was(answer, config, why):
    trimmed = (
        ThinSpace([104], 2 * GIB, 30 * GIB, [104]),
        ["  The trim of 1 VM has freed 30 GiB on LVM-thin; the migrations still cost about 2 GiB."],
    )
    said = f"104 billing-db was not trimmed: {why}."
    not_trimmed = ThinSpace([104], 32 * GIB, None, [], [said], [said, describe_cost(32 * GIB)]), []
    assert settled({TRIM: answer}, config) == (not_trimmed if why else trimmed)


@pytest.mark.parametrize(
    ("readings", "cost"),
    [([None, holds(0)], 0), ([holds(32), {"total": 0}], None), ([holds(32), PermissionDenied("no")], None)],
)
def test_a_pool_that_cannot_be_read_leaves_the_figures_unknown(readings, cost):
    said = "  The trim of 1 VM has freed an unknown amount on LVM-thin."
    assert settled({POOL: InTurn(readings)}) == (ThinSpace([104], cost, None, [104]), [said])


@pytest.mark.parametrize(
    ("pools", "cost"),
    [
        (
            (status("thin", "pve2", 1000 * GIB), replace(status("thin", "pve1"), active=False), status("gone", "pve2")),
            32 * GIB,
        ),
        ((status("thin", "pve2", 990 * GIB), status("thin", "pve1", 995 * GIB)), 17 * GIB),
        ((), None),
    ],
)
def test_the_cost_is_what_the_active_pools_of_both_nodes_hold_more(pools, cost):
    assert settled({}, trim=False, pools=pools)[0].cost_bytes == cost


def test_guests_that_an_earlier_run_has_moved_are_read_for_their_trim():
    session = Canned()
    settle_thin_space(session, cluster(), {104: "pve2", 105: "pve2"}, MoveRequest("", (), trim=True), report=Said())
    assert f"{VM.path}/config" in session.asked


@pytest.mark.parametrize(
    ("total", "cost", "expected"),
    [
        ({}, None, (0, 0, [], "")),
        ({"cost_bytes": GIB}, GIB, (2 * GIB, 0, [], describe_cost(2 * GIB))),
        ({"freed_bytes": GIB, "trimmed": [7]}, 0, (0, GIB, [7], "The trim of 1 VM has freed 1 GiB on LVM-thin.")),
    ],
)
def test_the_costs_of_several_runs_are_added_up(total, cost, expected):
    assert (
        tuple(add_up_thin_space(total, {"cost_bytes": cost, "freed_bytes": None, "trimmed": []}).values()) == expected
    )


TANK = {"storage": "tank", "type": "zfspool", "pool": "tank"}
FOUND = "found local disk 'tank:vm-104-disk-0' (attached)"
COPIED = "successfully imported 'tank:vm-104-disk-0'"
LEFT = ("tank:vm-104-disk-0 on pve2",)
CONTENT = "/nodes/pve2/storage/tank/content"
HALF = {"volid": "tank:vm-104-disk-0", "content": "images"}
OTHER = "found local disk 'two:vm-104-disk-0' (attached)"
TWO = {"/nodes/pve2/storage/two/content": [{"volid": "two:vm-104-disk-0", "content": "images"}]}


@pytest.mark.parametrize(
    ("log", "answers", "volumes", "unseen"),
    [
        ([FOUND], {}, LEFT, ""),
        ([FOUND], {CONTENT: [HALF | {"content": "backup"}]}, (), ""),
        (
            [FOUND],
            {CONTENT: ApiError("Broken.", reason="no pool\n")},
            (),
            "the list of its volumes has failed: no pool",
        ),
        ([FOUND, COPIED], {CONTENT: ApiError("Broken.")}, LEFT, "the list of its volumes has failed: Broken"),
        ([FOUND, OTHER], {"/storage": [TANK, TANK | {"storage": "two"}], **TWO}, LEFT, ""),
        ([FOUND], {"/storage": [TANK, TANK | {"storage": "two", "shared": 1}]}, (), ""),
        (
            [FOUND, OTHER],
            {CONTENT: [], **rights("Datastore.Allocate", path="/storage/tank")},
            (),
            "VM.Config.Disk is missing",
        ),
        (
            [FOUND, COPIED],
            {"/storage": [], "/nodes/pve1/replication": [{"id": "104-0", "guest": 104, "target": "pve2"}], RIGHTS: {}},
            (),
            "Datastore.Audit is missing",
        ),
    ],
)
def test_only_disks_that_are_seen_or_were_sent_count_as_left_behind(log, answers, volumes, unseen):
    usual = {
        "/storage": [TANK],
        f"{VM.path}/config": {"scsi0": "tank:vm-104-disk-0,size=8G"},
        CONTENT: [HALF],
        **{f"/nodes/{node}/storage": [{"storage": "tank", "active": 1}] for node in ("pve1", "pve2")},
        **rights("Datastore.Allocate"),
    }
    assert find_move_leftovers(Canned(usual | answers), handle(), log, "pve1") == MoveLeftovers(volumes, "pve2", unseen)


def test_an_unknown_target_is_not_searched():
    assert find_move_leftovers(Canned(), handle(target=""), [FOUND], "pve1") == MoveLeftovers((), "")


def filled(guest=VM, config=None, storage_map=None):
    thick = Storage("thick", "lvm", DISKS, where="vg")
    pools = tuple(status(name, node, 1000 * GIB) for name in ("thin", "thick") for node in ("pve1", "pve2"))
    before = cluster(guest, config or {"scsi0": DISK}, storages=(THIN, thick), storage_status=pools)
    session = Canned({"/nodes/pve1/storage/thin/status": holds(1), POOL: holds(32)})
    request = MoveRequest("", (), storage_map=storage_map or {})
    space = settle_thin_space(session, before, {guest.vmid: "pve2"}, request, report=Said())
    return space.filled, space.cost_bytes, len(session.asked)


ON_THICK = {"scsi0": "thick:vm-104-disk-0,size=32G"}


@pytest.mark.parametrize(
    ("guest", "config", "storage_map", "fills"),
    [
        (VM, None, None, True),
        (replace(VM, status="stopped"), None, None, False),
        (replace(VM, type="lxc"), {"rootfs": DISK}, None, False),
        (VM, {"efidisk0": "thin:vm-104-disk-0,size=4M"}, None, False),
        (VM, ON_THICK, None, False),
        (VM, ON_THICK, {"thick": "thin"}, True),
        (replace(VM, node="pve2"), ON_THICK, {"thick": "thin"}, False),
    ],
)
def test_only_a_disk_that_is_mirrored_to_a_thin_pool_is_filled(guest, config, storage_map, fills):
    assert filled(guest, config, storage_map) == (([104], 33 * GIB, 2) if fills else ([], None, 0))


@pytest.mark.parametrize(("gib", "warns"), [(1, False), (2, True)])
def test_a_cost_of_a_hundredth_of_all_disks_is_not_worth_a_warning(gib, warns):
    config = {
        "scsi0": "thin:vm-104-disk-0,size=50G",
        "scsi1": "thin:vm-104-disk-1,size=50G",
        "scsi2": "thin:vm-104-disk-2",
    }
    assert settled({POOL: holds(gib)}, config, trim=False)[0].warnings == [describe_cost(gib * GIB)] * warns


def test_a_result_has_no_thin_space_unless_a_disk_was_filled():
    assert ThinSpace().added_to({"changed": True}) == {"changed": True}


def test_what_trims_have_freed_is_added_up():
    part = {"cost_bytes": 0, "freed_bytes": 2, "trimmed": [7]}
    assert add_up_thin_space({"freed_bytes": 3}, part)["freed_bytes"] == 5
