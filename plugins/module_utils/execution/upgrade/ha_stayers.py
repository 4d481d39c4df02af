# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Takes guests out of HA's hands that maintenance mode must not migrate, and gives them back.

In the state ``ignored``, a guest keeps running in maintenance mode, and is shut down and started like any other
(docs/proxmox-ve.md §7.6).
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from functools import partial

from ...api import read
from ...api.errors import ApiError, TimedOut
from ...common.ignoring import ignoring
from ...common.quantity import format_short_list
from ...model.cluster.resources import Guest
from ...model.ha.maintenance import parse_maintenance
from ...model.ha.timing import HA_OVERDUE_S
from ...model.records.recovery import local_disks
from ...model.state import ClusterState
from ...planning.upgrade.progress import NodeStep
from ...work.engine import wait
from ..guest.halted import halted_by
from ..power.reading import POLL
from ..power.together import Shutdown, plan_shutdowns
from ..selector import Selector
from ..snapshot.collect import SnapshotParts, collect_snapshot
from .run import UpgradeRun
from .settings import set_guest_options, set_ha_state

_PARTS = frozenset({"nodes", "guests", "guest_configs", "storages", "replication"})


def take(run: UpgradeRun, name: str, leaving: Collection[int] = ()) -> None:
    """Make HA ignore the running guests that stay on the node, and let the node start them when it boots.

    :param leaving: further guests to ignore, until the drain has migrated them.
    :raises MobilityError: HA still manages one, so maintenance mode would migrate it.
    """
    node = run.progress.nodes[name]
    vmids = node.staying.union(leaving)
    guests = run.task.resources().guests if vmids else ()
    running = [guest for guest in guests if guest.vmid in vmids and guest.node == name and guest.running]
    if not any(guest.hastate for guest in running):
        return
    states = _read_states(run)
    state = collect_snapshot(run.session, SnapshotParts(_PARTS, Selector(vmids)))
    managed = [guest for guest in running if states.get(guest.sid) == "started"]
    node.ha_states |= {guest.sid: "started" for guest in managed}
    node.recoverable |= {guest.vmid for guest in managed if _can_run_elsewhere(state, guest)}
    groups = plan_shutdowns(state, [guest for guest in running if guest.vmid not in leaving], 0)
    changes = {}
    for guest, wanted in _options_for_boot([item for group in groups for item in group], node.ha_states):
        config = run.session.retry(partial(run.session.get, f"{guest.path}/config"))
        changes[guest] = {key: value for key, value in wanted.items() if str(config.get(key)) != value}
        for key in changes[guest]:
            node.boot_options.setdefault(guest.sid, {}).setdefault(key, str(config.get(key, "")))
    run.save()
    for guest, options in changes.items():
        set_guest_options(run, guest, options)
    for guest in managed:
        set_ha_state(run, guest.sid, "ignored")
        until = "drained" if guest.vmid in leaving else "in service again"
        run.say(guest.label, f"is ignored by HA until {name} is {until}", "yellow")
    _await_dropped(run, [guest for guest in running if guest.sid in node.ha_states])


def _options_for_boot(stayers: Sequence[Shutdown], from_ha: Collection[str]) -> Iterator[tuple[Guest, dict[str, str]]]:
    """Yield the options with which the node starts HA's guests as HA would: behind no other guest's startup delay."""
    has_delays = any(item.startup.up_s for item in stayers)
    others = [item for item in stayers if item.guest.sid not in from_ha]
    first_place_is_taken = any(item.startup.order == 0 and item.startup.up_s for item in others)
    for item in stayers:
        startup = item.startup
        down = f",down={startup.down_s}" if startup.down_s else ""
        if item.guest.sid in from_ha:
            goes_first = has_delays and not item.servers
            yield item.guest, {"onboot": "1", "startup": f"order=0{down}"} if goes_first else {"onboot": "1"}
        elif first_place_is_taken and len(others) < len(stayers) and startup.order < math.inf:
            up = f",up={startup.up_s}" if startup.up_s else ""
            yield item.guest, {"startup": f"order={startup.order + 1}{up}{down}"}


def _can_run_elsewhere(state: ClusterState, guest: Guest) -> bool:
    """Return whether the guest would have its disks and devices on another node."""
    config = state.config(guest.vmid)
    if config is None or any(device.bound and device.mapping is None for device in config.devices):
        return False
    return all(state.replicas_of(guest) and config.replicates(disk) for disk in local_disks(config, state.storages))


