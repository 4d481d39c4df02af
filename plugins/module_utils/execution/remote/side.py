# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""One of the two clusters of a move: its API, and the shells of its nodes."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import Any

from ...api import read
from ...api.errors import Locked, MaybeSent, MobilityError, Modified, NodeUnreachable, NotFound
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.cluster.condition import guest_status
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import parse_guest_config
from ...model.moves.remote import GuestCopy
from ...work.steps import ClusterSteps, Steps
from ..controller import is_controller
from ..datacenter.newest_node import newest_first
from ..locate import read_resources
from ..node.host import HostOf
from ..replication.writes import Raced

_RELEASES_FRESH_S = 300.0
"""Seconds for which the releases of the API hosts are believed. No node is upgraded in less."""


@dataclass(slots=True)
class Side:
    """The API and the shells of one of the two clusters of a move.

    :ivar guard: a function that is called before each change, and fails if this run may not change anything any more.
    """

    session: Session
    host_of: HostOf | None = None
    name: str = ""
    guard: Callable[[], None] = lambda: None
    changed: bool = False
    _shell_problems: dict[str, str] = field(default_factory=dict)
    _newest: tuple[float, Session] | None = None

    def newest(self) -> Session:
        """Return a session that begins with the hosts of the newest release. Each guest of a wave needs one."""
        now = self.session.clock.monotonic()
        if self._newest is None or now - self._newest[0] > _RELEASES_FRESH_S:
            self._newest = now, newest_first(self.session)
        return self._newest[1]

    def get(self, path: str, params: dict[str, Any] | None = None) -> Any:
        """Send a GET request, and block while it is retried.

        This is for reading before the moves start, when waiting holds up no other guest.
        """
        return self.session.retry(lambda: self.session.get(path, params))

    def ask(self, call: Callable[..., Any], *arguments: Any) -> Steps:
        """Call a function as steps, retrying while the cluster does not answer."""
        return ClusterSteps(self.session).ask(call, *arguments)

    def ensure(self, change: Callable[..., Any], *arguments: Any) -> Steps:
        """Call a function that can be repeated, again if an answer was lost or another user interfered."""
        for _attempt in range(3):
            with ignoring(Locked, MaybeSent, Modified, Raced):
                return (yield from self.ask(change, self, *arguments))
            yield 3.0
        return (yield from self.ask(change, self, *arguments))

    def write(self, call: Callable[..., Any], *arguments: Any) -> Any:
        """Check that this run may still change things, make the call, and note the cluster as changed."""
        self.guard()
        try:
            answer = call(*arguments)
        except MaybeSent:
            self.changed = True
            raise
        self.changed = True
        return answer

    def shell_problem(self, node: str) -> str:
        """Return why commands cannot run on the node; empty if they can."""
        if self.host_of is None:
            return "the shells of nodes are not used"
        if node not in self._shell_problems:
            try:
                self.host_of(self.session, node)
                self._shell_problems[node] = ""
            except MobilityError as problem:
                self._shell_problems[node] = problem.message.rstrip(".")
        return self._shell_problems[node]

    def read_copy(self, guest: Guest) -> GuestCopy:
        """Read the guest's current configuration and status in this cluster."""
        raw = self.session.get(f"{guest.path}/config", {"current": True})
        status = read.current_status(self.session, guest)
        config = parse_guest_config(guest.vmid, guest.type, guest.node, raw)
        config = replace(config, controller=is_controller(config.name, config.nics))
        exact = replace(guest, status=guest_status(status), lock=config.lock, name=config.name or guest.name)
        return GuestCopy(exact, config, raw, machine=status.get("running-machine"))

    def find(self, expected: Guest) -> GuestCopy | None:
        """Return the guest that has this VMID now, on any node, or None."""
        with ignoring(NodeUnreachable, NotFound):
            return self.read_copy(expected)
        guest = read_resources(self.session).guest(expected.vmid)
        return self.read_copy(guest) if guest is not None else None
