# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether a task has changed anything. The result of a failure takes ``changed`` from here."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ..model.records.record import PARENT_POOL


@dataclass(slots=True)
class Writes:
    """Tracks whether a task has written anything; all sessions of the task share it.

    :ivar made: whether a write was accepted, or may have been.
    :ivar mention_none: whether the message of a refusal is to say that nothing was changed.
    :ivar off: the guests that stay shut down if the task ends now, by the title of their record.
    :ivar warnings: the warnings about what the task writes. Its result has them, whether or not it fails.
    :ivar left_off: the guests that this play has shut down and not got to run again; None if the task does not ask.
    """

    made: bool = False
    mention_none: bool = True
    off: dict[str, tuple[int, ...]] = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)
    left_off: set[int] | None = None

    def note(self, path: str, params: Mapping[str, Any]) -> None:
        """Mark that a write was made, unless it only pings a guest, asks its monitor, or keeps the record of work."""
        is_record = path == "/pools" and str(params.get("poolid")).partition("/")[0] == PARENT_POOL
        if not is_record and not path.endswith(("/agent/ping", "/monitor")):
            self.made = True
