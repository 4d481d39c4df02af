# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Disks that moves have left behind. Proxmox VE logs that once, and never mentions them again."""

from __future__ import annotations

from collections.abc import Iterator

from ..common.quantity import format_short_list
from ..model.storage.disk import owner_of
from ..model.storage.storage_types import ZFS
from ..model.storage.storages import SeenVolume
from ..model.verdicts.replica import dataset_of
from ..model.verdicts.strays import judge_disks
from ..model.verdicts.unused import Listings, VolumeUse, VolumeUsers, VolumeVerdict
from ..model.zfs.zfs_owner import Owner
from . import zfs
from .finding import Finding, Kind, Severity
from .scope import Scope

LEFTOVER = Kind("volume-leftover", Severity.WARN)
_HOW_TO_LIST = "use a token with VM.Config.Disk on /vms, or for ZFS, run the playbook audit with SSH to the nodes"
_HOW_TO_TELL = (
    "check that these storages respond, and run this again; one that is the same on all nodes needs the mark shared"
)


def check_leftover_disks(scope: Scope) -> Iterator[Finding]:
    """Report unused disks when the whole cluster is checked.

    The API shows an auditor no disks, but the shells show those on ZFS.
    """
    state = scope.state
    if scope.only_nodes is not None or scope.only_guests is not None:
        return
    listings = _listings_of_shells(scope)
    mountpoints = {(node, name): path for node, facts in scope.zfs.items() for name, path in facts.mountpoints.items()}
    from_api = [volume for volume in state.strays if (volume.node, _storage_of(volume)) not in listings]
    from_shells = [
        SeenVolume(node, f"{storage}:{name}") for (node, storage), names in listings.items() for name in names
    ]
    verdicts = [
        *judge_disks(VolumeUsers(state, mountpoints=mountpoints), from_api),
        *judge_disks(VolumeUsers(state, listings, mountpoints), from_shells),
    ]
    unknown = set()
    for verdict in verdicts:
        if verdict.use is VolumeUse.UNUSED:
            yield _leftover_finding(scope, verdict)
        elif verdict.use is VolumeUse.MAYBE_SAME:
            unknown.add(_storage_of(verdict.volume))
    for storage in filter(None, map(state.storage, state.unsearched)):
        nodes = (node.name for node in state.nodes if node.online and storage.on(node.name))
        if any((node, storage.id) not in listings for node in nodes):
            unknown.add(storage.id)
    if unknown:
        yield LEFTOVER.found(
            f"it is unknown whether migrations or disk moves have left disks on {format_short_list(sorted(unknown))},"
            " whose volumes could not be listed, or not be told from disks in use",
            _HOW_TO_LIST if state.volumes_hidden else _HOW_TO_TELL,
            severity=Severity.INFO,
            storages=sorted(unknown),
        )


def _listings_of_shells(scope: Scope) -> Listings:
    """Return the volumes of the ZFS storages that the API has left unknown, on the nodes whose shell was asked."""
    listings = {}
    for storage in filter(None, map(scope.state.storage, scope.state.unsearched)):
        for node, facts in scope.zfs.items():
            if storage.type == ZFS and storage.on(node):
                paths = (dataset.rpartition("/") for dataset in facts.datasets)
                listings[node, storage.id] = {name for parent, _slash, name in paths if parent == storage.where}
    return listings


def _storage_of(volume: SeenVolume) -> str:
    """Return the storage ID of a volume."""
    return volume.volid.partition(":")[0]


def _leftover_finding(scope: Scope, verdict: VolumeVerdict) -> Finding:
    volume = verdict.volume
    vmid = owner_of(volume.volid) or 0
    guest = scope.state.guest(vmid)
    whose = f"{guest.label} on {guest.node} does not use it" if guest else f"no guest {vmid} is known"
    facts, dataset = scope.zfs.get(volume.node), dataset_of(scope.state, volume.volid)
    names = [item.name for item in facts.snapshots if item.dataset == dataset] if facts else []
    foreign = [name for name in names if Owner.of(name).foreign]
    history = f", but it has {zfs.describe_snapshots(foreign)}" if foreign else ""
    return LEFTOVER.found(
        f"{volume.volid} on {volume.node} is left over: {whose}, and no replication job writes to it{history}",
        f"make sure that nobody needs its data, then run on {volume.node}: {verdict.delete_command}",
        guest=guest.vmid if guest else None,
        node=volume.node,
        storage=_storage_of(volume),
        volid=volume.volid,
    )
