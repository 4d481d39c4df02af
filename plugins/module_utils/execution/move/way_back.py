# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Migrates a guest that does not start on its target back to the node that it has just left."""

from __future__ import annotations

from typing import Any

from ...api import read
from ...api.errors import TaskFailed
from ...model.cluster.resources import Guest
from ...model.moves.move import Mode
from ...work.steps import ClusterSteps, Steps
from ..power.owed import OwedStarts
from ..power.start import leave_ha_error
from .follow import POLL, MoveFollower
from .handle import MoveHandle
from .request import MoveRequest
from .start import migrate_parameters, send_migration


def migrate_back(cluster: ClusterSteps, moving: MoveHandle, guest: Guest, owed: OwedStarts) -> Steps:
    """Migrate a stopped guest to the source of its move, where its disks get the storages that they had.

    :raises MobilityError: the guest is not there afterwards.
    """
    session = cluster.session
    if guest.hastate == "error":
        yield from leave_ha_error(cluster, guest)
    if guest.node == moving.source:
        return
    back = MoveHandle.of(guest, moving.source, mode=Mode.OFFLINE, was_running=False, ha=moving.ha)
    back.storage_map = _storages_back(moving)
    back.since = read.cluster_time(session, guest.node) or 0
    back.asked_at = session.clock.monotonic()
    kept: dict[str, Any] = {
        name: moving.parameters.get(name) for name in ("bwlimit", "migration_type", "migration_network")
    }
    parameters = migrate_parameters(MoveRequest(str(guest.vmid), (moving.source,), **kept), back)
    yield from cluster.ask(owed.check)
    yield from cluster.ask(send_migration, session, back, parameters, frozenset())
    follower = MoveFollower(session, back)
    while not (yield from cluster.ask(follower.follow_task)):
        yield POLL


def _storages_back(moving: MoveHandle) -> dict[str, str]:
    """Return the storage map that undoes the one of a move."""
    sources = {*moving.copied_from, *moving.storage_map} - {""}
    back = {moving.storage_map.get(source, moving.storage_map.get("", source)): source for source in sorted(sources)}
    if len(back) < len(sources) or (moving.storage_map and not sources):
        raise TaskFailed("its disks came from several storages, and are on one now. Migrate it with target_storage.")
    return back if moving.storage_map else {}
