# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is read and decided before disks move: formats, facts for the checks, shutdowns, and old disks."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import TaskList
from ansible_collections.pve.mobility.plugins.module_utils.checks.devices import TPM_ADDRESS_SINCE
from ansible_collections.pve.mobility.plugins.module_utils.execution.locate import read_resources
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.owed import OwedStarts
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import facts, in_progress, prepare
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.formats import settle_formats
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.old_disks import (
    describe_old_disk,
    old_disk_rows,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.orphans import orphan_warning
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.request import (
    DiskRequest,
    from_options,
    wanted_disks,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.shutdown import (
    plan_pending_restart,
    plan_shutdown,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.shutdown_checks import (
    judge_shutdown_for_disks,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.work import DiskStep, DiskWork
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.disk_move import StoredVolume
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.in_flight import MovesInFlight
from ansible_collections.pve.mobility.plugins.module_utils.model.state import ClusterState
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import SeenVolume
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.unused import VolumeUse, VolumeVerdict
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.rate_limit import RateLimit
from ansible_collections.pve.mobility.plugins.module_utils.work.claims import Claims
from ansible_collections.pve.mobility.plugins.module_utils.work.record import Records
from tests.unit.checks.made import CT, GIB, VM, stopped
from tests.unit.move.canned import NODES, Canned, refusal, rights, task
from tests.unit.storage.made_disks import DENIED, DISK, STORAGES, cluster, config, decide, moves


def releases(*versions):
    return {f"/nodes/{node}/version": {"version": version} for node, version in zip(NODES, versions, strict=False)}


RAW, QCOW2 = "nfs:104/vm-104-disk-1.raw", "nfs:104/vm-104-disk-1.qcow2"
MIXED = releases("9.1", "9.1", "8.4")


@pytest.mark.parametrize(
    ("volid", "wanted", "given", "why"),
    [
        (RAW, "qcow2", {"answers": releases("9.1")}, ""),
        (RAW, "qcow2", {"answers": releases("8.4")}, "a TPM state can only be raw before qemu-server"),
        (QCOW2, "raw", {"answers": releases("8.4")}, ""),
        (
            RAW,
            "qcow2",
            {"answers": releases("9.0") | {"/nodes/pve1/apt/versions": None}},
            "it is unknown whether pve1 has qemu-server",
        ),
        (RAW, "qcow2", {"answers": MIXED}, "pve3 could not start the VM otherwise. Upgrade it to qemu-server"),
        (RAW, "qcow2", {"answers": MIXED, "offline": ["pve3"]}, ""),
        (QCOW2, "vmdk", {"answers": MIXED}, ""),
    ],
)
def test_a_tpm_state_keeps_its_format_if_a_node_may_need_that(volid, wanted, given, why):
    (disk,) = config(tpmstate0=volid).disks
    request, warnings = settle_formats(cluster(**given), VM, DiskRequest("104", "other", format=wanted), [disk])
    assert request.other_formats == ({"tpmstate0": None} if why else {})
    assert [text.startswith(f"tpmstate0 of 104 billing-db stays raw, because {why}") for text in warnings] == [
        True
    ] * bool(why)


@pytest.mark.parametrize(("more", "kept"), [({}, {"tpmstate0": None}), ({"scsi0": RAW}, {})])
def test_the_vm_itself_is_asked_whether_it_runs_if_other_disks_move(more, kept):
    request = DiskRequest("104", "nfs", format="qcow2", other_formats={"scsi0": None})
    session = cluster(releases("9.1"), stopped(VM))
    assert settle_formats(session, VM, request, config(tpmstate0=RAW, **more).disks)[0].other_formats == kept


@pytest.mark.parametrize(("storage", "formats"), [("lvm", {"ide2": "raw"}), ("nfs", {}), ("tank", {})])
def test_a_cloud_init_drive_is_raw_on_lvm(storage, formats):
    disks = config(ide2="old:104/vm-104-cloudinit.qcow2,media=cdrom").disks
    assert settle_formats(cluster(), VM, DiskRequest("104", storage), disks)[0].other_formats == formats


def test_the_same_volume_under_another_key_is_an_alias():
    lines = {
        "scsi0": DISK,
        "scsi1": "alias:vm-104-disk-0",
        "scsi2": "fast:vm-104-disk-0",
        "scsi3": "gone:vm-104-disk-0",
        "unused0": DISK,
    }
    assert moves("ceph", lines)[0].aliases == ("scsi1",)


JOB = {"/nodes/pve1/replication": [{"id": "104-0", "guest": 104, "target": "pve2"}]}
MANAGED = replace(VM, hastate="started")


@pytest.mark.parametrize(
    ("storage", "guest", "second", "options", "audited"),
    [
        ("ceph", VM, "", {}, False),
        ("ceph", VM, ",replicate=0", {}, True),
        ("fast", VM, "", {}, True),
        ("fast", VM, "", {"preflight": "skip"}, False),
        ("ceph", MANAGED, "", {}, True),
        ("half", MANAGED, "", {}, True),
    ],
)
def test_the_cluster_is_only_read_if_the_move_can_change_replication_or_ha(storage, guest, second, options, audited):
    found = moves(
        storage, {"scsi0": DISK, "scsi1": f"tank:vm-104-disk-1{second}"}, cluster(JOB, guest), guest, **options
    )
    assert bool(found[0].state.guests) == audited


LISTED = {"/nodes/pve1/storage/tank/content": [{"volid": DISK, "size": 99 * GIB, "content": "images"}]}


@pytest.mark.parametrize(
    ("answers", "volume"),
    [
        ({}, None),
        (
            LISTED | {f"/nodes/pve1/storage/tank/content/{DISK}": {"used": GIB}},
            StoredVolume(DISK, size=99 * GIB, used=GIB),
        ),
        (LISTED | {f"/nodes/pve1/storage/tank/content/{DISK}": None}, StoredVolume(DISK, size=99 * GIB)),
        (LISTED | {"/storage": None, "/nodes/pve1/storage": STORAGES[1:]}, StoredVolume(DISK, size=99 * GIB)),
    ],
)
def test_what_a_volume_takes_on_zfs_is_read_if_it_may_not_fit(answers, volume):
    assert moves("fast", {"scsi0": f"{DISK},size=99G"}, cluster(answers))[0].volume == volume


@pytest.mark.parametrize(("datasets", "active"), [(None, False), ([{"pool": "big", "size": 9, "free": 7}], True)])
def test_a_planned_storage_takes_the_place_of_its_present_definition(datasets, active):
    planned = {"storage": "fast", "type": "zfspool", "pool": "big"}
    (move,) = moves("fast", {"scsi0": DISK}, cluster({"/nodes/pve1/scan/zfs": datasets}), planned=planned)
    assert [item.where for item in move.state.storages if item.id == "fast"] == ["big"]
    assert (move.target.active, move.target.avail) == (active, 7 * active)


@pytest.mark.parametrize(("only_new_id", "same"), [(False, False), (True, True)])
def test_another_block_size_only_matters_if_disks_may_be_copied(only_new_id, same):
    rows = [STORAGES[0], STORAGES[1] | {"blocksize": "64k"}]
    places = facts.storage_places_for(DiskRequest("104", "alias", only_new_id=only_new_id), rows, rows)
    assert places["tank"].same_as(places["alias"]) == same


@pytest.mark.parametrize(
    ("row", "refused"), [({}, True), ({"formats": {"supported": ["raw", "subvol"]}}, True), ({"active": 0}, False)]
)
def test_a_format_is_refused_by_an_active_storage_that_lacks_it(row, refused):
    session = cluster({"/nodes/pve1/storage": [STORAGES[2] | row]})
    said = (
        "fast is of type zfspool and does not support qcow2 (only raw). Proxmox VE would use raw without a warning."
        " Omit format, or choose another storage."
    )
    assert refusal(moves, "fast", {"scsi0": DISK}, session, format="qcow2") == said * refused


def test_a_base_volume_is_no_clone_of_itself():
    names = {
        "base-104-disk-0": "base-104-disk-0@__base__",
        "vm-105-disk-0": "base-104-disk-0@__base__",
        "vm-106-disk-0": None,
    }
    rows = [{"volid": f"tank:{name}", "parent": parent, "content": "images"} for name, parent in names.items()]
    (move,) = moves("ceph", {"scsi0": "tank:base-104-disk-0"}, cluster({"/nodes/pve1/storage/tank/content": rows}))
    assert move.clones == ("tank:vm-105-disk-0",)


def test_a_datacenter_without_options_limits_no_copy():
    assert facts.read_copy_limit(cluster({"/cluster/options": None}), [], None).rate == RateLimit().rate


@pytest.mark.parametrize(("release", "version"), [("9.2", TPM_ADDRESS_SINCE), ("9.1", ())])
def test_the_release_stands_in_for_packages_that_cannot_be_read(release, version):
    assert (
        facts.qemu_server_version(cluster(releases(release) | {"/nodes/pve1/apt/versions": DENIED}), "pve1") == version
    )


@pytest.mark.parametrize(
    ("source", "storages", "hint"),
    [
        (None, [], None),
        ("tank", STORAGES, None),
        ("tnak", STORAGES, " Did you mean tank?"),
        ("other", STORAGES[:2], " Available storages: tank, alias."),
        ("other", [], " Available storages: none that the user can see."),
    ],
)
def test_a_source_without_disks_may_be_misspelt(source, storages, hint):
    said = f"No disk of 104 billing-db is on {source}: there is no such storage, or the user may not see it.{hint}"
    assert decide({}, "ceph", {"/storage": storages}, from_storage=source).warnings == [said] * bool(hint)


def test_one_disk_that_would_be_copied_refuses_a_mere_change_of_id():
    said = refusal(decide, {"scsi0": DISK, "scsi1": "fast:vm-104-disk-1"}, "alias", only_new_id=True)
    assert said == "alias is not another ID of the storage of these disks of 104 billing-db."


@pytest.mark.parametrize(("storage", "other"), [("gone", "tank"), ("tank", "gone"), ("tank", "fast")])
def test_an_unused_disk_of_the_same_name_elsewhere_is_no_unfinished_change_of_id(storage, other):
    assert decide({"scsi0": f"{storage}:vm-104-disk-0", "unused0": f"{other}:vm-104-disk-0"}, storage).work is None


def test_without_checks_the_shutdown_of_a_container_is_not_judged():
    decision = decide(
        {"rootfs": "tank:subvol-200-disk-0,size=1G", "hookscript": "gone:snippets/x"}, "ceph", guest=CT, allow_stop=True
    )
    assert (decision.work.stops, decision.findings) == (True, [])


class Typing:
    """A shell that keeps its lines."""

    def __init__(self):
        self.lines = []

    def shell(self, _session, _node, line):
        self.lines.append(line)


@pytest.mark.parametrize(
    ("kind", "second", "keys", "whole"),
    [
        ("zfspool", "fast", ("scsi0",), True),
        ("zfspool", "tank", ("scsi0",), False),
        ("zfspool", "tank", (), True),
        ("dir", "fast", ("scsi0",), False),
    ],
)
def test_snapshots_get_the_new_id_for_all_volumes_only_if_none_stays_on_zfs(kind, second, keys, whole):
    rows = [row | {"type": kind, "path": "/srv"} for row in STORAGES[:2]]
    listed = [{"volid": f"alias:vm-104-disk-{number}"} for number in (0, 1)]
    answers = {
        "/storage": rows,
        "/nodes/pve1/storage": rows,
        f"{VM.path}/snapshot": [{"name": "s"}],
        "/nodes/pve1/storage/alias/content": listed,
    }
    typing = Typing()
    decision = decide(
        {"scsi0": DISK, "scsi1": f"{second}:vm-104-disk-1"},
        "alias",
        answers,
        shell=lambda _session, _node: typing,
        disks=keys,
    )
    decision.work.afterwards()
    assert ["vmstatestorage" in line for line in typing.lines] == [whole]


def test_a_volume_whose_copy_runs_does_not_wait_for_the_shutdown():
    (disk,) = config(CT, rootfs="tank:subvol-200-disk-0").disks
    work = DiskWork(CT, DiskRequest("200", "ceph", allow_stop=True), [DiskStep(disk, task="T"), DiskStep(disk)])
    plan_shutdown(cluster(guest=CT), work, config(CT), TaskList())
    assert [step.offline for step in work.steps] == [False, True]


def test_of_two_running_moves_the_older_has_the_lock():
    rows = [task("qmmove", 5), task("qmmove", 0), task("qmmove", -9, -5)]
    assert in_progress.find_running_disk_move(Canned(tasks=rows), VM)[1].text == rows[1]["upid"]


@pytest.mark.parametrize(
    ("current", "will"),
    [({}, False), ({"ha": {"state": "started"}}, True), ({"ha": {"state": "started"}, "status": "running"}, False)],
)
def test_ha_only_starts_its_own_guests_that_are_off(current, will):
    assert in_progress.ha_will_start({"status": "stopped"} | current) == will


def test_one_storage_as_source_and_target_needs_a_format():
    options = {"guest": 104, "disk": ["all"], "storage": "nfs", "from_storage": "nfs"}
    assert from_options(options | {"format": "qcow2"}) == DiskRequest(
        "104", "nfs", from_storage="nfs", format="qcow2", has_default_timeout=True
    )
    assert (
        refusal(from_options, options)
        == "from_storage and storage are both nfs: there is nothing to move unless you set format."
    )


@pytest.mark.parametrize(("volid", "holds"), [("none", "nothing"), ("local:iso/a.iso", "local:iso/a.iso")])
def test_a_cd_drive_is_refused_with_what_it_holds(volid, holds):
    assert f"(it holds {holds})" in refusal(
        wanted_disks, VM, config(ide2=f"{volid},media=cdrom"), DiskRequest("104", "nfs", ("ide2",))
    )


@pytest.mark.parametrize(
    ("options", "keys"),
    [
        ({}, ["unused0", "unused1"]),
        ({"format": "raw"}, ["unused0", "unused1", "unused2"]),
        ({"from_storage": "tank"}, ["unused0"]),
        ({"delete": False}, []),
    ],
)
def test_unused_disks_that_an_earlier_move_may_have_left_are_named(options, keys):
    known, session = config(unused0=DISK, unused1="fast:vm-104-disk-0", unused2="ceph:vm-104-disk-0"), cluster()
    rows = old_disk_rows(session, VM, known, DiskRequest("104", "ceph", **{"delete": True} | options))
    assert [(row["key"], row["command"]) for row in rows] == [(key, "") for key in keys]


def test_an_old_disk_whose_entry_has_changed_gets_no_command():
    session = cluster({f"{VM.path}/config": {"unused0": "tank:vm-104-disk-1", "unused1": DISK}} | rights("VM.Audit"))
    rows = old_disk_rows(
        session,
        VM,
        config(unused0=DISK, unused1="tank:vm-104-disk-1"),
        DiskRequest("104", "ceph"),
        [DISK, "tank:vm-104-disk-1"],
    )
    assert {(row["command"], row["reason"]) for row in rows} == {
        ("", "it is unknown whether a snapshot or another guest uses it")
    }


@pytest.mark.parametrize(
    ("row", "said"),
    [
        ({"reason": "it is used"}, "Do not delete it yet: it is used."),
        ({"command": "qm set"}, "To delete it, run on pve1: qm set"),
        ({"command": "qm set", "caution": "who knows"}, "Check it first: who knows. To delete it, run on pve1: qm set"),
    ],
)
def test_an_old_disk_is_described_with_its_command_or_its_reason(row, said):
    row = {"key": "unused0", "volid": DISK, "command": "", "reason": ""} | row
    assert describe_old_disk(VM, row) == f"The old disk {DISK} stays as unused0, and still takes space. {said}"


def test_an_orphan_that_is_not_proven_unused_gets_no_command():
    verdict = VolumeVerdict(SeenVolume("pve1", DISK), VolumeUse.UNKNOWN, "pve2 is silent")
    assert orphan_warning(VM, verdict).endswith("or a copy was interrupted. Do not delete it yet: pve2 is silent.")


@pytest.mark.parametrize(
    ("lock", "tasks", "owed"),
    [(None, [], True), ("backup", [], False), ("disk", [task("move_volume", 20, vmid=200)], True)],
)
def test_a_container_that_a_run_has_left_off_is_started_unless_other_work_locks_it(lock, tasks, owed):
    session = cluster(rights("Sys.Audit"), stopped(CT), tasks=[*tasks, task("vzshutdown", 0, 9, vmid=200)])
    OwedStarts(Records(session, place="file")).add(CT)
    work = plan_pending_restart(
        session, stopped(CT), config(CT, **{"lock": lock} if lock else {}), DiskRequest("200", "ceph", allow_stop=True)
    )
    assert (work and (work.restart, work.steps)) == ((True, []) if owed else None)


def test_a_snapshot_without_the_parts_for_a_shutdown_is_read_again():
    session = cluster({f"{VM.path}/config": {}, "/cluster/options": {}} | rights("VM.Audit", "Sys.Audit"))
    judge_shutdown_for_disks(session, VM, 180, ClusterState(parts=("guests",), guests=(VM,)))
    assert f"{VM.path}/pending" in session.asked


def test_disks_that_are_there_at_their_turn_claim_nothing():
    session = cluster({f"{VM.path}/config": {"scsi0": DISK}})
    claims = Claims(session.clock, NODES)
    with claims.turn():
        decision = prepare.admit_disks(
            session, DiskRequest("104", "tank"), claims, read_resources(session), MovesInFlight()
        )
    assert (decision.work, claims.may_have(104)) == (None, False)


@pytest.mark.parametrize(
    ("hastate", "node", "more", "owed"),
    [
        (None, "pve1", [], True),
        ("stopped", "pve1", [], True),
        ("stopped", "pve2", [], True),
        (None, "pve2", [], False),
        (None, "pve1", [task("vzsnapshot", 30, 31, vmid=200), task("vncproxy", 40, 41, vmid=200)], False),
    ],
)
def test_without_a_note_its_tasks_show_that_a_run_has_left_a_container_off(hastate, node, more, owed):
    guest = replace(stopped(CT), hastate=hastate)
    rows = [*more, task("move_volume", 20, 29, vmid=200, node=node), task("vzshutdown", 0, 9, vmid=200, node=node)]
    session = cluster(rights("Sys.Audit"), guest, tasks=rows)
    history, _running = in_progress.find_running_disk_move(session, guest)
    assert in_progress.is_start_owed(session, guest, history, unmoved=False) == owed
