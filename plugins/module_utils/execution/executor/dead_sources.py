# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Notices that the source of open moves has failed, so that a run does not wait for each of them in turn."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from ...api.errors import ApiError
from ...common.ignoring import ignoring, log_ignored
from ...common.quantity import format_short_list
from ...model.records.recovery import dead_node_remedy
from ...model.verdicts.final_state import MOST_NAMED
from ...planning.placement.progress import DrainMove
from .state import RunState
from .view import ClusterView

DEAD_AFTER_S = 210.0
"""Seconds for which a node may be offline. That is enough for a short outage, and for HA to recover its guests."""
_LOOK_EVERY_S = 20.0


@dataclass(slots=True)
class DeadSources:
    """Knows since when a quorate cluster lists each node as offline."""

    state: RunState
    view: ClusterView
    _offline_since: dict[str, float] = field(default_factory=dict)
    _looked_at: float = -math.inf

    def lost_moves(self) -> Iterator[tuple[DrainMove, str]]:
        """Yield each open move whose guest is on a dead node, with the message for it."""
        now = self.view.session.clock.monotonic()
        if now - self._looked_at < _LOOK_EVERY_S:
            return
        self._looked_at = now
        self._offline_since = {node: self._offline_since.get(node, now) for node in self._read_offline()}
        dead = {node for node, since in self._offline_since.items() if now - since >= DEAD_AFTER_S}
        if not dead:
            return
        for entry in self.state.entries.values():
            guest = self.view.guest(entry.move.guest)
            if entry.open and guest is not None and guest.node == entry.move.source and guest.node in dead:
                yield entry, f"{entry.move.label} is on {guest.node}, which does not answer."

    def _read_offline(self) -> list[str]:
        """Return the sources of open moves that are known to be offline."""
        sources = {entry.move.source for entry in self.state.entries.values() if entry.open}
        if not sources:
            return []
        try:
            nodes = self.view.seen().nodes
            offline = [node.name for node in nodes if node.name in sources and node.status == "offline"]
            if not offline:
                return []
            rows = self.view.session.get("/cluster/status") or ()
        except ApiError as error:
            # That the API is silent says nothing about the sources.
            log_ignored(error)
            return []
        if not any(row.get("quorate") for row in rows):
            # The API host may itself be cut off, and then lists healthy nodes as offline.
            return []
        return offline


def describe_dead_sources(state: RunState, view: ClusterView) -> list[str]:
    """Return a sentence for each source of a run that is offline, with its guests and the way to recover them."""
    sources = {*state.nodes, *(entry.move.source for entry in state.entries.values())}
    names = {entry.move.guest: entry.move.name for entry in state.entries.values()}
    names |= {stay.guest: stay.name for stay in state.stays}
    sentences = []
    with ignoring(ApiError):
        view.forget()
        for node in view.seen().nodes:
            if node.name in sources and node.status == "offline":
                there = (guest for guest in view.guests() if guest.node == node.name)
                # The list has no names for the guests of a dead node.
                labels = [replace(guest, name=names.get(guest.vmid, "")).label for guest in there]
                guests = f", with {format_short_list(labels, MOST_NAMED)}" if labels else ""
                sentences.append(f"{node.name} is offline{guests}: {dead_node_remedy(node.name)}.")
    return sentences
