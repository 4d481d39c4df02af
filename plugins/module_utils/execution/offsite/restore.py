# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``offsite_restore``: create a guest on this node from its offsite copy.

The disks arrive under names that Proxmox VE ignores, so a guest that gets the ID meanwhile never owns them, and an
interrupted restore keeps those that are complete. The configuration is written last, and only if there is none.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ...api.errors import Blocked, Conflict, Invalid, MobilityError, NotFound, TaskFailed
from ...model.meant import meant
from ...model.propstring import truth, words
from ...model.quantity import are, few, joined
from ...planning.offsite.jobs import split_destination
from ...planning.offsite.layout import Datasets
from ...planning.offsite.restore import RestoredDisk, RestorePlan, SavedCopy, plan_restore
from ..changes import file_diff
from ..node.host import Output
from ..node.life import sign_of_life, still_alive
from .hosts import FULL, Command, GuestCopies, ZfsHost, checked, config_path
from .info import from_result, guest_id

_STAGING = "restoring-"
_TAKEN = "Another guest got the ID {} during the restore. Give that guest another ID, and run this again."


def run(command: Command, options: Mapping[str, Any], *, check: bool) -> dict[str, Any]:
    """Return the module's result. :raises MobilityError: the guest was not created."""
    address, dataset = split_destination(checked("source", options["source"]))
    vmid, job = guest_id(options["guest"]), checked("name", options["name"])
    host = ZfsHost(command)
    copies = GuestCopies(server=ZfsHost(command, address), dataset=dataset, job=job, vmid=vmid)
    restore = Restore(host=host, node=host.node_name(), storage=options["storage"], copies=copies)
    restore.powered_off = words(options.get("powered_off"))
    try:
        restore.require_free_id()
        found: Iterable[SavedCopy]
        if check and options["server_facts"]:
            there, found = from_result(options["server_facts"])
        else:
            there = copies.server.datasets(dataset)
            found = copies.newest_first(there)
        copy, skipped = _choose(copies, found, options["time"])
        plan = plan_restore(copy, vmid, restore.storage)
        pool = restore.find_pool(copy.type)
        restore.require_free_names(pool, plan)
        if not check:
            restore.create(pool, copy, plan, there)
    except MobilityError as error:
        left = restore.remove_created()
        if left:
            error.message += f" Remove {joined(left)} with zfs destroy -r."
        error.details["changed"] = bool(left)
        raise
    lines = "".join(f"{key}: {value}\n" for key, value in plan.volumes.items())
    return {
        "changed": True,
        "vmid": vmid,
        "type": copy.type,
        "node": restore.node,
        "time": copy.time,
        "disks": [{"disk": item.disk.key, "volume": f"{restore.storage}:{item.name}"} for item in plan.disks],
        "missing": list(plan.missing),
        "ejected": list(plan.ejected),
        "incomplete": [{"time": item.time, "problem": item.problem} for item in skipped],
        "summary": _summary(restore, copy, plan, skipped, check=check),
        "diff": file_diff(config_path(restore.node, copy.type, vmid), "", lines),
    }


def _choose(copies: GuestCopies, found: Iterable[SavedCopy], time: str | None) -> tuple[SavedCopy, list[SavedCopy]]:
    """Return the wanted copy, or the newest complete one and the incomplete ones that are newer."""
    wanted = re.sub(r"(?<=\d)[ T](?=\d)", "_", (time or "").strip())
    others: list[SavedCopy] = []
    for copy in found:
        if not copy.problem and wanted in ("", copy.time):
            return copy, [] if wanted else others
        others.append(copy)
    host, what = copies.server.address, f"of {copies.vmid} in {copies.dataset}"
    if not others:
        raise NotFound(f"{host} has no copy {what} by the job {copies.job}. Check the ID, the dataset and the job.")
    complete = [copy.time for copy in others if not copy.problem]
    if not complete:
        raise NotFound(f"{host} has no complete copy {what}. The newest is of {others[0].time}: {others[0].problem}.")
    problem = next((copy.problem for copy in others if copy.time == wanted), None)
    why = f"The copy of {wanted} is incomplete: {problem}" if problem else f"There is no copy of {wanted}"
    raise NotFound(f"{why}. Choose one of {few(complete, 30)}.")


