# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Verifies after each round that the guests that ran before still run."""

from __future__ import annotations

from collections.abc import Collection

from ...api.errors import TaskFailed
from ...common.quantity import format_short_list, singular_or_plural
from ...model.cluster.resources import Guest
from ...model.moves.move import Mode
from ...model.verdicts.final_state import GuestStart
from ...planning.placement.downtime import power_times
from ...work.boot_times import read_boot_times
from ...work.engine import wait
from ..guest.closing import take_closing_look
from ..power.booted import agent_answers, read_uptime
from ..power.reading import POLL
from ..selector import Selector
from ..snapshot.collect import SnapshotParts, collect_snapshot
from .request import GUESTS_CHECK
from .run import UpgradeRun

LAG_S = 12
"""Seconds to wait for a fresh status of guests, which nodes report every 10 s."""
START_S = 180.0
"""Seconds to wait for guests that the HA manager is starting or moving."""


def remember_running(run: UpgradeRun, nodes: Collection[str]) -> None:
    """Note which guests run before a round, and which of them are on its nodes.

    Those of a round that has failed stay noted, because they were not verified.
    """
    progress = run.progress
    guests = [guest for guest in run.task.resources().guests if guest.status == "running" and guest.lock != "backup"]
    progress.running = tuple({*progress.running, *(guest.vmid for guest in guests)})
    progress.affected = tuple({*progress.affected, *(guest.vmid for guest in guests if guest.node in nodes)})
    progress.round_began = progress.round_began or run.task.records.now()


def unexpectedly_down(run: UpgradeRun) -> list[Guest]:
    """Return the guests that ran before the round and do not run now, except those that are meant to be off."""
    expected = set(run.progress.running) - {guest.vmid for guest in run.lease.record.stopped}
    affected = set(run.progress.affected)
    starts = []
    for guest in run.task.resources().guests:
        # For the many guests that the round has not touched, the list is enough.
        if guest.vmid in expected and (guest.vmid in affected or guest.status != "running"):
            starts.append(GuestStart(guest, ran=True, arrived=False))
    look = take_closing_look(run.session, starts)
    down = [end.guest for end in map(look.end_of, starts) if end.failed]
    replaced = run.replaced_vmids([guest.vmid for guest in down])
    return [guest for guest in down if guest.vmid not in replaced]


def require_running(run: UpgradeRun) -> None:
    """Wait until the guests that ran before the round run again.

    :raises TaskFailed: a guest no longer runs.
    """
    if GUESTS_CHECK in run.request.accept_checks:
        return
    clock = run.session.clock
    clock.sleep(LAG_S)
    deadline = clock.monotonic() + START_S
    if wait(lambda: not unexpectedly_down(run), clock, deadline, LAG_S, "guests that ran before to run"):
        return
    if down := [f"{guest.label} ({guest.status} on {guest.node})" for guest in unexpectedly_down(run)]:
        raise TaskFailed(
            f"{format_short_list(down, 20)} ran before and {singular_or_plural(down, 'does', 'do')} not run now. Start"
            f" {singular_or_plural(down, 'it', 'them')}, or accept that with accept_checks={GUESTS_CHECK}."
        )


def wait_for_unseen_boots(run: UpgradeRun, names: Collection[str]) -> None:
    """Give the guests that the round has restarted their boot time, unless a proof or their agent shows its end.

    The next step may take guests of another node down.

    :raises TaskFailed: a guest has gone off meanwhile.
    """
    session, progress = run.session, run.progress
    # Containers also restart when HA brings them back.
    vmids = {guest.vmid for guest in run.task.resources().guests if guest.type == "lxc" and guest.node in names}
    for name in names:
        row = run.journal["nodes"][name]
        vmids |= progress.nodes[name].staying | {stopped["vmid"] for stopped in row["stopped"]}
        vmids |= {move["vmid"] for move in row["moves"] if move.get("mode") == Mode.RESTART.value}
    vmids -= set(progress.proven)
    if not vmids:
        return
    state = collect_snapshot(session, SnapshotParts(frozenset({"guests", "guest_configs"}), Selector(frozenset(vmids))))
    guests = [guest for guest in state.guests if guest.vmid in vmids and guest.running]
    seen_s = read_boot_times(session, guests)
    until = 0.0
    for guest in guests:
        left_s = max(seen_s.get(guest.vmid, 0), power_times(state, guest).boot_wait_s) - read_uptime(session, guest)
        config = state.config(guest.vmid)
        if left_s > 0 and not (config is not None and config.agent and agent_answers(session, guest)):
            until = max(until, session.clock.monotonic() + left_s)
    if until:
        wait(lambda: session.clock.monotonic() >= until, session.clock, None, POLL, "guests to boot")
        if unexpectedly_down(run):
            require_running(run)
