# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the newest backup of each guest. A backup with a guest's ID may be of an earlier guest."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial

from ...api.session import Session
from ...common.grouped import group_by_key
from ...model.guests.backup import guest_type_of_backup, match_copy_to_guest
from ...model.guests.guest_config import GuestConfig, parse_config_file
from ...model.guests.identity import Sameness, compare_identities
from ...model.state import ClusterState
from ..guest.identity import read_deletions, read_restores
from ..snapshot.reader import Reader

BACKUP = "backup"
MOST_OPENED = 3
"""The most backups of one VMID whose configuration is read, newest first."""


@dataclass(frozen=True, slots=True, order=True, kw_only=True)
class ListedBackup:
    """A backup, and a node that sees it.

    :ivar time: the Unix time at which the backup was made.
    """

    time: int
    vmid: int
    node: str
    volid: str


def newest_backups(reader: Reader, session: Session, state: ClusterState) -> tuple[dict[int, int], set[int]]:
    """Return when each guest was backed up last, and the guests whose ID only has backups that may be another's."""
    by_id = group_by_key((item.vmid, item) for item in sorted(_list_backups(reader, state), reverse=True))
    deleted_at = read_deletions(session, state.nodes) if by_id else {}
    found: dict[int, int] = {}
    unsure: dict[int, list[ListedBackup]] = {}
    for vmid, backups in by_id.items():
        for item in backups:
            source = match_copy_to_guest(
                state.config(vmid), item.time, deleted_at.get(vmid, 0), guest_type_of_backup(item.volid)
            )
            if source is Sameness.SAME:
                found[vmid] = item.time
                break
            if source is Sameness.UNSURE:
                unsure.setdefault(vmid, []).append(item)
    configs = [config for config in state.guest_configs if config.vmid in unsure and config.vmid not in found]
    restored_at = read_restores(session, state.nodes) if configs else {}

    def open_backups(config: GuestConfig) -> None:
        """Read the newest doubtful backups of a guest, and note the time of the first that is its own."""
        deleted = deleted_at.get(config.vmid, 0)
        was_restored = restored_at.get(config.vmid, 0) >= deleted
        for item in unsure[config.vmid][:MOST_OPENED]:
            if _is_of_guest(reader, item, config, 0 if was_restored else deleted):
                found[config.vmid] = item.time
                return

    reader.each([partial(open_backups, config) for config in configs])
    return found, by_id.keys() - found.keys()


def _is_of_guest(reader: Reader, item: ListedBackup, config: GuestConfig, deleted_at: int) -> bool:
    """Return whether the identifying marks in a backup are those of the guest.

    Whoever may list a backup may read them.
    """
    text = reader.get(BACKUP, f"/nodes/{item.node}/vzdump/extractconfig", {"volume": item.volid})
    saved = parse_config_file(config.vmid, config.type, item.node, text or "").after_restart.identity
    return (
        saved.has_marks
        and compare_identities(replace(saved, seen=item.time), config.identity, deleted_at) is Sameness.SAME
    )


def _list_backups(reader: Reader, state: ClusterState) -> list[ListedBackup]:
    """List the backups on all storages: shared ones once, local ones on each of their nodes."""
    online = [node.name for node in state.nodes if node.online]
    found = []

    def read_from(node: str, name: str) -> None:
        """Add the backups on one storage of one node to the list."""
        for row in reader.get(BACKUP, f"/nodes/{node}/storage/{name}/content", {"content": BACKUP}) or ():
            if row.get("vmid") and row.get("ctime"):
                found.append(ListedBackup(time=int(row["ctime"]), vmid=int(row["vmid"]), node=node, volid=row["volid"]))

    steps = []
    for item in state.storages:
        if BACKUP not in item.content:
            continue
        nodes = [name for name in online if item.on(name)]
        if item.shared:
            nodes = nodes[:1]
        for name in nodes:
            steps.append(partial(read_from, name, item.id))
    reader.each(steps)
    return found
