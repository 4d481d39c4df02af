# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``move_disk`` in this process, and the cluster of the tests that break it off."""

from __future__ import annotations

from typing import Any

SCENARIO: dict[str, Any] = {
    "name": "kill",
    "nodes": ["pve1"],
    "storages": {
        "tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "1T"},
        "ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "1T"},
        "dir": {"type": "dir", "path": "/srv/dir", "content": "images,rootdir", "size": "1T"},
    },
    "guests": {
        100: {
            "node": "pve1",
            "name": "runs",
            "disks": {
                "scsi0": {"storage": "dir", "size": "3G", "used": "1G"},
                "scsi1": {"storage": "dir", "size": "2G", "used": "600M"},
            },
        },
        101: {
            "node": "pve1",
            "name": "rests",
            "running": False,
            "disks": {
                "scsi0": {"storage": "dir", "size": "3G", "used": "1G"},
                "virtio0": {"storage": "tank", "size": "2G", "used": "600M"},
            },
        },
        200: {
            "node": "pve1",
            "type": "ct",
            "name": "ct",
            "disks": {
                "rootfs": {"storage": "dir", "size": "2G", "used": "1G"},
                "mp0": {"storage": "dir", "size": "1G", "used": "500M", "mp": "/srv"},
            },
        },
    },
}
