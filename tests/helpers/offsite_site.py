# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A lab in the same process with a server for offsite copies."""

from __future__ import annotations

import runpy
import shlex
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Any

from ansible_collections.pve.mobility.plugins.module_utils.execution.offsite import restore
from ansible_collections.pve.mobility.plugins.module_utils.execution.offsite.jobs import from_options, run
from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs.read import read_zfs
from ansible_collections.pve.mobility.plugins.module_utils.planning.offsite.jobs import JobScope
from pve_lab.control import execute
from tests.helpers.as_user import call
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabClock
from tools.area import CHECKOUT

GATE = runpy.run_path(str(CHECKOUT / "roles/offsite_copies/files/gate.py"))
OPTIONS: dict[str, Any] = {
    "name": "offsite",
    "destination": "backup1:vault/offsite",
    "schedule": "0 2 * * *",
    "keep": 1,
    "keep_offsite": 3,
    "bwlimit": "50M",
}
DISK = {"storage": "tank", "size": "8G", "used": "2G"}


class Site:
    """Three nodes and a host for copies, with programs but without jobs."""

    allowed = ("vault/offsite",)

    def __init__(self, **more: Any) -> None:
        self.lab = Lab.from_dict(
            {
                "nodes": ["pve1", "pve2", "pve3"],
                "others": {"backup1": {"pools": {"vault": "10G"}}},
                "storages": {
                    "tank": {"type": "zfspool", "pool": "tank", "size": "1T"},
                    "fast": {"type": "zfspool", "pool": "fast", "size": "1T"},
                    "thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "size": "1T"},
                    "local": {"type": "dir", "path": "/srv"},
                },
                "guests": {
                    104: {"node": "pve1", "disk": DISK, "running": False},
                    105: {"node": "pve1", "disk": DISK, "running": False},
                    106: {"node": "pve1", "disk": {**DISK, "used": "8G"}, "running": False},
                    107: {"node": "pve1", "disk": "local:8G", "running": False},
                    108: {"node": "pve1", "disk": DISK, "ha": True, "replicate": ["pve2"]},
                },
                "ha": {"settled": True},
                **more,
            }
        )
        for node in self.lab.cluster.nodes:
            self.do(node, "apt-get install -y pve-zsync")
        self.do("backup1", "zfs create vault/offsite")

    def do(self, node: str, command: str | Sequence[str], data: str | None = None) -> tuple[int, str, str]:
        cluster = self.lab.cluster
        words = command.split() if isinstance(command, str) else list(command)
        if words[0] == "bash":
            send, receive = map(shlex.split, words[-1].split(" | "))
            sent = self.do(node, send)
            return sent if sent[0] else self.do(node, receive, sent[1])
        if words[0] == "ssh" and "root@backup1" in words:
            # The lab runs whatever arrives, so this asks the forced command that a real server has.
            assert any(GATE["is_allowed"](words[-1], dataset) for dataset in self.allowed), words[-1]
        words += [] if data is None else [data]
        done = execute(cluster, {**cluster.nodes, **cluster.others}[node], words)
        return done["exit"], done["output"], ""

    def keep(self, node: str, *vmids: int, check: bool = False, **more: Any) -> dict[str, Any]:
        scope = JobScope(more.get("selected", ()), more.get("others", "remove"))
        return run(lambda words: self.do(node, words), from_options(OPTIONS | more), vmids, check=check, scope=scope)

    def steps(self, node: str, *vmids: int, **more: Any) -> list[tuple[int, str]]:
        result = self.keep(node, *vmids, **more)
        assert not result.get("failed"), result["msg"]
        return [(step["vmid"], step["action"]) for step in result["steps"]]

    def copies(self, vmid: int) -> list[str]:
        names = self.do("backup1", "zfs list -H -t snapshot -o name")[1].split()
        return [name for name in names if f"vm-{vmid}-" in name]

    def cron(self, vmid: int) -> None:
        """What cron does at two o'clock, whatever comes of it."""
        for line in self.do("pve1", "cat /etc/cron.d/pve-zsync")[1].splitlines():
            if f"--source {vmid} " in line and not line.startswith("#"):
                self.do("pve1", line.split()[6:])

    def audit(self) -> list[tuple[str, int, str]]:
        facts = read_zfs(partial(self.do, "backup1"), Path("/none"), [], "all")
        rows = call(self.lab, "replication_info", {"offsite": {"backup1": facts}}).result["offsite"]
        return [(row["dataset"], row["copies"], row["state"]) for row in rows]

    def add_disk(self, vmid: int, **disks: str) -> None:
        self.lab.post(f"/nodes/pve1/qemu/{vmid}/config", disks)
        self.lab.advance(30)

    def lose(self, vmid: int) -> None:
        self.lab.cluster.fs.delete(self.lab.cluster.guest(vmid).path)

    def restore(self, vmid: object, node: str = "pve3", *, check: bool = False, **more: Any) -> dict[str, Any]:
        options = {"source": OPTIONS["destination"], "storage": "tank", "name": "offsite", "time": None}
        options |= {"guest": vmid, "server_facts": None, **more}
        return restore.run(partial(self.do, node), options, check=check, clock=LabClock(self.lab))

    def volumes(self, host: str) -> dict[str, int]:
        """Sizes in MiB."""
        rows = map(str.split, self.do(host, "zfs list -H -t volume -o name,volsize")[1].splitlines())
        return {name: int(size) // 2**20 for name, size in rows}
