# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The facts and the work that a decision about disks has, and the results of that work."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MobilityError
from ansible_collections.pve.mobility.plugins.module_utils.api.progress import Progress
from ansible_collections.pve.mobility.plugins.module_utils.execution.locate import read_resources
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.admission import MustWait
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import move_disk, outcome, prepare
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.old_disks import old_disk_rows
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.orphans import find_orphans
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.request import DiskRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.work import DiskStep, DiskWork
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.options import ClusterOptions
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.in_flight import MoveInFlight, MovesInFlight
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.cost import cost_of_copy
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.rate_limit import RateLimit
from ansible_collections.pve.mobility.plugins.module_utils.work.claims import Claim, Claims
from tests.unit.checks.made import CT, GIB, VM, stopped
from tests.unit.move.canned import NODES, Canned, Said, raised, refusal, rights, task
from tests.unit.storage.made_disks import DISK, OFF, STORAGES, cluster, config, decide, moves

ALL = rights("VM.Audit", "Sys.Audit", "VM.Config.Disk", "Datastore.AllocateSpace", "Datastore.Allocate", "VM.PowerMgmt")
JOB = {"/nodes/pve1/replication": [{"id": "104-0", "guest": 104, "target": "pve2"}]}
ON_CEPH = "ceph:vm-104-disk-0"


def content(storage, *rows):
    usual = {"vmid": 104, "content": "images"}
    return {
        f"/nodes/pve1/storage/{storage}/content": [
            usual | {"volid": f"{storage}:vm-104-disk-{n}"} | row for n, row in enumerate(rows)
        ]
    }


@pytest.mark.parametrize(
    ("volid", "storage", "delete", "jobs"),
    [(ON_CEPH, "half", True, 0), (ON_CEPH, "half", False, 1), (ON_CEPH, "fast", True, 1), (DISK, "half", True, 1)],
)
def test_jobs_are_read_unless_a_disk_moves_between_shared_storages_for_good(volid, storage, delete, jobs):
    assert len(moves(storage, {"scsi0": volid}, cluster(JOB), delete=delete)[0].jobs) == jobs


@pytest.mark.parametrize(
    ("guest", "lines", "storage", "running", "machine"),
    [
        (VM, {"scsi0": DISK}, "ceph", True, None),
        (OFF, {"scsi0": DISK}, "ceph", False, None),
        (OFF, {"scsi0": DISK}, "lvm", True, "pc-q35-9.0"),
        (OFF, {"scsi0": DISK, "efidisk0": "tank:vm-104-disk-1"}, "ceph", True, "pc-q35-9.0"),
        (CT, {"rootfs": "tank:subvol-200-disk-0"}, "lvm", False, None),
    ],
)
def test_the_vm_itself_is_asked_where_it_matters_whether_it_runs(guest, lines, storage, running, machine):
    status = {"status": "running", "running-machine": "pc-q35-9.0"}
    session = cluster({f"{guest.path}/status/current": status, "/nodes/pve1/version": {"version": "9.3.1"}}, guest)
    found = moves(storage, lines | {"protection": 1}, session, guest)[0]
    assert (found.running, found.machine, found.protected, found.balancing) == (
        running,
        machine,
        True,
        ClusterOptions(),
    )


def test_a_guest_under_ha_is_judged_with_ha_and_its_balancing():
    guest = replace(VM, hastate="started")
    (found,) = moves("fast", {"scsi0": DISK}, cluster(guest=guest), guest)
    assert (found.balancing, {"ha", "replication"} <= set(found.state.parts)) == (None, True)


def test_each_disk_gets_its_own_volume_from_its_source():
    answers = content("tank", {"size": 1}, {"size": 2}, {"size": 3, "content": "backup"}) | content("fast", {"size": 4})
    lines = {"scsi0": "tank:vm-104-disk-1", "scsi1": "fast:vm-104-disk-0", "scsi2": "tank:vm-104-disk-2"}
    assert [move.volume and move.volume.size for move in moves("ceph", lines, cluster(answers))] == [2, 4, None]


@pytest.mark.parametrize(("template", "delete", "vmid"), [(1, True, None), (1, False, 104), (0, True, 104)])
def test_the_volumes_of_others_are_only_listed_before_a_template_is_deleted(template, delete, vmid):
    asked = []
    moves(
        "ceph",
        {"scsi0": DISK, "template": template},
        cluster({"/nodes/pve1/storage/tank/content": asked.append}),
        delete=delete,
    )
    assert asked == [{"vmid": vmid}]


THIN = STORAGES[0] | {"storage": "thin", "type": "lvmthin", "vgname": "v", "thinpool": "d", "pool": None}


