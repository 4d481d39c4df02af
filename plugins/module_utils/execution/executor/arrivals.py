# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds guests that are on their way to a node, whoever sent them. Until they land, no list shows them there."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from ...api import read
from ...api.errors import NotFound, TimedOut, TransientError
from ...api.task_list import (
    HA_MOVE_REQUEST,
    MIGRATIONS,
    cluster_tasks,
)
from ...api.tasks import TaskLog
from ...api.upid import Upid
from ...common.ignoring import log_ignored
from ...common.quantity import format_duration, format_short_list
from ...model.cluster.condition import Condition
from ...model.cluster.resources import Guest
from ...model.ha.timing import HA_UNSEEN_S
from ...work.engine import WaitNotice
from ..locate import LIST_LAG_S
from ..move.in_progress import SHUTDOWN, read_target
from ..move.no_progress import ProgressWatch
from .view import ClusterView

PATIENCE_S = 3600.0


@dataclass(slots=True)
class Arrivals:
    """Watches for guests that are on their way to some nodes.

    :ivar quiet_at: the monotonic time from which the list of guests shows all guests that have arrived.
    """

    view: ClusterView
    nodes: tuple[str, ...]
    quiet_at: float = 0.0
    _targets: dict[str, str] = field(default_factory=dict)
    _notice: WaitNotice | None = None
    _watch: ProgressWatch = field(init=False)

    def __post_init__(self) -> None:
        self._watch = ProgressWatch(self.view.session, self.view.guests)

    def expected(self) -> list[Guest]:
        """Return the guests that are moving to the nodes, or to a target not yet known."""
        others = {node.name for node in self.view.seen().nodes if node.status != "offline"} - set(self.nodes)
        if not self.nodes:
            return []
        vmids = {*self._arriving_by_tasks(others), *self._arriving_by_ha(others)}
        guests = filter(None, map(self.view.guest, sorted(vmids)))
        return [guest for guest in guests if guest.condition is not Condition.STRANDED]

    def settled(self) -> bool:
        """Return whether nothing is on its way any more.

        :raises TimedOut: guests are still on their way after ``PATIENCE_S`` seconds.
        """
        clock = self.view.session.clock
        if not (expected := self.expected()):
            self._notice = None
            return clock.monotonic() >= self.quiet_at
        self.quiet_at = clock.monotonic() + LIST_LAG_S
        self._notice = self._notice or WaitNotice(clock, clock.monotonic())
        what = f"{format_short_list([guest.label for guest in expected])} to arrive on {', '.join(self.nodes)}"
        if self._notice.waited > PATIENCE_S:
            advice = self._watch.explain() if self._watch.stuck else "Run this again when that migration has ended."
            raise TimedOut(f"Waited {format_duration(PATIENCE_S)} for {what}. {advice}")
        # That patience begins again whenever HA rests for a round.
        self._watch.require_progress(lambda: {guest.vmid for guest in expected})
        self._notice.waiting_for(what)
        return False

    def _arriving_by_tasks(self, others: set[str]) -> Iterator[int]:
        """Yield the VMIDs that tasks on other nodes are moving, or may be moving, to the nodes."""
        for task in cluster_tasks(self.view.session.get).on_node(*others):
            if task.vmid is None:
                continue
            if task.type in MIGRATIONS and task.running:
                target, undecided_s = self._target_of_task(task.parsed_upid), SHUTDOWN
            elif task.type == HA_MOVE_REQUEST:
                target, undecided_s = "", HA_UNSEEN_S
            else:
                continue
            age = (self.view.cluster_time(task.node) or task.start) - task.start
            if target in self.nodes or (not target and age < undecided_s):
                yield task.vmid

    def _target_of_task(self, upid: Upid) -> str:
        """Return the target in the log of a move. A container's log names it only after the shutdown."""
        if not self._targets.get(upid.text):
            try:
                self._targets[upid.text] = read_target(self.view.session, TaskLog(upid))
            except NotFound as error:
                log_ignored(error)
                return ""
            except TransientError as error:
                log_ignored(error)
                # It may be coming here.
                return self.nodes[0]
        return self._targets[upid.text]

    def _arriving_by_ha(self, others: set[str]) -> Iterator[int]:
        """Yield the VMIDs that the HA manager is moving from other nodes to the watched ones."""
        managed = {guest.sid: guest.vmid for guest in self.view.guests() if guest.managed}
        if not managed:
            return
        for sid, service in read.ha_manager(self.view.session).services.items():
            if service.destination in self.nodes and sid in managed and service.node in others:
                yield managed[sid]
