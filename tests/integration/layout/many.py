# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster for the tests of ``layouts``."""

from tests.helpers.client import Lab

ZFS = {"type": "zfspool", "sparse": True, "content": "images,rootdir", "size": "1T"}
STORAGES = {
    "tank": ZFS | {"pool": "tank"},
    "fast": ZFS | {"pool": "fast"},
    "nfs": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images,rootdir", "size": "8T"},
}
VM = {"memory": "1G", "disk": "nfs:4G"}
CT = {"type": "ct", "disk": "tank:1G"}


def cluster(guests, nodes=3, **storages):
    names = [f"pve{number}" for number in range(1, nodes + 1)]
    usual = {"nodes": names, "node_defaults": {"memory": "64G"}, "ha": {"settled": True}}
    lab = Lab.from_dict(usual | {"storages": STORAGES | storages, "guests": guests})
    lab.advance(90)
    return lab
