# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What has happened to a cluster before a task. An event that the cluster does not allow changes nothing."""

from contextlib import suppress
from unittest import mock

from pve_lab.control import execute
from pve_lab.guests.replication.jobs import of_guest
from pve_lab.ha.placement import Usage
from tests.helpers.by_token import failing
from tests.helpers.inprocess import Killed
from tests.integration.layout import marks
from tests.integration.layout.wishes import GUEST, after_each_write

FENCING_S = 200
LONGEST_RUN_S = 3600


def jobs_of(lab, vmid=GUEST):
    return of_guest(lab.cluster, vmid)


def home_of(lab, vmid=GUEST):
    return lab.cluster.nodes[lab.cluster.guest(vmid).node]


def dead_nodes(lab):
    return [node for node in lab.cluster.nodes.values() if not node.powered]


def is_busy(lab, vmid=GUEST):
    """Return whether a job runs, or the guest is locked."""
    is_locked = "lock" in lab.cluster.config(lab.cluster.guest(vmid)).current
    return is_locked or any("pid" in state for state in home_of(lab, vmid).replication_state.values())


def run_jobs(lab):
    """Let each enabled job run now, whatever its schedule, and wait for its end."""
    _wait_while_busy(lab)
    for node in lab.cluster.nodes.values():
        for state in node.replication_state.values() if node.up else ():
            state["last_try"] = 0
    lab.advance(65 - lab.engine.now % 60)
    _wait_while_busy(lab)


def _wait_while_busy(lab):
    end = lab.now + LONGEST_RUN_S
    while lab.now < end and any(home_of(lab, vmid).up and is_busy(lab, vmid) for vmid in lab.cluster.fs.vmlist):
        lab.advance(5)


def _type(lab, vmid, line):
    """Type a command on the guest's node, or on another if that is dead."""
    node = home_of(lab, vmid) if home_of(lab, vmid).up else lab.cluster.nodes[lab.first_node]
    execute(lab.cluster, node, ["sh", "-c", line])


def _chosen(lab, which, vmid):
    """:param which: a number that picks one job, or ``all``."""
    jobs = jobs_of(lab, vmid)
    return jobs if which == "all" or not jobs else [jobs[which % len(jobs)]]


def failover(lab, favourite, vmid=GUEST):
    """The guest's node dies. HA takes its favourite if the rules allow that; without HA, the operator does."""
    cluster, guest = lab.cluster, lab.cluster.guest(vmid)
    if dead_nodes(lab) or guest.node == favourite:
        return
    ran = cluster.is_running(guest)
    cluster.power_off(home_of(lab, vmid))
    lab.first_node = favourite
    if f": {vmid}" in (cluster.fs.read("ha/resources.cfg") or ""):
        with mock.patch.object(Usage, "scores", lambda usage, _sid: {name: name != favourite for name in usage.online}):
            lab.advance(FENCING_S)
        return
    lab.advance(30)
    folder, tool = ("qemu-server", "qm") if guest.type == "qemu" else ("lxc", "pct")
    _type(lab, vmid, f"mv /etc/pve/nodes/{guest.node}/{folder}/{vmid}.conf /etc/pve/nodes/{favourite}/{folder}/")
    if ran:
        _type(lab, vmid, f"{tool} start {vmid}")
    lab.advance(70)


def node_returns(lab, seconds=0):
    """:param seconds: pass after the boot."""
    for node in dead_nodes(lab):
        lab.cluster.power_on(node)
        while not node.up:
            lab.advance(10)
        lab.advance(20 + seconds)


def job_is_disabled(lab, which, vmid=GUEST):
    for job in _chosen(lab, which, vmid):
        lab.put(f"/cluster/replication/{job.id}", {"disable": 1})


def job_fails_once(lab, vmid=GUEST):
    with failing(lab, {"task": "replicate", "vmid": vmid, "phase": "disks", "effect": {"fail": "Broken pipe"}}):
        run_jobs(lab)


def job_loses_its_base(lab, which, vmid=GUEST):
    """Somebody destroys the snapshots that a target has in common with the guest, so that its job fails for good."""
    for job in _chosen(lab, which, vmid):
        shared = {
            snapshot.guid
            for node, _place, volume in marks.volumes(lab, vmid)
            if node == job.target
            for snapshot in volume.snapshots
        }
        for volume in marks.own_volumes(lab, vmid).values():
            volume.snapshots = [snapshot for snapshot in volume.snapshots if snapshot.guid not in shared]
    run_jobs(lab)


def disk_is_moved(lab, disk, storage, delete, vmid=GUEST):
    guest = lab.cluster.guest(vmid)
    path = f"/nodes/{guest.node}/{guest.type}/{vmid}"
    action, key = ("move_disk", "disk") if guest.type == "qemu" else ("move_volume", "volume")
    answer = lab.request("POST", f"{path}/{action}", {key: disk, "storage": storage, "delete": int(delete)})
    if answer.status == 200:
        lab.wait_task(answer.data)


def run_is_killed(lab, run, write, seconds):
    """:param write: the number of the last one. :param seconds: pass afterwards."""
    writes = []

    def count():
        writes.append(None)
        if len(writes) == write:
            raise Killed

    with suppress(Killed), after_each_write(lab, count):
        run(lab)
    lab.advance(seconds)
