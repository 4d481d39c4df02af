# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps a loop over ``migrate`` from shutting down one guest after the other, when none of them starts again.

The action remembers what the earlier items have left off, and hands that to the module wherever it runs.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from typing import Any

from ...api import read
from ...api.errors import ApiError, Blocked
from ...api.session import Session
from ...model.cluster.resources import Guest, Resources

_VARIABLE = "_PVE_MOBILITY_LEFT_OFF"


def left_off_in(result: Mapping[str, Any]) -> list[int]:
    """Return the VMIDs of the guests that have been shut down for a migration that has failed."""
    failures = (row.get("failure") or {} for row in result.get("guests") or [result])
    return [failure["guest"] for failure in failures if failure.get("shut_down")]


def as_environment(vmids: Iterable[int]) -> dict[str, str]:
    return {_VARIABLE: " ".join(map(str, vmids))}


def left_off_from_environment() -> tuple[int, ...]:
    return tuple(int(word) for word in os.environ.get(_VARIABLE, "").split() if word.isdecimal())


def require_none_left_off(session: Session, seen: Resources, guest: Guest, left_off: Iterable[int]) -> None:
    """Refuse the restart migration of a guest until those others are seen to run again.

    :raises Blocked: one of them is off, or cannot be read.
    """
    for other in filter(None, map(seen.guest, left_off)):
        if other.vmid == guest.vmid:
            continue
        try:
            is_running = read.is_running(session, other)
        except ApiError as error:
            raise Blocked(
                f"{guest.label} is not shut down, because it is unknown whether {other.label} runs after its failed"
                f" restart migration: {error.message}"
            ) from None
        if not is_running:
            raise Blocked(
                f"{guest.label} is not shut down while {other.label} is off after its restart migration. Start"
                f" {other.label}, and run the playbook again."
            )
