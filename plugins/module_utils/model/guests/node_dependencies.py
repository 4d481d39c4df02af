# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Settings of a guest that depend on its node, although Proxmox VE does not check them before a move."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from ...common.propstring import parse_properties

_PORTABLE_MOUNTS = frozenset({"none", "proc", "sysfs", "tmpfs", "/dev/fuse", "/dev/kmsg", "/dev/net", "/dev/net/tun"})
_LXC = re.compile(r"lxc\.(?:hook\.(?!version).+|include|seccomp\.profile|net\.\d+\.link|cgroup2?\.cpuset\..+|idmap)")


def vm_node_dependencies(row: Mapping[str, Any]) -> dict[str, str]:
    """Return the settings of a VM that need something of its node, by configuration key."""
    found = {key: str(row[key]) for key in ("affinity", "vmstatestorage") if row.get(key) not in (None, "")}
    for key, value in row.items():
        if key.startswith("numa") and key != "numa":
            # Every machine has NUMA node 0.
            if (nodes := parse_properties(str(value), "cpus").get("hostnodes", "0")) != "0":
                found[key] = nodes
        elif key == "rng0" and "/dev/hwrng" in str(value):
            found[key] = "/dev/hwrng"
        elif key == "vga" and "virtio-gl" in str(value):
            found[key] = "virtio-gl"
    return found


def container_node_dependencies(row: Mapping[str, Any]) -> dict[str, str]:
    """Return the raw LXC settings of a container that need something of its node, by key.

    Of a command, only the program is returned: its arguments may be secret.
    """
    found: dict[str, list[str]] = {}
    for key, value in row.get("lxc") or ():
        first = str(value).partition(" ")[0]
        if (
            _LXC.fullmatch(key)
            or (key == "lxc.mount.entry" and first not in _PORTABLE_MOUNTS)
            or (key == "lxc.apparmor.profile" and first not in ("unconfined", "generated"))
        ):
            found.setdefault(key, []).append(str(value) if key == "lxc.idmap" else first)
    return {key: ", ".join(values) for key, values in found.items()}
