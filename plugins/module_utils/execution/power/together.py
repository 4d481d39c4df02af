# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Shuts down guests that stay on their node, in the reverse order of their start. The record owes their starts."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from ...api.errors import Lost, MaybeSent, MobilityError, TaskFailed
from ...api.session import Session
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import GuestConfig
from ...model.guests.startup import HA_ORDER, Startup, chosen_limit_s, parse_startup, start_groups
from ...model.records.record import merge_recorded_guests
from ...model.state import ClusterState
from ...model.verdicts.storage_servers import storages_served_by_guest, storages_with_disks
from ...work.owner import NotOwner
from ...work.record import Lease
from ...work.steps import ClusterSteps, Steps
from ..guest.debts import make_debt
from .booted import agent_answers
from .comeback import may_go_off_warning
from .shutdown import shut_down
from .start import start_again


@dataclass(frozen=True, slots=True)
class Shutdown:
    """A guest that is to be shut down.

    :ivar chosen_s: the value of :func:`chosen_limit_s`.
    :ivar servers: the VMIDs of the guests that serve its disks, and are shut down too.
    """

    guest: Guest
    config: GuestConfig | None
    startup: Startup
    chosen_s: int
    servers: tuple[int, ...]


def plan_shutdowns(state: ClusterState, guests: Sequence[Guest], stop_timeout: float) -> list[list[Shutdown]]:
    """Return the groups of guests that shut down together, the first group first."""
    served = {guest.vmid: storages_served_by_guest(state, guest) for guest in guests} if len(guests) > 1 else {}
    planned = {}
    for guest in guests:
        config, storages = state.config(guest.vmid), storages_with_disks(state, guest)
        startup = parse_startup(config.startup if config is not None else None)
        if guest.managed:
            startup = replace(startup, order=HA_ORDER)
        servers = tuple(vmid for vmid, names in served.items() if not storages.isdisjoint(names))
        planned[guest.vmid] = Shutdown(
            guest, config, startup, chosen_s=chosen_limit_s(startup, stop_timeout), servers=servers
        )
    clients = {vmid: item.servers for vmid, item in planned.items() if item.servers}
    groups = start_groups(guests, lambda guest: planned[guest.vmid].startup, clients)
    return [[planned[guest.vmid] for guest in group] for group in reversed(groups)]


def record_starts(session: Session, lease: Lease, shutdowns: Sequence[Shutdown]) -> None:
    """Write to the record that these guests have to be started, and what each start waits for."""
    debts = []
    for item in shutdowns:
        agent = item.config is not None and item.config.agent and agent_answers(session, item.guest)
        debt = make_debt(item.guest.vmid, item.guest.node, item.config)
        debts.append(replace(debt, servers=item.servers, agent=bool(agent)))
    # A guest that runs again has settled its earlier debt, so the new one needs its own time.
    running = {item.guest.vmid for item in shutdowns if item.guest.running}
    if any(debt.vmid in running for debt in lease.record.stopped):
        lease.save(stopped=tuple(debt for debt in lease.record.stopped if debt.vmid not in running))
    lease.save(stopped=merge_recorded_guests(lease.record.stopped, debts))


def shut_down_in_order(
    cluster: ClusterSteps, lease: Lease, groups: Sequence[Sequence[Shutdown]], tell: Callable[[Guest, str], None]
) -> Steps:
    """Shut the groups down, one after the other, until a guest fails. Return by VMID why guests were not shut down.

    :param tell: a function that gets each guest with ``stopping``, and then with ``stopped``.
    """
    for number, group in enumerate(groups):
        yield from cluster.ask(record_starts, cluster.session, lease, group)
        errors = yield from cluster.side_by_side({item.guest.vmid: _lane(cluster, lease, item, tell) for item in group})
        if errors:
            why = f"guest {min(errors)} has to shut down before it, and has not"
            spared = {item.guest.vmid: why for later in groups[number + 1 :] for item in later}
            failed = (item.guest for item in group if item.guest.vmid in errors)
            return {guest.vmid: _describe_failure(guest, errors[guest.vmid]) for guest in failed} | spared
    return {}


def _describe_failure(guest: Guest, error: MobilityError) -> str:
    """Return why a guest was not shut down. HA would start its own again if they went off late."""
    may_go_off = isinstance(error, TaskFailed | MaybeSent | Lost) and not guest.managed
    return f"{error.message} {may_go_off_warning(guest)}" if may_go_off else error.message


def _lane(cluster: ClusterSteps, lease: Lease, item: Shutdown, tell: Callable[[Guest, str], None]) -> Steps:
    yield from cluster.ask(lease.check)
    tell(item.guest, "stopping")
    steps = shut_down(cluster, item.guest, item.chosen_s)
    # The first step sends the request.
    pause = next(steps, None)
    try:
        yield from cluster.ask(lease.check)
    except NotOwner:
        # This run was paused just before its request. If the debt was settled meanwhile, nobody else knows of it.
        if all(debt.vmid != item.guest.vmid for record in lease.records.all() for debt in record.stopped):
            cluster.run(start_again(cluster, item.guest), f"{item.guest.label} to start")
        raise
    if pause is not None:
        yield pause
        yield from steps
    tell(item.guest, "stopped")
