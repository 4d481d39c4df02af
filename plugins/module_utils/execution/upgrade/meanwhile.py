# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets the guests that were shut down for a node run again while its reboot has to wait.

From then on they are guests that stay: the node shuts them down as part of its reboot.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from ...api.clock import ClockWithChore
from ...api.errors import ApiError
from ...common.ignoring import ignoring
from ...common.quantity import format_short_list
from ...model.cluster.resources import Guest
from ...model.ha.maintenance import parse_maintenance
from ...planning.upgrade.progress import NodeStep
from . import service, staying
from .run import UpgradeRun

SHORT_WAIT_S = 120.0
"""Seconds for which guests stay off all the same. A second shutdown and boot would cost their clients as much."""


@contextmanager
def guests_running_if_long(run: UpgradeRun) -> Iterator[None]:
    """Start the guests of the nodes that have yet to reboot, once the block has waited for ``SHORT_WAIT_S``."""
    clock = run.session.clock
    long_from = clock.monotonic() + SHORT_WAIT_S
    tried: set[int] = set()

    def start_guests() -> None:
        if clock.monotonic() < long_from:
            return
        for name in run.progress.open:
            with ignoring(ApiError):
                if guests := _guests_that_can_start(run, name, tried):
                    _start(run, name, guests)
                    tried.update(guest.vmid for guest in guests)

    run.session.clock = ClockWithChore(clock, start_guests)
    try:
        yield
    finally:
        run.session.clock = clock


def _shut_down_for(run: UpgradeRun, name: str) -> set[int]:
    return {debt.vmid for debt in run.lease.record.stopped if debt.node == name}


def _guests_that_can_start(run: UpgradeRun, name: str, tried: set[int]) -> list[Guest]:
    """Return the guests to start now. One that a task has locked gets its turn later."""
    vmids = _shut_down_for(run, name) - tried
    if not vmids:
        return []
    if run.progress.nodes[name].step is not NodeStep.DRAIN and not staying.awaits_reboot(run, name):
        return []
    guests = [guest for guest in run.task.resources().guests if guest.vmid in vmids and not guest.lock]
    if any(guest.managed for guest in guests) and _must_stay_in_maintenance(run, name):
        return [guest for guest in guests if not guest.managed]
    return guests


def _must_stay_in_maintenance(run: UpgradeRun, name: str) -> bool:
    """Return whether maintenance mode is somebody else's, or its end would bring guests back to the node."""
    state = parse_maintenance(run.session.get("/cluster/ha/status/manager_status"), name)
    return state.requested and (bool(state.to_return) or not run.progress.nodes[name].maintenance)


def _start(run: UpgradeRun, name: str, guests: list[Guest]) -> None:
    node = run.progress.nodes[name]
    vmids = {guest.vmid for guest in guests}
    labels = format_short_list([guest.label for guest in guests])
    run.warn(name, f"Its reboot has to wait, so the upgrade starts {labels} until then.")
    node.staying |= vmids
    run.save()
    if node.maintenance and any(guest.managed for guest in guests):
        service.end_maintenance(run, [name])
    if failure := service.start_guests(run, [name], but=_shut_down_for(run, name) - vmids):
        run.say(name, failure, "yellow")
