# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether anything uses a volume. Whatever calls a volume a leftover, or advises deleting it, asks here.

``pvesm free`` does not check whether a guest uses the volume, and people paste what we print.
"""

from __future__ import annotations

import enum
import re
import shlex
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property, partial

from ...common.grouped import group_by_key
from ...common.quantity import join_with_and, singular_or_plural
from ..guests.guest_config import GuestConfig
from ..state import ClusterState
from ..storage.disk import Disk, DiskKind, is_foreign, owner_of, volume_name
from ..storage.storage_types import ZFS
from ..storage.storages import SeenVolume, Storage, may_be_same_volume, storage_aliases

Listings = Mapping[tuple[str, str], Collection[str]]
"""The names of the volumes that were listed, by node and storage ID."""

_ANONYMOUS_DEVICE = re.compile(r"/dev/(?:zd|dm-)\d")
_DISK_NAME = re.compile(r"(?:vm|base|subvol|basevol)-\d+-disk-\d+")
_SIZE_TOLERANCE = 0.01
"""Share of a storage's size by which two nodes may disagree about it, because they are not asked at the same time."""


class VolumeUse(enum.Enum):
    """What is known about the use of a volume. Only an unused one may be deleted."""

    UNUSED = "unused"
    IN_USE = "in-use"
    REPLICA = "replica"
    ONLY_COPY = "only-copy"
    """A guest lacks a disk on its node, or may lack it, and the volume may have that data."""
    MAYBE_SAME = "maybe-same"
    """The volume may be one that a guest uses on another node, or under a path."""
    UNKNOWN = "unknown"
    """A guest that may use the volume could not be read, or is being changed."""
    ABSENT = "absent"
    HIDDEN = "hidden"
    """No guest that the user may see needs a volume which its guest gives up, but there may be others."""


Objections = Iterator[tuple[VolumeUse, str]]
_HIDDEN_GUESTS = "not all guests can be seen (VM.Audit on /vms)"


@dataclass(frozen=True, slots=True)
class VolumeVerdict:
    """The use of a volume, and the reason as a part of a sentence."""

    volume: SeenVolume
    use: VolumeUse
    reason: str = ""

    @property
    def needed(self) -> bool:
        """Whether something is known to name the volume. Otherwise it is unused, or that could not be proven."""
        return self.use not in (VolumeUse.UNUSED, VolumeUse.UNKNOWN, VolumeUse.HIDDEN, VolumeUse.ABSENT)

    @property
    def delete_command(self) -> str:
        """The command that deletes the volume on its node. It is empty unless the volume is proven to be unused."""
        if self.use is not VolumeUse.UNUSED:
            return ""
        return f"pvesm free {shlex.quote(self.volume.volid)}"


