# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What exit status 0 of each command says. Each function reads the lab, and yields what is not so."""

from pve_lab.guests.drives import drives
from pve_lab.guests.replication.jobs import jobs
from pve_lab.ha.rules import all_rules
from pve_lab.pve.upgrade import boot_kernel

SOURCE, TARGET = "pve1", "pve2"
STAYS_OFF = "is off on the drained node"
OFF, AWAY, MISPLACED = "is off", "is not at home", "is not where the file wants it"


def works(cluster, vmid):
    process = cluster.nodes[cluster.guest(vmid).node].running.get(vmid)
    return process is not None and process.qmpstatus == "running"


def config(cluster, vmid):
    return cluster.config(cluster.guest(vmid)).current


def disks(cluster, vmid):
    return [drive for drive in drives(config(cluster, vmid), cluster.guest(vmid).type) if not drive.cdrom]


def all_run(cluster):
    yield from ((vmid, OFF) for vmid in cluster.fs.vmlist if not works(cluster, vmid))


def all_on(node, cluster):
    yield from all_run(cluster)
    for vmid, entry in cluster.fs.vmlist.items():
        if entry.node != node:
            yield vmid, f"is on {entry.node}"
        elif "lock" in config(cluster, vmid):
            yield vmid, "is locked"


def disks_on(storage, cluster):
    yield from all_run(cluster)
    for vmid in cluster.fs.vmlist:
        yield from ((vmid, f"has {disk.volid}") for disk in disks(cluster, vmid) if disk.storage != storage)


def replicated_to(node, cluster):
    for vmid, entry in cluster.fs.vmlist.items():
        # A job that a recovery holds copies nothing, and must stay.
        working = [job for job in jobs(cluster).values() if job.guest == vmid and _is_working(job)]
        targets = {job.target for job in working} - {entry.node}
        if targets != {node} - {entry.node}:
            yield vmid, f"has jobs to {sorted(targets)}"
        for disk in disks(cluster, vmid):
            if cluster.storages.find(disk.volid, node) is None:
                yield vmid, f"has no replica on {node}"


def paired(vmid, nodes, cluster):
    """Two nodes have the guest's data, and HA may use both. Such a wish does not say on which of them it runs.

    While a recovery holds the job, no copy can be made. HA must then not be sent to a node without one.
    """
    (other,) = set(nodes) - {cluster.guest(vmid).node}
    allowed = {node for rule in all_rules(cluster).values() for node in rule.nodes}
    if not any("held by the recovery" in job.values.get("comment", "") for job in jobs(cluster).values()):
        yield from replicated_to(other, cluster)
        if allowed != set(nodes):
            yield vmid, f"is allowed on {sorted(allowed)}"
    elif other in allowed and not all(cluster.storages.find(disk.volid, other) for disk in disks(cluster, vmid)):
        yield vmid, f"is allowed on {other}, which lacks its disks"


def _is_working(job):
    """A job that is marked for removal sends nothing, and goes when its nodes are online."""
    return not job.disabled and not job.removal


def laid_out(layouts, cluster):
    """:param layouts: the node, storage and replicas of each guest, by VMID."""
    yield from all_run(cluster)
    for vmid, layout in layouts.items():
        yield from ((vmid, fault) for fault in _layout_faults(cluster, vmid, **layout))


def _layout_faults(cluster, vmid, *, node, storage, replicas):
    guest = cluster.guest(vmid)
    if guest.node != node:
        yield f"is on {guest.node}"
    if "lock" in config(cluster, vmid):
        yield "is locked"
    yield from (f"has {disk.volid}" for disk in disks(cluster, vmid) if disk.storage != storage)
    for name in replicas:
        yield from (fault for other, fault in replicated_to(name, cluster) if other == vmid)
    if not replicas and any(job.guest == vmid for job in jobs(cluster).values()):
        yield "has jobs"
    sid = f"{'ct' if guest.type == 'lxc' else 'vm'}:{vmid}"
    allowed = [set(rule.nodes) for rule in all_rules(cluster).values() if sid in rule.resources]
    if sid in cluster.ha.resources() and allowed != [{node, *replicas}]:
        yield f"is allowed on {allowed}"


def drained(cluster):
    for vmid, entry in cluster.fs.vmlist.items():
        if entry.node == SOURCE and works(cluster, vmid):
            yield vmid, f"runs on {SOURCE}"
        elif entry.node != SOURCE and not works(cluster, vmid):
            yield vmid, OFF


def drained_but_for(stopped, cluster):
    """The node is empty, and only this guest is off there."""
    yield from drained(cluster)
    for vmid, entry in cluster.fs.vmlist.items():
        if entry.node == SOURCE and vmid != stopped and not works(cluster, vmid):
            yield vmid, STAYS_OFF


def returned(cluster):
    yield from all_run(cluster)
    yield from ((vmid, AWAY) for vmid, entry in cluster.fs.vmlist.items() if entry.node != SOURCE)
    for name, request in cluster.ha.status.node_request.items():
        if request.get("maintenance"):
            yield name, "is in maintenance mode"


def applied(vmid, removed, cluster):
    yield from all_run(cluster)
    if cluster.guest(vmid).node != TARGET:
        yield vmid, MISPLACED
    if removed in cluster.storages.definitions():
        yield removed, "is still defined"


def upgraded(nodes, cluster):
    yield from returned(cluster)
    yield from nodes_upgraded(nodes, cluster)


def nodes_upgraded(nodes, cluster):
    for name in nodes:
        node = cluster.nodes[name]
        if not (node.up and node.member):
            yield name, "is not in the cluster"
        if node.packages_pending or boot_kernel(node) != node.kernel or node.boot_time < cluster.engine.epoch:
            yield name, "is not upgraded and rebooted"