@pytest.mark.parametrize(
    ("source", "storage", "size", "known", "used"),
    [
        ("tank", "thin", 30, None, 7),
        ("tank", "thin", 25, None, None),
        ("tank", "thin", 30, 1, 1),
        ("ceph", "thin", 30, None, None),
        ("tank", "ceph", 30, None, None),
        ("tank", "fast", 1, None, None),
    ],
)
def test_a_volume_is_only_measured_if_all_disks_together_may_fill_a_thin_pool(source, storage, size, known, used):
    row, rows = {"size": size * GIB, "used": known}, [*STORAGES, THIN]
    answers = content(source, row, row) | {f"/nodes/pve1/storage/{source}/content/{source}:vm-104-disk-0": {"used": 7}}
    session = cluster(answers | {"/storage": rows, "/nodes/pve1/storage": rows})
    assert moves(storage, {f"scsi{n}": f"{source}:vm-104-disk-{n}" for n in (0, 1)}, session)[0].volume.used == used


def test_the_work_has_what_was_checked():
    earlier = task("qmstart", 0, 1)
    answers = {
        "/nodes/pve1/tasks": [earlier],
        "/storage": [row | {"bwlimit": f"move={1024 if row['storage'] == 'fast' else 4096}"} for row in STORAGES],
    }
    work = decide({"scsi0": f"{DISK},size=2G", "digest": "d"}, "ceph", answers).work
    assert (work.digest, work.known, [(step.format, step.bytes) for step in work.steps]) == (
        "d",
        [earlier["upid"]],
        [("raw", 2 * GIB)],
    )
    assert work.limit.rate == 4096 * 1024
    assert decide({"rootfs": "tank:subvol-200-disk-0"}, "ceph", guest=stopped(CT)).work.steps[0].format is None


TPM = {"tpmstate0": "tank:vm-104-disk-1", "virtio0": f"{DISK},size=1G"}


def checked(lines, storage="ceph", guest=VM, answers=None, others=(), **options):
    """Return the decision with all checks, and the claims that it has made."""
    session = cluster(
        {f"{guest.path}/config": lines, "/cluster/options": {"mac_prefix": ""}} | ALL | (answers or {}), guest
    )
    own, request = Claims(session.clock, NODES), DiskRequest(str(guest.vmid), storage, **options)
    with own.turn():
        decision = prepare.admit_disks(session, request, own, read_resources(session), MovesInFlight(others))
        claims = Claims(session.clock, NODES).of_others()
    own.close()
    return decision, claims


def test_a_disk_that_needs_a_shutdown_goes_last_and_is_claimed_so():
    decision, claims = checked(TPM, allow_stop=True)
    assert [(step.disk.key, step.offline) for step in decision.work.steps] == [("virtio0", False), ("tpmstate0", True)]
    assert claims == [Claim(104, "billing-db", "pve1", "pve1", True, True, {"tank": "ceph"})]


def test_the_refusal_of_such_a_disk_offers_the_shutdown():
    assert "set allow_stop: true" in refusal(checked, TPM)


BROKEN = {"rootfs": "tank:subvol-200-disk-0,size=1G", "mp0": "gone:subvol-200-disk-1,mp=/srv"}


@pytest.mark.parametrize(("preflight", "kind"), [("enforce", "blocked"), ("warn", None), ("skip", None)])
def test_a_container_that_could_not_start_again_is_not_shut_down(preflight, kind):
    def call():
        return checked(BROKEN, guest=CT, disks=("rootfs",), allow_stop=True, preflight=preflight)[0]

    error = raised(call)
    found = [item["id"] for item in error.setback.findings] if error else [item.id for item in call().findings]
    assert (error and error.kind, "cannot-start" in found) == (kind, preflight != "skip")


@pytest.mark.parametrize(("brings", "avail"), [(20, 30), (90, 0)])
def test_what_other_moves_bring_is_not_free(brings, avail):
    others = (MoveInFlight(CT, "pve2", "pve2", brings={"ceph": brings * GIB}),)
    assert checked({"scsi0": DISK}, others=others, preflight="skip")[0].moves[0].target.avail == avail * GIB


@pytest.mark.parametrize(
    ("guest", "size", "waits"), [(CT, "40G", True), (CT, "1M", False), (stopped(CT), "40G", False)]
)
def test_a_guest_that_is_off_for_a_long_copy_waits_for_the_other_moves_of_its_node(guest, size, waits):
    try:
        checked(
            {"rootfs": f"tank:subvol-200-disk-0,size={size}"},
            guest=guest,
            others=(MoveInFlight(VM, "pve1", "pve2"),),
            allow_stop=True,
            preflight="skip",
        )
    except MustWait as obstacle:
        assert (obstacle.awaited, waits) == ({104}, True)
    else:
        assert not waits


