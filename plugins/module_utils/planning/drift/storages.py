# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares the ZFS storages with the wanted ones, and finds the disks that have to leave a storage."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from ...common.propstring import parse_list
from ...common.quantity import format_count, format_short_list
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import GuestConfig
from ...model.storage.disk import Disk, DiskKind
from ...model.storage.storage_types import ZFS
from ...model.storage.storages import DISKS, accepted_disk_content, parse_bwlimits
from ...model.storage.zfs_storage import CONTENT, Fixed, StorageChange, ZfsDefinition, plan_storage_change, values_of
from .found import DRIFTED, MAINTENANCE, NOT_SET, OK, STORAGES, UNKNOWN, FoundCluster, Item, comparison_item


@dataclass(frozen=True, slots=True, kw_only=True)
class GuestOnStorage:
    """A guest that has to leave a storage.

    :ivar target: the storage that the disks go to; empty if the file names none.
    :ivar renamed: whether only the storage ID changes, so that nothing is copied.
    :ivar keys: the disks for ``move_disk``.
    :ivar rest: what the API cannot move, such as the disks of snapshots.
    """

    guest: Guest
    source: str
    target: str
    renamed: bool
    keys: tuple[str, ...]
    rest: tuple[str, ...]
    bytes: int


def with_storage_defaults(want: ZfsDefinition, row: Mapping[str, Any] | None, exact: bool) -> ZfsDefinition:
    """Return a wanted storage definition with the default content, and if exact, all other defaults.

    The mount point has no default: it is where ZFS has put the dataset.

    :param exact: whether options that the definition leaves out must have their default.
    """
    current = values_of(row or {})
    if want.content is None and (exact or accepted_disk_content(parse_list(current.get("content"))) != DISKS):
        want = replace(want, content=CONTENT)
    if not exact:
        return want
    return replace(
        want,
        sparse=bool(want.sparse),
        blocksize=want.blocksize or "",
        bwlimit={**dict.fromkeys(parse_bwlimits(current.get("bwlimit"))), **want.bwlimit},
    )


def may_leave(row: Mapping[str, Any], wishes: Sequence[ZfsDefinition], absent: Mapping[str, str]) -> bool:
    """Return whether the file may want a storage gone.

    A storage that the file leaves out only counts if the file has another ID for its dataset.
    """
    name = str(row["storage"])
    if any(want.id == name for want in wishes):
        return False
    return name in absent or any(want.pool == row.get("pool") for want in wishes)


def storages_to_remove(
    found: FoundCluster, wishes: Sequence[ZfsDefinition], absent: Mapping[str, str]
) -> dict[str, str]:
    """Return the storages that are to go, each with the target for its disks; empty if the file names none."""
    targets = {}
    for name, row in found.zfs.items():
        if not may_leave(row, wishes, absent):
            continue
        target = absent.get(name) or _other_id(found, row, wishes)
        if target or name in absent:
            targets[name] = target
    return targets


def _other_id(found: FoundCluster, row: Mapping[str, Any], wishes: Sequence[ZfsDefinition]) -> str:
    """Return the wanted storage ID that best replaces this one on the same dataset; empty if none.

    It prefers the ID that covers most nodes of the old storage, then a new ID, then the same block size.
    """
    everywhere = [node.name for node in found.state.nodes]
    its_nodes = set(parse_list(row.get("nodes")) or everywhere)
    ranked = []
    for want in wishes:
        common = its_nodes.intersection(want.nodes or everywhere)
        if want.pool == row.get("pool") and common and (not want.disable or row.get("disable")):
            unlike = (want.blocksize or None) != row.get("blocksize")
            ranked.append((-len(common), want.id in found.definitions, unlike, want.id))
    return min(ranked)[-1] if ranked else ""


def unlisted_storages(found: FoundCluster, wishes: Sequence[ZfsDefinition], going: Mapping[str, str]) -> list[str]:
    """Return the storages about which the file says nothing.

    :param going: the storages that are to go, from :func:`storages_to_remove`.
    """
    return sorted(found.zfs.keys() - {want.id for want in wishes} - going.keys())


def future_row(found: FoundCluster, wishes: Sequence[ZfsDefinition], name: str) -> Mapping[str, Any]:
    """Return the definition of a storage as it will be, in the form of ``GET /storage``."""
    row = found.definitions.get(name)
    want = next((want for want in wishes if want.id == name), None)
    try:
        values = plan_storage_change(row, want).after if want is not None else None
    except Fixed:
        values = None
    return {"storage": name, "type": ZFS, **values} if values else row or {}


def storage_items(
    found: FoundCluster, wishes: Sequence[ZfsDefinition], going: Mapping[str, str], exact: bool
) -> Iterator[Item]:
    """Yield a comparison for each wanted ZFS storage, and for each that should not exist.

    :param wishes: the wanted definitions, from :func:`with_storage_defaults`.
    :param going: the storages that are to go, from :func:`storages_to_remove`.
    """
    for want in wishes:
        row = found.definitions.get(want.id)
        if row is None and STORAGES in found.hidden:
            continue
        yield definition_item(want, row)
        if row is not None and not want.disable:
            yield from _activity_items(found, want.id)
    for name in going:
        users = format_count(len(list(_guests_using(found, name))), "guest")
        text = f"on {found.zfs[name].get('pool')}, used by {users}"
        yield Item(STORAGES, name, DRIFTED, wanted="not defined", found=text)
    if not exact:
        return
    for name in unlisted_storages(found, wishes, going):
        yield Item(STORAGES, name, DRIFTED, wanted="in the file", found=f"on {found.zfs[name].get('pool')}")


