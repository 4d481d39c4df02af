# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replicas and offsite copies hold the data of their guests."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.acceptance.judge import dataset_path
from tests.acceptance.stage import NAME
from tests.acceptance.usual_guests import FILES

pytestmark = pytest.mark.usefixtures("zfs")

VM, CONTAINER = 9130, 9131


@pytest.mark.covers("replicate")
def test_replicate_ends_with_a_complete_replica(cluster, stage, user, judge):
    stage.create_container(CONTAINER, "wiki", NAME)
    before, replicas = judge.guests(), cluster.nodes[:2]
    user.playbook(f"replicate -e guest=wiki -e replicas={','.join(replicas)}")
    assert judge.guests() == before | {CONTAINER: replace(before[CONTAINER], replicas=replicas)}
    assert judge.marks_on(replicas[1], CONTAINER) == before[CONTAINER].marks


@pytest.mark.covers("role replication")
def test_the_role_replication_creates_a_replica(cluster, stage, user, judge):
    stage.create_vm(VM, "db", NAME)
    before, replicas = judge.guests(), cluster.nodes[:2]
    rules = [{"name": "databases", "guests": {"names": ["db"]}, "replicas": replicas, "schedule": "*/5"}]
    user.grant("replication", "ha")
    user.thrice(user.role("replication", rules=rules))
    stage.wait_for_replicas()
    assert judge.guests() == before | {VM: replace(before[VM], replicas=replicas)}
    assert judge.marks_on(replicas[1], VM) == before[VM].marks


@pytest.mark.covers("failover_drill")
def test_failover_drill_boots_the_data_of_the_replica_and_leaves_nothing(cluster, stage, guests, user, judge):
    replica = cluster.nodes[1]
    datasets = judge.datasets(replica, stage.dataset)
    proof = f"grep -q {guests[FILES].marks['mp0'].split()[-1]} /data/mark"
    file = user.write("drill-proof.yml", {"proof": proof})
    output = user.playbook(f"failover_drill -e guests=files -e @{file}", repeats=True)
    assert "booted" in output
    assert judge.guests() == guests
    assert judge.datasets(replica, stage.dataset) == datasets
    assert judge.marks_on(replica, FILES) == guests[FILES].marks


@pytest.fixture
def offsite(site, cluster, stage, user, judge):
    """The host and the dataset for the copies. Jobs and copies are removed, also those of an interrupted run."""
    host = site.offsite_host
    if host is None:
        pytest.skip("the inventory has no host in the group pve_offsite")
    if not stage.pools_of(host):
        pytest.skip(f"{host} has no ZFS pool")
    dataset = f"{max(stage.pools_of(host))}/{NAME}-{cluster.nodes[0]}"

    def remove():
        if dataset in judge.datasets(host, dataset.partition("/")[0]):
            user.run(f"offsite_copies -e host={host} -e dataset={dataset} -e state=absent", admin=True)
            cluster.run(host, "zfs", "destroy", "-r", dataset)

    remove()
    yield host, dataset
    remove()


def offsite_marks(judge, host, dataset):
    copies = [name for name in judge.datasets(host, dataset) if "-disk-" in name]
    return sorted(offsite_mark(judge, host, name) for name in copies)


def offsite_mark(judge, host, copy):
    """The copy of a VM's disk has no device, so its mark is read from a clone of its newest snapshot."""
    if "/subvol-" in copy:
        return judge.mark(host, dataset_path(copy))
    cluster, clone = judge.cluster, f"{copy.rpartition('/')[0]}/{NAME}-clone"
    snapshots = cluster.run(host, "zfs", "list", "-H", "-t", "snapshot", "-o", "name", copy).decode().split()
    cluster.run(host, "zfs", "clone", "-o", "volmode=dev", snapshots[-1], clone)
    try:
        device = dataset_path(clone)
        cluster.wait(f"udev to create {device}", lambda: cluster.run(host, "dd", f"if={device}", "count=1"))
        return judge.mark(host, device)
    finally:
        cluster.run(host, "zfs", "destroy", clone)


@pytest.mark.covers("offsite_copies", "offsite_restore")
def test_lost_guests_come_back_from_their_offsite_copies(cluster, stage, offsite, user, judge):
    host, dataset = offsite
    stage.create_vm(VM, "db", NAME)
    stage.create_container(CONTAINER, "wiki", NAME)
    before, place = judge.guests(), f"-e host={host} -e dataset={dataset}"
    user.playbook(f"offsite_copies {place} -e guests={VM},{CONTAINER}")
    assert offsite_marks(judge, host, dataset) == sorted(
        [*before[VM].marks.values(), *before[CONTAINER].marks.values()]
    )

    stage.remove_guests(VM, CONTAINER)
    node = cluster.nodes[1]
    user.playbook(f"offsite_restore {place} -e guests={VM},{CONTAINER} -e node={node} -e storage={NAME}")
    assert judge.guests() == before | {vmid: replace(before[vmid], node=node) for vmid in (VM, CONTAINER)}


@pytest.mark.covers("role offsite_copies")
def test_the_role_offsite_copies(stage, offsite, user, judge):
    host, dataset = offsite
    stage.create_vm(VM, "db", NAME)
    before = judge.guests()
    user.grant_for("offsite_copies")
    user.thrice(user.role("offsite_copies", guests={"names": ["db"]}, host=host, dataset=dataset))
    assert offsite_marks(judge, host, dataset) == list(before[VM].marks.values())
    assert judge.guests() == before
