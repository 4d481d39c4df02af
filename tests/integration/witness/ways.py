# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which VMs have a way off their node without a shutdown, as the lab's own HA rules and jobs say."""

from pve_lab.guests.replication.jobs import jobs
from pve_lab.ha.rules import TOGETHER, all_rules
from tests.integration.witness.goals import config, disks


def live_vms(cluster):
    """Return the VMs that can migrate live, wherever the guests go that must stay apart from them."""
    rules = cluster.ha.compiled()
    found = set()
    for vmid, entry in cluster.fs.vmlist.items():
        sid = cluster.ha.sid(entry)
        bundle = _tied_to(cluster, sid)
        targets = set(rules.places.get(sid, cluster.nodes)) - {entry.node}
        for member in bundle:
            targets &= _nodes_that_can_run(cluster, int(member.partition(":")[2]))
        if entry.type == "qemu" and len(targets) > len(rules.apart.get(sid, ())):
            found.add(vmid)
    return found


def partner_groups(cluster):
    """Return the VMIDs of each group that HA keeps together. It leaves an ignored guest where it is."""
    managed = {sid: resource.vmid for sid, resource in cluster.ha.resources().items() if resource.state != "ignored"}
    ties = ({sid, *others} & managed.keys() for sid, others in cluster.ha.compiled().together.items())
    return {frozenset(managed[sid] for sid in tie) for tie in ties if len(tie) > 1}


def _tied_to(cluster, sid):
    """Return a resource with all that a chain of positive rules keeps together with it."""
    ties = [
        rule.resources for rule in all_rules(cluster).values() if (rule.type, rule.affinity) == (TOGETHER, "positive")
    ]
    found = {sid}
    for _link in ties:
        found = found.union(*(tie for tie in ties if tie & found))
    return found


def _nodes_that_can_run(cluster, vmid):
    if "usb0" in config(cluster, vmid) or config(cluster, vmid).get("cpu") == "host":
        return set()
    replicas = {job.target for job in jobs(cluster).values() if job.guest == vmid}
    is_local = any(disk.storage == "tank" for disk in disks(cluster, vmid))
    return replicas if is_local else set(cluster.nodes)
