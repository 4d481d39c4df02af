# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets the first of a risky kind of migration go alone, so that a fault which all guests share costs one of them.

That is the first live migration to a new version of QEMU, and the first restart migration. For that, see ``groups``.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field

from ...model.moves.move import Mode
from ...model.software.old_code import QEMU_PACKAGE
from ...planning.placement.progress import MOVING, DrainMove
from .state import RunState
from .view import ClusterView

SURVIVAL_S = 15.0
"""Seconds for which the first VM has to run on its target. The list of guests shows a death within ten seconds."""


@dataclass(frozen=True, slots=True)
class TriedQemu:
    """What earlier steps of the same work have shown about live moves to QEMU versions.

    :ivar versions: the versions of QEMU to which a VM has moved live.
    :ivar old_processes: whether the VMs run an older QEMU than their node has installed.
    """

    versions: Collection[str] = ()
    old_processes: bool = False


@dataclass(slots=True)
class QemuTrial:
    """Decides which live moves have to wait for the first one."""

    state: RunState
    view: ClusterView
    earlier: TriedQemu
    passed: set[str] = field(default_factory=set)
    _arrived_at: dict[int, float] = field(default_factory=dict)

    def version_of(self, node: str) -> str:
        """Return the version of QEMU on a node; empty if the account cannot read it."""
        facts = self.view.cached_state().facts(node)
        return facts.packages.get(QEMU_PACKAGE, "") if facts is not None else ""

    def untried_version(self, entry: DrainMove, target: str) -> str:
        """Return the version of QEMU that this move would be the first to try; empty if there is none."""
        version = self.version_of(target)
        if entry.move.mode is not Mode.ONLINE or version in self.passed or version in self.earlier.versions:
            return ""
        if version == self.version_of(entry.move.source) and not self.earlier.old_processes:
            return ""
        return version

    def awaited(self, entry: DrainMove, target: str) -> DrainMove | None:
        """Return the first live move to a new QEMU whose outcome this move has to wait for, or None."""
        version = self.untried_version(entry, target)
        if not version:
            return None
        for other in self._trials(version):
            if other.stage == MOVING or not self._has_survived(other):
                return other
        return None

    def due(self) -> list[DrainMove]:
        """Return the trial moves whose VM has run for long enough, unless a new check shows otherwise."""
        arrived = [
            entry for entry in self.state.arrived if not entry.harm and self.untried_version(entry, entry.target)
        ]
        return [entry for entry in arrived if self._has_survived(entry)]

    def note_passed(self, entry: DrainMove) -> None:
        """Note that the QEMU version on the target of this move has passed its trial."""
        self.passed.add(self.version_of(entry.target))

    def _trials(self, version: str) -> list[DrainMove]:
        """Return the running and arrived moves that try this version and have done no harm."""
        started = [entry for entry in self.state.entries.values() if entry.stage == MOVING or entry.arrived]
        return [entry for entry in started if not entry.harm and self.untried_version(entry, entry.target) == version]

    def _has_survived(self, entry: DrainMove) -> bool:
        """Return whether the survival time has passed since the move was first seen as arrived."""
        now = self.view.session.clock.monotonic()
        return now - self._arrived_at.setdefault(entry.move.id, now) >= SURVIVAL_S


def off_after_restart(state: RunState, view: ClusterView) -> DrainMove | None:
    """Return a restart migration of this run that has failed, and whose guest is still off."""
    for entry in state.entries.values():
        if entry.move.mode is not Mode.RESTART or not entry.ran or not entry.failed or entry.stage == MOVING:
            continue
        guest = view.guest(entry.move.guest)
        starts_nowhere = bool(entry.no_start) and entry.start.left_off
        if starts_nowhere or (guest is not None and guest.status == "stopped"):
            return entry
    return None
