# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Says what HA tries with guests that it keeps in the state of a migration, why that fails, and what ends it."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping

from ...api import read, tasks
from ...api.errors import ApiError
from ...api.session import Session
from ...api.task_list import MIGRATIONS, TaskList, guest_history
from ...common.grouped import group_by_key
from ...common.ignoring import ignoring
from ...common.quantity import format_short_list
from ...model.cluster.resources import Guest
from ...model.ha.ha_config import partner_groups
from ...model.ha.manager import MOVING, HaStatus, Service

_EXPLAINED = 3
"""The most guests whose last error is read."""
_RECENT_S = 900
"""Seconds within which a migration that HA repeats has failed. An older error has another cause."""


def explain_ha_attempts(session: Session, held: Collection[Guest], guests: Iterable[Guest]) -> str:
    """Return sentences on the guests that HA holds. The last one says what to do.

    :param guests: all guests, among which the partners are found.
    """
    sentences = [f"HA keeps trying to migrate {format_short_list([guest.label for guest in held])}."]
    commands: list[str] = []
    with ignoring(ApiError):
        status = read.ha_manager(session)
        moving = {guest: status.services[guest.sid] for guest in held if _is_moving(status, guest)}
        sentences = _describe_routes(moving) or sentences
        sentences += _describe_errors(session, moving)
        for partner, node in _partners_left_behind(session, moving, status, guests).items():
            why = _last_error(session, partner, partner.node, since=0)
            sentences.append(f"The partner {partner.label} has stayed on {partner.node}{f': {why}' if why else ''}.")
            commands.append(f"ha-manager migrate {partner.sid} {node}")
    if commands:
        return " ".join([*sentences, f"To bring the partners together, run on a node: {' && '.join(commands)}."])
    return " ".join([*sentences, "Fix the cause, and check with ha-manager status that HA has finished."])


def _is_moving(status: HaStatus, guest: Guest) -> bool:
    service = status.services.get(guest.sid)
    return service is not None and service.state in MOVING


def _describe_routes(moving: Mapping[Guest, Service]) -> list[str]:
    routes = group_by_key(((item.state, item.node, item.target), guest.label) for guest, item in moving.items())
    return [
        f"HA keeps trying to {verb} {format_short_list(labels)} from {source} to {target}."
        for (verb, source, target), labels in routes.items()
    ]


def _describe_errors(session: Session, moving: Mapping[Guest, Service]) -> list[str]:
    """Return a sentence for each cause for which the first guests do not migrate.

    :raises ApiError: their tasks cannot be read.
    """
    causes, without_task = [], []
    for guest, service in list(moving.items())[:_EXPLAINED]:
        now = read.cluster_time(session, service.node) or 0
        if why := _last_error(session, guest, service.node, since=now - _RECENT_S):
            causes.append((why, guest.label))
        else:
            without_task.append((service.node, guest.label))
    sentences = [f"Last error of {', '.join(labels)}: {why}." for why, labels in group_by_key(causes).items()]
    for node, labels in group_by_key(without_task).items():
        sentences.append(f"No task of {', '.join(labels)} shows an error: see the journal of pve-ha-lrm on {node}.")
    return sentences


def _last_error(session: Session, guest: Guest, node: str, *, since: int) -> str:
    """Return why the guest's last migration from a node has failed; empty if it has not.

    :param since: the earliest Unix time at which that migration may have ended.
    """
    migrations = _migrations_from(session, guest, node).newest_first()
    last = next((task for task in migrations if not task.running), None)
    if last is None or not last.bad or (last.end < since and not migrations.running()):
        return ""
    log = tasks.TaskLog(last.parsed_upid)
    return tasks.failure_cause(log.read_on(session), last.exitstatus).rstrip(".")


def _partners_left_behind(
    session: Session, moving: Mapping[Guest, Service], status: HaStatus, guests: Iterable[Guest]
) -> dict[Guest, str]:
    """Return the partners to which HA tries to take guests back, each with the node on which those guests are."""
    together = partner_groups(read.ha_rules(session))
    by_sid = {guest.sid: guest for guest in guests}
    found = {}
    for guest, service in moving.items():
        if status.node_state(service.node) != "online":
            # No partner can follow to a node in maintenance mode.
            continue
        for sid in sorted(together.get(guest.sid, frozenset()) & by_sid.keys()):
            partner = by_sid[sid]
            if partner in found or partner.node != service.target or _is_moving(status, partner):
                continue
            # If the partner has migrated last, it is the guest that has stayed behind, and HA is right.
            if _left_at(session, guest, partner.node) > _left_at(session, partner, service.node):
                found[partner] = service.node
    return found


def _left_at(session: Session, guest: Guest, node: str) -> int:
    """Return the Unix time at which the guest has last migrated away from a node; 0 if the node does not remember.

    A task also fails if only its clean-up does.
    """
    return max((task.start for task in _migrations_from(session, guest, node)), default=0)


def _migrations_from(session: Session, guest: Guest, node: str) -> TaskList:
    return guest_history(session, guest.vmid, node).of_type(*MIGRATIONS)
