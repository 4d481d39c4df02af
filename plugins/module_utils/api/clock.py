# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The only clock of the collection, so that tests and rehearsals can run in virtual time; and that of the cluster."""

from __future__ import annotations

import contextlib
import os
import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from .errors import ApiError

if TYPE_CHECKING:
    from .session import Session

SPEED_VARIABLE = "PVE_MOBILITY_SPEED"

ANALYZE = "/cluster/jobs/schedule-analyze"


class Clock:
    """Seconds that pass, and waiting for them.

    :param speed: virtual seconds per real second; for rehearsals against a simulated cluster that runs faster than
        real time. Taken from the environment variable ``PVE_MOBILITY_SPEED`` when not given; 1 by default.
    :ivar announce: prints a line about a long wait; None where there is no terminal.
    """

    announce: Callable[[str], None] | None = None

    def __init__(self, speed: float | None = None) -> None:
        self.speed = speed if speed is not None else _from_environment()

    def monotonic(self) -> float:
        """Return the seconds since some fixed moment. Never goes back."""
        return time.monotonic() * self.speed

    def date(self) -> float:
        """Unix time of this machine."""
        return time.time()

    def sleep(self, seconds: float) -> None:
        if seconds > 0:
            time.sleep(seconds / self.speed)


def _from_environment() -> float:
    try:
        speed = float(os.environ.get(SPEED_VARIABLE, "1"))
    except ValueError:
        return 1.0
    return speed if speed > 0 else 1.0


def cluster_time(session: Session, node: str | None) -> int | None:
    """Unix time in the cluster, None when it cannot be found out.

    The clock of a node needs Sys.Audit, and fails while the node is shut down, when all else still answers. That of the
    API host everybody learns from the next second of a calendar.
    """
    if node is not None:
        with contextlib.suppress(ApiError):
            return int(session.get(f"/nodes/{node}/time")["time"])
    with contextlib.suppress(ApiError):
        rows = session.get(ANALYZE, {"schedule": "*:*:*", "iterations": 1})
        return int(rows[0]["timestamp"]) - 1 if rows else None
    return None
