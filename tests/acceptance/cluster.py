# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The suite's own access to a cluster: its API, a shell on its hosts, and their power. It uses nothing of plugins/."""

from __future__ import annotations

import json
import os
import shlex
import subprocess
import tempfile
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Any, TypeVar

import requests
from requests.adapters import HTTPAdapter

from tests.acceptance import linux
from tests.helpers.harness import trusting

PATIENCE_S = 600
"""How long anything may take that the suite waits for."""
POLL_S = 0.5
Value = TypeVar("Value")
# One connection serves many commands, and ends soon after its node has lost power.
_SSH_OPTIONS = (
    "BatchMode=yes",
    "ConnectTimeout=10",
    "ControlMaster=auto",
    "ControlPersist=60",
    "ServerAliveInterval=5",
)
# Proxmox VE activates a logical volume only while it needs it, and the suite must not hide it if that goes wrong.
_WHILE_ACTIVE = """
set -e
device=${1%/mark} file=$(mktemp)
trap 'rm "$file"; [ -z "$activated" ] || lvchange -an "$device"' EXIT
[ -b "$device" ] || { lvchange -ay -K "$device"; activated=yes; }
"""
_READ_VOLUME = f"""{_WHILE_ACTIVE}
if [ "$device" = "$1" ]; then dd "if=$1" bs=4K count=1 iflag=direct; else debugfs -R 'cat mark' "$device"; fi
"""
_WRITE_VOLUME = f"""{_WHILE_ACTIVE}
cat > "$file"
chmod 644 "$file"
if [ "$device" = "$1" ]; then dd "if=$file" "of=$1" conv=fsync; exit; fi
printf 'rm mark\\nwrite %s mark\\n' "$file" | debugfs -w -f - "$device"
"""


class ClusterError(Exception):
    """A request, a task or a command of the suite has failed."""


class _TrustingAdapter(HTTPAdapter):
    def __init__(self, ca_path: str) -> None:
        self.ca_path = ca_path
        super().__init__()

    def init_poolmanager(self, *arguments: Any, **options: Any) -> None:
        super().init_poolmanager(*arguments, **options, ssl_context=trusting(self.ca_path))


def read_inventory(path: Path) -> tuple[dict[str, list[str]], dict[str, dict[str, Any]]]:
    """Return the hosts of each group, and the variables of each host."""
    listing = subprocess.run(["ansible-inventory", "-i", path, "--list"], stdout=subprocess.PIPE, check=True)
    groups = json.loads(listing.stdout)
    variables = groups.pop("_meta")["hostvars"]

    def members(group: str) -> list[str]:
        entry = groups.get(group, {})
        return entry.get("hosts", []) + [host for child in entry.get("children", []) for host in members(child)]

    return {group: members(group) for group in groups}, variables


