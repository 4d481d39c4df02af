# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""VMs whose own setting allows a longer pause than ``max_pause``."""

from __future__ import annotations

from collections.abc import Iterator

from ..model.cluster.resources import Guest
from ..model.guests.guest_config import GuestConfig
from ..model.moves.move import MoveFacts
from .finding import Finding, Kind, Severity

ABOVE_LIMIT = Kind("pause-above-limit", Severity.BLOCK)
_USUAL_S = 0.1
"""The default of ``migrate_downtime``."""


def check_pause_of_move(move: MoveFacts) -> Iterator[Finding]:
    """Report a live migration that may pause its VM for longer than ``max_pause``."""
    if move.live:
        yield from check_allowed_pause(move.guest, move.config, move.max_pause)


def check_allowed_pause(guest: Guest, config: GuestConfig | None, max_pause: float) -> Iterator[Finding]:
    """Report a ``migrate_downtime`` above ``max_pause``. Such a pause comes without a sign, so it cannot be cancelled.

    :param max_pause: the limit in seconds; 0 for none.
    """
    allowed = config.migrate_downtime if config is not None else None
    if not max_pause or allowed is None or allowed <= max_pause:
        return
    yield ABOVE_LIMIT.found(
        f"{guest.label} may be paused for {allowed:g} s by its migrate_downtime, but max_pause is {max_pause:g} s",
        f"raise max_pause, or run on its node: qm set {guest.vmid} --migrate_downtime {min(max_pause, _USUAL_S):g}",
        guest=guest.vmid,
        migrate_downtime_s=allowed,
        max_pause_s=max_pause,
    )
