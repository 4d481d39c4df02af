# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How fresh copies are: age, lag, what would be lost now, what could be lost at worst.

The time of a copy is when its run began. A node runs its jobs one after the other, starts nothing new while a round is
running, tries a failed job again after 5, 10, 15 and then every 30 minutes, and not at all while its target is off.
"""

from __future__ import annotations

import enum
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from ...model.replication.jobs import ReplicationJob
from ...model.verdicts.replica import Replica

MINUTE = 60
REMEMBERED = 20
"""How many runs have their duration kept from one look to the next."""
MISSED_RUNS = 2
"""How many runs may be missed, beyond the worst case, until the age of a copy is critical."""


class JobState(enum.Enum):
    """The health of a replication job, from best to worst.

    ``pending``: it is new, and its first run is due or in progress.
    """

    OK = "ok"
    PENDING = "pending"
    WARN = "warn"
    UNKNOWN = "unknown"
    NEVER = "never"
    FAILING = "failing"
    CRIT = "crit"


def worst_state(states: Iterable[JobState]) -> JobState:
    return max(states, key=list(JobState).index, default=JobState.OK)


@dataclass(frozen=True, slots=True)
class Run:
    """One past run of a replication job.

    :ivar at: the Unix time of its snapshot.
    """

    at: int
    duration_s: float


@dataclass(frozen=True, slots=True)
class AgeLimits:
    """The ages in seconds above which a copy is a warning or critical; None goes by the schedule."""

    warn: int | None = None
    crit: int | None = None


@dataclass(frozen=True, slots=True)
class Freshness:
    """A job and how fresh its copy is, in seconds; None where that is not known.

    :ivar interval: the longest pause that the schedule makes.
    :ivar lag: the seconds by which the copy is older than ``interval``.
    :ivar queue: how long the job may wait for others of its node.
    :ivar backoff: the seconds until a failed job is tried again.
    :ivar worst: the age that the copy has at worst before the next one is there.
    """

    replica: Replica
    state: JobState
    age: int | None
    interval: int | None
    lag: int | None
    queue: float
    backoff: int
    worst: float | None
    runs: tuple[Run, ...]
    trend: str | None

    @property
    def job(self) -> ReplicationJob:
        return self.replica.job


def retry_delay(fails: int) -> int:
    """Return the seconds until a job that has failed this many times is tried again."""
    if fails <= 0:
        return 0
    return 5 * MINUTE * fails if fails <= 3 else 30 * MINUTE


def judge_freshness(
    replicas: Iterable[Replica],
    now: int | None,
    intervals: Mapping[str, int | None],
    limits: AgeLimits,
    remembered: Mapping[tuple[int, str], Sequence[Run]],
) -> list[Freshness]:
    """Judge how fresh replicas are.

    :param intervals: the longest pause of each schedule, in seconds.
    :param remembered: runs of earlier looks by guest and target.
    """
    known = [replica for replica in replicas if replica.job.removing is None or _is_stuck_in_removal(replica)]
    busy: dict[str, float] = defaultdict(float)
    for job in (replica.job for replica in known):
        busy[job.source] += 0 if job.disabled else job.duration
    found = []
    for replica in known:
        job = replica.job
        interval = intervals.get(job.schedule)
        age = replica.age(now)
        queue = busy[job.source] - (0 if job.disabled else job.duration)
        wait = retry_delay(job.fail_count)
        worst = None
        if interval is not None and not job.disabled and not job.waits_for_target:
            worst = round(max(interval + job.duration + queue + wait, age or 0), 1)
        runs = _recent_runs(job, remembered.get((job.guest, job.target), ()))
        found.append(
            Freshness(
                replica=replica,
                state=_job_state(replica, age, interval, queue, limits),
                age=age,
                interval=interval,
                lag=None if age is None or interval is None else max(0, age - interval),
                queue=max(0.0, round(queue, 1)),
                backoff=wait,
                worst=worst,
                runs=runs,
                trend=duration_trend(runs),
            )
        )
    return found


def _is_stuck_in_removal(replica: Replica) -> bool:
    return replica.job.removing == "full" and replica.failure is not None


def _job_state(replica: Replica, age: int | None, interval: int | None, queue: float, limits: AgeLimits) -> JobState:
    """Return the health of a job, from its failures and the age of its copy."""
    job = replica.job
    if job.removing:
        return JobState.FAILING
    if not job.seen:
        return JobState.UNKNOWN
    if replica.broken and (age is None or not job.last_sync):
        return JobState.FAILING
    if not job.last_sync:
        return JobState.NEVER if job.disabled or (job.last_try and not job.running) else JobState.PENDING
    if age is None:
        return JobState.NEVER if replica.synced_at == 0 else JobState.UNKNOWN
    usual = None if interval is None else interval + job.duration + queue + MINUTE
    warn = limits.warn if limits.warn is not None else usual
    crit = limits.crit
    if crit is None and usual is not None and interval is not None:
        crit = round(max(usual, limits.warn or 0) + MISSED_RUNS * interval)
    return state_by_age(age, warn, crit, failing=replica.broken)


def state_by_age(age: int, warn: float | None, crit: float | None, *, failing: bool) -> JobState:
    """Return the state of a copy from its age and the limits for it, in seconds."""
    if crit is not None and age > crit:
        return JobState.CRIT
    if failing:
        return JobState.FAILING
    return JobState.WARN if warn is not None and age > warn else JobState.OK


def _recent_runs(job: ReplicationJob, before: Sequence[Run]) -> tuple[Run, ...]:
    """Return the last known runs. The duration of a job is that of its last try, which may have failed."""
    runs = {run.at: run for run in before}
    if job.last_sync and not job.running and not job.fail_count and job.duration:
        runs[job.last_sync] = Run(job.last_sync, job.duration)
    return tuple(runs[at] for at in sorted(runs))[-REMEMBERED:]


def duration_trend(runs: Sequence[Run]) -> str | None:
    """Return whether the durations of runs are ``growing``, ``shrinking`` or ``steady``.

    It compares the last third of the runs with the first. None with fewer than six runs.
    """
    third = len(runs) // 3
    if third < 2:
        return None
    first = sum(run.duration_s for run in runs[:third]) / third
    last = sum(run.duration_s for run in runs[-third:]) / third
    if last > 1.25 * first and last - first > 1:
        return "growing"
    if first > 1.25 * last and first - last > 1:
        return "shrinking"
    return "steady"
