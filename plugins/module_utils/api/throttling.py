# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""For how long QEMU has throttled the CPUs of a VM during its live migration (docs/proxmox-ve.md §1.2).

Proxmox VE does not log that. QEMU throttles a VM that changes memory more than half as fast as it is sent.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

_MOST_SENT_UNTHROTTLED = 2
"""How many times its memory a VM sends at most, if each pass is half as large as the one before."""
_SHORTEST_S = 3
"""Seconds below which nothing is reported. QEMU needs two measurements, a second apart, before it throttles."""


@dataclass(slots=True)
class Throttling:
    """Estimates the time of throttling from the lines of a log, whose times are local to the node.

    :ivar since: the time of the first sign that memory is sent again and again.
    :ivar until: the time of the latest line about memory.
    :ivar is_evident: whether the log shows a VM that is too busy to be left alone.
    """

    since: datetime | None = None
    until: datetime | None = None
    is_evident: bool = False

    def note_memory(self, at: datetime | None, *, sent: int, total: int, outruns_link: bool) -> None:
        """Note a line with the bytes of memory that were sent."""
        self.until = at
        if outruns_link or sent > total * _MOST_SENT_UNTHROTTLED:
            self.is_evident = True
        if outruns_link or sent > total:
            self.note_repetition(at)

    def note_repetition(self, at: datetime | None) -> None:
        """Note a sign that the first pass over the memory is over."""
        self.since = self.since or at

    @property
    def seconds(self) -> int:
        """The estimated seconds of throttling; 0 if the log shows none."""
        if not self.is_evident or self.since is None or self.until is None:
            return 0
        seconds = int((self.until - self.since).total_seconds())
        return seconds if seconds >= _SHORTEST_S else 0
