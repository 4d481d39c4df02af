# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Gives each live migration that did not converge one more attempt, with the links of its nodes to itself.

The journal does not have that, so a run that resumes allows another one.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from ...api.errors import MobilityError
from ...common.failures import cause
from ...planning.placement.progress import DrainMove


@dataclass(slots=True)
class SecondAttempts:
    """The moves that are tried once more, alone.

    :ivar first_failures: the error of each first attempt, by move ID.
    :ivar may_help: whether first attempts can have shared their link with other moves of the run.
    """

    first_failures: dict[int, MobilityError] = field(default_factory=dict)
    may_help: bool = True

    def grant(self, entry: DrainMove, error: MobilityError) -> bool:
        """Return whether a failed move gets its second attempt, and note that."""
        setback = error.setback
        if setback.converged or self.includes(entry) or not self.may_help:
            return False
        # Proxmox VE kills a cancelled task that needs more than five seconds to clean up.
        if setback.lock or setback.leftovers or setback.status != "running":
            return False
        self.first_failures[entry.move.id] = error
        return True

    def includes(self, entry: DrainMove) -> bool:
        """Return whether the move waits for its second attempt, or is in it."""
        return entry.move.id in self.first_failures

    def note_in_error(self, entry: DrainMove, error: MobilityError) -> None:
        """Add to the error of a second attempt that fewer parallel migrations would not help."""
        if self.includes(entry) and not error.setback.converged:
            error.message += " This was the second attempt, with the link to itself."

    def with_first_attempt(self, entry: DrainMove, row: dict[str, Any]) -> dict[str, Any]:
        """Return the row of a move that has arrived, with what its first attempt has cost."""
        first = self.first_failures.get(entry.move.id)
        if first is None:
            return row
        warning = f"{entry.move.label} needed a second attempt. In the first, {cause(first.message)}."
        return row | {
            "warnings": [*row.get("warnings", ()), warning],
            "throttled_s": row.get("throttled_s", 0) + first.details["throttled_s"],
        }
