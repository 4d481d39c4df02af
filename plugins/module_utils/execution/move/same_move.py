# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets tasks that ask for the same migration share it. The first one migrates, and the others wait for it."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass, field

from ...api.errors import TaskFailed
from ...api.session import Session
from ...api.task_list import guest_history
from ...model.cluster.resources import Guest
from ...model.moves.in_flight import MoveInFlight
from ...work.claims import Claim
from .admission import MustWait


@dataclass(slots=True)
class SameMoves:
    """The migrations of other tasks of this controller that one run has waited for."""

    session: Session
    _ended_before: dict[int, set[str]] = field(default_factory=dict)

    def wait(self, guest: Guest, targets: Collection[str], claims: Iterable[Claim]) -> None:
        """Raise :class:`MustWait` while another task migrates the guest to one of these targets."""
        for claim in claims:
            is_same_guest = claim.vmid == guest.vmid and claim.name == guest.name
            if not is_same_guest or claim.target not in targets or claim.target == claim.source:
                continue
            if guest.vmid not in self._ended_before:
                self._ended_before[guest.vmid] = self._ended_migrations(guest)
            raise MustWait([MoveInFlight(guest, claim.source, claim.target)], "another task has asked for it first")

    def require_untried(self, guest: Guest) -> None:
        """Raise :class:`TaskFailed` if the awaited task has tried a migration that is still to be made."""
        if guest.vmid not in self._ended_before:
            return
        tried = self._ended_migrations(guest) - self._ended_before.pop(guest.vmid)
        if tried:
            raise TaskFailed(
                f"Another task has tried to migrate {guest.label}, which is still on {guest.node}. See the error of"
                " that task, and then run this again.",
                task=max(tried),
                retry=False,
            )

    def _ended_migrations(self, guest: Guest) -> set[str]:
        tasks = guest_history(self.session, guest.vmid, guest.node).of_type(guest.task_type)
        return {task.upid for task in tasks if not task.running}
