# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Looks for disks that nothing uses: one request for each local storage of each node, and one for each shared one."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

from ...api import read
from ...api.errors import ApiError
from ...api.session import Session
from ...common.ignoring import log_ignored
from ...model.state import ClusterState
from ...model.storage.disk import volume_name
from ...model.storage.storages import DISKS, SeenVolume, accepted_disk_content
from ...model.verdicts.strays import judge_disks
from ...model.verdicts.unused import VolumeUse, VolumeUsers
from ..rights import read_rights
from .collect import EVERYTHING, SnapshotParts, collect_snapshot
from .reader import Reader


def with_strays(session: Session, state: ClusterState) -> ClusterState:
    """Return the snapshot with the disks that nothing uses, and the storages not searched for them.

    A snapshot that is not complete is returned as it is.
    """
    if not state.all_guests or not EVERYTHING.issubset(state.parts):
        return state
    places: dict[tuple[str, str], str] = {}
    for status in state.storage_status:
        storage = state.storage(status.storage)
        if storage is not None and status.active and accepted_disk_content(storage.content):
            places.setdefault((storage.id, "" if storage.shared else status.node), status.node)
    rights = read_rights(session)
    if rights.lacking("/storage", "Datastore.Allocate") and rights.lacking("/vms", "VM.Config.Disk"):
        return replace(state, unsearched=tuple(sorted({name for name, _node in places})), volumes_hidden=True)
    volumes: list[SeenVolume] = []
    listings: dict[tuple[str, str], set[str]] = {}
    unknown: set[str] = set()

    def search(name: str, node: str) -> None:
        try:
            listed = read.volumes(reader.session(), node, name)
        except ApiError as error:
            log_ignored(error)
            unknown.add(name)
        else:
            listings[node, name] = {volume_name(item.volid) for item in listed}
            volumes.extend([SeenVolume(node, item.volid) for item in listed if item.content in DISKS])

    with Reader(session) as reader:
        reader.each([partial(search, name, node) for (name, _where), node in places.items()])
    verdicts = list(judge_disks(VolumeUsers(state, listings), volumes))
    if any(verdict.use is VolumeUse.UNUSED for verdict in verdicts):
        verdicts = list(judge_disks(VolumeUsers(with_current_guests(session, state), listings), volumes))
    strays = []
    for verdict in verdicts:
        if verdict.use is VolumeUse.UNUSED:
            strays.append(verdict.volume)
        elif verdict.use is VolumeUse.MAYBE_SAME:
            unknown.add(verdict.volume.volid.partition(":")[0])
    return replace(state, strays=tuple(strays), unsearched=tuple(sorted(unknown)))


def with_current_guests(session: Session, state: ClusterState) -> ClusterState:
    """Return the snapshot with the guests as they are now.

    Volumes have to be listed before their users are read. Otherwise the disk of a new guest looks unused.
    """
    now = collect_snapshot(session, SnapshotParts(frozenset({"nodes", "guests", "guest_configs"})))
    return replace(state, guests=now.guests, guest_configs=now.guest_configs)
