# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan the repair of a replica: which volumes are in the way of its job, and what happens to them.

After a restore or a rollback, an old replica can hold the newest data. So it is set aside under a name that Proxmox VE
ignores, and only deleted if the user names its guest.
"""

from __future__ import annotations

import shlex
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ...common.quantity import format_size, join_with_and
from ...model.cluster.resources import Guest
from ...model.records.recovery import holding_recovery_node
from ...model.replication.replica_failure import load_key_command
from ...model.state import ClusterState
from ...model.storage.storage_types import ZFS
from ...model.storage.storages import SeenVolume
from ...model.verdicts.replica import Replica, dataset_of, replicated_disks
from ...model.verdicts.unused import VolumeUse, VolumeUsers
from ...model.zfs.datasets import Dataset, NodeDatasets, PoolRoom

Command = tuple[str, ...]
HARMLESS_LOCKS = (None, "backup")


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeProof:
    """What the shell of a node has shown, beside its datasets.

    :ivar damaged_pools: what is wrong with each pool that may have lost data.
    :ivar running: the guests that have a process there, whether they belong there or not.
    :ivar mountpoints: the mount point of each dataset.
    """

    damaged_pools: Mapping[str, str] = field(default_factory=dict)
    running: Collection[int] = ()
    mountpoints: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class OldVolume:
    """A dataset that is in the way on the target.

    :ivar kept_as: the new name of the dataset; None if it is deleted.
    """

    dataset: Dataset
    kept_as: str | None

    @property
    def commands(self) -> list[Command]:
        """The ``zfs`` commands that destroy the dataset, or rename it and drop its reservation.

        Nobody writes to a kept volume, so it needs no reservation.
        """
        if self.kept_as is None:
            return [("zfs", "destroy", "-r", self.dataset.name)]
        commands: list[Command] = [("zfs", "rename", self.dataset.name, self.kept_as)]
        if self.dataset.reservation:
            commands.append(("zfs", "set", "refreservation=none", self.kept_as))
        return commands

    @property
    def freed(self) -> int:
        """The bytes that become free: all of a deleted volume, and only the unused reservation of a kept one."""
        return self.dataset.used if self.kept_as is None else self.dataset.unused_reservation


@dataclass(frozen=True, slots=True, kw_only=True)
class ReplicaRepair:
    """What is done so that a replica becomes complete. The job always runs.

    :ivar old: the volumes that get out of the way first.
    :ivar send: IDs of the volumes that are sent in full.
    :ivar bytes: the estimated bytes of the volumes in ``send``.
    :ivar refusal: why the repair cannot be done, and what to do; empty if it can.
    """

    guest: Guest
    replica: Replica
    old: tuple[OldVolume, ...] = ()
    send: tuple[str, ...] = ()
    bytes: int = 0
    refusal: str = ""

    def as_dict(self) -> dict[str, Any]:
        """Return the repair as it appears in results."""
        return {
            "guest": self.guest.vmid,
            "label": self.guest.label,
            "job": self.replica.job.id,
            "target": self.replica.node,
            "set_aside": [{"dataset": old.dataset.name, "kept_as": old.kept_as} for old in self.old if old.kept_as],
            "deleted": [old.dataset.name for old in self.old if old.kept_as is None],
            "send": list(self.send),
            "bytes": self.bytes,
        }

    def describe(self) -> str:
        """Return the steps as a part of a sentence."""
        node = self.replica.node
        steps = []
        for old in self.old:
            if old.kept_as is None:
                steps.append(f"delete {old.dataset.name} on {node}")
            else:
                steps.append(f"set {old.dataset.name} on {node} aside as {old.kept_as}")
        if self.send:
            steps.append(f"send {join_with_and(self.send)} to {node} ({format_size(self.bytes)})")
        return ", then ".join(steps) or f"run job {self.replica.job.id} to {node}"


@dataclass
class RepairPlanner:
    """Plans repairs by one snapshot, and remembers the space that earlier ones take.

    :ivar state: the snapshot, with the evidence on replicas and the configurations of the guests to repair and of those
        on their targets.
    :ivar proofs: what the shell of each node has shown, for the nodes that have answered.
    :ivar discard: guests whose old volumes are deleted.
    :ivar now: Unix time, for the names of kept datasets.
    :ivar just_failed: whether the jobs have run a moment ago, so that their errors are current.
    """

    state: ClusterState
    proofs: Mapping[str, NodeProof]
    discard: Collection[int]
    now: int
    just_failed: bool = False
    _rooms: dict[str, PoolRoom] = field(default_factory=dict)

    def __post_init__(self) -> None:
        listings = {
            (node, storage.id): {
                item.name.rpartition("/")[2] for item in datasets.values() if item.parent == storage.where
            }
            for node, datasets in self._datasets.items()
            for storage in self.state.storages
            if storage.type == ZFS
        }
        mountpoints = {
            (node, name): path for node, proof in self.proofs.items() for name, path in proof.mountpoints.items()
        }
        # Without the jobs, a replica is judged like any other volume: it is unused if its original exists.
        self._users = VolumeUsers(replace(self.state, replication_jobs=()), listings, mountpoints)

    @property
    def _datasets(self) -> Mapping[str, NodeDatasets]:
        return self.state.replica_evidence.datasets

    def plan(self, guest: Guest, replica: Replica) -> ReplicaRepair:
        """Return the repair of a replica that is broken or incomplete."""
        send = tuple(dict.fromkeys([*(disk.volid for disk in replica.missing), *replica.blocking, *replica.newer]))
        sizes = (self._volume_bytes(guest, volid) for volid in send)
        if replica.node not in self._datasets and not self.just_failed:
            # Only an earlier error names the old volumes, and the operator may have removed them since.
            replica = replace(replica, blocking=())
        repair = ReplicaRepair(guest=guest, replica=replica, send=send, bytes=sum(sizes))
        for objection in self._objections(guest, replica):
            return replace(repair, refusal=objection)
        if not replica.old_volumes:
            return repair
        old = tuple(self._old_volume(guest, replica, volid) for volid in replica.old_volumes)
        repair = replace(repair, old=old)
        return replace(repair, refusal=self._reserve_space(repair))

    def _volume_bytes(self, guest: Guest, volid: str) -> int:
        """Return the bytes of a volume and its snapshots, or its size if its node was not asked."""
        original = self._datasets.get(guest.node, {}).get(dataset_of(self.state, volid))
        if original is not None:
            return original.used - original.unused_reservation
        return sum(disk.size or 0 for disk in replicated_disks(self.state, guest.vmid) if disk.volid == volid)

    def _objections(self, guest: Guest, replica: Replica) -> Iterator[str]:
        """Yield each reason why a replica cannot be repaired now."""
        target = replica.node
        if holding_recovery_node(replica.job):
            yield f"the recovery of {holding_recovery_node(replica.job)} holds its job; see pve.mobility.status"
        if replica.locked_by:
            yield f"{replica.key_problem}, and then run this again"
        if guest.node in self._datasets:
            yield from self._objections_to_original(guest)
        if not replica.old_volumes:
            return
        if guest.node not in self.proofs or target not in self.proofs:
            yield self._no_ssh_refusal(guest, replica)
            return
        config = self.state.config(guest.vmid)
        if config is None or config.node != guest.node:
            yield f"its configuration on {guest.node} could not be read; run this again"
        elif config.lock not in HARMLESS_LOCKS:
            yield f"it is locked ({config.lock}), so its disks may be incomplete; run this again afterwards"
        if guest.vmid in self.proofs[target].running:
            yield f"it has a process on {target} too, which may use the volumes there; end that first"
        yield from self._objections_to_pools(guest)
        for volid in replica.old_volumes:
            verdict = self._users.judge(SeenVolume(target, volid))
            if verdict.use not in (VolumeUse.UNUSED, VolumeUse.UNKNOWN):
                yield f"{volid} on {target} has to stay, because {verdict.reason}"
            elif clones := self._datasets[target][dataset_of(self.state, volid)].linked_clones:
                vmids = join_with_and(sorted({str(clone.owner) for clone in clones}))
                yield (
                    f"{volid} on {target} has to stay, because the replicas of its linked clones ({vmids}) depend on"
                    f" it; take {target} out of their replicas, run this again, and add it back"
                )

    def _objections_to_original(self, guest: Guest) -> Iterator[str]:
        """Yield the guest's own disks that are missing or locked, as reasons against the repair.

        Its replica may then be the only copy.
        """
        for disk in replicated_disks(self.state, guest.vmid):
            original = self._datasets[guest.node].get(dataset_of(self.state, disk.volid))
            if original is None:
                yield f"its node {guest.node} lacks {disk.key} ({disk.volid}); see pve.mobility.status"
            elif original.locked_by:
                yield f"its key is not loaded; run on {guest.node}: {load_key_command([original.locked_by])}"

    def _objections_to_pools(self, guest: Guest) -> Iterator[str]:
        """Yield the damaged pools below the guest's own disks, as reasons against the repair."""
        for disk in replicated_disks(self.state, guest.vmid):
            pool = dataset_of(self.state, disk.volid).partition("/")[0]
            if damage := self.proofs[guest.node].damaged_pools.get(pool):
                where = f"pool {pool} on {guest.node}"
                yield f"{where} {damage}, so the replica may be the better copy; see zpool status -v"

    def _no_ssh_refusal(self, guest: Guest, replica: Replica) -> str:
        """Return the refusal for a repair that needs SSH to both nodes, with the manual commands."""
        if guest.template:
            return (
                f"that needs {guest.node} and {replica.node} in the inventory, with SSH as root, because replicas of"
                " linked clones may depend on its volumes"
            )
        datasets = [Dataset(dataset_of(self.state, volid)) for volid in replica.old_volumes]
        renames = [shlex.join(["zfs", "rename", item.name, item.kept_name(self.now)]) for item in datasets]
        return (
            f"that needs {guest.node} and {replica.node} in the inventory, with SSH as root. Add them, or run on"
            f" {replica.node} (`{' && '.join(renames)}`), and then run this again"
        )

    def _old_volume(self, guest: Guest, replica: Replica, volid: str) -> OldVolume:
        """Decide whether an old volume is deleted or set aside. One that has no original is never deleted."""
        dataset = self._datasets[replica.node][dataset_of(self.state, volid)]
        if volid not in replica.stale and self._may_delete(guest, SeenVolume(replica.node, volid), dataset):
            return OldVolume(dataset, None)
        return OldVolume(dataset, dataset.kept_name(self.now))

    def _may_delete(self, guest: Guest, volume: SeenVolume, dataset: Dataset) -> bool:
        """Return whether an old volume is to be discarded, has no holds or clones, and is unused."""
        if guest.vmid not in self.discard:
            return False
        if any(snapshot.pinned for snapshot in dataset.snapshots):
            return False
        return self._users.judge(volume).use is VolumeUse.UNUSED

    def _reserve_space(self, repair: ReplicaRepair) -> str:
        """Reserve space on the target for the new volumes, or return the refusal if they do not fit."""
        guest, target = repair.guest, repair.replica.node
        room = self._rooms.setdefault(target, PoolRoom(self._datasets[target]))
        originals = (self._datasets[guest.node].get(dataset_of(self.state, volid)) for volid in repair.send)
        needs = [(original.name, original.replica_size) for original in originals if original is not None]
        needs += [(old.dataset.name, -old.freed) for old in repair.old]
        lacking = room.lacking(needs)
        if not lacking:
            room.take(needs)
            return ""
        refusal = f"{target} lacks {format_size(lacking)} for a new copy; free that space"
        if guest.vmid not in self.discard:
            refusal += f", or add discard={guest.vmid} if nobody needs the data of the old volumes"
        return refusal
