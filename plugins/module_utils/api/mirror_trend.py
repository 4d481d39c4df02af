# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the copy of a running VM's disk catches up with the VM's writes (docs/proxmox-ve.md §1.2).

A mirror that does not stays near 100 %, because its total grows. Only its backlog shows how it stands.
"""

from __future__ import annotations

from dataclasses import dataclass

_GAIN = 0.1
"""The share by which the backlog has to shrink to count as a gain. The log rounds large sizes by up to half of that."""
_MINUTE_S = 60.0
_SHORTEST_PATIENCE_S = 180.0
_LONGEST_PATIENCE_S = 3600.0


@dataclass(frozen=True, slots=True)
class MirrorSample:
    """One line of a mirror's log.

    :ivar seconds: the time since the mirror began.
    :ivar total: the bytes that were sent or are still to send.
    :ivar ready: whether the mirror has caught up.
    """

    seconds: float
    total: int
    percent: float
    ready: bool = False

    @property
    def sent(self) -> float:
        """The bytes that were sent. The percentage has more digits than the log's own figure."""
        return self.total * self.percent / 100

    @property
    def backlog(self) -> float:
        """The bytes that are still to send."""
        return self.total - self.sent


@dataclass(slots=True)
class MirrorTrend:
    """How the backlog of one mirror develops.

    :ivar last_gain: the sample at which the backlog last became clearly smaller than ever before.
    :ivar last_review: the sample at which it was last decided whether the mirror is hopeless; that is done each minute.
    :ivar is_hopeless: whether the mirror has lagged for too long, and is not working off a burst of writes.
    """

    first: MirrorSample
    last_gain: MirrorSample
    last_review: MirrorSample
    latest: MirrorSample
    is_hopeless: bool = False
    was_ready: bool = False

    def judge_from_now(self) -> None:
        """Forget that the mirror has lagged, because it has more of the link from now on."""
        self.last_gain, self.is_hopeless = self.latest, False

    def add(self, sample: MirrorSample) -> None:
        """Take the next sample into account."""
        self.latest = sample
        self.was_ready |= sample.ready
        if sample.ready or sample.backlog < self.last_gain.backlog * (1 - _GAIN):
            self.last_gain = sample
            self.is_hopeless = False
        if sample.seconds - self.last_review.seconds >= _MINUTE_S:
            if self._has_lagged_too_long and sample.backlog >= self.last_review.backlog:
                self.is_hopeless = True
            self.last_review = sample

    @property
    def growth_rate(self) -> float:
        """The average bytes/s that the VM's writes add to the copy."""
        seconds = self.latest.seconds - self.first.seconds
        if self.latest.ready or seconds <= 0:
            return 0.0
        return max(0, self.latest.total - self.first.total) / seconds

    @property
    def lags(self) -> bool:
        """Whether the whole backlog has been sent, and after a minute there is as much again."""
        if self._seconds_without_gain < _MINUTE_S:
            return False
        return self._sent_without_gain > self.last_gain.backlog

    @property
    def _has_lagged_too_long(self) -> bool:
        """Whether the mirror has lagged for too long.

        A burst of writes may pass. So the mirror gets the time that a new copy would take, within limits.
        """
        if not self.lags or self._seconds_without_gain < _SHORTEST_PATIENCE_S:
            return False
        return self._sent_without_gain >= self.first.total or self._seconds_without_gain >= _LONGEST_PATIENCE_S

    @property
    def _seconds_without_gain(self) -> float:
        return self.latest.seconds - self.last_gain.seconds

    @property
    def _sent_without_gain(self) -> float:
        # From 1 TiB on, the log's figure grows in steps of 102 GiB.
        at_average_rate = self._seconds_without_gain * self.latest.sent / self.latest.seconds
        return min(self.latest.sent - self.last_gain.sent, at_average_rate)
