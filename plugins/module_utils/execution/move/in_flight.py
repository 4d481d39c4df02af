# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads the moves that others have in progress: from the tasks of the cluster, the HA manager, and the claims.

Requests: 1 for the tasks. Only if there are such moves: 1 for the HA manager, and up to 3 for each move, once.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial

from ...api import read
from ...api.errors import ApiError, PermissionDenied
from ...api.session import Session
from ...api.task_list import (
    DISK_MOVES,
    HA_MOVE_REQUEST,
    MIGRATIONS,
    TaskList,
    cluster_tasks,
)
from ...api.tasks import TaskLog
from ...api.upid import Upid
from ...common.ignoring import ignoring
from ...model.cluster.condition import Condition
from ...model.cluster.resources import Guest, Resources
from ...model.guests.guest_config import GuestConfig
from ...model.ha.manager import MAY_START, MOVING
from ...model.moves.in_flight import UNKNOWN_PLACE, MoveInFlight, MovesInFlight
from ...work.claims import Claim
from .in_progress import parse_copied_volume, read_target, was_running_before_move

JUST_NOW_S = 40
"""Seconds after a task in which the list of guests may not show its effect, and HA may not have started the guest."""
HA_READS_S = 2
"""Seconds after a request within which a round of the HA manager may end without having read the request."""


@dataclass(slots=True)
class InFlightReader:
    """Reads the moves that others have in progress, and caches what does not change about them.

    :ivar ended: the UPIDs of the move tasks of others that were seen to have ended.
    """

    session: Session
    ended: set[str] = field(default_factory=set)
    _by_task: dict[str, Claim] = field(default_factory=dict)
    _configs: dict[int, GuestConfig | None] = field(default_factory=dict)

    def read(self, seen: Resources, claims: Iterable[Claim], own: Collection[int], fresh: float = 0.0) -> MovesInFlight:
        """Return the moves in progress of all guests except those in ``own``.

        :param fresh: the greatest age, in seconds, of a cached list of tasks that may be used.
        """
        guests = {guest.vmid: guest for guest in seen.guests if guest.condition is not Condition.STRANDED}
        offline = {node.name for node in seen.nodes if node.status == "offline"}
        guests = {vmid: guest for vmid, guest in guests.items() if vmid not in own and guest.node not in offline}
        listed = cluster_tasks(partial(self.session.get, fresh=fresh))
        newest = max((task.end or task.start for task in listed), default=0)
        relevant = TaskList(task for task in listed if task.vmid in guests and task.node not in offline)
        moves = relevant.of_type(*MIGRATIONS, *DISK_MOVES)
        recent = TaskList(task for task in relevant if task.running or newest - task.end <= JUST_NOW_S)
        self.ended |= {task.upid for task in moves if not task.running}

        # Each source knows more than the one before it.
        found = {claim.vmid: claim for claim in self._claims_from_ha(guests, recent)}
        for task in moves.running():
            claim = self._claim_from_task(guests[int(task.id)], task.parsed_upid)
            if claim.target or claim.vmid not in found:
                found[claim.vmid] = claim
        for claim in claims:
            if claim.vmid in guests and guests[claim.vmid].name == claim.name:
                found[claim.vmid] = claim

        just_moved = {int(task.id) for task in recent.of_type(*MIGRATIONS, *DISK_MOVES)} - found.keys()
        landed = set()
        for vmid in sorted(just_moved):
            guest = guests[vmid]
            if guest.running:
                continue
            if self._is_known_to_run(guest):
                landed.add(guest.vmid)
            elif guest.hastate in MAY_START:
                found[guest.vmid] = _make_claim(guest, guest.node, guest.node, ran=True)
        return MovesInFlight(
            tuple(self._with_disk_sizes(guests[vmid], found[vmid]) for vmid in found), frozenset(landed)
        )

    def _claims_from_ha(self, guests: Mapping[int, Guest], recent: TaskList) -> Iterator[Claim]:
        """Yield what the HA manager moves, and what it has been asked for since its last round."""
        asked = {task.vmid: task for task in reversed(recent.of_type(HA_MOVE_REQUEST))}
        suspects = [guest for guest in guests.values() if guest.hastate in MOVING or guest.vmid in asked]
        if not suspects:
            return
        with ignoring(PermissionDenied):
            status = read.ha_manager(self.session)
            for guest in suspects:
                service, request = status.services.get(guest.sid), asked.get(guest.vmid)
                unread = request is not None and (request.end or request.start) + HA_READS_S >= status.timestamp
                if service is not None and (service.destination or unread):
                    ran = guest.running or was_running_before_move(self.session, guest, ())
                    yield _make_claim(guest, service.node, service.destination or UNKNOWN_PLACE, ran=ran)

    def _claim_from_task(self, guest: Guest, upid: Upid) -> Claim:
        """Return a claim that describes a running move task, from its log."""
        known = self._by_task.get(upid.text)
        if known is not None and known.target:
            return known
        log, target = TaskLog(upid), UNKNOWN_PLACE
        # If the log cannot be read, the target counts as unknown, which is the worst case.
        with ignoring(ApiError):
            target = read_target(self.session, log)
        if upid.type in DISK_MOVES:
            storages = {"": parse_copied_volume(log.lines[:20])[1]}
            claim = Claim(
                guest.vmid, guest.name, upid.node, target=upid.node, ran=False, stops=False, storages=storages
            )
        else:
            ran = guest.running or was_running_before_move(self.session, guest, log.lines)
            claim = _make_claim(guest, upid.node, target, ran=ran)
        self._by_task[upid.text] = claim
        return claim

    def _is_known_to_run(self, guest: Guest) -> bool:
        with ignoring(ApiError):
            return read.is_running(self.session, guest)
        return False

    def _with_disk_sizes(self, guest: Guest, claim: Claim) -> MoveInFlight:
        """Return the claimed move with the bytes that it brings to each storage."""
        if guest.vmid not in self._configs:
            self._configs[guest.vmid] = None
            with ignoring(ApiError):
                self._configs[guest.vmid] = read.config(self.session, guest)
        config, brings = self._configs[guest.vmid], Counter[str]()
        disks = config.disks if config is not None else ()
        for disk in disks:
            if disk.storage is None:
                continue
            to = claim.storages.get(disk.storage, claim.storages.get("", disk.storage))
            if to != disk.storage or claim.target != claim.source:
                brings[to] += disk.size or 0
        return MoveInFlight(guest, claim.source, claim.target, ran=claim.ran, stops=claim.stops, brings=brings)


def _make_claim(guest: Guest, source: str, target: str, *, ran: bool) -> Claim:
    return Claim(guest.vmid, guest.name, source, target=target, ran=ran, stops=ran and guest.type == "lxc")