@pytest.mark.parametrize(("hastate", "kind"), [("started", "conflict"), ("stopped", None)])
def test_no_disk_moves_while_ha_is_about_to_start_its_guest(hastate, kind):
    error = raised(decide, {"scsi0": DISK}, "ceph", guest=replace(OFF, hastate=hastate))
    assert (error and error.kind) == kind


@pytest.mark.parametrize(
    ("other", "steps"),
    [
        ({"unused0": DISK}, [("scsi0", DISK, "tank")]),
        ({"unused0": "tank:vm-104-disk-1"}, None),
        ({"unused0": "alias:vm-104-disk-0"}, None),
        ({"scsi1": DISK}, None),
    ],
)
def test_an_interrupted_change_of_the_id_is_finished(other, steps):
    work = decide({"scsi0": "alias:vm-104-disk-0", **other}, "alias", content("alias", {}), disks=("scsi0",)).work
    assert (work and [(step.disk.key, step.disk.volid, step.disk.storage) for step in work.steps]) == steps


def test_a_new_id_is_refused_if_the_target_does_not_list_the_volume():
    assert refusal(decide, {"scsi0": DISK}, "alias", content("alias")).startswith(
        "alias is defined like the storage that holds vm-104-disk-0"
    )


@pytest.mark.parametrize(
    ("snapshots", "options", "kind"),
    [
        (["s"], {}, "blocked"),
        ([], {}, None),
        (["s"], {"only_new_id": True}, None),
        (["s"], {"accept": frozenset({prepare.SNAPSHOTS_STAY.id})}, None),
    ],
)
def test_snapshots_need_a_shell_for_their_new_id_unless_they_may_keep_the_old(snapshots, options, kind):
    answers = content("alias", {}) | {f"{VM.path}/snapshot": [{"name": name} for name in snapshots]}
    error = raised(decide, {"scsi0": DISK}, "alias", answers, **options)
    assert (error and error.kind) == kind


@pytest.mark.parametrize(
    ("fresh", "used_by_other", "orphans"), [(0.0, False, [3]), (60.0, False, [3]), (0.0, True, [])]
)
def test_an_orphan_is_a_disk_of_the_guest_that_nothing_uses_under_any_id(fresh, used_by_other, orphans):
    rows = {}, {"vmid": 105}, {"content": "backup"}, {}
    answers = (
        content("tank", *rows)
        | content("alias", *rows)
        | {
            f"{VM.path}/config": {"scsi0": DISK},
            f"{CT.path}/config": {"mp0": "tank:vm-104-disk-3,mp=/a"} if used_by_other else {},
        }
    )
    session = cluster(answers | ALL)
    session.guests.append(CT)
    found = find_orphans(session, VM, config(scsi0=DISK), ["tank", "alias"], fresh)
    assert [item.volid for item in found.volumes] == [f"alias:vm-104-disk-{number}" for number in orphans]


@pytest.mark.parametrize(
    ("source", "more", "row"),
    [
        (ON_CEPH, {}, {"command": "qm set 104 --delete unused0", "reason": ""}),
        (ON_CEPH, {"protection": 1}, {"command": "", "reason": "the guest has protection"}),
        (ON_CEPH, {"scsi1": ON_CEPH}, {"command": "", "reason": "scsi1 is the same volume"}),
    ],
)
def test_the_source_of_a_copy_gets_the_command_that_deletes_it_if_nothing_objects(source, more, row):
    lines = {"scsi0": "half:vm-104-disk-0", "unused0": source, **more}
    session = cluster({f"{VM.path}/config": lines} | ALL)
    assert old_disk_rows(session, VM, config(**lines), DiskRequest("104", "half"), [source]) == [
        {"key": "unused0", "volid": source, **row}
    ]


@pytest.mark.parametrize(
    ("restart", "offline", "while_off"),
    [(False, (False, False), None), (False, (False, True), 2), (True, (False, False), 3)],
)
def test_the_cost_counts_all_disks_and_those_that_are_copied_while_the_guest_is_off(restart, offline, while_off):
    steps = [DiskStep(None, bytes=size * GIB, offline=off) for size, off in zip((1, 2), offline, strict=True)]
    assert DiskWork(VM, DiskRequest("104", "ceph"), steps, restart=restart).cost == cost_of_copy(
        3 * GIB, while_off and while_off * GIB, RateLimit()
    )


