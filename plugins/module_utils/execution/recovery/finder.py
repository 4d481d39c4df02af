# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which local disks of a guest a node has. The API hides volumes from the token of a recovery, so shells are asked."""

from __future__ import annotations

from collections.abc import Iterable

from ...api.errors import Lost
from ...model.guests.guest_config import GuestConfig
from ...model.records.recovery import local_disks
from ...model.storage.disk import Disk, volume_name
from ...model.verdicts.replica import dataset_of
from ...model.zfs.datasets import Dataset, NodeDatasets, locked_roots
from .context import Recovery
from .details import with_details
from .live_moves import with_live_moves


class DiskFinder:
    """Find out which local disks of a guest a node has.

    Each node, and each of its other storages, is read once. All methods raise :class:`Lost` without an answer.
    """

    def __init__(self, run: Recovery) -> None:
        self._run = run
        self._datasets: dict[str, NodeDatasets] = {}
        self._volumes: dict[tuple[str, str], set[str]] = {}

    def datasets(self, node: str) -> NodeDatasets:
        """Return the ZFS datasets of a node, read only once."""
        if node not in self._datasets:
            self._datasets[node] = self._run.shell.datasets(self._run.state, node)
        return self._datasets[node]

    def lacking(self, config: GuestConfig, node: str) -> list[Disk]:
        """Return the guest's local disks that the node does not have."""
        return [disk for disk in local_disks(config, self._run.state.storages) if not self._has_disk(node, disk)]

    def locked(self, config: GuestConfig, node: str) -> list[str]:
        """Return the encryption roots of the guest's disks whose keys are not loaded on the node."""
        names = self._dataset_names(config)
        return locked_roots(names, self.datasets(node)) if names else []

    def inactive(self, disks: Iterable[Disk], node: str) -> list[str]:
        """Return the storages of these disks that are configured for the node, but not active there."""
        state = self._run.state
        storages = filter(None, map(state.storage, sorted({disk.storage or "" for disk in disks})))
        configured = (storage for storage in storages if storage.nodes is None or node in storage.nodes)
        return [storage.id for storage in configured if not self._is_active(node, storage.id)]

    def present(self, config: GuestConfig, node: str) -> tuple[Dataset, ...]:
        """Return the guest's ZFS disks that the node has, with the details that tell whose data they hold."""
        names = [name for name in self._dataset_names(config) if name in self.datasets(node)]
        found = {name: self.datasets(node)[name] for name in names}
        found = with_details(self._run.shell, node, found, {config.vmid})
        return tuple(with_live_moves(self._run, node, found, [config]).values())

    def kept(self, config: GuestConfig, node: str) -> list[Dataset]:
        """Return the disks of the guest that a recovery has set aside there, and that nothing has replaced."""
        names = [name for name in self._dataset_names(config) if name not in self.datasets(node)]
        if not names:
            return []
        return [item for item in self.datasets(node).values() if item.kept_from in names]

    def _dataset_names(self, config: GuestConfig) -> list[str]:
        """Return the dataset names of the guest's local disks on ZFS."""
        state = self._run.state
        return list(filter(None, (dataset_of(state, disk.volid) for disk in local_disks(config, state.storages))))

    def _is_active(self, node: str, storage: str) -> bool:
        status = self._run.state.storage_on(storage, node)
        return status is None or status.active

    def _has_disk(self, node: str, disk: Disk) -> bool:
        storage = self._run.state.storage(disk.storage or "")
        if storage is None or not storage.on(node):
            return False
        if name := dataset_of(self._run.state, disk.volid):
            return name in self.datasets(node)
        return self._is_active(node, storage.id) and volume_name(disk.volid) in self._volume_names(node, storage.id)

    def _volume_names(self, node: str, storage: str) -> set[str]:
        if (node, storage) not in self._volumes:
            rows = self._run.shell.api(f"/nodes/{node}/storage/{storage}/content")
            if rows is None:
                raise Lost(f"The volumes of {storage} on {node} cannot be listed.")
            self._volumes[node, storage] = {volume_name(str(row.get("volid"))) for row in rows}
        return self._volumes[node, storage]
