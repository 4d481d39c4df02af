# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Starting recovered guests, and proving that they have booted."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from ...api import read
from ...api.errors import PermissionDenied, TaskFailed
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import config_path
from ...model.records.record import RecordedGuest
from ...planning.loans.loan import taken_from_ha
from ...planning.recovery.plan import Casualty
from ...work.steps import ClusterSteps, Steps
from ..guest.boot import container_command
from ..locate import read_resources
from ..power.start import start_guest
from .context import Recovery
from .keys import with_loaded_keys


@dataclass(slots=True)
class Starter:
    """Start recovered guests, and check that they boot.

    :ivar started: the guests whose boot has not been judged yet, by VMID, each with the monotonic time of its start.
    """

    run: Recovery
    started: dict[int, tuple[Casualty, float]] = field(default_factory=dict)

    def start(self, items: Sequence[Casualty]) -> None:
        """Start guests that are on their new nodes. A start stays in the record until it has succeeded."""
        run = self.run
        twins = self.give_back_running(items)
        back = {vmid for vmid, returned in twins.items() if returned}
        ready = with_loaded_keys(run, [item for item in items if item.guest.vmid not in twins])
        if run.check:
            for item in ready:
                row = run.result.of(item.guest)
                row.target, row.start, row.start_order = item.guest.node, True, row.start_order or 1
                run.result.changed = True
            return
        self._run_lanes({item.guest: self._start(item) for item in ready}, run.request.parallel)
        run.save(stopped=[debt for debt in run.record.stopped if debt.vmid not in {*self.started, *back}])

    def give_back_running(self, items: Sequence[Casualty]) -> dict[int, bool]:
        """Give guests back to the old node if it has started them meanwhile; return by VMID if that worked."""
        run = self.run
        taken = [item.guest.vmid for item in items if item.guest.node != run.node]
        # A node that joins after this look finds their configurations gone, and cannot start them any more.
        if not taken or run.check or not run.is_back():
            return {}
        twins = run.shell.running_on(run.node, taken)
        return {item.guest.vmid: self._give_back(item.guest) for item in items if item.guest.vmid in twins}

    def end_round(self, items: Iterable[Casualty]) -> float:
        """Wait for the guests that can prove their boot. Return the monotonic time at which their delays end."""
        in_round = [self.started[item.guest.vmid] for item in items if item.guest.vmid in self.started]
        self._await_boots(
            [item for item, _began in in_round if self._proof(item) or item.config.agent or item.guest.type == "lxc"]
        )
        return max((began + item.delay_s for item, began in in_round), default=0.0)

    def finish(self) -> None:
        """Wait for the boot of all started guests that have not been checked yet."""
        self._await_boots([item for item, _began in self.started.values()])

    def _await_boots(self, items: Sequence[Casualty]) -> None:
        """Watch the guests in parallel until each has booted or timed out."""
        self._run_lanes({item.guest: self._watch_boot(*self.started.pop(item.guest.vmid)) for item in items})

    def _run_lanes(self, lanes: Mapping[Guest, Steps], at_once: int | None = None) -> None:
        """Run the steps of the guests to their end. One that fails stops no other."""
        if not lanes:
            return
        cluster, lease = ClusterSteps(self.run.session), self.run.require_lease()
        errors = cluster.run(cluster.side_by_side(lanes, at_once), "the guests to boot", lease.keep_alive)
        for guest, error in errors.items():
            self.run.result.of(guest).fail(f"it is on {guest.node}, but does not run: {error.message}")

    def _give_back(self, guest: Guest) -> bool:
        """Move a guest's configuration back to its old node, and return whether that worked.

        The node has returned and started the guest just before it was taken, so that node has the newer data.
        """
        run, row = self.run, self.run.result.of(guest)
        run.require_lease()
        paths = [config_path(node, guest.type, guest.vmid) for node in (guest.node, run.node)]
        if read.is_running(run.session, guest) or run.shell.run(run.shell.here, ("mv", *paths))[0].rc:
            row.fail(f"it belongs to {guest.node}, but runs on {run.node}: reboot {run.node} now")
            return False
        row.state, row.target = "home", run.node
        row.data = None
        row.data_time = row.loss_s = None
        run.state = replace(run.state, guests=read_resources(run.session).guests)
        return True

    def _start(self, item: Casualty) -> Steps:
        session, guest = self.run.session, item.guest
        yield from ClusterSteps(session).ask(self.run.require_lease)
        self.run.say(f"  {guest.label}  starting on {guest.node}")
        began = session.clock.monotonic()
        row = self.run.result.of(guest)
        row.target, row.start = guest.node, True
        by_ha = self.run.state.managed(guest) and guest.sid not in taken_from_ha(self.run.record)
        if (yield from start_guest(ClusterSteps(session), guest.path, ha=by_ha)):
            self.run.result.changed = True
        row.state, row.proof = "started", "not checked"
        self.started[guest.vmid] = item, began

    def _proof(self, item: Casualty) -> str:
        """Return the proof of boot that the user has given for the guest; empty if none."""
        return self.run.request.move.proofs.of(item.guest)

    def _watch_boot(self, item: Casualty, began: float) -> Steps:
        """Watch a guest boot, and write the outcome to its row of the result."""
        run, guest = self.run, item.guest
        proofs = replace(run.request.move.proofs, inside=partial(run_inside, run))
        boot = proofs.boot_of(ClusterSteps(run.session), guest, item.config)
        row = run.result.of(guest)
        try:
            seen = yield from boot.watch(began)
        except PermissionDenied as refusal:
            row.proof = refusal.message.rstrip(".")
        else:
            row.state, row.proof, row.problem, row.boot_s = seen.state, seen.proof, seen.problem, seen.seconds


def run_inside(run: Recovery, guest: Guest, command: str) -> None:
    """Run a command in a container.

    :raises TaskFailed: the command fails.
    """
    output = run.shell.run(guest.node, container_command(guest.vmid, command))[0]
    if output.rc:
        raise TaskFailed(output.text)


def unsettled_starts(run: Recovery) -> list[RecordedGuest]:
    """Return the recorded starts, without those of guests that the operator has removed, restored or moved."""
    found = []
    for debt in run.record.stopped:
        guest = run.state.guest(debt.vmid)
        if guest is not None and (guest.node == run.node or debt in run.record.away):
            found.append(debt)
    return found


def owed_starts(run: Recovery, chosen: frozenset[int]) -> list[Casualty]:
    """Return the guests that an earlier run was to start, as far as their nodes are online.

    With ``start=all``, also those that it has left off.
    """
    if run.request.start == "none":
        return []
    owed = {debt.vmid for debt in unsettled_starts(run)}
    taken = {debt.vmid for debt in run.record.away} if run.request.start == "all" else set()
    online = {node.name for node in run.state.nodes if node.online}
    wanted = []
    for guest in run.state.guests:
        if guest.vmid not in chosen or guest.node not in online:
            continue
        if guest.vmid in owed or (guest.vmid in taken and _is_left_off(run, guest)):
            wanted.append(guest)
    return [replace(item, start=True) for item in run.read_configs(wanted)]


def _is_left_off(run: Recovery, guest: Guest) -> bool:
    """Return whether the guest is stopped, and is neither a template nor locked for a migration.

    A guest that is locked for a migration may run in another cluster.
    """
    status = run.session.retry(partial(read.current_status, run.session, guest))
    return status.get("status") == "stopped" and status.get("lock") != "migrate" and not status.get("template")
