# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a disk move when others change the guest meanwhile, a request is refused, or the time is up."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    TaskFailed,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.loans.jobs import JobLoans
from ansible_collections.pve.mobility.plugins.module_utils.execution.rights import Rights
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import new_id, outcome
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.mover import DiskMover
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.new_id import StorageIdChange
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.request import DiskRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.work import DiskStep, DiskWork
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from tests.unit.checks.made import CT, VM
from tests.unit.move.canned import Canned, raised, rights, task

OLD, NEW = "old:vm-104-disk-0", "new:vm-104-disk-0"
CONFIG = f"{VM.path}/config"
MOVE, PUT = f"POST {VM.path}/move_disk", f"PUT {CONFIG}"
COPY = task("qmmove", 0, 9)


def config(guest=VM, **lines):
    return parse_guest_config(guest.vmid, guest.type, guest.node, lines)


def step(key="scsi0", volid=OLD, **more):
    return DiskStep(config(**{key: volid}).disk(key), **more)


def mover(answers=None, steps=None, guest=VM, tasks=(COPY,), options=None, **more):
    usual = {CONFIG: {"scsi0": OLD}, MOVE: COPY["upid"]} | rights(
        "VM.Config.Disk", "Datastore.AllocateSpace", "VM.Audit"
    )
    work = DiskWork(VM, DiskRequest("104", "new", **options or {}), [step()] if steps is None else steps, **more)
    session = Canned(usual | (answers or {}), guests=[guest], tasks=tasks)
    return DiskMover(session, work, JobLoans(session, guest.vmid))


@pytest.mark.parametrize(
    ("unused", "key"),
    [({}, "unused0"), ({"unused0": "old:vm-200-disk-7"}, "unused1"), ({"unused3": "old:vm-200-disk-1"}, "unused3")],
)
def test_the_unused_entry_of_a_mount_point_is_written_with_it(unused, key):
    row = {"mp0": "old:vm-200-disk-1,mp=/srv", **unused}
    change = StorageIdChange("mp0", "old:vm-200-disk-1", "new:vm-200-disk-1")
    assert change.next_write(row, config(CT, **row)) == {"mp0": "new:vm-200-disk-1,mp=/srv", key: "new:vm-200-disk-1"}


@pytest.mark.parametrize(
    ("key", "lines", "said"),
    [
        ("scsi0", {"scsi0": NEW, "unused0": "old:vm-104-disk-7"}, f" Now scsi0 is {NEW}."),
        ("unused0", {"unused0": NEW}, f" Now unused0 is {NEW}."),
        (
            "scsi0",
            {"scsi0": NEW, "unused0": OLD},
            (
                f" Now scsi0 is {NEW}. Do not remove unused0 ({OLD}): it is the same volume as scsi0, which would be"
                " destroyed. Run this again instead."
            ),
        ),
    ],
)
def test_only_another_entry_for_the_same_volume_is_a_danger(key, lines, said):
    assert new_id.describe_current_ids(config(**lines), [StorageIdChange(key, OLD, NEW)]) == said


@pytest.mark.parametrize(("volid", "path"), [(OLD, None), ("old:vm-105-disk-0", "/vms/105")])
def test_the_volume_of_another_guest_needs_the_privilege_on_that_guest(volid, path):
    error = raised(new_id.require_rights, Rights({"/vms/104": {"VM.Config.Disk": 1}}), VM, [step(volid=volid).disk])
    assert (error and error.details["path"]) == path


@pytest.mark.parametrize(
    ("renamed", "now", "not_moved"),
    [(True, {"scsi0": OLD}, ["scsi0"]), (False, {"scsi0": OLD}, []), (True, {"scsi0": NEW}, []), (True, {}, [])],
)
def test_a_disk_with_its_old_id_again_has_not_moved(renamed, now, not_moved):
    error, work = TaskFailed("no"), mover(steps=[], moves=[{"disk": "scsi0", "from": OLD, "renamed": renamed}]).work
    outcome.note_undone(work, error, config(**now))
    assert (error.details["not_moved"], len(error.details["moves"])) == (not_moved, 1 - len(not_moved))


def content(storage, *numbers):
    rows = [{"volid": f"{storage}:vm-104-disk-{number}", "vmid": 104, "content": "images"} for number in numbers]
    return {f"/nodes/pve1/storage/{storage}/content": rows}


@pytest.mark.parametrize(
    ("listed", "left", "said"),
    [
        (content("old", 0, 8) | content("new", 7), [], "no leftover volume remains"),
        (
            content("old", 0, 1) | content("new", 0),
            [NEW, "old:vm-104-disk-1"],
            f"left behind: {NEW}, old:vm-104-disk-1",
        ),
        (content("new", 0), [NEW], f"left behind: {NEW}"),
    ],
)
def test_only_new_volumes_and_sources_of_this_run_count_as_left_behind(listed, left, said):
    answers = listed | {
        f"{VM.path}/snapshot": None,
        "/storage": [{"storage": name, "type": "zfspool", "pool": name} for name in ("old", "new")],
    }
    moving = mover(
        answers, moves=[{"disk": "scsi1", "from": "old:vm-104-disk-1"}], on_target=frozenset({"new:vm-104-disk-7"})
    )
    error = outcome.failed_disk_error(moving.session, moving.work, step(), config(scsi0=OLD), "no", [])
    assert (error.details["leftovers"], error.message.partition("; ")[2]) == (
        left,
        f"{said}. Moved before that: scsi1.",
    )


TAINT = "Insecure dependency in exec while running with -T switch"


@pytest.mark.parametrize(
    ("guest", "line", "explained", "command"),
    [(VM, TAINT, True, True), (CT, TAINT, True, False), (VM, "Host key verification failed", False, False)],
)
def test_a_known_failure_of_disk_moves_is_explained_and_a_vm_gets_a_command(guest, line, explained, command):
    work = DiskWork(guest, DiskRequest("104", "new"), [])
    message = outcome.failed_disk_error(Canned(), work, step(), config(scsi0=OLD), "no", [line]).message
    assert (not message.endswith("leftover volumes."), "qm disk move" in message) == (explained, command)


@pytest.mark.parametrize(
    ("state", "cancel", "most"),
    [
        ({"restart": True}, False, 1),
        ({"restart": True}, True, 0),
        ({"restart": True, "over": True}, False, 0),
        ({}, False, 0),
    ],
)
def test_a_guest_that_is_off_gets_one_copy_unless_the_work_is_cancelled(state, cancel, most):
    work = mover(**state).work
    work.cut_short(cancel=cancel)
    assert work.most_moves == most


def test_the_rows_of_a_move_show_the_disks_that_have_arrived_and_the_current_one():
    moving = mover(
        {CONFIG: {"scsi0": NEW, "scsi1": "old:vm-104-disk-1"}},
        [step(), step("scsi1", "old:vm-104-disk-1,size=1K")],
        asked_at=90.0,
    )
    moving.session.clock.sleep(100)
    for _poll in range(2):
        moving.poll()
        moving.session.clock.sleep(2)
    about = {"vmid": 104, "name": "billing-db", "target": "new", "node": "pve1", "source": "old"}
    current = {
        "doing": None,
        "number": 2,
        "count": 2,
        "elapsed_s": 14,
        "progress": moving.progress.values(),
        "task": COPY["upid"],
        "size": 1024,
    }
    assert moving.rows() == [
        about | {"state": "done", "disk": "scsi0", "duration_s": 2},
        about | current | {"state": "running", "disk": "scsi1"},
    ]
