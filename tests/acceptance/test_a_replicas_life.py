# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What happens to replicas over the years. After each event, the verdict agrees with ``zfs list``.

This file comes first, because its power cut needs a cluster without the usual guests.
"""

from __future__ import annotations

import json
import re

import pytest

from tests.acceptance.stage import DISK_GIB, NAME
from tests.acceptance.usual_guests import USUAL

pytestmark = pytest.mark.usefixtures("zfs")

# Each test has its own guest, because a new job inherits the state of a removed one with its ID.
GROWN, PRUNED, REBUILT, WIPED, MOVED, MANAGED = range(9160, 9166)
SECOND_STORAGE = f"{NAME}-test-second"


def audit(user, *vmids, fails):
    """Return the output of ``replication_audit``, after comparing its verdict on each copy with ``zfs list``."""
    user.grant_for("replication_audit")
    output = user.run(f"replication_audit -e guests={','.join(map(str, vmids))} -e output=life.json", fails=fails)
    rows = json.loads((user.folder / "life.json").read_text(encoding="utf-8"))["jobs"]
    assert sorted(row["guest"] for row in rows) == sorted(vmids)
    for row in rows:
        lacking = user.judge.lacking_on(row["target"], row["guest"])
        assert (row["evidence"], sorted(row["missing"]), row["complete"]) == ("datasets", lacking, not lacking)
    return output


def printed_repair(output):
    (command,) = set(re.findall(r"ansible-playbook -i \S+ pve\.mobility\.(replicate(?: -e [\w=,]+)+)", output))
    return command


def kept(stage, node, vmid):
    return [name for name in stage.judge.datasets(node, stage.dataset) if "/kept-" in name and f"-{vmid}-" in name]


def replicate(stage, place, target):
    """Start a guest, and give it a complete replica."""
    stage.start(place)
    stage.replicate(int(place.rpartition("/")[2]), target)
    stage.wait_for_replicas()


def destroy_snapshots(stage, node, dataset):
    for name in stage.judge.replication_snapshots(node, dataset):
        stage.cluster.run(node, "zfs", "destroy", name)


def checksums_after_failover(stage, vmid, target):
    """Start a guest from its copy, as the HA manager does: only its configuration moves."""
    cluster, place = stage.cluster, stage.judge.places()[vmid]
    _root, _nodes, node, kind, _vmid = place.split("/")
    cluster.change("POST", f"{place}/status/stop")
    file = f"{'qemu-server' if kind == 'qemu' else 'lxc'}/{vmid}.conf"
    cluster.run(target, "mv", f"/etc/pve/nodes/{node}/{file}", f"/etc/pve/nodes/{target}/{file}")
    moved = f"/nodes/{target}/{kind}/{vmid}"
    cluster.wait(f"{vmid} to be on {target}", lambda: stage.judge.places()[vmid] == moved)
    stage.start(moved)
    return stage.judge.checksums(vmid)


@pytest.mark.covers("replicate", "replication_audit")
def test_a_disk_is_added_and_another_is_moved(cluster, stage, user, judge):
    target = cluster.nodes[1]
    stage.add_storage(SECOND_STORAGE, "second")
    disk = f"{NAME}:{DISK_GIB},format=raw"
    place = stage.create_vm(GROWN, "db", NAME, virtio1=disk)
    replicate(stage, place, target)
    cluster.change("POST", f"{place}/config", virtio2=disk)
    cluster.change("POST", f"{place}/move_disk", disk="virtio1", storage=SECOND_STORAGE, delete=1)
    stage.write_marks(GROWN)
    written = judge.checksums(GROWN)
    assert judge.lacking_on(target, GROWN) == ["virtio1", "virtio2"]
    audit(user, GROWN, fails=True)

    user.playbook(f"replicate -e guest={GROWN}")
    audit(user, GROWN, fails=False)
    assert checksums_after_failover(stage, GROWN, target) == written


@pytest.mark.covers("replicate", "replication_audit", "status")
def test_the_target_loses_a_snapshot(cluster, stage, user, judge):
    target = cluster.nodes[1]
    place = stage.create_vm(PRUNED, "db", NAME, virtio1=f"{NAME}:{DISK_GIB},format=raw")
    replicate(stage, place, target)
    dataset = judge.disks(PRUNED)["virtio1"]
    old = judge.checksum(target, dataset)
    destroy_snapshots(stage, target, dataset)
    stage.write_marks(PRUNED)
    written = judge.checksums(PRUNED)
    job = f"/nodes/{cluster.nodes[0]}/replication/{PRUNED}-0"
    cluster.change("POST", f"{job}/schedule_now")
    cluster.wait("the job to fail", lambda: cluster.get(f"{job}/status").get("fail_count"))
    assert judge.lacking_on(target, PRUNED) == ["virtio1"]
    repair = printed_repair(audit(user, PRUNED, fails=True))

    user.grant_for("replicate")
    assert f"set {dataset} on {target} aside" in user.run(f"{repair} --check")
    assert not kept(stage, target, PRUNED)
    user.run(repair)
    assert not re.search(r"changed=[1-9]", user.run(repair))
    (aside,) = kept(stage, target, PRUNED)
    assert judge.checksum(target, aside) == old
    audit(user, PRUNED, fails=False)
    user.grant_for("status")
    assert aside in user.run("status")
    assert checksums_after_failover(stage, PRUNED, target) == written


@pytest.mark.long
@pytest.mark.covers("replicate", "audit")
def test_the_original_loses_its_snapshots_and_the_old_copy_is_discarded(cluster, stage, user, judge):
    source, target = cluster.nodes[:2]
    replicate(stage, stage.create_container(REBUILT, "wiki", NAME), target)
    for dataset in judge.disks(REBUILT).values():
        destroy_snapshots(stage, source, dataset)
    stage.write_marks(REBUILT)
    written = judge.checksums(REBUILT)
    assert judge.lacking_on(target, REBUILT) == ["mp0", "rootfs"]
    repair = printed_repair(audit(user, REBUILT, fails=True))
    user.grant_for("audit")
    assert "replica-incomplete" in user.run("audit", fails=None)

    user.playbook(f"{repair} -e discard=wiki")
    assert not kept(stage, target, REBUILT)
    audit(user, REBUILT, fails=False)
    assert checksums_after_failover(stage, REBUILT, target) == written


@pytest.mark.long
@pytest.mark.covers("replicate", "replication_audit", "failover_check")
def test_the_target_is_wiped(cluster, stage, user, judge):
    target = cluster.nodes[1]
    replicate(stage, stage.create_vm(WIPED, "db", NAME), target)
    written = judge.checksums(WIPED)
    cluster.run(target, "zfs", "destroy", "-r", judge.disks(WIPED)["virtio0"])
    audit(user, WIPED, fails=True)
    user.grant_for("failover_check")
    assert "virtio0" in user.run(f"failover_check -e guests={WIPED} -e rpo=24h", fails=True)

    user.playbook(f"replicate -e guest={WIPED} -e repair=true")
    audit(user, WIPED, fails=False)
    assert checksums_after_failover(stage, WIPED, target) == written


@pytest.mark.long
@pytest.mark.covers("recover_node", "status")
def test_a_power_cut_follows_a_live_move_and_ha_picks_a_node_without_disks(cluster, stage, doomed, user, judge):
    """One power cut serves both events, because the HA manager takes minutes to fence a node."""
    if len(cluster.nodes) < 3:
        pytest.skip("with two nodes, HA has no node without the disks")
    # Among nodes without HA guests, the HA manager picks the first by name.
    stage.remove_guests(*USUAL)
    bare, replica = cluster.nodes[1], cluster.nodes[-1]
    moved = stage.create_vm(MOVED, "shop", NAME, node=replica)
    stage.write_marks(MOVED, busy=True)
    stage.start(moved, stage.create_vm(MANAGED, "db", NAME))
    stage.replicate(MOVED, doomed)
    stage.replicate(MANAGED, replica)
    stage.add_to_ha(MANAGED)
    stage.wait_for_replicas()
    stage.write_marks(MOVED, busy=True)
    cluster.change("POST", f"{moved}/migrate", target=doomed, online=1, **{"with-local-disks": 1})
    written = {vmid: judge.checksums(vmid) for vmid in (MOVED, MANAGED)}
    audit(user, MOVED, MANAGED, fails=False)

    user.grant_for("recover_node")
    cluster.cut_power(doomed)
    cluster.wait(f"HA to pick {bare}", lambda: judge.places()[MANAGED].split("/")[2] == bare)
    assert judge.disks(MANAGED)["virtio0"] not in judge.datasets(bare, stage.dataset)
    # Until its new node has reported, the list of guests has the last word of the dead one.
    cluster.wait(f"{bare} to report {MANAGED}", lambda: listed_status(cluster, MANAGED) == "stopped")
    assert f"{MANAGED} db cannot start" in user.run("status")
    user.run(f"recover_node -e node={doomed} -e powered_off={doomed}")
    assert_running(judge, replica, written)

    cluster.restore_power(doomed)
    user.run(f"recover_node -e node={doomed} -e state=returned")
    stage.wait_for_ha()
    assert_running(judge, doomed, written)
    audit(user, MOVED, MANAGED, fails=False)


def listed_status(cluster, vmid):
    return next(row["status"] for row in cluster.get("/cluster/resources", type="vm") if row["vmid"] == vmid)


def assert_running(judge, node, checksums):
    guests = judge.guests()
    for vmid, written in checksums.items():
        assert (guests[vmid].node, guests[vmid].status) == (node, "running")
        assert judge.checksums(vmid) == written
