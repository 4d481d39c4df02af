# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The restore of one guest on this node.

The disks arrive under names that Proxmox VE ignores, so a guest that gets the ID meanwhile never owns them, and an
interrupted restore keeps those that are complete. The configuration is written last, and only if there is none.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from ...api.errors import Blocked, Conflict, Invalid, NotFound, TaskFailed
from ...common.propstring import parse_bool, parse_list
from ...common.quantity import format_size
from ...common.spelling import suggest_name
from ...model.guests.guest_config import config_path, parse_config_file
from ...model.guests.identity import Sameness, compare_identities, parse_marks
from ...model.replication.jobs import ReplicationJob, parse_replication_job
from ...model.replication.replica_failure import repair_command
from ...model.storage.storages import DISK_CONTENT, DISKS, accepted_disk_content
from ...model.zfs.zfs_space import ZfsPlace, block_size
from ...planning.offsite.layout import Datasets
from ...planning.offsite.restore import RestoredDisk, RestorePlan, SavedCopy, quota_for
from ..node.host import Output
from ..node.life import sign_of_life, still_alive_error
from .hosts import FULL, JobCopies, ZfsHost

_STAGING = "restoring-"
_TAKEN = "Another guest got the ID {} during the restore. Give that guest another ID, and run this again."


@dataclass(kw_only=True)
class Target:
    """The node and the storage that get the restored guests.

    Each fact is read once: copy it with ``replace`` to read again.

    :ivar powered_off: nodes that the user says are off.
    """

    host: ZfsHost
    node: str
    storage: str
    powered_off: tuple[str, ...] = ()
    _dead: set[str] = field(default_factory=set, init=False)

    @cached_property
    def status(self) -> list[dict[str, Any]]:
        """The rows of ``/cluster/status``."""
        return list(self.host.api("/cluster/status"))

    @cached_property
    def guests(self) -> dict[int, dict[str, Any]]:
        """The guests of the cluster by VMID.

        :raises Blocked: the node has no quorum, so it cannot know which guests exist.
        """
        if not any(parse_bool(row.get("quorate")) for row in self.host.api("/cluster/ha/status/current")):
            raise Blocked(f"{self.node} has no quorum, so it cannot create guests. Bring more nodes online.")
        return self.host.guests()

    def is_offline(self, node: str) -> bool:
        return any(row["type"] == "node" and row["name"] == node and not row.get("online") for row in self.status)

    def require_free_id(self, vmid: int) -> str:
        """Check that no guest that may run has the ID; return its configuration file on a dead node, if any.

        :raises MobilityError: a guest that may run has the ID, or the node cannot know that.
        """
        lost = self.lost_config(vmid)
        if lost:
            self.require_dead(self.guests[vmid])
        return lost

    def lost_config(self, vmid: int) -> str:
        """Return the path of the guest's configuration on an offline node; empty if the ID is free.

        Unlike :meth:`require_free_id`, this does not prove that the node is off.

        :raises Conflict: the guest is on a node that is online.
        """
        row = self.guests.get(vmid)
        if row is None:
            return ""
        if not self.is_offline(row["node"]):
            raise Conflict(f"{vmid} exists in the cluster, on {row['node']}. Remove it first, if it is really lost.")
        return config_path(row["node"], row["type"], vmid)

    def require_same_guest(self, vmid: int, copy: SavedCopy) -> None:
        """Check that the copy is of the guest that has its ID in the cluster.

        :raises Conflict: the copy is, or may be, of another guest.
        """
        row = self.guests[vmid]
        path = config_path(row["node"], row["type"], vmid)
        now = parse_config_file(vmid, row["type"], row["node"], self.host.text(path)).after_restart.identity
        sameness = compare_identities(parse_marks(copy.marks, name=copy.name), now)
        if sameness is Sameness.ANOTHER:
            raise Conflict(f"Another guest, {now.name} on {row['node']}, has its ID. Give that one another ID.")
        if sameness is Sameness.UNSURE:
            raise Conflict(
                f"The copy of {vmid} {copy.name} may be of another guest than {now.name} on {row['node']}. If that one"
                f" is lost and is to be replaced, move {path} away first."
            )

    def require_dead(self, guest: Mapping[str, Any]) -> None:
        """Check that the guest's offline node is really off, and that HA will not start the guest.

        :raises MobilityError: the guest may still run there, or HA may start it.
        """
        vmid, node = guest["vmid"], guest["node"]
        if guest.get("hastate") not in (None, "ignored"):
            raise Conflict(f"The HA manager may still start {vmid}. Run ha-manager remove {vmid} first.")
        if node.lower() not in map(str.lower, self.powered_off):
            raise Conflict(
                f"{vmid} exists in the cluster, on {node}, which is offline but may still run it. Cut its power and set"
                f" powered_off={node}, or give the playbook tasks that do it with fence=FILE.",
                offline_node=node,
                offline_nodes=[node],
            )

        def run_commands(*commands: Sequence[str]) -> list[Output]:
            answers = (self.host.command(list(command)) for command in commands)
            return [Output(code, output + errors) for code, output, errors in answers]

        if node in self._dead:
            return
        if sign := sign_of_life(run_commands, node, self.status, self.host.api("/cluster/config/nodes")):
            raise still_alive_error(node, sign)
        self._dead.add(node)

    @cached_property
    def definition(self) -> dict[str, Any]:
        """The definition of the storage.

        :raises Invalid: the storage is no ZFS storage of this node.
        """
        storages = {row["storage"]: row for row in self.host.api("/storage") if row["type"] == "zfspool"}
        name, row = self.storage, storages.get(self.storage)
        if row is None:
            raise Invalid(f"{name} is not a ZFS storage of the cluster.{suggest_name(name, storages)}")
        enabled = not parse_bool(row.get("disable")) and self.node in parse_list(row.get("nodes") or self.node)
        if not (enabled and self.host.run("zfs", "list", "-H", "-o", "name", row["pool"], absent="does not exist")):
            raise Invalid(f"The storage {name} is not available on {self.node}. Choose another storage or node.")
        return dict(row)

    @property
    def pool(self) -> str:
        return str(self.definition["pool"])

    @cached_property
    def place(self) -> ZfsPlace:
        """The layout, thin provisioning and block size of the storage, for estimating space."""
        block = block_size(self.definition.get("blocksize"))
        return ZfsPlace(self.host.layout(self.pool), thin=parse_bool(self.definition.get("sparse")), block=block)

    @cached_property
    def datasets(self) -> Datasets:
        return self.host.datasets(self.pool)

    @cached_property
    def _jobs(self) -> list[ReplicationJob]:
        return [parse_replication_job(row) for row in self.host.api("/cluster/replication")]

    def replica_notes(self, vmid: int) -> list[str]:
        """Return a sentence for each other node that has a replica of a guest. That may have newer data."""
        notes = []
        for job in self._jobs:
            if job.guest != vmid or job.target == self.node:
                continue
            notes.append(
                f"{job.target} is a replica of this guest, and may have newer data than this copy."
                f" Job {job.id} fails until the replica is set aside, which keeps its data: {repair_command(vmid)}"
            )
        return notes

    def require_storage(self, *guest_types: str) -> None:
        """Check that the node has the storage, and that it takes the disks of these types of guests.

        :raises Invalid: the node lacks the storage, or the storage does not take such disks.
        """
        allowed = accepted_disk_content(parse_list(self.definition.get("content")) or DISKS)
        refused = {DISK_CONTENT[kind] for kind in guest_types} - allowed
        if refused:
            content = min(refused)
            raise Invalid(f"The storage {self.storage} does not allow the content {content}. Choose another storage.")


