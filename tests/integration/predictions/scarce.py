# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Gives the guest of a drawn cluster something that it needs to start, and that only some nodes have."""

import copy

from tests.integration.predictions.draw import GUEST


def vnet(cluster, guest, nodes):
    cluster["zones"] = {"inside": {"type": "vlan", "bridge": "vmbr0", "nodes": nodes}}
    cluster["vnets"] = {"lan": {"zone": "inside", "tag": 20}}
    guest["net"] = "lan"


def hookscript(cluster, guest, nodes):
    _snippet(cluster, nodes, "scripts:snippets/hook.pl")
    guest["hookscript"] = "scripts:snippets/hook.pl"


def cloud_init_snippet(cluster, guest, nodes):
    _snippet(cluster, nodes, "scripts:snippets/user.yml")
    guest |= {"cloudinit": guest["scsi0"].partition(":")[0], "cicustom": "user=scripts:snippets/user.yml"}


def _snippet(cluster, nodes, volid):
    """Each node has the storage. It has the file if a guest there names it."""
    cluster["storages"]["scripts"] = {"type": "dir", "path": "/srv/scripts", "content": "snippets"}
    for vmid, node in enumerate(nodes, 900):
        cluster["guests"][vmid] = {"node": node, "memory": "256M", "running": False, "hookscript": volid}


def mapped_device(cluster, guest, nodes):
    cluster["mappings"] = {"usb": {"dongle": dict.fromkeys(nodes, "1234:5678")}}
    guest["usb0"] = "mapping=dongle"


def shared_disk(cluster, guest, nodes):
    cluster["storages"]["side"] = {"type": "rbd", "pool": "side", "content": "images,rootdir", "nodes": nodes}
    guest |= {"mp3": "side:1G,mp=/side"} if "rootfs" in guest else {"scsi3": "side:1G"}


def with_scarce(rng, cluster):
    """Return a copy of the cluster, and the nodes on which its guest can start. Its own node is one of them."""
    cluster = copy.deepcopy(cluster)
    guest = cluster["guests"][GUEST]
    others = [name for name in cluster["nodes"] if name != guest["node"]]
    nodes = sorted([guest["node"], *rng.sample(others, rng.randint(1, len(others)))])
    only_for_vms = [] if "rootfs" in guest else [cloud_init_snippet, mapped_device]
    rng.choice([vnet, hookscript, shared_disk, *only_for_vms])(cluster, guest, nodes)
    return cluster, nodes
