# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find volumes that belong to a guest by name and are in none of its configurations.

A move succeeds even if Proxmox VE could not delete the source, which is then in no configuration. An interrupted copy
stays too. On the guest's own node such a volume is no replica: those are on other nodes.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from ...api import read
from ...api.errors import ApiError
from ...api.session import Session
from ...common.ignoring import log_ignored
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import GuestConfig
from ...model.moves.disk_move import StoredVolume
from ...model.state import ClusterState
from ...model.storage.disk import volume_name
from ...model.storage.storages import DISKS, SeenVolume, may_be_same_volume
from ...model.verdicts.unused import VolumeUse, VolumeUsers, VolumeVerdict
from ..snapshot.collect import SnapshotParts, collect_snapshot

_PARTS = frozenset({"nodes", "guests", "guest_configs", "storages", "replication"})


@dataclass(frozen=True, slots=True)
class Orphans:
    """Volumes that their guest does not use, and that no other guest is known to use.

    :ivar unseen: storages that could not be looked at.
    :ivar verdicts: the verdict on whether each volume may be deleted, by volume ID.
    """

    volumes: tuple[StoredVolume, ...] = ()
    unseen: tuple[str, ...] = ()
    verdicts: Mapping[str, VolumeVerdict] = field(default_factory=dict)


def snapshot_configs(session: Session, guest: Guest) -> dict[str, GuestConfig]:
    """Return the configuration of each snapshot by name, with one request for the list and one for each snapshot."""
    rows = session.get(f"{guest.path}/snapshot") or ()
    names = [str(row["name"]) for row in rows if row.get("name") != "current"]
    return {name: read.config(session, guest, name) for name in names}


def find_orphans(
    session: Session,
    guest: Guest,
    config: GuestConfig,
    storages: Iterable[str],
    fresh: float = 0.0,
) -> Orphans:
    """Return the guest's volumes on the given storages of its node that nothing is known to use.

    :param fresh: the age in seconds up to which lists of whole storages are used again, which serve many guests; 0 to
        list only this guest's volumes.
    """
    known = volids(config)
    found: list[StoredVolume] = []
    unseen = []
    listings = {}
    for name in sorted(set(storages)):
        try:
            listed = read.volumes(session, guest.node, name, None if fresh else guest.vmid, fresh)
            guest_volumes = [item for item in listed if item.vmid == guest.vmid and item.content in DISKS]
            if not fresh:
                listings[guest.node, name] = {volume_name(item.volid) for item in guest_volumes}
            found += [item for item in guest_volumes if item.volid not in known]
        except ApiError as error:
            log_ignored(error)
            unseen.append(name)
    left: list[StoredVolume] = []
    if found:
        known.update(*map(volids, snapshot_configs(session, guest).values()))
        # Under another ID of the same storage, a volume may be in use, or may have been found already.
        definitions = read.storages(session)
        for item in found:
            if not any(may_be_same_volume(definitions, item.volid, other) for other in known):
                known.add(item.volid)
                left.append(item)
    if not left:
        return Orphans(unseen=tuple(unseen))
    users = VolumeUsers(_read_other_guests(session, guest, left), listings or None)
    verdicts = {item.volid: users.judge(SeenVolume(guest.node, item.volid)) for item in left}
    unused = [item for item in left if verdicts[item.volid].use is not VolumeUse.IN_USE]
    return Orphans(tuple(unused), tuple(unseen), verdicts)


def _read_other_guests(session: Session, guest: Guest, volumes: Sequence[StoredVolume]) -> ClusterState:
    """Read the guests that could use the volumes: those of the same node, unless other nodes may see a storage."""
    names = {volume.volid.partition(":")[0] for volume in volumes}
    nodes = None
    if all(storage.can.node_local for storage in read.storages(session) if storage.id in names):
        nodes = frozenset({guest.node})
    return collect_snapshot(session, SnapshotParts(_PARTS, nodes=nodes))


def volids(config: GuestConfig) -> set[str]:
    return {disk.volid for disk in config.disks}


def orphan_warning(guest: Guest, verdict: VolumeVerdict) -> str:
    """Return a warning about an orphan. It has the command that deletes it only if nothing uses it."""
    if verdict.use is VolumeUse.ONLY_COPY:
        return f"Keep {verdict.volume.volid} on {guest.node}: {verdict.reason}."
    warning = (
        f"{verdict.volume.volid} on {guest.node} belongs to {guest.label} according to its name, but the guest does"
        " not use it. An earlier move could not delete it, or a copy was interrupted."
    )
    if not verdict.delete_command:
        return f"{warning} Do not delete it yet: {verdict.reason}."
    return (
        f"{warning} If nobody needs its data, delete it ({verdict.delete_command}), or add it to the guest as an"
        f" unused disk ({guest.tool} rescan --vmid {guest.vmid})."
    )