@dataclass(slots=True, kw_only=True)
class Restore:
    """The restore of one guest from one offsite copy.

    :ivar there: the datasets of the server.
    :ivar lost: the path of the guest's configuration on a dead node; empty if there is none.
    :ivar created: datasets to remove if the guest cannot be created.
    :ivar notes: sentences on what differs from the original guest.
    """

    target: Target
    server: JobCopies
    there: Datasets
    vmid: int
    copy: SavedCopy
    plan: RestorePlan
    lost: str = ""
    created: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)

    @property
    def snapshot(self) -> str:
        return self.server.snapshot(self.copy.time)

    def _has_copy(self, name: str, item: RestoredDisk) -> bool:
        """Whether a dataset of the storage has the snapshot of the copy."""
        held = self.target.datasets.get(name, {})
        return bool(item.source) and held.get(self.snapshot) == self.there[str(item.source)][self.snapshot]

    @property
    def to_copy(self) -> list[RestoredDisk]:
        """The disks that no interrupted run has completed."""
        return [item for item in self.plan.disks if item.source and not self._has_copy(_STAGING + item.name, item)]

    def is_done(self) -> bool:
        """Whether the guest's disks on this node are exactly those of the copy, as an earlier run has left them."""
        host = self.target.host
        disks = [item for item in self.plan.disks if item.source]
        for item in disks:
            if not self._has_copy(item.name, item) or list(self.target.datasets[item.name])[-1] != self.snapshot:
                return False
        config = host.text(config_path(self.target.node, self.copy.type, self.vmid))
        if not all(f"{self.target.storage}:{item.name}" in config for item in disks):
            return False
        return not any(host.number(f"{self.target.pool}/{item.name}", "written") for item in disks)

    def require_free_names(self) -> None:
        """Check that no volume on the storage has the name of one of the guest's disks.

        :raises Conflict: a volume is in the way. It is never replaced, because its data may be newer.
        """
        here, pool = self.target.datasets, self.target.pool
        old = [item.name for item in self.plan.disks if item.source and item.name in here]
        if not old:
            return
        prefix = "old-"
        while any(prefix + name in here for name in old):
            prefix += "old-"
        replica = any(snapshot.startswith("__replicate_") for name in old for snapshot in here[name])
        commands = " && ".join(f"zfs rename {pool}/{name} {pool}/{prefix}{name}" for name in old)
        raise Conflict(
            f"{self.target.node} still has {'a replica' if replica else 'old data'} of {self.vmid}, which may be newer"
            f" than the offsite copy. Choose another node or storage, or set it aside ({commands})."
        )

    def create(self, now: Target, *, reserve: bool) -> None:
        """Copy the disks, and write the configuration.

        :param now: a copy of ``target`` that has read nothing yet, and so sees the cluster as it is after the disks
            have arrived.
        :param reserve: whether to reserve the space of the disks before the guest exists.
        """
        saved = self.server.config(self.vmid, self.copy.type, self.copy.time)
        if not saved:
            raise NotFound(f"The copy of {self.copy.time} has just been removed. Run this again.")
        host, pool, here = self.target.host, self.target.pool, self.target.datasets
        disks = [item for item in self.plan.disks if item.source or item.name not in here]
        for item in disks:
            name = _STAGING + item.name
            if not self._has_copy(name, item):
                if name in here:
                    host.run("zfs", "destroy", "-r", f"{pool}/{name}")
                self._receive_disk(f"{pool}/{name}", item)
            self.created.append(f"{pool}/{name}")
            if self.copy.type == "lxc":
                self._set_container_properties(f"{pool}/{name}", item)
        try:
            self.lost = now.require_free_id(self.vmid)
        except Conflict:
            if self.lost:
                raise
            raise Conflict(_TAKEN.format(self.vmid)) from None
        for number, item in enumerate(disks):
            host.run("zfs", "rename", self.created[number], f"{pool}/{item.name}")
            self.created[number] = f"{pool}/{item.name}"
        if reserve:
            self.reserve()
        self._write_config(config_path(now.node, self.copy.type, self.vmid), self.plan.config(saved))
        self.created.clear()

    def _receive_disk(self, dataset: str, item: RestoredDisk) -> None:
        """Create a dataset from the disk's copy on the server, or an empty volume if it has none."""
        target, server = self.target, self.server.server
        if item.source is None:
            # Proxmox VE would create it too, but only after it has waited 300 s for its device.
            target.host.run("zfs", "create", "-V", "4M", dataset)
            return
        send = server.words(["zfs", "send", f"{self.server.dataset}/{item.source}@{self.snapshot}"])
        # A mounted dataset can be too busy to be renamed. Proxmox VE mounts it at the start.
        line = f"{shlex.join(send)} | {shlex.join(['zfs', 'receive', '-u', dataset])}"
        code, output, errors = target.host.command(["bash", "-o", "pipefail", "-c", line])
        if code and re.search(FULL, output + errors):
            raise TaskFailed(
                f"{target.storage} on {target.node} is too full for {item.disk.key}. Choose another storage."
            )
        if code:
            raise server.error(f"Copying {item.disk.key} from {server.address}", output + errors)

    def _set_container_properties(self, dataset: str, item: RestoredDisk) -> None:
        """Set the quota and the properties that Proxmox VE gives to the disks of containers.

        The copies have no properties.
        """
        host, size = self.target.host, item.disk.size or 0
        used = host.number(dataset, "referenced")
        quota = quota_for(size, used)
        host.run("zfs", "set", "acltype=posixacl", "xattr=sa", f"refquota={quota or 'none'}", dataset)
        if quota != size:
            self.plan = self.plan.resized(item.disk.key, quota)
            self.notes.append(
                f"{item.disk.key} has grown from {format_size(size)} to {format_size(quota)}, because its data takes"
                f" {format_size(used)} here."
            )

    def _write_config(self, path: str, text: str) -> None:
        """Create the file exclusively. /etc/pve itself refuses an ID that another node or type of guest has."""
        host = self.target.host
        if self.lost:
            host.run("mv", self.lost, f"{self.lost}.lost")
        code, output, errors = host.command(["dd", f"of={path}", "conv=excl", "obs=1M", "status=none"], data=text)
        if code and self.lost:
            undo_failed = host.command(["mv", f"{self.lost}.lost", self.lost])[0]
            if undo_failed:
                errors += f" (the old configuration is now {self.lost}.lost)"
        if code and "File exists" in output + errors:
            raise Conflict(_TAKEN.format(self.vmid))
        if code:
            raise host.error(f"Writing {path}", output + errors)

    def reserve(self) -> bool:
        """Make the volumes thick if the storage is, and return whether one has changed. A reservation may not fit."""
        host = self.target.host
        changed = False
        for item in self.plan.disks:
            dataset = f"{self.target.pool}/{item.name}"
            if self.target.place.thin or self.copy.type == "lxc" or host.number(dataset, "refreservation"):
                continue
            if host.command(["zfs", "set", "refreservation=auto", dataset])[0]:
                self.notes.append(
                    f"{item.disk.key} is thin, because its reservation does not fit on {self.target.storage}. Free"
                    f" space there, and run zfs set refreservation=auto {dataset}."
                )
            else:
                changed = True
        return changed

    def remove_created(self) -> list[str]:
        """Destroy the datasets that this restore has created, and return those that could not be removed."""
        left = []
        for name in self.created:
            code, _output, _errors = self.target.host.command(["zfs", "destroy", "-r", name])
            if code:
                left.append(name)
        return left
