# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a disk move must not do to a guest's copies: meet an old one, end them, or split a volume."""

import pytest

from tests.helpers.by_token import sh, succeeds, task
from tests.helpers.wire import scratch
from tests.integration.storage.replicated_case import (
    BLIND,
    CONTAINER,
    VM,
    assert_job_works,
    config,
    job,
    move,
    moves,
    start,
)


@pytest.fixture(autouse=True)
def _controller():
    with scratch():
        yield


def blocking(result):
    assert result.get("failed"), result
    return {found["id"] for found in result["findings"] if found["severity"] == "block"}


def on_ceph(guest=VM, **more):
    """Return a cluster whose guest has left its job without a volume."""
    lab = start(guest, "*/15", **more)
    result = moves(lab, storage="ceph", allow_stop=True)
    assert "each run of job 100-0 fails" in " ".join(result["warnings"])
    return lab


def test_a_job_without_volumes_fails_and_keeps_its_replica():
    lab = on_ceph()
    lab.advance(1800)
    assert job(lab)["fail_count"]
    assert "no volumes specified" in str(lab.get("/nodes/pve1/replication/100-0/log"))
    assert lab.get("/nodes/pve2/storage/tank/content")


def test_a_drain_of_the_storage_names_the_job_that_it_leaves_empty():
    result = succeeds(start(), "drain_storage", storage="tank", targets=["ceph"])
    assert "each run of job 100-0 fails" in " ".join(result["warnings"])


def test_a_job_that_keeps_a_volume_is_not_called_empty():
    assert moves(start(), "scsi0", "ceph")["warnings"] == []


@pytest.mark.parametrize("check", [True, False])
@pytest.mark.parametrize("guest", [VM, CONTAINER], ids=["vm", "ct"])
def test_no_migration_runs_a_job_without_volumes(guest, check):
    lab = on_ceph(guest)
    assert blocking(task(lab, "migrate", guest="100", target="pve2", check=check)) == {"replica-impossible"}
    succeeds(lab, "replication_job", guest="100", state="absent")
    succeeds(lab, "migrate", guest="100", target="pve2")


@pytest.mark.parametrize(("guest", "options"), [(CONTAINER, {}), (VM, {"pinned": "auto"})], ids=["ct", "vm"])
@pytest.mark.many_cases
def test_a_drain_takes_a_guest_with_such_a_job_elsewhere_and_back(guest, options):
    lab = on_ceph(guest)
    succeeds(lab, "drain", node="pve1", **options)
    assert lab.cluster.guest(100).node == "pve3"
    succeeds(lab, "drain", node="pve1", state="returned")
    assert lab.cluster.guest(100).node == "pve1"


@pytest.mark.parametrize("user", [{}, BLIND], ids=["root", "blind"])
@pytest.mark.parametrize("check", [True, False])
def test_a_disk_does_not_return_beside_its_old_replica(check, user):
    lab = on_ceph()
    assert blocking(move(lab, storage="tank", check=check, **user)) == {"replica-no-base"}
    assert config(lab)["scsi0"].startswith("ceph:")
    succeeds(lab, "replication_job", guest="100", state="absent")
    moves(lab, storage="tank", **user)
    succeeds(lab, "replication_job", guest="100", target="pve2")
    assert_job_works(lab)


def test_a_drain_of_the_storage_takes_a_pool_without_the_old_replica():
    lab = on_ceph()
    succeeds(lab, "drain_storage", storage="ceph", targets=["tank", "vault"])
    assert config(lab)["scsi0"].startswith("vault:")
    assert_job_works(lab)


@pytest.mark.parametrize("user", [{}, BLIND], ids=["root", "blind"])
def test_a_job_that_works_deletes_the_old_replica_first(user):
    lab = start(schedule="*/15")
    moves(lab, "scsi0", **user)
    moves(lab, "scsi0", "tank", **user)
    assert_job_works(lab)


@pytest.mark.parametrize(("own", "old", "fails"), [(None, 0, True), (None, 1, False), (0, 1, True)])
def test_only_the_name_that_the_disk_gets_counts(own, old, fails):
    lab = start()
    sh(lab, "pve2", f"zfs create -s -V 1G fast/vm/vm-100-disk-{old}")
    if own is not None:
        sh(lab, "pve1", f"zfs create -s -V 1G fast/vm/vm-100-disk-{own}")
    assert bool(move(lab, "scsi0").get("failed")) is fails


def test_a_volume_that_the_job_does_not_delete_stops_the_move_before_it_begins():
    lab = start(schedule="22:30")
    sh(lab, "pve2", "zfs create -s -V 1G vault/vm/vm-100-disk-0")
    moves(lab, "scsi0")
    assert "has not deleted vault:vm-100-disk-0" in move(lab, "scsi1", "vault")["msg"]
    assert config(lab)["scsi1"].startswith("tank:")


def test_a_disk_without_replication_only_leaves_shared_storage_with_a_consent():
    guest = VM | {"disks": {"scsi0": "tank:4G", "scsi1": "ceph:4G,replicate=0"}}
    lab = start(guest)
    assert blocking(move(lab, storage="tank")) == {"replica-skipped"}
    (stays,) = succeeds(lab, "drain_storage", storage="ceph", targets=["tank"])["stays"]
    assert "accept=replica-skipped" in stays["why"]
    assert config(lab)["scsi1"].startswith("ceph:")
    moves(lab, storage="tank", accept=["replica-skipped"])
    # Now it is a scratch disk.
    moves(lab, storage="vault")
    moves(start(guest, replication={}), storage="tank")


def test_a_volume_that_is_attached_twice_is_only_split_with_a_consent():
    lab = start(VM | {"disks": {"scsi0": "tank:4G"}, "running": False}, replication={})
    lab.put("/nodes/pve1/qemu/100/config", {"scsi1": "tank:vm-100-disk-0"})
    for disk in ("all", "scsi1"):
        assert blocking(move(lab, disk, delete=False)) == {"disk-aliased"}
    assert succeeds(lab, "drain_storage", storage="tank", check=True)["planned"] == []
    moves(lab, delete=False, accept=["disk-aliased"])
    assert config(lab)["scsi0"].partition(",")[0] != config(lab)["scsi1"].partition(",")[0]


@pytest.mark.parametrize(("release", "is_refused"), [("9.2", False), ("9.3", True)])
def test_a_protected_container_is_not_shut_down_in_vain(release, is_refused):
    lab = start(CONTAINER | {"protection": 1}, replication={}, node_defaults={"release": release})
    planned = succeeds(lab, "drain_storage", storage="tank", allow_stop=True, check=True)["planned"]
    assert bool(planned) is not is_refused
    result = move(lab, allow_stop=True)
    stops = [row for row in lab.get("/nodes/pve1/tasks") if row["type"] == "vzshutdown"]
    assert (bool(result.get("failed")), bool(stops)) == (is_refused, not is_refused)
    if is_refused:
        assert blocking(result) == {"disk-protected"}
        assert "protection mode enabled" in move(lab, allow_stop=True, preflight="skip")["msg"]
