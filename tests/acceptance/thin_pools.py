# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Thin pools of the suite's own. They are in the free space of a volume group, so that no test fills ``local-lvm``."""

from __future__ import annotations

import json
from contextlib import suppress
from functools import cached_property

from tests.acceptance.cluster import Cluster, ClusterError

MIB = 2**20
POOL_MIB = 768
NEEDED_GIB = 3
"""Free space for all pools of a run, with their metadata."""
_IN_BYTES = ("--units", "b", "--nosuffix", "--reportformat", "json")


class ThinPools:
    def __init__(self, cluster: Cluster, prefix: str) -> None:
        """:param prefix: how the names of the suite's pools start."""
        self.cluster = cluster
        self.prefix = f"{prefix}-"

    def _report(self, node: str, program: str, fields: str, *names: str) -> list[dict[str, str]]:
        (report,) = json.loads(self.cluster.run(node, program, *_IN_BYTES, "-o", fields, *names))["report"]
        return list(report[program.removesuffix("s")])

    def _usable_groups(self, node: str) -> set[str]:
        """The pools of an interrupted run may take the space."""
        with suppress(ClusterError):
            groups = self._report(node, "vgs", "vg_name,vg_free")
            volumes = self._report(node, "lvs", "vg_name,lv_name")
            free = {row["vg_name"] for row in groups if int(row["vg_free"]) >= NEEDED_GIB * 2**30}
            return free | {row["vg_name"] for row in volumes if row["lv_name"].startswith(self.prefix)}
        return set()

    @cached_property
    def group(self) -> str | None:
        """A volume group that each node has on its own disks; None if none has enough free space."""
        shared = {row.get("vgname") for row in self.cluster.get("/storage") if row.get("shared")}
        return max(set.intersection(*map(self._usable_groups, self.cluster.nodes)) - shared, default=None)

    def _volumes(self, node: str) -> dict[str, str]:
        """Return the pool of each logical volume in the group; empty for a pool itself."""
        return {row["lv_name"]: row["pool_lv"] for row in self._report(node, "lvs", "lv_name,pool_lv", str(self.group))}

    def provide(self, node: str, name: str, mib: int = POOL_MIB) -> str:
        """Create a pool unless the node has it, and return its name in LVM."""
        pool = self.prefix + name
        if pool not in self._volumes(node):
            options = ("--yes", "--type", "thin-pool", "--chunksize", "64k", "-L", f"{mib}M")
            self.cluster.run(node, "lvcreate", *options, "-n", pool, str(self.group))
        return pool

    def extend(self, node: str, name: str, mib: int) -> None:
        self.cluster.run(node, "lvextend", "-L", f"+{mib}M", f"{self.group}/{self.prefix}{name}")

    def allocated_mib(self, node: str, name: str) -> float:
        """Return what all volumes take of a pool. ``lvs`` does not say it for a volume that is not active."""
        (row,) = self._report(node, "lvs", "lv_size,data_percent", f"{self.group}/{self.prefix}{name}")
        return int(row["lv_size"]) * float(row["data_percent"]) / 100 / MIB

    def volumes(self, node: str, name: str | None = None) -> list[str]:
        """Return the volumes in one of the suite's pools, or in all."""
        found = self._volumes(node) if self.group else {}
        if name is None:
            return [volume for volume, pool in found.items() if pool.startswith(self.prefix)]
        return [volume for volume, pool in found.items() if pool == self.prefix + name]

    def remove_volume(self, node: str, volume: str) -> None:
        self.cluster.run(node, "lvremove", "--yes", f"{self.group}/{volume}")

    def remove(self, start: str = "") -> None:
        """Remove the suite's pools whose names start so, with what is in them."""
        for node in self.cluster.nodes if self.group else ():
            for volume in self._volumes(node):
                if volume.startswith(self.prefix + start):
                    self.remove_volume(node, volume)
