# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An operator who works by hand between two runs. Uses only the lab, so it serves the chaos of any feature."""

from __future__ import annotations

import re
from contextlib import suppress
from dataclasses import dataclass, replace

from pve_lab.control import BadOrder, execute
from pve_lab.errors import Die
from pve_lab.guests.create import allocate
from pve_lab.guests.drives import Drive
from tests.helpers.client import Cut

ACTIONS = ("unlock", "start", "stop", "move", "restore_backup", "recreate", "add_disk", "disable_job")
_DISK = re.compile(r"(?:scsi|virtio|sata|mp)\d+|rootfs")


class Refused(Exception):
    """Proxmox VE does not let the operator do it."""


class Failed(Refused):
    """Its task has failed."""


@dataclass(frozen=True)
class Deed:
    """:ivar detail: the node to which it was moved, the key of the new disk, or the ID of the job."""

    action: str
    vmid: int
    detail: str = ""


def volumes_of(cluster, vmid):
    """Return the disks that the guest's node has of it, by their key in the configuration."""
    entry = cluster.guest(vmid)
    config = cluster.config(entry).current if entry is not None else {}
    volids = {key: value.partition(",")[0] for key, value in config.items() if _DISK.fullmatch(key)}
    found = {key: cluster.storages.find(volid, entry.node) for key, volid in volids.items()}
    return {key: volume for key, volume in found.items() if volume is not None}


def advised_options(text):
    """Return the options that a message recommends, as they would be typed."""
    options = {}
    if risks := sorted(set(re.findall(r"\baccept=([a-z-]+)", text))):
        options["accept"] = risks
    for name in ("accept_old_copy", "discard"):
        if guests := sorted(set(re.findall(rf"\b{name}=(\d+)", text))):
            options[name] = ",".join(guests)
    if "set lower_expected_votes=true" in text:
        options["lower_expected_votes"] = True
    return options


