# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads who has an ID now, and when its last guest was deleted. See :mod:`model.guests.identity`."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from functools import partial
from typing import Any

from ...api.errors import ApiError
from ...api.session import Session
from ...api.task_list import (
    CREATIONS,
    DELETIONS,
    RESTORES,
    ListedTask,
    TaskList,
    cluster_tasks,
    guest_history,
    search_tasks,
)
from ...common.ignoring import ignoring
from ...inputs.placement import identities_in, renamed_guests_in, with_verdicts
from ...model.cluster.resources import Node, Resources
from ...model.guests.guest_config import parse_guest_config
from ...model.guests.identity import Identity, Occupants, Sameness
from ..locate import read_resources
from ..rights import read_rights
from ..snapshot.collect import FEW_GUESTS
from ..snapshot.reader import Reader

_PART = "guest_configs"


def read_deletions(session: Session, nodes: Iterable[Node]) -> dict[int, int]:
    """Return when each ID last lost its guest. Two requests a node. Of one that is off, only recent tasks are known."""
    return _read_last_tasks(session, nodes, DELETIONS)


def read_restores(session: Session, nodes: Iterable[Node]) -> dict[int, int]:
    """Return when a backup was last restored to each ID."""
    return _read_last_tasks(session, nodes, RESTORES)


def _read_last_tasks(session: Session, nodes: Iterable[Node], kinds: Collection[str]) -> dict[int, int]:
    """Return the start of the last successful task of these types, by guest."""
    found: list[ListedTask] = []

    def read(node: str, kind: str) -> None:
        get = partial(reader.get, "tasks", probe=True)
        found.extend(search_tasks(get, node, task_type=kind, only_ended=True))

    online = [node.name for node in nodes if node.online]
    with Reader(session) as reader:
        reader.each([partial(read, node, kind) for node in online for kind in kinds])
    with ignoring(ApiError):
        found += cluster_tasks(session.get)
    last_start: dict[int, int] = {}
    for task in TaskList(found).of_type(*kinds).succeeded().newest_first():
        if task.vmid is not None:
            last_start.setdefault(task.vmid, task.start)
    return last_start


def read_occupants(
    session: Session, seen: Resources, known: Iterable[tuple[int, Identity]], *, also: Collection[int] = ()
) -> Occupants:
    """Read which guests have these IDs now, to tell whether they are still the known ones.

    Of many, only those are read that were renamed, or whose ID has lost a guest.

    :param also: guests to read in any case.
    """
    known = list(known)
    guests = {guest.vmid: guest for guest in seen.guests}
    now = {guest.vmid: Identity(type=guest.type, name=guest.name) for guest in seen.guests}
    if not known and not also:
        return Occupants(now, {})
    listed = Occupants(now, read_deletions(session, seen.nodes))
    if len(known) > FEW_GUESTS:
        known = [(vmid, identity) for vmid, identity in known if listed.sameness(vmid, identity) is not Sameness.SAME]
    due = {*also, *(vmid for vmid, _identity in known)} & guests.keys()

    def read(vmid: int) -> None:
        guest = guests[vmid]
        with ignoring(ApiError):
            if answer := reader.get(_PART, f"{guest.path}/config", {"current": 1}):
                now[vmid] = parse_guest_config(vmid, guest.type, guest.node, answer).identity

    online = {node.name for node in seen.nodes if node.online}
    with Reader(session) as reader:
        reader.each([partial(read, vmid) for vmid in sorted(due) if guests[vmid].node in online])
    new_address = [(vmid, identity) for vmid, identity in known if _has_new_mac(identity, now.get(vmid))]
    kept = {vmid for vmid, identity in new_address if _was_not_recreated(session, seen, vmid, identity.seen)}
    return Occupants(now, listed.deleted_at, frozenset(kept))


def _has_new_mac(known: Identity, now: Identity | None) -> bool:
    return now is not None and bool(known.mac and now.mac) and known.mac != now.mac


def _was_not_recreated(session: Session, seen: Resources, vmid: int, since: int) -> bool:
    """Return whether no node has made a guest with this ID since then. False if that cannot be seen."""
    with ignoring(ApiError):
        rights = read_rights(session)
        for node in seen.nodes:
            if not node.online or not rights.may(f"/nodes/{node.name}", "Sys.Audit"):
                return False
            if guest_history(session, vmid, node.name).of_type(*CREATIONS).after(since):
                return False
        return True
    return False


def with_recognized_guests(session: Session, options: dict[str, Any]) -> dict[str, Any]:
    """Return the options of a command, with placement rules that tell renamed guests from new ones."""
    rules = options.get("placement")
    if not identities_in(rules):
        return options
    seen = session.retry(lambda: read_resources(session))
    renamed = renamed_guests_in(rules, seen.guests)
    return options | {"placement": with_verdicts(rules, renamed, read_occupants(session, seen, renamed.items()))}