@dataclass(frozen=True)
class VolumeUsers:
    """Decides whether volumes are in use, from a snapshot with guests, jobs and storages.

    :ivar listings: the names of the volumes that the nodes have, by node and storage ID. Without them, the snapshot is
        believed about the disks that guests lack.
    :ivar mountpoints: the mount points of ZFS datasets, by node and name, where a shell has shown them.
    :ivar awaits_migration: whether the caller itself waits until the VM that owns a volume does not migrate.
    """

    state: ClusterState
    listings: Listings | None = None
    mountpoints: Mapping[tuple[str, str], str] = field(default_factory=dict)
    awaits_migration: bool = False

    def judge(self, volume: SeenVolume) -> VolumeVerdict:
        """Return the first objection to deleting a volume, or that it is unused."""
        return self._verdict(volume, self._objections)

    def judge_source(self, volume: SeenVolume, vmid: int) -> VolumeVerdict:
        """Return whether anything else needs a volume that a guest gives up, as it moves or is destroyed.

        Linked clones do not count, because Proxmox VE itself keeps their base.
        """

        def stays(config: GuestConfig, disk: Disk) -> bool:
            return config.vmid != vmid and disk.base != volume_name(volume.volid)

        return self._verdict(volume, partial(self._objections_of_others, stays=stays))

    def judge_entry(self, config: GuestConfig, entry: Disk) -> VolumeVerdict:
        """Return whether anything needs the volume of an unused disk. Removing that entry destroys the volume."""
        volume = SeenVolume(config.node, entry.volid)
        if is_foreign(entry.volid, config.vmid):
            return VolumeVerdict(volume, VolumeUse.IN_USE, f"it belongs to VMID {owner_of(entry.volid)}")
        if config.snapshot is not None and config.snapshot_disks is None:
            return VolumeVerdict(volume, VolumeUse.UNKNOWN, "it is unknown whether a snapshot uses it")
        same = partial(may_be_same_volume, self.state.storages, entry.volid)
        names = sorted(
            {name for item in config.snapshot_disks or () if same(item.disk.volid) for name in item.snapshots}
        )
        if names:
            subject, verb = singular_or_plural(names, "snapshot", "snapshots"), singular_or_plural(names, "uses", "use")
            return VolumeVerdict(volume, VolumeUse.IN_USE, f"the {subject} {join_with_and(names)} still {verb} it")
        for disk in config.all_disks:
            if disk != entry and same(disk.volid):
                return VolumeVerdict(volume, VolumeUse.IN_USE, f"{disk.key} is the same volume")
        if why := self._why_owner_lacks_a_disk(volume):
            return VolumeVerdict(volume, VolumeUse.ONLY_COPY, why)

        def stays(other: GuestConfig, _disk: Disk) -> bool:
            return other.vmid != config.vmid

        return self._verdict(volume, partial(self._objections_of_others, stays=stays))

    def judge_vmid(self, vmid: int, node: str, storages: Iterable[Storage]) -> list[VolumeVerdict]:
        """Return the verdicts on those volumes of a VMID, on these storages of a node, that something else uses."""
        ids = [storage.id for storage in storages if storage.on(node)]
        volids = {disk.volid for users in self._users.values() for _config, disk in users if disk.storage in ids}
        by_path = {found[0] for _who, path in self._paths for found in _DISK_NAME.finditer(path.replace("--", "-"))}
        volids |= {f"{storage}:{name}" for storage in ids for name in by_path}
        own = sorted(volid for volid in volids if owner_of(volid) == vmid)
        verdicts = (self.judge_source(SeenVolume(node, volid), vmid) for volid in own)
        return [verdict for verdict in verdicts if verdict.use is VolumeUse.IN_USE]

    def _verdict(self, volume: SeenVolume, objections: Callable[[SeenVolume, Storage], Objections]) -> VolumeVerdict:
        storage = self.state.storage(volume.volid.partition(":")[0])
        if storage is None:
            return VolumeVerdict(volume, VolumeUse.UNKNOWN, "the definition of its storage could not be read")
        for use, reason in objections(volume, storage):
            return VolumeVerdict(volume, use, reason)
        return VolumeVerdict(volume, VolumeUse.UNUSED)

    def _objections(self, volume: SeenVolume, storage: Storage) -> Objections:
        """Yield each reason against deleting a volume, with the kind of use."""
        node, name = volume.node, volume_name(volume.volid)
        if self._is_listed(node, storage, name) is False:
            yield VolumeUse.ABSENT, f"{node} does not have it"
        yield from self._objections_of_users(volume, storage, self._users_of(volume, storage))
        yield from self._objections_of_mounts(node, storage, name)
        if why := self._why_owner_lacks_a_disk(volume):
            yield VolumeUse.ONLY_COPY, why
        yield from self._objections_of_unread_guests(volume, storage)

    def _objections_of_others(
        self, volume: SeenVolume, storage: Storage, stays: Callable[[GuestConfig, Disk], bool]
    ) -> Objections:
        """Yield each reason against deleting a volume whose guest is known, and gives it up.

        :param stays: whether a disk that names the volume will still do so.
        """
        users = [user for user in self._users_of(volume, storage) if stays(*user)]
        yield from self._objections_of_users(volume, storage, users)
        yield from self._objections_of_unread_nodes(volume, storage)
        if not self._sees_all_guests:
            yield VolumeUse.HIDDEN, _HIDDEN_GUESTS

    def _objections_of_users(
        self, volume: SeenVolume, storage: Storage, users: Sequence[tuple[GuestConfig, Disk]]
    ) -> Objections:
        """Yield the reasons to keep a volume that something names, by its ID or by a path."""
        for config, _disk in users:
            if storage.shared or config.node == volume.node:
                yield VolumeUse.IN_USE, f"{self._guest_label(config)} uses it"
        # A dataset that was set aside has the time before its old name, and is another volume.
        in_path = rf"(?<!-\d{{6}}-){re.escape(volume_name(volume.volid))}(?!\d)"
        for who, path in self._paths:
            if re.search(in_path, path.replace("--", "-")):
                yield VolumeUse.IN_USE, f"{who} uses it by its path"
        for config, disk in users:
            yield from self._objections_of_other_node(volume, storage, config, disk)

    def _users_of(self, volume: SeenVolume, storage: Storage) -> list[tuple[GuestConfig, Disk]]:
        """Return the guests of all nodes that name a volume. Files of one name may lie in the folders of two guests."""
        name, owner = volume_name(volume.volid), owner_of(volume.volid)
        users = (user for alias in self._aliases[storage.id] for user in self._users.get((alias, name), ()))
        return [(config, disk) for config, disk in users if disk.base == name or owner_of(disk.volid) == owner]

    def _objections_of_other_node(
        self, volume: SeenVolume, storage: Storage, config: GuestConfig, disk: Disk
    ) -> Objections:
        """Yield the reasons to keep a volume that has the name of a disk whose guest is on another node."""
        label = self._guest_label(config)
        jobs = self.state.jobs_of(config.vmid)
        is_copied_by_jobs = storage.type == ZFS and disk.kind is not DiskKind.CLOUDINIT
        if is_copied_by_jobs and any(volume.node in (job.source, job.target) for job in jobs):
            yield VolumeUse.REPLICA, f"it is the replica of {label}"
        if self._may_be_shared(storage, volume.node, config.node):
            yield (
                VolumeUse.MAYBE_SAME,
                f"it may be the disk that {label} uses on {config.node}, if {storage.id} is shared without that mark",
            )
        if disk.kind is not DiskKind.CLOUDINIT and not self._has_disk(config, disk, storage):
            yield VolumeUse.ONLY_COPY, f"{label} needs it, and its node {config.node} is not known to have it"

    def _why_owner_lacks_a_disk(self, volume: SeenVolume) -> str:
        """Return why any volume of a guest may be its only data, as after a pool was renamed; empty if none is."""
        config = self.state.config(owner_of(volume.volid) or 0)
        if config is None or not self.state.knows("storages"):
            return ""
        for disk in config.disks:
            is_own_data = disk.attached and disk.kind is not DiskKind.CLOUDINIT and owner_of(disk.volid) == config.vmid
            if is_own_data and self._is_lacking(config, disk):
                return f"{self._guest_label(config)} lacks {disk.key} ({disk.volid}), and this may be its only data"
        return ""

    def _is_lacking(self, config: GuestConfig, disk: Disk) -> bool:
        """Return whether anything shows that the node of a guest cannot reach one of its disks."""
        storage = self.state.storage(disk.storage or "")
        if storage is None or not storage.on(config.node) or disk.volid in config.absent:
            return True
        status = self.state.storage_on(storage.id, config.node)
        if status is not None and not status.active:
            return True
        return self._is_listed(config.node, storage, volume_name(disk.volid)) is False

    def _objections_of_mounts(self, node: str, storage: Storage, name: str) -> Objections:
        """Yield the reasons to keep a volume that guests of the node may reach through a path or device."""
        is_dataset = storage.type == ZFS and name.startswith(("subvol-", "basevol-"))
        mountpoint = self.mountpoints.get((node, f"{storage.where}/{name}"))
        for config, disk in self._mounts.get(node, ()):
            label = self._guest_label(config)
            if _ANONYMOUS_DEVICE.match(disk.volid):
                yield VolumeUse.MAYBE_SAME, f"it may be {disk.volid}, which {label} uses"
            elif not is_dataset or disk.volid.startswith("/dev/"):
                continue
            elif mountpoint is None:
                yield VolumeUse.MAYBE_SAME, f"it may be mounted at {disk.volid}, which {label} uses"
            elif f"{disk.volid}/".startswith(f"{mountpoint}/"):
                yield VolumeUse.IN_USE, f"{label} uses it as {disk.volid}"

    def _objections_of_unread_guests(self, volume: SeenVolume, storage: Storage) -> Objections:
        """Yield the reasons to keep a volume whose possible users are unreadable, busy or elsewhere."""
        state = self.state
        if not self._sees_all_guests:
            yield VolumeUse.UNKNOWN, _HIDDEN_GUESTS
        yield from self._objections_of_unread_nodes(volume, storage)
        owner = state.guest(owner_of(volume.volid) or 0)
        if owner is None:
            others = (node.name for node in state.nodes if node.name != volume.node and storage.on(node.name))
            if storage.shared or any(self._may_be_shared(storage, volume.node, other) for other in others):
                yield VolumeUse.UNKNOWN, f"a guest of another cluster may use it, if {storage.id} is shared with one"
            return
        config = state.config(owner.vmid)
        if config is None or (config.snapshot is not None and config.snapshot_disks is None):
            yield VolumeUse.UNKNOWN, f"the configuration of {owner.label} could not be read"
        elif self._is_busy(config):
            yield VolumeUse.UNKNOWN, f"{owner.label} is locked, or has a running task"
        if not state.knows("replication"):
            yield VolumeUse.UNKNOWN, "the replication jobs could not be read"

    def _is_busy(self, config: GuestConfig) -> bool:
        """Return whether a guest has a lock or a running task for which the caller does not wait."""
        work = {task.type for task in self.state.tasks_of(config.vmid)}
        if config.lock:
            work.add(config.lock)
        if self.awaits_migration:
            work -= {"migrate", "qmigrate"}
        return bool(work)

    def _objections_of_unread_nodes(self, volume: SeenVolume, storage: Storage) -> Objections:
        for node in self._unread_nodes:
            if storage.shared or node == volume.node:
                yield VolumeUse.UNKNOWN, f"the configurations of guests on {node} could not be read"

    @property
    def _sees_all_guests(self) -> bool:
        return self.state.knows("guests") and self.state.all_guests

    def _has_disk(self, config: GuestConfig, disk: Disk, storage: Storage) -> bool:
        """Return whether the node of a guest is known to have one of its disks."""
        status = self.state.storage_on(storage.id, config.node)
        if disk.volid in config.absent or (status is not None and not status.active):
            return False
        return self.listings is None or bool(self._is_listed(config.node, storage, volume_name(disk.volid)))

    def _is_listed(self, node: str, storage: Storage, name: str) -> bool | None:
        """Return whether a node lists a volume, under any ID of its storage. None if it was not asked."""
        listings = self.listings or {}
        asked = [listings[node, alias] for alias in self._aliases[storage.id] if (node, alias) in listings]
        if not asked:
            return None
        return any(name in names for names in asked)

    def _may_be_shared(self, storage: Storage, node: str, other: str) -> bool:
        """Return whether two nodes may see the same volumes. ``shared`` is only a mark, and it is off by default."""
        if storage.can.node_local:
            return False
        here, there = self.state.storage_on(storage.id, node), self.state.storage_on(storage.id, other)
        if here is None or there is None or not here.total or not there.total:
            return True
        tolerance = _SIZE_TOLERANCE * here.total
        return abs(here.total - there.total) <= tolerance and abs(here.used - there.used) <= tolerance

    def _guest_label(self, config: GuestConfig) -> str:
        guest = self.state.guest(config.vmid)
        return guest.label if guest is not None else str(config.vmid)

    @cached_property
    def _aliases(self) -> dict[str, frozenset[str]]:
        """All IDs of each storage."""
        return {storage.id: storage_aliases(self.state.storages, storage.id) for storage in self.state.storages}

    @cached_property
    def _users(self) -> dict[tuple[str, str], list[tuple[GuestConfig, Disk]]]:
        """The guests that name a volume, also as the base of a linked clone, by storage ID and name."""
        users: dict[tuple[str, str], list[tuple[GuestConfig, Disk]]] = {}
        for config in self.state.guest_configs:
            for disk in config.all_disks:
                for name in (volume_name(disk.volid), disk.base):
                    if disk.storage and name:
                        users.setdefault((disk.storage, name), []).append((config, disk))
        return users

    @cached_property
    def _mounts(self) -> dict[str, list[tuple[GuestConfig, Disk]]]:
        """Bind mounts and devices, by node."""
        return group_by_key(
            (config.node, (config, disk))
            for config in self.state.guest_configs
            for disk in config.all_disks
            if disk.volid.startswith("/")
        )

    @cached_property
    def _paths(self) -> list[tuple[str, str]]:
        """Each text in which a guest or a directory storage could name a volume by its path, and who has it."""
        paths = [(f"storage {item.id}", item.where or "") for item in self.state.storages if item.type == "dir"]
        for config in self.state.guest_configs:
            paths += [(self._guest_label(config), text) for text in _path_texts(config)]
        for mapping in self.state.mappings:
            if mapping.kind == "dir":
                paths += [(f"mapping {mapping.name}", device.path or "") for device in mapping.devices]
        return paths

    @cached_property
    def _unread_nodes(self) -> list[str]:
        """Nodes that have a guest whose configuration is not in the snapshot."""
        return sorted({guest.node for guest in self.state.guests if self.state.config(guest.vmid) is None})


def may_use_volumes_of_others(config: GuestConfig) -> bool:
    """Return whether a guest names a volume of another VMID, or a path. Few guests do."""
    return any(is_foreign(disk.volid, config.vmid) for disk in config.all_disks) or bool(_path_texts(config))


def _path_texts(config: GuestConfig) -> list[str]:
    """Return each text of a configuration that could name a volume by its path."""
    texts = [disk.volid for disk in config.all_disks if disk.volid.startswith("/")]
    texts += [device.value for device in config.devices if device.kind == "dev"]
    texts += [config.args or "", config.ties.get("lxc.mount.entry", "")]
    return [text for text in texts if text]
