# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Explains a live migration that does not converge, and names the ways on."""

from __future__ import annotations

from dataclasses import dataclass

from ...api import tasks
from ...common.quantity import format_duration, format_size
from .observe import MoveObserver

_WITH_RESTART = "with a restart (pve.mobility.migrate with mode=restart)"
_LIMITED = ("with bandwidth limit:", "migration speed limit:")


@dataclass(frozen=True, slots=True)
class NoConvergence:
    """Why a live migration does not end.

    :ivar why: the cause. That of a mirror has no figures, so that attempts which end alike can be counted.
    :ivar advice: sentences with the figures and the ways on.
    """

    why: str
    advice: str


def explain_cancellation(follower: MoveObserver) -> NoConvergence | None:
    """Return why a failed move was cancelled for not converging; None if it has failed for another cause."""
    if follower.moving.cancelled_at_ms:
        return _explain_long_pause(follower)
    # The log tells that, because the run that has cancelled the task may be an earlier one.
    if follower.progress.hopeless_disks and tasks.was_stopped(follower.lines):
        mirror = explain_hopeless_mirror(follower)
        return NoConvergence(f"{mirror.why}, so it was cancelled", mirror.advice)
    return None


def explain_hopeless_mirror(follower: MoveObserver) -> NoConvergence:
    """Return the cause and the advice for a move whose disks do not catch up."""
    progress = follower.progress
    drives = progress.hopeless_disks
    trend = progress.mirrors[drives[0]]
    sent = f"{format_size(int(trend.latest.sent))} of {drives[0]} were sent in {format_duration(trend.latest.seconds)}."
    return NoConvergence(
        f"the copy of {', '.join(drives)} does not catch up with the VM's writes",
        f"{sent} Migrate the VM when it writes less, {_more_bandwidth(follower)}, or {_WITH_RESTART}.",
    )


def _explain_long_pause(follower: MoveObserver) -> NoConvergence:
    moving = follower.moving
    advice = (
        f"Raise max_pause, or migrate the VM when it is less busy, {_more_bandwidth(follower)}, or {_WITH_RESTART}."
    )
    if seconds := follower.progress.throttling.seconds:
        advice = f"It was throttled for about {format_duration(seconds)}. {advice}"
    return NoConvergence(
        "it did not converge, and was cancelled when Proxmox VE raised the allowed pause to"
        f" {moving.cancelled_at_ms} ms, above max_pause ({moving.max_pause_ms} ms)",
        advice,
    )


def _more_bandwidth(follower: MoveObserver) -> str:
    """Return the way to give the migration more bandwidth."""
    if not any(mark in line for line in follower.lines for mark in _LIMITED):
        return "over a faster link"
    # The HA manager ignores the option.
    return "with a higher bandwidth limit in the datacenter options" if follower.moving.ha else "with a higher bwlimit"
