# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The ordinary differences of real clusters. The cluster of a test gets each one that its description leaves open.

The marker ``plain_cluster`` leaves some or all of them out, and so does the variable ``PLAIN_CLUSTER``. Pytest and the
sweeps of ``tests.integration`` set it. Without it, a script that borrows these helpers gets what it describes.
"""

import copy
import os

VARIABLE = "PLAIN_CLUSTER"
DOMAIN = ".lab.test"
_ONE_UPDATE_BEHIND = {
    "8.4": ("8.4.12", "2.2.7-pve2"),
    "9.0": ("9.0.10", "2.3.3-pve1"),
    "9.1": ("9.1.2", "2.3.3-pve1"),
    "9.2": ("9.2.10", "2.4.0-pve1"),
    "9.3": ("9.3.0", "2.4.3-pve1"),
}
"""The versions of pve-manager and OpenZFS, by release."""
_NEWEST_ZFS = {"kernel": "7.0.14-31-pve", "packages": {"zfsutils-linux": "2.4.5-pve1"}}
_ALWAYS_SHARED = ("nfs", "rbd")


def uneven(description, without=()):
    """Return a copy of the description with the differences, except the named ones."""
    # Guests and nodes of a description often share their settings, and so do those of its copy.
    cluster = copy.deepcopy(dict(description))
    if isinstance(cluster.get("nodes"), list | tuple):
        cluster["nodes"] = {name: {} for name in cluster["nodes"]}
    for name, add in _OF_THE_CLUSTER.items():
        if _is_wanted(name) and name not in without:
            add(cluster)
    return cluster


def with_domain(hosts):
    """Return the hosts of an inventory with full domain names, which their nodes do not have."""
    domain = DOMAIN if _is_wanted("names") else ""
    return {name + domain: variables for name, variables in hosts.items()}


def _is_wanted(difference):
    return VARIABLE in os.environ and difference not in os.environ[VARIABLE].split()


def _settings(cluster, node):
    return cluster.get("node_defaults", {}) | (cluster["nodes"][node] or {})


def _change_node(cluster, node, settings):
    cluster["nodes"][node] = (cluster["nodes"][node] or {}) | settings


def _add_versions(cluster):
    """The first node has missed an update, and the second has the newest OpenZFS."""
    names = list(cluster["nodes"])
    if len(names) < 2 or any({"version", "packages", "kernel"} & _settings(cluster, name).keys() for name in names):
        return
    first, second = (_settings(cluster, name) for name in names[:2])
    if behind := _ONE_UPDATE_BEHIND.get(str(first.get("release", "9.2"))):
        _change_node(cluster, names[0], {"version": behind[0], "packages": {"zfsutils-linux": behind[1]}})
    if not {"release", "upgrade", "updates"} & second.keys():
        _change_node(cluster, names[1], _NEWEST_ZFS)


def _add_links(cluster):
    """The second node has a faster link than the first, and the third a slower one."""
    nodes = [_settings(cluster, name) for name in cluster["nodes"]]
    if all("network" not in node and node.get("link_speed", "10Gbit") == "10Gbit" for node in nodes):
        for name, speed in zip(list(cluster["nodes"])[1:], ("25Gbit", "5Gbit"), strict=False):
            _change_node(cluster, name, {"link_speed": speed})


def _add_disks(cluster):
    """A VM with one disk gets another one on shared storage, which no job replicates."""
    storage = _shared_storage(cluster)
    for vmid, own in list((cluster.get("guests") or {}).items()):
        guest = cluster.get("guest_defaults", {}) | (own or {})
        has_one_disk = "disk" in guest and not {"disks", "config", "scsi1", "clone_of", "template"} & guest.keys()
        if storage and has_one_disk and guest.get("type", "vm") == "vm":
            cluster["guests"][vmid] = (own or {}) | {"scsi7": f"{storage}:64M,replicate=0"}


def _shared_storage(cluster):
    if "storages" not in cluster:
        return "shared"
    for name, storage in cluster["storages"].items():
        is_everywhere = not {"nodes", "per_node", "online", "disable"} & storage.keys()
        if storage.get("type") in _ALWAYS_SHARED and is_everywhere and "images" in storage.get("content", "images"):
            return name
    return None


def _add_limits(cluster):
    limits = {"bwlimit": {"migration": 1500 * 1024, "move": 450 * 1024}, "max_workers": 5}
    cluster["datacenter"] = limits | (cluster.get("datacenter") or {})


def _add_backups(cluster):
    if "backup_jobs" in cluster:
        return
    storage = "local"
    if "storages" in cluster:
        storage = "weekly"
        cluster["storages"] |= {storage: {"type": "pbs", "server": "10.0.0.99", "datastore": "main"}}
    cluster["backup_jobs"] = {"weekly": {"schedule": "sun 01:00", "storage": storage, "all": True}}


_OF_THE_CLUSTER = {
    "versions": _add_versions,
    "links": _add_links,
    "disks": _add_disks,
    "limits": _add_limits,
    "backups": _add_backups,
}
DIFFERENCES = (*_OF_THE_CLUSTER, "names")