@pytest.mark.parametrize(
    ("asked_at", "renamed", "log", "size", "seconds"),
    [
        (1, False, ["transferred 1 GiB of 1 GiB (100%)"], GIB, 9),
        (1, True, ["transferred 1 GiB of 1 GiB (100%)"], None, 9),
        (0, False, ["transferred 1 GiB of 1 GiB (100%)"], None, None),
        (20, False, [], None, 0),
    ],
)
def test_the_row_of_a_disk_has_figures_if_its_copy_was_watched(asked_at, renamed, log, size, seconds):
    now, progress = config(scsi0=ON_CEPH, scsi1=DISK, unused0="tank:vm-104-disk-7", unused1=DISK), Progress()
    progress.feed(log, 0.0)
    row = outcome.move_row(
        DiskStep(config(scsi0=DISK).disks[0], renamed=renamed, asked_at=asked_at),
        now.disk("scsi0"),
        now,
        progress,
        10.0,
    )
    assert (row["bytes"], row["duration_s"], row["source_kept_as"], row["to"]) == (size, seconds, "unused1", ON_CEPH)


def moved(log, status="OK", after=ON_CEPH, tasks=(), **options):
    """Return the session, and the result or error of a whole call for a VM with one disk."""
    row, lines, report = task("qmmove", 0, 9, status, log=log), {"scsi0": f"{DISK},size=1G"}, Said()
    copy = {f"POST {VM.path}/move_disk": lambda _given: lines.update(scsi0=after, unused0=DISK) or row["upid"]}
    session = cluster({f"{VM.path}/config": lines, "/nodes/pve1/qemu": []} | copy | ALL, tasks=[row, *tasks])
    session.clock.sleep(100)
    how = {name: options.pop(name) for name in ("check",) if name in options}
    try:
        return session, move_disk.run(session, DiskRequest("104", "ceph", preflight="skip", **options), report, **how)
    except MobilityError as error:
        return session, error


COPIED = ["transferred 1 GiB of 1 GiB (100%)", "WARN: slow", "TASK OK"]
OF_BOTH = {
    "changed": True,
    "restarted": False,
    "there": [],
    "diff": {"before": {"scsi0": "tank, raw"}, "after": {"scsi0": "ceph, raw"}},
}


def test_the_result_of_a_move_has_its_figures_warnings_and_old_disk():
    session, result = moved(COPIED)
    assert result == result | OF_BOTH | {"unused": [{"key": "unused0", "volid": DISK}], "warnings": ["slow"]}
    assert (
        [(row["bytes"], row["duration_s"]) for row in result["moves"]],
        [row["key"] for row in result["old_disks"]],
    ) == ([(GIB, 2)], ["unused0"])
    assert session.writes == [(f"POST {VM.path}/move_disk", {"disk": "scsi0", "storage": "ceph"})]


def test_check_mode_has_the_same_diff_and_writes_nothing():
    session, result = moved(COPIED, check=True)
    assert (result == result | OF_BOTH | {"unused": [], "old_disks": []}, session.writes) == (True, [])


@pytest.mark.parametrize(
    ("line", "said", "details"),
    [
        ("no room", "failed: no room (task", {}),
        ("interrupted by signal", "failed: somebody has stopped its task: interrupted by signal (task", {}),
        (
            "No space left on device",
            " The copy has filled storage ceph on pve1. No VM there is halted now.",
            {"halted": []},
        ),
    ],
)
def test_a_copy_that_fails_names_its_cause(line, said, details):
    _session, error = moved([f"TASK ERROR: {line}"], line, after=DISK)
    assert (
        said in error.message,
        error.details == error.details | details | {"disk": "scsi0", "not_moved": ["scsi0"]},
    ) == (True, True)


@pytest.mark.parametrize(("after", "requests", "adopted"), [(ON_CEPH, 1, True), (DISK, 4, None)])
def test_a_task_that_loses_the_race_for_the_lock_is_adopted_or_repeated(after, requests, adopted):
    session, end = moved(["TASK ERROR: got timeout"], "got timeout", after)
    assert len(session.writes) == requests
    if adopted:
        assert ([(row["adopted"], row["task"]) for row in end["moves"]], end["warnings"]) == ([(True, None)], [])
    else:
        assert "failed: got timeout (task" in end.message


@pytest.mark.parametrize(
    ("step", "restart", "missing"),
    [
        ({}, False, ["VM.Config.Disk", "Datastore.AllocateSpace"]),
        ({"task": "T"}, False, []),
        ({"task": "T"}, True, ["VM.PowerMgmt"]),
        ({"task": "T", "renamed": True}, False, ["VM.Config.Cloudinit"]),
    ],
)
def test_only_the_steps_that_are_left_need_privileges(step, restart, missing):
    (disk,) = config(ide2="tank:vm-104-cloudinit,media=cdrom").disks
    work = DiskWork(VM, DiskRequest("104", "ceph"), [DiskStep(disk, **step)], restart=restart)
    error = raised(move_disk.check_rights, Canned(rights("VM.Audit", "Datastore.Audit", "VM.Config.CDROM")), work)
    assert [row["privilege"] for row in (error.details["missing"] if error else ())] == missing
