# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``pinned=auto`` takes the way with the least downtime for each guest that something holds, and undoes its steps.

This file comes early, because its drain needs a node without the usual guests.
"""

from __future__ import annotations

import re
from dataclasses import replace

import pytest

from tests.acceptance.stage import FILES, FILES_PATH, NAME
from tests.acceptance.usual_guests import USUAL

HERE, THERE, DIRECTORY = (f"{NAME}-test-{name}" for name in ("here", "there", "directory"))
DISC, RENAMED, RESTARTED, STAYING = range(9175, 9179)


def create_held_vms(stage):
    """Return the API paths of VMs that a disc, snapshots and a storage ID hold on the first node."""
    change, (node, *others) = stage.cluster.change, stage.nodes
    for storage, nodes in ((HERE, [node]), (THERE, others)):
        stage.add_storage(storage, "test-renamed")
        change("PUT", f"/storage/{storage}", nodes=",".join(nodes))
    renamed = stage.create_vm(RENAMED, "renamed", HERE)

    stage.write_mark(node, f"{FILES_PATH}/template/iso/installer.iso", "disc")
    disc = stage.create_vm(DISC, "disc", stage.shared or NAME, ide2=f"{FILES}:iso/installer.iso,media=cdrom")

    change("POST", "/storage", storage=DIRECTORY, type="dir", path=f"{FILES_PATH}/disks", content="images")
    restarted = stage.create_vm(RESTARTED, "restarted", DIRECTORY)
    change("POST", f"{restarted}/move_disk", disk="virtio0", storage=DIRECTORY, format="qcow2", delete=1)
    change("POST", f"{restarted}/snapshot", snapname="forgotten")
    return [disc, renamed, restarted]


def create_staying_vm(stage):
    """No other node has its storage."""
    storage = f"{DIRECTORY}-only-here"
    options = {"type": "dir", "path": f"{FILES_PATH}/only-here", "content": "images", "nodes": stage.nodes[0]}
    stage.cluster.change("POST", "/storage", storage=storage, **options)
    return stage.create_vm(STAYING, "staying", storage)


def shutdowns(cluster):
    """Return the task and the VMID of each time that a VM was shut down or stopped."""
    rows = [
        row
        for node in cluster.nodes
        for kind in ("qmshutdown", "qmstop")
        for row in cluster.get(f"/nodes/{node}/tasks", typefilter=kind, source="all", limit=1000)
    ]
    return {(row["upid"], int(row["id"])) for row in rows}


def grant_what_the_refusal_names(user, command):
    user.grant_for("evacuate_node")
    # An ISO that the VM has just read at its boot is not ejected.
    status = f"{user.judge.places()[DISC]}/status/current"
    user.cluster.wait("the ISO to be idle", lambda: user.cluster.get(status)["uptime"] > 90)
    before = user.judge.guests()
    refusal = " ".join(user.run(command, fails=True).split())
    assert user.judge.guests() == before
    (features,) = set(re.findall(r"pve\.mobility\.api_access .*?-e features=([\w,]+)", refusal))
    user.extend(*features.split(","))


@pytest.mark.covers("evacuate_node")
@pytest.mark.parametrize("ha", [pytest.param(False, marks=pytest.mark.long), True], ids=["plain", "ha"])
def test_pinned_auto_moves_live_restarts_or_stays(cluster, stage, user, judge, ha):
    """HA maps no storages, so there the VM with another storage ID stays."""
    if ha and not stage.survives_a_node:
        pytest.skip("HA needs a third vote")
    node = cluster.nodes[0]
    stage.remove_guests(*USUAL)
    stage.start(*create_held_vms(stage), *([] if ha else [create_staying_vm(stage)]))
    if ha:
        stage.add_to_ha(DISC, RENAMED, RESTARTED)
    before, earlier = judge.guests(), shutdowns(cluster)
    command = f"evacuate_node -e node={node} -e pinned=auto"
    grant_what_the_refusal_names(user, command)
    user.thrice(command)

    drained, staying = judge.guests(), RENAMED if ha else STAYING
    expected = {vmid: replace(guest, node=drained[vmid].node) for vmid, guest in before.items()}
    expected[DISC] = replace(expected[DISC], settings=before[DISC].settings | {"ide2": "none,media=cdrom"})
    expected[RENAMED] = replace(expected[RENAMED], storages={"virtio0": THERE})
    expected[staying] = replace(before[staying], status="stopped", ha="stopped" if ha else None)
    assert drained == expected
    assert [vmid for vmid, guest in drained.items() if guest.node == node] == [staying]
    assert {vmid for _task, vmid in shutdowns(cluster) - earlier} == {RESTARTED, staying}

    stage.wait_for_boot(judge.places()[RESTARTED])
    user.thrice(f"evacuate_node -e node={node} -e state=returned")
    assert judge.guests() == before
    assert {vmid for _task, vmid in shutdowns(cluster) - earlier} == {RESTARTED, staying}


@pytest.mark.long
@pytest.mark.covers("rolling_upgrade")
def test_a_restart_of_the_node_stops_only_the_vms_that_cannot_move_live(cluster, stage, user, judge):
    if not stage.survives_a_node:
        pytest.skip("the cluster has no quorum while a node restarts")
    node = cluster.nodes[0]
    stage.remove_guests(*USUAL)
    stage.start(*create_held_vms(stage), create_staying_vm(stage))
    before, earlier, boot = judge.guests(), shutdowns(cluster), judge.boot_id(node)
    user.grant_for("rolling_upgrade", "pinned=stop", "eject")
    user.run(f"rolling_upgrade -e auto=true -e nodes={node} -e restart_only=true -e pinned=auto -e homing=each")
    assert judge.boot_id(node) != boot
    assert judge.guests() == before
    assert {vmid for _task, vmid in shutdowns(cluster) - earlier} == {RESTARTED, STAYING}
