# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A task about one guest lists only that guest's snapshots, and one without work reads nothing twice."""

import re
from collections import Counter
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.replicas import read_datasets
from ansible_collections.pve.mobility.plugins.module_utils.model.state import ClusterState
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import parse_storage
from tests.helpers.by_action import action
from tests.helpers.by_token import audit, fails, sh, succeeds
from tests.helpers.lab_host import LabHost
from tests.integration.replication.broken_replicas import DISK, NIGHTLY, add_disk, lose_snapshot, run_job, start

NEIGHBOUR = {101: {"node": "pve1", "memory": "1G", "disk": "tank:4G", "replicate": {"pve2": NIGHTLY}}}
SANOID = "autosnap_2026-11-23_03:00:00_hourly"


def with_sanoid():
    lab = start(guests=NEIGHBOUR)
    for vmid in (100, 101):
        sh(lab, "pve1", f"zfs snapshot tank/vm/vm-{vmid}-disk-0@{SANOID}")
        run_job(lab, f"{vmid}-0")
    return lab


def remove_job(lab):
    succeeds(lab, "replication_job", guest="100", state="absent")


@pytest.fixture
def listed(monkeypatch):
    """The VMIDs of the snapshots that the shells have listed."""
    vmids, run = set(), LabHost.run

    def noting(host, *commands):
        outputs = run(host, *commands)
        vmids.update(int(vmid) for output in outputs for vmid in re.findall(r"-(\d+)-disk-\d+@", output.text))
        return outputs

    monkeypatch.setattr(LabHost, "run", noting)
    return vmids


@pytest.mark.parametrize(
    ("module", "options", "before"),
    [
        ("replication_job", {"target": "pve2", "wait_for_sync": True}, id),
        ("replication_job", {"sync_now": True}, id),
        ("replication_job", {"replicas": ["pve1", "pve3"]}, id),
        ("replication_job", {"state": "absent"}, id),
        ("replication_job", {"repair": True}, lose_snapshot),
        ("replication_info", {}, id),
        ("migrate", {"target": "pve3", "accept": ["zfs-snapshots-lost"]}, remove_job),
        ("preflight", {"target": "pve3", "fail_on": "never"}, remove_job),
        ("move_disk", {"disk": "scsi0", "storage": "fast", "delete": True, "accept": ["zfs-snapshots-lost"]}, id),
    ],
)
def test_a_task_about_one_guest_lists_no_snapshots_of_others(module, options, before, listed):
    lab = with_sanoid()
    before(lab)
    listed.clear()
    result = action(lab, module, **{"guests" if module == "replication_info" else "guest": "100"}, **options)
    assert not result.get("failed"), result["msg"]
    assert listed == {100}


def test_the_audit_finds_the_snapshots_of_a_removed_job_beside_the_only_job():
    lab = start(guests={101: {"node": "pve1", "memory": "1G", "disk": "tank:4G"}})
    sh(lab, "pve1", "zfs snapshot tank/vm/vm-101-disk-0@__replicate_101-0_1700000000__")
    assert [item.guest for item in audit(lab) if "removed replication job" in item.message] == [101]


def state_of(lab):
    return ClusterState(storages=tuple(map(parse_storage, lab.get("/storage"))))


def test_the_short_listing_only_lacks_the_snapshots_of_other_guests():
    lab = with_sanoid()
    host = LabHost(lab.cluster, "pve1")
    whole, short = (read_datasets(host, state_of(lab), vmid) for vmid in (None, 100))
    assert list(short) == list(whole)
    assert [name for name in whole if short[name] != whole[name]] == ["tank/vm/vm-101-disk-0"]


def test_a_volume_that_vanishes_between_the_listings_is_absent():
    lab = with_sanoid()
    add_disk(lab)
    run_job(lab)
    host = LabHost(lab.cluster, "pve2")

    def run_and_destroy(*commands):
        outputs = host.run(*commands)
        if DISK in sh(lab, "pve2", "zfs list -H -o name"):
            sh(lab, "pve2", f"zfs destroy -r {DISK}")
        return outputs

    datasets = read_datasets(mock.Mock(run=run_and_destroy), state_of(lab), 100)
    assert [name for name, item in datasets.items() if item.owner == 100] == ["tank/vm/vm-100-disk-1"]


def test_a_snapshot_that_a_reassigned_disk_has_kept_does_not_hold_back_a_removal():
    lab = with_sanoid()
    succeeds(lab, "replication_job", guest="100", target="pve2", enabled=False)
    sh(lab, "pve1", f"zfs rename {DISK} tank/vm/vm-102-disk-0 && zfs create -s -V 80G {DISK}")
    succeeds(lab, "replication_job", guest="100", state="absent", check=True)
    sh(lab, "pve1", f"zfs destroy tank/vm/vm-102-disk-0@{SANOID}")
    assert "cleanup=keep" in fails(lab, "replication_job", guest="100", state="absent", check=True)


def test_a_job_that_stays_as_it_is_costs_no_request_twice_and_none_for_the_health_of_pools():
    lab = start()
    options = {"guest": "100", "target": "pve2", "wait_for_sync": True}
    with mock.patch.object(lab, "request", wraps=lab.request) as request:
        assert not succeeds(lab, "replication_job", **options)["changed"]
    paths = Counter(call.args[1] for call in request.call_args_list)
    assert set(paths.values()) == {1}
    assert not [path for path in paths if "/disks/" in path]
