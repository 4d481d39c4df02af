# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets the guests that were shut down for a round run again while a reboot has to wait.

If their own node has yet to reboot, they stay from then on: the node shuts them down as part of its reboot.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import contextmanager

from ...api.errors import ApiError, Blocked
from ...api.task_list import STOPS, cluster_tasks, guest_history
from ...common.grouped import group_by_key
from ...common.ignoring import ignoring
from ...common.quantity import format_short_list
from ...model.cluster.resources import Guest
from ...model.cluster.task_types import Reach, reach_of
from ...model.ha.maintenance import parse_maintenance
from ...model.records.record import MAINTENANCE_MODE
from ...planning.upgrade.progress import NodeStep
from . import loans, service, staying
from .baseline import require_healthy_as_before
from .run import UpgradeRun

SHORT_WAIT_S = 120.0
"""Seconds to wait before guests are started. A second shutdown and boot usually cost their clients as much."""


@contextmanager
def guests_running_if_long(run: UpgradeRun) -> Iterator[None]:
    """Start the guests that were shut down, once the block has waited for ``SHORT_WAIT_S``."""
    starter = _Starter(run)

    def start_guests() -> None:
        if starter.waited_s < SHORT_WAIT_S:
            return
        for name in run.progress.open:
            with ignoring(ApiError):
                starter.start_what_can_run(name)

    with run.session.while_waiting(start_guests):
        yield


class _Starter:
    """Tries each guest once, as soon as nothing keeps it off."""

    def __init__(self, run: UpgradeRun) -> None:
        self._run = run
        self._tried: set[int] = set()
        self._named: set[int] = set()
        self._began = run.session.clock.monotonic()
        self._shutdown_s: dict[str, int] = {}

    @property
    def waited_s(self) -> float:
        return self._run.session.clock.monotonic() - self._began

    def start_what_can_run(self, name: str) -> None:
        run = self._run
        vmids = _shut_down_for(run, name) - self._tried
        if not vmids:
            return
        reboot_is_ahead = staying.awaits_reboot(run, name)
        if not reboot_is_ahead and not _is_back(run, name):
            return
        if reboot_is_ahead and self.waited_s < self._slowest_shutdown_s(name):
            return
        guests = [guest for guest in run.task.resources().guests if guest.vmid in vmids]
        obstacles = _obstacles(run, name, guests, reboot_is_ahead)
        self._name_those_that_stay_off(name, [guest for guest in guests if guest.vmid in obstacles], obstacles)
        if free := [guest for guest in guests if guest.vmid not in obstacles]:
            _start(run, name, free, reboot_is_ahead)
            self._tried.update(guest.vmid for guest in free)

    def _slowest_shutdown_s(self, name: str) -> int:
        """Return the seconds by which a second shutdown would delay the reboot, and so all guests of the node."""
        if name not in self._shutdown_s:
            histories = (guest_history(self._run.session, vmid, name) for vmid in _shut_down_for(self._run, name))
            last = (history.of_type(*STOPS).succeeded().newest_first().first() for history in histories)
            self._shutdown_s[name] = max((task.end - task.start for task in last if task is not None), default=0)
        return self._shutdown_s[name]

    def _name_those_that_stay_off(self, name: str, guests: list[Guest], obstacles: dict[int, str]) -> None:
        unnamed = [guest for guest in guests if guest.vmid not in self._named]
        for why, labels in group_by_key((obstacles[guest.vmid], guest.label) for guest in unnamed).items():
            self._run.warn(name, f"A reboot has to wait, but {format_short_list(labels)} cannot start {why}.")
        self._named.update(obstacles)


def _shut_down_for(run: UpgradeRun, name: str) -> set[int]:
    return {debt.vmid for debt in run.lease.record.stopped if debt.node == name}


def _is_back(run: UpgradeRun, name: str) -> bool:
    """Return whether a node that has rebooted, or need not, has its quorum, storages and services."""
    node = run.progress.nodes[name]
    has_left = node.step is NodeStep.VERIFY or (node.step is NodeStep.RESTART and node.restarted_at)
    if node.failure or not has_left:
        return False
    with ignoring(Blocked):
        booted_after = node.restarted_at or None
        require_healthy_as_before(run, name, ["quorum"], booted_after=booted_after, without=run.progress.open)
        return True
    return False


def _obstacles(run: UpgradeRun, name: str, guests: list[Guest], reboot_is_ahead: bool) -> dict[int, str]:
    """Return by VMID why guests cannot be started now."""
    tasks = cluster_tasks(run.session.get).running()
    busy = {task.vmid for task in tasks if reach_of(task.type, task.id) is not Reach.NONE}
    locked = [guest.vmid for guest in guests if guest.lock or guest.vmid in busy]
    found = dict.fromkeys(locked, "before the task that works on it has ended")
    if any(guest.managed for guest in guests) and (why := _why_maintenance_stays(run, name, reboot_is_ahead)):
        found |= {guest.vmid: f"in HA maintenance mode, which {why}" for guest in guests if guest.managed}
    return dict.fromkeys(_clients_of(run, found), "without the guest that serves its storage") | found


def _clients_of(run: UpgradeRun, servers: Collection[int]) -> set[int]:
    """Return the guests that were shut down and run from a storage of these guests, also through others."""
    clients: set[int] = set()
    while True:
        off = clients.union(servers)
        found = {debt.vmid for debt in run.lease.record.stopped if not off.isdisjoint(debt.servers)}
        if found == clients:
            return clients
        clients = found


def _why_maintenance_stays(run: UpgradeRun, name: str, reboot_is_ahead: bool) -> str:
    """Return why the maintenance mode of a node must not end now; empty if it may, or is off."""
    state = parse_maintenance(run.session.get("/cluster/ha/status/manager_status"), name)
    if not state.requested:
        return ""
    if not run.progress.nodes[name].maintenance:
        return "somebody else has turned on"
    if not reboot_is_ahead:
        return "lasts until the node has passed all checks"
    return "keeps other guests from returning before the reboot" if state.to_return else ""


def _start(run: UpgradeRun, name: str, guests: list[Guest], reboot_is_ahead: bool) -> None:
    node = run.progress.nodes[name]
    vmids = {guest.vmid for guest in guests}
    labels = format_short_list([guest.label for guest in guests])
    if reboot_is_ahead:
        run.warn(name, f"Its reboot has to wait, so the upgrade starts {labels} until then.")
        node.staying |= vmids
        run.save()
    else:
        run.say(name, f"is back, so the upgrade starts {labels} while another node has to wait")
    if any(guest.managed for guest in guests):
        loans.give_back(run, [MAINTENANCE_MODE], released=[name])
    if failure := service.start_guests(run, [name], but=_shut_down_for(run, name) - vmids):
        run.say(name, failure, "yellow")