@dataclass(slots=True, kw_only=True)
class Restore:
    """The steps on the node. :ivar created: datasets to remove if the guest cannot be created.

    :ivar powered_off: nodes that the user says are off. :ivar lost: the configuration of the guest on one of them.
    """

    host: ZfsHost
    node: str
    storage: str
    copies: GuestCopies
    created: list[str] = field(default_factory=list)
    powered_off: tuple[str, ...] = ()
    lost: str = ""

    def require_free_id(self) -> None:
        """:raises MobilityError: a guest has the ID, or the node cannot know that."""
        vmid = self.copies.vmid
        status, self.lost = self.host.api("/cluster/status"), ""
        offline = {row["name"] for row in status if row["type"] == "node" and not row.get("online")}
        if any(row["type"] == "cluster" and not truth(row.get("quorate")) for row in status):
            raise Blocked(f"{self.node} has no quorum, so it cannot create guests. Bring more nodes online.")
        for row in self.host.api("/cluster/resources", "--type", "vm"):
            if int(row["vmid"]) == vmid and row["node"] in offline:
                self._require_dead(row, status)
                self.lost = config_path(row["node"], row["type"], vmid)
            elif int(row["vmid"]) == vmid:
                raise Conflict(
                    f"{vmid} exists in the cluster, on {row['node']}. Remove it first, if it is really lost."
                )

    def _require_dead(self, guest: Mapping[str, Any], status: list[dict[str, Any]]) -> None:
        """:raises MobilityError: the guest may still run on its offline node, or HA may start it."""
        vmid, node = guest["vmid"], guest["node"]
        if guest.get("hastate") not in (None, "ignored"):
            raise Conflict(f"The HA manager may still start {vmid}. Run ha-manager remove {vmid} first.")
        if node.lower() not in map(str.lower, self.powered_off):
            raise Conflict(
                f"{vmid} exists in the cluster, on {node}, which is offline but may still run it. Cut its power and set"
                f" powered_off={node}, or give the playbook tasks that do it with fence=FILE.",
                offline_node=node,
            )

        def ask(*commands: Sequence[str]) -> list[Output]:
            answers = (self.host.command(list(command)) for command in commands)
            return [Output(code, output + errors) for code, output, errors in answers]

        if sign := sign_of_life(ask, node, status, self.host.api("/cluster/config/nodes")):
            raise still_alive(node, sign)

    def find_pool(self, guest_type: str) -> str:
        """Return the dataset of the storage. :raises Invalid: the guest could not start from it."""
        storages = {row["storage"]: row for row in self.host.api("/storage") if row["type"] == "zfspool"}
        name, row = self.storage, storages.get(self.storage)
        if row is None:
            raise Invalid(f"{name} is not a ZFS storage of the cluster.{meant(name, storages)}")
        enabled = not truth(row.get("disable")) and self.node in words(row.get("nodes") or self.node)
        if not (enabled and self.host.run("zfs", "list", "-H", "-o", "name", row["pool"], absent="does not exist")):
            raise Invalid(f"The storage {name} is not available on {self.node}. Choose another storage or node.")
        content = "images" if guest_type == "qemu" else "rootdir"
        if content not in words(row.get("content") or content):
            raise Invalid(f"The storage {name} does not allow the content {content}. Choose another storage.")
        return str(row["pool"])

    def require_free_names(self, pool: str, plan: RestorePlan) -> None:
        """:raises Conflict: a volume is in the way. It is never replaced, because its data may be newer."""
        here = self.host.datasets(pool)
        old = [item.name for item in plan.disks if item.source and item.name in here]
        if not old:
            return
        prefix = "old-"
        while any(prefix + name in here for name in old):
            prefix += "old-"
        replica = any(snapshot.startswith("__replicate_") for name in old for snapshot in here[name])
        commands = " && ".join(f"zfs rename {pool}/{name} {pool}/{prefix}{name}" for name in old)
        raise Conflict(
            f"{self.node} still has {'a replica' if replica else 'old data'} of {self.copies.vmid}, which may be newer"
            f" than the offsite copy. Choose another node or storage, or set it aside ({commands})."
        )

    def create(self, pool: str, copy: SavedCopy, plan: RestorePlan, there: Datasets) -> None:
        """Copy the disks, and write the configuration. :param there: datasets of the server."""
        saved = self.copies.config(copy.type, copy.time)
        if not saved:
            raise NotFound(f"The copy of {copy.time} has just been removed. Run this again.")
        here, snapshot = self.host.datasets(pool), self.copies.snapshot(copy.time)
        disks = [item for item in plan.disks if item.source or item.name not in here]
        for item in disks:
            staged, held = f"{pool}/{_STAGING}{item.name}", here.get(_STAGING + item.name)
            if not (held and item.source and held.get(snapshot) == there[item.source][snapshot]):
                if held is not None:
                    self.host.run("zfs", "destroy", "-r", staged)
                self._fill(staged, item, snapshot)
            self.created.append(staged)
            if copy.type == "lxc":
                # The copies have no properties. These are what Proxmox VE gives to the disks of containers.
                quota = f"{item.disk.size // 1024}K" if item.disk.size else "none"
                self.host.run("zfs", "set", "acltype=posixacl", "xattr=sa", f"refquota={quota}", staged)
        lost = self.lost
        try:
            self.require_free_id()
        except Conflict:
            if lost:
                raise
            raise Conflict(_TAKEN.format(self.copies.vmid)) from None
        for number, item in enumerate(disks):
            self.host.run("zfs", "rename", self.created[number], f"{pool}/{item.name}")
            self.created[number] = f"{pool}/{item.name}"
        self._write_config(config_path(self.node, copy.type, self.copies.vmid), plan.config(saved))

    def _fill(self, dataset: str, item: RestoredDisk, snapshot: str) -> None:
        if item.source is None:
            # Proxmox VE would create it too, but only after it has waited 300 s for its device.
            self.host.run("zfs", "create", "-V", "4M", dataset)
            return
        server = self.copies.server
        send = server.words(["zfs", "send", f"{self.copies.dataset}/{item.source}@{snapshot}"])
        # A mounted dataset can be too busy to be renamed. Proxmox VE mounts it at the start.
        line = f"{shlex.join(send)} | {shlex.join(['zfs', 'receive', '-u', dataset])}"
        code, output, errors = self.host.command(["bash", "-o", "pipefail", "-c", line])
        if code and re.search(FULL, output + errors):
            raise TaskFailed(f"{self.storage} on {self.node} is too full for {item.disk.key}. Choose another storage.")
        if code:
            raise server.error(f"Copying {item.disk.key} from {server.address}", output + errors)

    def _write_config(self, path: str, text: str) -> None:
        """Create the file exclusively. /etc/pve itself refuses an ID that another node or type of guest has."""
        if self.lost:
            self.host.run("mv", self.lost, f"{self.lost}.lost")
        code, output, errors = self.host.command(["dd", f"of={path}", "conv=excl", "obs=1M", "status=none"], data=text)
        if code and self.lost and self.host.command(["mv", f"{self.lost}.lost", self.lost])[0]:
            errors += f" (the old configuration is now {self.lost}.lost)"
        if code and "File exists" in output + errors:
            raise Conflict(_TAKEN.format(self.copies.vmid))
        if code:
            raise self.host.error(f"Writing {path}", output + errors)

    def remove_created(self) -> list[str]:
        """Return the datasets that could not be removed."""
        return [name for name in self.created if self.host.command(["zfs", "destroy", "-r", name])[0]]


def _summary(restore: Restore, copy: SavedCopy, plan: RestorePlan, skipped: list[SavedCopy], *, check: bool) -> str:
    vmid, verb = restore.copies.vmid, "would be" if check else "is"
    parts = [f"{vmid} {verb} on {restore.node} with its data of {copy.time.replace('_', ' ')}."]
    if skipped:
        newer = few([f"{item.time.replace('_', ' ')} ({item.problem})" for item in skipped], 3)
        parts.append(f"That is the newest complete copy. Newer, but incomplete: {newer}.")
    if plan.missing:
        them = are(plan.missing, "it if it is", "them if they are")
        parts.append(f"The copy does not include {joined(plan.missing)}: detach {them} lost too.")
    if plan.ejected:
        parts.append(f"The medium in {joined(plan.ejected)} {verb} ejected.")
    if restore.lost:
        parts.append(f"Its old configuration {verb} kept as {restore.lost}.lost, and its old disks stay on that node.")
    if not check:
        program = "qm" if copy.type == "qemu" else "pct"
        parts.append(f"Start it when no other copy of it is running: {program} start {vmid}")
    return " ".join(parts)
