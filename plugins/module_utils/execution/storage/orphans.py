# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find volumes that belong to a guest by name and are in none of its configurations.

A move succeeds even if Proxmox VE could not delete the source, which is then in no configuration. An interrupted copy
stays too. On the guest's own node such a volume is no replica: those are on other nodes.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from ...api import read
from ...api.errors import ApiError
from ...api.session import Session
from ...model.cluster import Guest
from ...model.disk_move import StoredVolume
from ...model.guest_config import GuestConfig
from ...model.storage import DISKS, same_volume


@dataclass(frozen=True, slots=True)
class Orphans:
    """:ivar unseen: storages that could not be looked at."""

    volumes: tuple[StoredVolume, ...] = ()
    unseen: tuple[str, ...] = ()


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
    """Look on the storages of the guest's node.

    :param fresh: look at many guests, by lists of whole storages that are at most so many seconds old.
    """
    known = volids(config)
    found: list[StoredVolume] = []
    unseen = []
    for name in sorted(set(storages)):
        try:
            listed = read.volumes(session, guest.node, name, None if fresh else guest.vmid, fresh)
            mine = (item for item in listed if item.vmid == guest.vmid and item.content in DISKS)
            found += [item for item in mine if item.volid not in known]
        except ApiError:
            unseen.append(name)
    left: list[StoredVolume] = []
    if found:
        known.update(*map(volids, snapshot_configs(session, guest).values()))
        # By another ID of the same storage, a volume may be in use, or found already.
        definitions = read.storages(session)
        for item in found:
            if not any(same_volume(definitions, item.volid, other) for other in known):
                known.add(item.volid)
                left.append(item)
    return Orphans(tuple(left), tuple(unseen))


def volids(config: GuestConfig) -> set[str]:
    return {disk.volid for disk in config.disks}


def orphan_warning(guest: Guest, volume: StoredVolume) -> str:
    """Return a warning with the way to delete the volume."""
    tool = "qm" if guest.type == "qemu" else "pct"
    return (
        f"{volume.volid} on {guest.node} belongs to {guest.label} according to its name, but the guest does not"
        f" use it. An earlier move could not delete it, or a copy was interrupted. If nothing else uses it, delete it"
        f" (pvesm free {volume.volid}), or add it to the guest as an unused disk ({tool} rescan --vmid {guest.vmid})."
    )
