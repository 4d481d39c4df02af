# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What protects the guests of a lab, read from its own state."""

from pve_lab.guests.keys import is_disk
from pve_lab.pve import zfs


def protections(lab):
    """Return pairs of a VMID and ``replica``, ``backup`` or ``encryption``."""
    found = set()
    for vmid, guest in lab.cluster.fs.vmlist.items():
        has = {
            "replica": _has_replica(lab, guest),
            "backup": _is_backed_up(lab, guest),
            "encryption": _is_encrypted_everywhere(lab.cluster, guest),
        }
        found |= {(vmid, name) for name, is_so in has.items() if is_so}
    return found


def _volids(cluster, guest):
    config = cluster.config(guest).current
    values = (str(value) for key, value in config.items() if is_disk(guest.type, key, unused=False))
    return [value.partition(",")[0] for value in values if "cloudinit" not in value and not value.startswith("none")]


def _has_replica(lab, guest):
    storages = lab.cluster.storages
    volids = [volid for volid in _volids(lab.cluster, guest) if ":" in volid]
    others = [name for name in lab.cluster.nodes if name != guest.node]
    return any(storages.find(volid, node) for volid in volids for node in others if _is_kept(lab, guest, volid, node))


def _is_kept(lab, guest, volid, node):
    if lab.cluster.storages.is_shared(volid.partition(":")[0]):
        return False
    return any(int(job["guest"]) == guest.vmid and job["target"] == node for job in _jobs(lab))


def _jobs(lab):
    node = next(node.name for node in lab.cluster.nodes.values() if node.up)
    return [job for job in lab.get("/cluster/replication", node=node) if not job.get("remove_job")]


def _is_backed_up(lab, guest):
    node = next(node.name for node in lab.cluster.nodes.values() if node.up)
    for job in lab.get("/cluster/backup", node=node):
        is_named = job.get("all") or str(guest.vmid) in str(job.get("vmid", "")).split(",")
        runs_there = job.get("enabled", 1) and job.get("node", guest.node) == guest.node
        if is_named and runs_there and lab.cluster.storages.active(job["storage"], guest.node):
            return True
    return False


def _is_encrypted_everywhere(cluster, guest):
    """Each disk counts, and each of its replicas."""
    copies = []
    for volid in (
        volid for volid in _volids(cluster, guest) if volid.partition(":")[0] in cluster.storages.definitions()
    ):
        for node in cluster.nodes.values():
            if volume := cluster.storages.find(volid, node.name):
                place = cluster.storages.backing(volid.partition(":")[0], node.name)
                copies.append(place.kind == "zfspool" and zfs.is_encrypted(cluster, node, place, volume))
    return bool(copies) and all(copies)


def is_shared_instead(before, lab, vmid):
    """Return whether each disk that had a replica in the lab ``before`` is on shared storage now."""
    guest, storages = before.cluster.guest(vmid), before.cluster.storages
    others = [name for name in before.cluster.nodes if name != guest.node]
    now = lab.cluster.config(lab.cluster.guest(vmid)).current
    for key, value in before.cluster.config(guest).current.items():
        volid = str(value).partition(",")[0]
        if volid in _volids(before.cluster, guest) and ":" in volid:
            had_replica = any(storages.find(volid, node) and _is_kept(before, guest, volid, node) for node in others)
            if had_replica and not lab.cluster.storages.is_shared(str(now[key]).partition(":")[0]):
                return False
    return True