class Operator:
    """Each action takes the ID of a guest, and raises :class:`Refused` or returns the detail of its :class:`Deed`.

    :ivar deeds: all that succeeded. :param storage: for new disks.
    """

    def __init__(self, lab, dice, storage):
        self.lab, self.cluster, self.dice, self.storage = lab, lab.cluster, dice, storage
        self.deeds = []

    def act(self, action=None, vmid=None):
        """Do something, by default at random. Return the deed, or None if it was refused."""
        action = action or self.dice.choice(ACTIONS)
        vmid = vmid or self.dice.choice(sorted(self.cluster.fs.vmlist) or [None])
        entry = self.cluster.guest(vmid)
        if entry is None or not self._is_usable(self.cluster.nodes[entry.node]):
            return None
        with suppress(Refused, Die):
            self.deeds.append(Deed(action, vmid, getattr(self, action)(vmid) or ""))
            return self.deeds[-1]
        return None

    def wrong_node(self, right):
        return self.dice.choice([name for name in self.cluster.nodes if name != right])

    def type_on(self, node, line):
        """Run a printed line as root. Return whether all of it worked."""
        return all(self._type(self.cluster.nodes[node], command.split()) for command in line.split(" && "))

    # ------------------------------------------------ actions

    def unlock(self, vmid):
        entry = self.cluster.guest(vmid)
        if "lock" not in self.cluster.config(entry).current:
            raise Refused
        self.type_on(entry.node, f"{'qm' if entry.type == 'qemu' else 'pct'} unlock {vmid}")

    def start(self, vmid):
        self._request("POST", vmid, "/status/start")

    def stop(self, vmid):
        self._request("POST", vmid, "/status/stop")

    def move(self, vmid):
        entry = self.cluster.guest(vmid)
        targets = [name for name, node in self.cluster.nodes.items() if name != entry.node and self._is_usable(node)]
        how = {"online": 1, "with-local-disks": 1} if entry.type == "qemu" else {"restart": 1}
        for target in self.dice.sample(targets, len(targets)):
            with suppress(Refused):
                # Even a move that fails may have written to the target.
                with suppress(Failed):
                    self._request("POST", vmid, "/migrate", how | {"target": target})
                return target
        raise Refused

    def restore_backup(self, vmid):
        """The guest keeps its configuration and its UUID. Its disks are new, have old data, and it is off."""
        self._switch_off(vmid)
        entry, volumes = self.cluster.guest(vmid), list(volumes_of(self.cluster, vmid).values())
        for _node, _key, place in self.cluster.storages.backings():
            for volume in volumes:
                if place.volumes.get(volume.name) is volume:
                    place.volumes[volume.name] = replace(
                        volume, snapshots=[], notes=None, created=self.cluster.engine.now
                    )
        return entry.node

    def recreate(self, vmid):
        """Another guest gets the same ID."""
        node = self.cluster.guest(vmid).node
        self._switch_off(vmid)
        self._request("DELETE", vmid, "", {"purge": 1})
        with suppress(Refused):
            self._create(node, vmid)

    def add_disk(self, vmid):
        entry = self.cluster.guest(vmid)
        bus, more = ("scsi", "") if entry.type == "qemu" else ("mp", ",mp=/new")
        key = next(f"{bus}{n}" for n in range(30) if f"{bus}{n}" not in self.cluster.config(entry).current)
        if "lock" in self.cluster.config(entry).current:
            raise Refused
        value = allocate(self.cluster, self.cluster.nodes[entry.node], entry, Drive(key, f"{self.storage}:1", {}))
        self._request("PUT", vmid, "/config", {key: value + more})
        return key

    def disable_job(self, vmid):
        node = self.cluster.guest(vmid).node
        jobs = [row for row in self._call("GET", node, "/cluster/replication") if row["guest"] == vmid]
        enabled = [row["id"] for row in jobs if not row.get("disable")]
        if not enabled:
            raise Refused
        job = self.dice.choice(enabled)
        self._call("PUT", node, f"/cluster/replication/{job}", {"disable": 1})
        return job

    # ------------------------------------------------ the way to the lab

    def _is_usable(self, node):
        return node.up and node.member and node.proxy_up and self.cluster.quorate(node)

    def _switch_off(self, vmid):
        entry = self.cluster.guest(vmid)
        if "lock" in self.cluster.config(entry).current:
            raise Refused
        if self.cluster.is_running(entry):
            self.stop(vmid)
            self.deeds.append(Deed("stop", vmid))

    def _create(self, node, vmid):
        self._call("POST", node, f"/nodes/{node}/qemu", {"vmid": vmid, "memory": 512, "scsi0": f"{self.storage}:2"})

    def _type(self, node, words):
        """The lab has no programs for these two."""
        try:
            if words[:2] == ["pvesr", "disable"]:
                self._call("PUT", node.name, f"/cluster/replication/{words[2]}", {"disable": 1})
                self.deeds.append(Deed("disable_job", int(words[2].partition("-")[0]), words[2]))
            elif words[0] == "qmrestore":
                self._create(node.name, int(words[2]))
                self.deeds.append(Deed("restore_backup", int(words[2]), node.name))
            else:
                return execute(self.cluster, node, words)["exit"] == 0
        except (Refused, BadOrder):
            return False
        return True

    def _request(self, method, vmid, path, params=None):
        entry = self.cluster.guest(vmid)
        self._call(method, entry.node, f"/nodes/{entry.node}/{entry.type}/{vmid}{path}", params)

    def _call(self, method, node, path, params=None):
        """Send a request, and wait for its task."""
        try:
            answer = self.lab.request(method, path, params or {}, node=node)
        except Cut:
            raise Refused from None
        if answer.status != 200:
            raise Refused
        if str(answer.data).startswith("UPID:") and not self.lab.wait_task(answer.data).startswith(("OK", "WARN")):
            raise Failed
        return answer.data