class Cluster:
    """A genuine cluster.

    :param connection: the ``PROXMOX_*`` variables of an administrator.
    :param hosts: inventory variables by the name of a node or of another host.
    """

    speed = 1.0
    """Seconds of the cluster that pass in a second."""

    def __init__(self, connection: Mapping[str, str], hosts: Mapping[str, Mapping[str, Any]]) -> None:
        self.connection = dict(connection)
        self.hosts = hosts
        self._sockets = tempfile.TemporaryDirectory(dir="/tmp")
        self._session = requests.Session()
        self._session.trust_env = False
        if ca_path := connection.get("PROXMOX_CA_PATH"):
            self._session.mount("https://", _TrustingAdapter(ca_path))
        addresses = connection.get("PVE_MOBILITY_HOSTS") or connection["PROXMOX_HOST"]
        port = connection.get("PROXMOX_PORT", "8006")
        self._addresses = [item if ":" in item else f"{item}:{port}" for item in addresses.split(",")]

    @cached_property
    def nodes(self) -> list[str]:
        return sorted(row["node"] for row in self.get("/nodes"))

    @cached_property
    def version(self) -> str:
        versions = {self.get(f"/nodes/{node}/version")["version"] for node in self.nodes}
        return f"Proxmox VE {', '.join(sorted(versions))}"

    def get(self, path: str, /, **params: Any) -> Any:
        return self._request("GET", path, params=params)

    def change(self, method: str, path: str, /, **params: Any) -> Any:
        """Send a write, and wait for its task if it starts one."""
        answer = self.begin(method, path, **params)
        if isinstance(answer, str) and answer.startswith("UPID:"):
            self.finish(answer)
        return answer

    def begin(self, method: str, path: str, /, **params: Any) -> Any:
        return self._request(method, path, **{"params" if method == "DELETE" else "data": params})

    def finish(self, upid: str) -> None:
        task = f"/nodes/{upid.split(':')[1]}/tasks/{upid}"
        result = self.wait(f"the end of {upid}", lambda: self.get(f"{task}/status").get("exitstatus"))
        if result != "OK" and not result.startswith("WARNINGS"):
            raise ClusterError("\n".join(line["t"] for line in self.get(f"{task}/log", limit=0)))

    def _request(self, method: str, path: str, **content: Any) -> Any:
        user, token = self.connection["PROXMOX_USER"], self.connection["PROXMOX_TOKEN_ID"]
        headers = {"Authorization": f"PVEAPIToken={user}!{token}={self.connection['PROXMOX_TOKEN_SECRET']}"}
        # The server closes idle connections, and a write cannot be repeated.
        if method != "GET":
            self._session.close()
        for address in list(self._addresses):
            try:
                url = f"https://{address}/api2/json{path}"
                answer = self._session.request(method, url, headers=headers, timeout=(5, 120), **content)
            except requests.RequestException as error:
                problem = error
                self._addresses.append(self._addresses.pop(0))
                continue
            if not answer.ok:
                raise ClusterError(f"{method} {path}: {answer.status_code} {answer.reason} {answer.text}")
            return answer.json()["data"]
        raise ClusterError(f"{method} {path}: no node answers: {problem}")

    def wait(self, what: str, condition: Callable[[], Value | None]) -> Value:
        """Return the first true value of ``condition``. While a node boots, its errors mean 'not yet'."""
        deadline, problem = time.monotonic() + PATIENCE_S / self.speed**0.5, ""
        while time.monotonic() < deadline:
            try:
                if value := condition():
                    return value
            except ClusterError as error:
                problem = f" The last error: {error}"
            time.sleep(POLL_S / self.speed**0.5)
        raise ClusterError(f"Waited in vain for {what}.{problem}")

    def run(self, host: str, *words: str, data: bytes = b"") -> bytes:
        """Run a command as root, with the SSH settings of the inventory. Return its output."""
        variables = self.hosts[host]
        user = variables.get("ansible_user", "root")
        command = ["ssh", "-l", user, f"-oControlPath={self._sockets.name}/%C", *(f"-o{item}" for item in _SSH_OPTIONS)]
        command += shlex.split(variables.get("ansible_ssh_common_args", ""))
        if "ansible_port" in variables:
            command += ["-p", str(variables["ansible_port"])]
        if "ansible_ssh_private_key_file" in variables:
            command += ["-i", os.path.expanduser(variables["ansible_ssh_private_key_file"])]
        remote = words if user == "root" else ("sudo", "-n", *words)
        command += [variables.get("ansible_host", host), shlex.join(remote)]
        done = subprocess.run(command, input=data, capture_output=True, timeout=PATIENCE_S, check=False)
        if done.returncode:
            raise ClusterError(f"{shlex.join(words)} failed on {host}: {done.stderr.decode(errors='replace')}")
        return done.stdout

    def read_logical_volume(self, node: str, path: str) -> bytes:
        """Return the first block of a device, or for ``DEVICE/mark`` that file in its ext4."""
        return self.run(node, "sh", "-c", _READ_VOLUME, "sh", path)

    def write_logical_volume(self, node: str, path: str, data: bytes) -> None:
        """Write what :meth:`read_logical_volume` reads. A container must be stopped."""
        self.run(node, "sh", "-c", _WRITE_VOLUME, "sh", path, data=data)

    def read_image(self, node: str, path: str) -> bytes:
        """Return the first block that a VM sees of a qcow2 file. Only the ``qemu-img`` of Proxmox VE prints it."""
        return self.run(node, "qemu-img", "dd", "-U", "-f", "qcow2", "-O", "raw", "bs=4096", "count=1", f"if={path}")

    def build_template(self, node: str, path: str) -> None:
        self.run(node, "sh", "-c", linux.BUILD_TEMPLATE, "sh", path)

    def has_kernel(self, node: str) -> bool:
        with suppress(ClusterError):
            self.run(node, "sh", "-c", linux.FIND_KERNEL)
            return True
        return False

    def install_linux(self, node: str, disk: str) -> None:
        self.run(node, "sh", "-c", linux.INSTALL, "sh", disk, data=linux.BOOT_SECTOR)

    def install_server(self, node: str, vmid: int, disk: str, *, shutdown_s: int, mounts: bool) -> None:
        arguments = (disk, str(shutdown_s), "yes" * mounts)
        self.run(node, "sh", "-c", linux.INSTALL_SERVER, "sh", *arguments, data=linux.BOOT_SECTOR)

    def build_iso(self, node: str, path: str) -> None:
        self.run(node, "sh", "-c", linux.BUILD_ISO, "sh", path)

    def has_shut_down_cleanly(self, node: str, vmid: int) -> bool:
        """Ask a server that has been started again, and has not been told a word since."""
        return self.wait(f"the answer of VM {vmid}", lambda: self.memory(node, vmid)) == linux.CLEAN

    def memory(self, node: str, vmid: int, new: str = "") -> str:
        """Return the word that a VM with that Linux remembers. :param new: it is told this one first."""
        socket = f"/run/qemu-server/{vmid}.serial0"
        return self.run(node, "perl", "-MIO::Socket::UNIX", "-e", linux.TALK, socket, new).decode()

    def has_power_switch(self, node: str) -> bool:
        return {"acceptance_power_off", "acceptance_power_on"} <= self.hosts[node].keys()

    def is_online(self, node: str) -> bool:
        return any(row["name"] == node and row.get("online") for row in self.get("/cluster/status"))

    def cut_power(self, node: str) -> None:
        self.power(node, "off")
        self.wait(f"{node} to be offline", lambda: not self.is_online(node))

    def restore_power(self, node: str) -> None:
        self.power(node, "on")
        self.wait(f"the API of {node}", lambda: self.get(f"/nodes/{node}/status"))
        self.wait(f"the status of {node}", lambda: {row["status"] for row in self.get("/nodes")} == {"online"})

    def power(self, node: str, state: str) -> None:
        """:param state: ``on`` or ``off``."""
        command = self.hosts[node][f"acceptance_power_{state}"].replace("{node}", node)
        subprocess.run(command, shell=True, check=True, timeout=PATIENCE_S)