def describe_storage_change(change: StorageChange) -> str:
    """Return what happens to an existing definition, such as ``set sparse to 1, unset blocksize (was 16k)``."""
    before = change.before or {}
    parts = [f"set {key} to {value}" for key, value in sorted(change.put.items())]
    parts += [f"unset {key} (was {before[key]})" for key in change.delete]
    return ", ".join(parts)


def definition_item(want: ZfsDefinition, row: Mapping[str, Any] | None) -> Item:
    """Return the comparison of a wanted storage definition with the existing one."""
    try:
        change = plan_storage_change(row, want)
    except Fixed as fixed:
        wanted, found = f"{fixed.key} {fixed.wanted}", f"{fixed.key} {fixed.found}"
        return Item(STORAGES, want.id, DRIFTED, wanted=wanted, found=found)
    keys = sorted({*change.put, *change.delete}) if change.changed and not change.creates else ["pool"]
    wanted, found = _describe_options(change.after, keys), _describe_options(change.before, keys)
    return comparison_item(STORAGES, want.id, wanted=wanted, found=found, same=not change.changed)


def _describe_options(values: Mapping[str, str] | None, keys: Sequence[str]) -> str:
    """Describe the given options of a storage definition, or return ``not defined``."""
    if values is None:
        return "not defined"
    parts = []
    for key in keys:
        default = "all" if key == "nodes" else NOT_SET
        parts.append(f"{key} {values.get(key, default)}")
    return "; ".join(parts)


def _activity_items(found: FoundCluster, name: str) -> Iterator[Item]:
    """Yield the item that says whether a storage is active on all of its nodes.

    A definition says nothing about whether the nodes have the pool.
    """
    storage = found.state.storage(name)
    nodes = [node.name for node in found.state.nodes if storage is not None and storage.on(node.name)]
    active = {node: status.active for node in nodes if (status := found.state.storage_on(name, node)) is not None}
    resting = [node for node in nodes if node in found.resting and not active.get(node)]
    subject, wanted = f"{name} on its nodes", "active"
    if inactive := [node for node in active if not active[node] and node not in resting]:
        yield Item(STORAGES, subject, DRIFTED, wanted=wanted, found=f"not active on {format_short_list(inactive)}")
    elif silent := [node for node in nodes if node not in active and node not in resting]:
        unread = found.state.unread("storages", silent[0])
        why = f" ({unread.why.rstrip('.')})" if unread else ""
        yield Item(STORAGES, subject, UNKNOWN, wanted=wanted, found=f"unknown on {format_short_list(silent)}{why}")
    elif nodes:
        exception = f", except on {format_short_list(resting)} ({MAINTENANCE})" if resting else ""
        yield Item(STORAGES, subject, OK, wanted=wanted, found=f"active{exception}")


def _guests_using(found: FoundCluster, storage: str) -> Iterator[tuple[Guest, GuestConfig]]:
    """Yield each guest that has a volume on the storage, with its configuration."""
    for config in found.state.guest_configs:
        guest = found.state.guest(config.vmid)
        if guest is not None and any(disk.storage == storage for disk in config.all_disks):
            yield guest, config


def unread_guests(found: FoundCluster, storage: str) -> list[Guest]:
    """Return the guests that could have disks on a storage without it being known."""
    nodes = parse_list(found.zfs[storage].get("nodes"))
    unread = []
    for guest in found.state.guests:
        config = found.state.config(guest.vmid)
        if config is None:
            if not nodes or guest.node in nodes:
                unread.append(guest)
        elif config.snapshot is not None and config.snapshot_disks is None:
            unread.append(guest)
    return unread


def guests_leaving_storage(found: FoundCluster, source: str, target: Mapping[str, Any]) -> list[GuestOnStorage]:
    """Return the guests that use a storage, those with replicas last.

    :param target: the definition of the target storage; empty if there is none. Within one dataset, nothing is ever
        copied.
    """
    renamed = target.get("type") == ZFS and target.get("pool") == found.zfs[source].get("pool")
    rows = [
        _disks_to_leave(guest, config, source, str(target.get("storage", "")), renamed)
        for guest, config in _guests_using(found, source)
    ]
    return sorted(rows, key=lambda item: (bool(found.state.jobs_of(item.guest.vmid)), item.guest.vmid))


def _disks_to_leave(guest: Guest, config: GuestConfig, source: str, target: str, renamed: bool) -> GuestOnStorage:
    """Return which of a guest's disks on a storage can be moved, and what cannot."""
    keys, rest = [], []
    for disk in (disk for disk in config.disks if disk.storage == source):
        if twin := _disk_under_new_id(config, disk, target if renamed else ""):
            keys.append(twin)
        elif disk.attached or (disk.kind is DiskKind.UNUSED and guest.type == "qemu"):
            keys.append(disk.key)
        else:
            rest.append(disk.key)
    held = (item for item in config.snapshot_disks or () if item.disk.storage == source)
    rest += sorted({f"snapshot {name}" for item in held for name in item.snapshots})
    if any(disk.storage == source for disk in config.pending_disks):
        rest.append("a pending change")
    return GuestOnStorage(
        guest=guest,
        source=source,
        target=target,
        renamed=renamed,
        keys=tuple(dict.fromkeys(keys)),
        rest=tuple(rest),
        bytes=0 if renamed else sum(disk.size or 0 for disk in config.disks if disk.storage == source),
    )


def _disk_under_new_id(config: GuestConfig, disk: Disk, target: str) -> str:
    """Return the key of the disk that an unused one names by its old storage ID; empty if none.

    An interrupted change of the ID leaves such a pair.
    """
    volid = f"{target}:{disk.volid.partition(':')[2]}"
    return next((other.key for other in config.disks if other.volid == volid and disk.kind is DiskKind.UNUSED), "")
