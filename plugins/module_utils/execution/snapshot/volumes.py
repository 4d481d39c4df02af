# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Volumes whose presence decides whether a guest can move: which nodes have them?

A cloud-init drive keeps its name when it is copied, so an existing volume with that name prevents the copy. A hook
script or cloud-init snippet must exist on the target. And a volume that no running guest has open may be gone: the HA
manager recovers guests to nodes without their disks, and unused disks get deleted by hand. Nodes are only asked if
guests have such volumes. The API only lists volumes that the user may see.

The same lists have the true size of disks whose configured size a target would round up.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial

from ...api.read import get_or_none
from ...common.propstring import parse_int
from ...model.guests.guest_config import GuestConfig
from ...model.storage.disk import DiskKind, owner_of, volume_name
from ...model.storage.storage_types import COARSEST_ROUNDING
from ...model.storage.storages import DISK_CONTENT, SeenVolume, Storage, StorageStatus, accepted_disk_content
from .reader import Reader

Place = tuple[str, str]
"""A storage, and a kind of content."""


class VolumeReading:
    """Finds out which nodes have the volumes on which moves depend.

    One request for each node, storage and kind of content that is looked for.
    """

    def __init__(
        self,
        reader: Reader,
        configs: Iterable[GuestConfig],
        storages: Iterable[Storage],
        resting: frozenset[int] = frozenset(),
    ) -> None:
        """Collect the volumes to look for from the configurations.

        :param resting: guests that the HA manager is told to keep stopped.
        """
        self.reader = reader
        self._defined = {item.id: item for item in storages}
        self._local = {name for name, item in self._defined.items() if not item.shared}
        self._everywhere: dict[Place, set[str]] = {}
        self._at_home: dict[str, dict[Place, set[str]]] = {}
        self._homes: dict[str, set[str]] = {}
        self._found: set[SeenVolume] = set()
        self._idle: dict[str, dict[Place, set[str]]] = {}
        self._absent: set[tuple[str, str]] = set()
        self._odd: dict[str, dict[Place, set[str]]] = {}
        self._sizes: dict[tuple[str, str], int] = {}
        for config in configs:
            self._add_wanted_volumes(config, config.vmid in resting)

    def _add_wanted_volumes(self, config: GuestConfig, resting: bool) -> None:
        """Note the local volumes, scripts and snippets of a guest that have to be looked for."""
        for disk in config.disks:
            if disk.storage not in self._local:
                continue
            place = (disk.storage or "", DISK_CONTENT[config.type])
            if disk.kind is DiskKind.DISK and (disk.size or 0) % COARSEST_ROUNDING:
                self._odd.setdefault(config.node, {}).setdefault(place, set()).add(disk.volid)
            if disk.kind is DiskKind.CLOUDINIT:
                self._everywhere.setdefault(place, set()).add(disk.volid)
                self._homes.setdefault(disk.volid, set()).add(config.node)
            elif resting and disk.attached:
                self._at_home.setdefault(config.node, {}).setdefault(place, set()).add(disk.volid)
        for script in config.scripts:
            if script.partition(":")[0] in self._local:
                self._everywhere.setdefault((script.partition(":")[0], "snippets"), set()).add(script)

    def verify(self, config: GuestConfig, running: bool) -> None:
        """Add a guest's idle local volumes and shared scripts to those whose existence is checked.

        Call it only for users who see all volumes.
        """
        for disk in config.all_disks:
            idle = not (running and disk.attached) and disk.kind not in (DiskKind.CDROM, DiskKind.CLOUDINIT)
            if idle and disk.storage in self._local and owner_of(disk.volid) == config.vmid:
                place = (disk.storage or "", DISK_CONTENT[config.type])
                self._idle.setdefault(config.node, {}).setdefault(place, set()).add(disk.volid)
        for script in config.scripts:
            storage = script.partition(":")[0]
            if storage in self._defined and storage not in self._local and script.count("/") == 1:
                self._idle.setdefault(config.node, {}).setdefault((storage, "snippets"), set()).add(script)

    def verify_isos(self, config: GuestConfig, nodes: Collection[str]) -> None:
        """Add the ISOs in a VM's drives to those volumes. Whoever sees a storage sees its ISOs, except in folders.

        :param nodes: the nodes that are asked too if the storage is only marked as shared.
        """
        for disk in (*config.disks, *config.pending_disks):
            is_listed = disk.volid.startswith(f"{disk.storage}:iso/") and disk.volid.count("/") == 1
            if is_listed and disk.storage in self._defined and disk.format in ("iso", "img"):
                storage = self._defined[disk.storage]
                asked = nodes if storage.shared_by_mark else [config.node]
                for node in asked:
                    self._idle.setdefault(node, {}).setdefault((storage.id, "iso"), set()).add(disk.volid)

    def verified(self, config: GuestConfig) -> GuestConfig:
        """Return the configuration with the volumes that :meth:`verify` did not find, and the sizes that were read."""
        if self._sizes:
            sizes = {disk.key: size for disk in config.disks if (size := self._sizes.get((config.node, disk.volid)))}
            if sizes:
                config = replace(config, listed_sizes=sizes)
        if self._absent:
            absent = tuple(disk.volid for disk in config.all_disks if (config.node, disk.volid) in self._absent)
            if absent:
                config = replace(config, absent=absent)
            if files := tuple(script for script in config.scripts if (config.node, script) in self._absent):
                config = replace(config, absent_files=files)
            if isos := tuple(self._unshared_isos(config)):
                config = replace(config, unshared_isos=isos)
        return config

    def _unshared_isos(self, config: GuestConfig) -> Iterator[SeenVolume]:
        for disk in (*config.disks, *config.pending_disks):
            if disk.kind is DiskKind.CDROM and disk.storage not in self._local and disk.volid not in config.absent:
                for node in sorted(self._idle):
                    if (node, disk.volid) in self._absent:
                        yield SeenVolume(node, disk.volid)

    @property
    def wanted(self) -> bool:
        """Whether anything is looked for at all."""
        return bool(self._everywhere or self._at_home)

    def steps(self, statuses: Mapping[str, Iterable[StorageStatus]]) -> list[Callable[[], None]]:
        """Return a function for each node, storage and kind of content that has to be listed.

        :param statuses: the statuses of the storages, for each node that answers.
        """
        steps: list[Callable[[], None]] = []
        for node, known in statuses.items():
            active = {status.storage for status in known if status.active}
            at_home = self._at_home.get(node, {})
            for place in sorted({*self._everywhere, *at_home, *self._idle.get(node, ()), *self._odd.get(node, ())}):
                storage, _content = place
                if storage in active and self._defined[storage].on(node):
                    wanted = self._everywhere.get(place, set()) | at_home.get(place, set())
                    steps.append(partial(self._read, node, place, wanted))
        return steps

    def found(self) -> tuple[SeenVolume, ...]:
        """Return the wanted volumes that were seen, sorted by node."""
        return tuple(sorted(self._found, key=lambda item: (item.node, item.volid)))

    def _read(self, node: str, place: Place, wanted: set[str]) -> None:
        """List one kind of content on a node's storage, and note what is there, what is absent, and sizes."""
        storage, content = place
        rows = self.reader.get("storages.volumes", f"/nodes/{node}/storage/{storage}/content", {"content": content})
        if rows is None:
            return
        seen = {str(row.get("volid")) for row in rows}
        odd = self._odd.get(node, {}).get(place, ())
        for row in rows:
            if row.get("volid") in odd:
                self._sizes[node, row["volid"]] = parse_int(row, "size")
        configured = self._defined[storage].content
        if content in configured | accepted_disk_content(configured):
            names = set(map(volume_name, seen))
            idle = self._idle.get(node, {}).get(place, ())
            for volid in sorted(volid for volid in idle if volume_name(volid) not in names):
                if self._exists_on_lvm(node, volid):
                    seen.add(volid)
                else:
                    self._absent.add((node, volid))
        # Where guests of two nodes name the same volume, each is in the way of the other.
        self._found |= {SeenVolume(node, volid) for volid in wanted & seen if self._homes.get(volid) != {node}}

    def _exists_on_lvm(self, node: str, volid: str) -> bool:
        """Return whether a volume that an LVM storage does not list exists anyway; False for other types.

        It asks for the size, as a migration does. Lists of LVM leave out untagged and cached volumes.
        """
        storage = volid.partition(":")[0]
        if self._defined[storage].type != "lvm":
            return False
        return bool(get_or_none(self.reader.session(), f"/nodes/{node}/storage/{storage}/content/{volid}"))