def _await_dropped(run: UpgradeRun, guests: Sequence[Guest]) -> None:
    def are_dropped() -> bool:
        return read.ha_manager(run.session).services.keys().isdisjoint(guest.sid for guest in guests)

    clock, labels = run.session.clock, format_short_list([guest.label for guest in guests])
    if not wait(are_dropped, clock, clock.monotonic() + HA_OVERDUE_S, POLL, f"HA to ignore {labels}"):
        raise TimedOut(f"The HA manager has not let go of {labels}. See the journal of pve-ha-crm on the HA master.")


def _read_states(run: UpgradeRun) -> dict[str, str]:
    """Return the requested state of each HA resource. ``enabled`` is another name of ``started``."""
    rows = run.session.retry(partial(run.session.get, "/cluster/ha/resources")) or ()
    return {row["sid"]: row.get("state", "started").replace("enabled", "started") for row in rows}


def give_back(run: UpgradeRun, name: str, *, is_over: bool = True) -> None:
    """Let HA manage those guests of the node again for which that is safe now. A state that a user has set stays.

    :param is_over: whether this run has ended its work on the node. Until then, those that run on it stay ignored.
    """
    node = run.progress.nodes[name]
    if not node.ha_states:
        return
    states = _read_states(run)
    guests = {guest.sid: guest for guest in run.task.resources().guests}
    for sid in sorted(node.ha_states):
        if states.get(sid) == "ignored":
            state = _safe_state(run, name, guests[sid], is_over=is_over) if sid in guests else ""
            if not state:
                continue
            set_ha_state(run, sid, state)
            run.say(guests[sid].label, f"is HA-managed again ({state})")
        del node.ha_states[sid]
        run.save()


def _safe_state(run: UpgradeRun, name: str, guest: Guest, *, is_over: bool) -> str:
    """Return the HA state that the guest can get now; empty if HA would do it harm."""
    session, node = run.session, run.progress.nodes[name]
    before = node.ha_states[guest.sid]
    if_recoverable = before if guest.vmid in node.recoverable else ""
    if not any(row.get("name") == guest.node and row.get("online") for row in session.get("/cluster/status")):
        # The node has no watchdog, so the guest may still run there.
        return ""
    guest = read.refreshed_guest(session, guest)
    is_owed = any(debt.vmid == guest.vmid for debt in run.lease.record.stopped)
    was_shut_down = not guest.running and halted_by(session, guest, [guest.node])
    if was_shut_down and not is_owed:
        return "stopped"
    if guest.type == "qemu" and guest.node != name and not (guest.running or was_shut_down):
        # It has died of its migration.
        return before
    if not is_over and (guest.node == name or not node.maintenance):
        return ""
    if is_owed and not guest.running:
        # After a plain reboot too, HA tries other nodes for a guest that does not start.
        return if_recoverable if node.failure and node.restarted_at else ""
    if is_owed and node.step is NodeStep.RESTART:
        return ""
    maintenance = parse_maintenance(session.get("/cluster/ha/status/manager_status"), guest.node)
    return before if maintenance.in_service else ""


@contextmanager
def giving_back(run: UpgradeRun, names: Sequence[str], *, is_over: bool, after_s: float = 0) -> Iterator[None]:
    """Call :func:`give_back` for the nodes while the block waits, from ``after_s`` seconds on."""
    clock = run.session.clock
    due_at = clock.monotonic() + after_s

    def chore() -> None:
        nonlocal due_at
        if clock.monotonic() < due_at:
            return
        due_at = clock.monotonic() + POLL
        for name in names:
            with ignoring(ApiError):
                give_back(run, name, is_over=is_over)

    with run.session.while_waiting(chore):
        yield


def give_all_back(run: UpgradeRun, name: str) -> None:
    """Give the guests of a node back that is in service. HA may need some rounds to notice that.

    :raises TimedOut: HA still ignores one.
    """

    def are_back() -> bool:
        give_back(run, name)
        return not run.progress.nodes[name].ha_states

    clock = run.session.clock
    if not wait(are_back, clock, clock.monotonic() + HA_OVERDUE_S, POLL, f"HA to list {name} as online"):
        raise TimedOut(f"HA does not list {name} as online, so it would migrate its guests. See ha-manager status.")
