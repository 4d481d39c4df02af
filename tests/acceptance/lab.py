# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lab as a test cluster. Only the shell, the power and the systems of guests differ from a genuine one."""

from __future__ import annotations

from typing import Any

from pve_lab.handout import environment
from tests.acceptance import linux
from tests.acceptance.cluster import Cluster, ClusterError
from tests.helpers.harness import Lab

_STORAGES = {
    "local": {"type": "dir", "path": "/var/lib/vz", "content": "iso,vztmpl,backup"},
    "local-lvm": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "content": "images,rootdir"},
    "shared": {"type": "dir", "path": "/mnt/shared", "content": "images", "shared": True},
}
_ZFS = {"tank": {"type": "zfspool", "pool": "tank/vm", "sparse": True}}


def cluster_file(*, zfs: bool) -> dict[str, Any]:
    storages = _STORAGES | (_ZFS if zfs else {})
    return {
        "node_defaults": {"updates": {"pve-manager": "9.2.12"}},
        "nodes": ["pve1", "pve2", "pve3"],
        "storages": storages,
        "others": {"backup": {"address": "192.0.2.9", "pools": {"tank": "1T"}}},
        "remote": {"name": "far", "nodes": ["far1"], "storages": storages},
    }


class LabCluster(Cluster):
    def __init__(self, lab: Lab) -> None:
        super().__init__(environment(lab.info, lab.speed), {node: {} for node in lab.info["nodes"]})
        self.lab = lab
        self.speed = lab.speed

    @property
    def version(self) -> str:
        return f"the lab as {super().version}"

    def run(self, host: str, *words: str, data: bytes = b"") -> bytes:
        # The lab takes the input of a program as its last argument.
        argv = [*words, data.decode("latin-1")] if data else list(words)
        done = self.lab.control("POST", "/shell", {"node": host, "argv": argv})
        if done["exit"]:
            raise ClusterError(f"{' '.join(words)} failed on {host}: {done['output']}")
        return str(done["output"]).encode("latin-1")

    def read_logical_volume(self, node: str, path: str) -> bytes:
        return self.run(node, "dd", f"if={path.removesuffix('/mark')}")

    def write_logical_volume(self, node: str, path: str, data: bytes) -> None:
        self.run(node, "dd", f"of={path.removesuffix('/mark')}", data=data)

    def read_image(self, node: str, path: str) -> bytes:
        return self.run(node, "dd", f"if={path}")

    def build_template(self, node: str, path: str) -> None:
        self.run(node, "dd", f"of={path}", data=b"template")

    def has_kernel(self, node: str) -> bool:
        return True

    def install_linux(self, node: str, disk: str) -> None:
        """Each VM of the lab can remember a word."""

    def install_server(self, node: str, vmid: int, disk: str, *, shutdown_s: int, mounts: bool) -> None:
        self.lab.control("POST", "/guest", {"vmid": vmid, "shutdown": shutdown_s, "mounted": "ide2" * mounts})

    def build_iso(self, node: str, path: str) -> None:
        self.run(node, "dd", f"of={path}", data=b"disc")

    def has_shut_down_cleanly(self, node: str, vmid: int) -> bool:
        """A VM of the lab writes no mark, so the task that has ended it last has to tell."""
        rows = [row for name in self.nodes for row in self.get(f"/nodes/{name}/tasks", vmid=vmid, source="all")]
        ends = [row for row in rows if row["type"] in ("qmshutdown", "qmstop")]
        last = max(ends, key=lambda row: row["starttime"], default=None)
        if last is None or last["type"] == "qmstop":
            return False
        return not any("SIGTERM" in line["t"] for line in self.get(f"/nodes/{last['node']}/tasks/{last['upid']}/log"))

    def memory(self, node: str, vmid: int, new: str = "") -> str:
        answer = self.lab.control("POST", "/memory", {"node": node, "vmid": vmid, "value": new})
        return answer["value"] or linux.EMPTY

    def has_power_switch(self, node: str) -> bool:
        return True

    def power(self, node: str, state: str) -> None:
        self.lab.control("POST", "/node", {"node": node, "action": f"power-{state}"})
