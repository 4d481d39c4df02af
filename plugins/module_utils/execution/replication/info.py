# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``replication_info``: every job with its age, its lag, and what would be lost.

Requests: two snapshots of the cluster (``collect``), one of them with the replicated guests; 1 for the time, 1 for each
rhythm among the schedules, and those of :mod:`snapshot.replicas`.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import asdict, dataclass, field, replace
from functools import cached_property, partial
from typing import Any

from ...api.errors import Invalid
from ...api.read import cluster_time, replication_jobs
from ...api.replication_log import read_job_log
from ...api.session import Session
from ...checks.replication import check_drill_guests, check_empty_jobs
from ...common.grouped import group_by_key
from ...common.propstring import natural_item_key, natural_sort_key, parse_size
from ...model.cluster.resources import Guest, Resources
from ...model.records.offsite import noted_offsite_jobs
from ...model.replication.jobs import ReplicationJob, parse_replication_job
from ...model.state import ClusterState
from ...model.verdicts.replica import judge_replica
from ...planning.failover.copies import PARTS, Start, Starts
from ...planning.offsite.copies import offsite_copies, offsite_guests, unread_servers
from ...planning.replication.freshness import AgeLimits, Freshness, JobState, Run, judge_freshness, worst_state
from ...work.engine import wait
from ...work.record import Records
from ..changes import warnings_of
from ..guest.identity import read_deletions
from ..locate import read_resources, validated_name
from ..selector import Selector
from ..snapshot.collect import SnapshotParts, collect_snapshot
from ..snapshot.networks import with_network_evidence
from ..snapshot.reader import Reader
from ..snapshot.replicas import read_logs, with_replica_evidence
from .read import job_row, longest_schedule_gaps, read_time_and_utc_offset

PATIENCE, PAUSE = 30.0, 2.0
"""Seconds for which runs in progress are waited for, and seconds between two reads of their logs."""
_ESTIMATE = re.compile(r"total estimated size is (\S+)")


@dataclass(frozen=True, slots=True)
class InfoRequest:
    """The options of ``replication_info``.

    :ivar previous: the result of an earlier run of the module.
    :ivar bytes: whether to read the log of each job too, for the bytes that it has sent.
    :ivar offsite: the results of ``zfs_info`` on the offsite servers, by host.
    :ivar shells: the nodes that may be asked by SSH, None for all.
    """

    guests: Selector = field(default_factory=Selector)
    limits: AgeLimits = field(default_factory=AgeLimits)
    previous: Mapping[str, Any] = field(default_factory=dict)
    bytes: bool = False
    offsite: Mapping[str, Any] = field(default_factory=dict)
    shells: frozenset[str] | None = None


@dataclass
class ReplicationReading:
    """The guests, replication jobs and time that were read from the cluster.

    :ivar state: a snapshot with the configurations of the chosen guests, and the jobs of all guests.
    :ivar now: Unix time in the cluster.
    :ivar offset: seconds by which the local time of the cluster is ahead of UTC.
    :ivar deltas: the bytes that the last run of each job had to send, by job ID.
    """

    resources: Resources
    guests: dict[int, Guest]
    state: ClusterState
    now: int | None
    offset: int = 0
    deltas: dict[str, int] = field(default_factory=dict)

    @cached_property
    def on_node(self) -> dict[str, list[Guest]]:
        """All guests of the cluster, by node."""
        return group_by_key((guest.node, guest) for guest in self.resources.guests)

    def start(self, starts: Starts, job: ReplicationJob) -> Start:
        """Return whether the guest could start from the copy of a job."""
        return starts.on(self.guests[job.guest], job.target, judge_replica(self.state, job))


def from_options(options: Mapping[str, Any]) -> InfoRequest:
    """Validate the options of ``replication_info``, and return them as a request.

    :raises Invalid: an age limit is not positive, the limits contradict each other, or another option is not valid.
    """
    warn, crit = options.get("warn_after"), options.get("crit_after")
    for name, value in (("warn_after", warn), ("crit_after", crit)):
        if value is not None and value <= 0:
            raise Invalid(f"{name} must be more than 0 seconds, not {value}.")
    if warn is not None and crit is not None and crit < warn:
        raise Invalid(f"crit_after ({crit} s) must not be less than warn_after ({warn} s).")
    return InfoRequest(
        Selector.from_options(options.get("guests")),
        limits=AgeLimits(warn, crit),
        previous=options.get("previous") or {},
        bytes=bool(options.get("bytes")),
        offsite=facts_by_host("offsite", options),
        shells=allowed_shells(options),
    )


def allowed_shells(options: Mapping[str, Any]) -> frozenset[str] | None:
    """Return the nodes that ``zfs_nodes`` names, with or without a domain. None allows all."""
    hosts = options.get("zfs_nodes")
    return None if hosts is None else frozenset(str(host).partition(".")[0] for host in hosts)


def facts_by_host(name: str, options: Mapping[str, Any]) -> dict[str, Any]:
    """Return an option that maps hosts to results of ``zfs_info``.

    :raises Invalid: an option has something else than results of ``zfs_info``.
    """
    facts = options.get(name) or {}
    if not all(isinstance(value, Mapping) for value in facts.values()):
        key = "host" if name == "offsite" else "node"
        raise Invalid(f"{name} must have results of pve.mobility.zfs_info by {key}.")
    return dict(facts)


def run(session: Session, request: InfoRequest) -> dict[str, Any]:
    """Report the state of every replication job of the chosen guests, as the module's result."""
    earlier = {key: runs for key, (_last, runs) in parse_previous_jobs(request.previous).items()}
    with Reader(session) as reader:
        look = read_replication(reader, session, request.guests, request.shells, also=offsite_guests(request.offsite))
        jobs = look.state.replication_jobs
        if request.bytes:
            copies = [job for job in jobs if job.guest in look.guests and job.seen and job.last_sync]
            reader.each([partial(_read_delta, reader, look, job) for job in copies])
    replicas = {job.id: judge_replica(look.state, job) for job in jobs}
    schedules = {job.schedule for job in jobs if job.guest in look.guests}
    intervals = longest_schedule_gaps(session, schedules, look.now, look.offset)
    starts = Starts(look.state)
    rows, judged = [], []
    for item in judge_freshness(replicas.values(), look.now, intervals, request.limits, earlier):
        if item.job.guest in look.guests:
            if item.job.removing:
                start = Start(hindrances=(f"job {item.job.id} waits for its removal",))
            else:
                start = starts.on(look.guests[item.job.guest], item.job.target, item.replica)
            state = item.state
            if state is not JobState.PENDING:
                state = worst_state((state, _best_possible_state(start)))
            judged.append(replace(item, state=state))
            rows.append(_job_result_row(judged[-1], start, look, request.bytes))
    known = {guest.vmid for guest in look.resources.guests}
    result = {
        "changed": False,
        "collected_at": look.now,
        "jobs": rows,
        "summary": {state.value: sum(item.state is state for item in judged) for state in JobState},
        "worst": worst_state(item.state for item in judged).value,
        # No node looks at jobs that outlived their guest, so they are neither run nor removed.
        "orphans": [job.id for job in jobs if job.guest not in known],
        "removing": [job.id for job in jobs if job.removing is not None and job.guest in look.guests],
        "nodes": _node_load_rows(judged),
        "unread": describe_unread(reader, look, request.offsite),
        "offsite": offsite_rows(session, look, request.offsite, request.limits),
        "offsite_unread": unread_servers(request.offsite),
    }
    empty = [found for guest in look.guests.values() for found in check_empty_jobs(look.state, guest)]
    if empty:
        result["warnings"] = warnings_of(empty)
    return result


def offsite_rows(
    session: Session, look: ReplicationReading, facts: Mapping[str, Any], limits: AgeLimits
) -> list[dict[str, Any]]:
    """Return the offsite copies of the chosen guests."""
    if not facts:
        return []
    state = replace(look.state, offsite=noted_offsite_jobs(Records(session).all()))
    copies = offsite_copies(facts, state, read_deletions(session, look.resources.nodes))
    return [item.row(look.now, limits) for item in copies if item.guest.vmid in look.guests]


def _best_possible_state(start: Start) -> JobState:
    """Return the best state that a job can have, given whether the guest could start from its copy."""
    if start.lacks_disks:
        return JobState.NEVER
    if start.unknown or start.unsure:
        return JobState.UNKNOWN
    return JobState.WARN if start.hindrances else JobState.OK


def describe_unread(reader: Reader, look: ReplicationReading, offsite: Mapping[str, Any]) -> list[str]:
    """Return a sentence for everything that could not be read."""
    found = {f"{item.node or item.part}: {item.why}" for item in (*reader.unknown, *look.state.unknown)}
    return sorted(
        found | {f"{host}: its offsite copies could not be read" for host in unread_servers(offsite)},
        key=natural_sort_key,
    )


def read_replication(
    reader: Reader,
    session: Session,
    guests: Selector,
    shells: Collection[str] | None,
    copied: bool = True,
    more: Iterable[str] = (),
    also: Iterable[int] = (),
) -> ReplicationReading:
    """Read all replication jobs of the cluster, and the configurations of the chosen guests.

    All jobs are read because they delay each other.

    :param shells: the nodes that may be asked by SSH, None for all.
    :param copied: whether to read in detail only the guests that have jobs, and those in ``also``.
    :param more: parts of the cluster to read as well.
    """
    resources = read_resources(session)
    chosen = {guest.vmid: guest for guest in guests.chosen(resources.guests)}
    settings = replication_jobs(session)
    for job in settings:
        validated_name("replication job", job.id)
    overview = collect_snapshot(session, SnapshotParts(frozenset({"replication"})), resources)
    known = {job.id: job for job in overview.replication_jobs}
    # A snapshot leaves out jobs that outlived their guest.
    all_jobs = tuple(known.get(job.id, job) for job in settings)
    jobs = [job for job in all_jobs if job.guest in chosen]
    if copied:
        detailed_vmids = frozenset({job.guest for job in jobs} | (chosen.keys() & set(also)))
    else:
        detailed_vmids = frozenset(chosen)
    # No guest has the number 0; an empty selector would choose all.
    selector = Selector(vmids=detailed_vmids or frozenset({0}))
    state = collect_snapshot(session, SnapshotParts(PARTS | frozenset(more), selector, all_pending=not copied))
    state = replace(state, replication_jobs=all_jobs, unknown=state.unknown + overview.unknown)
    judged = [job for job in jobs if job.removing is None]
    if shells is not None:
        shells = {node for job in judged for node in (job.source, job.target)}.intersection(shells)
    state = with_replica_evidence(session, state, judged, shells)
    if copied:
        targets = {job.target for job in judged}
        state = with_network_evidence(session, state, nodes=targets, shells=shells, guests=resources.guests)
    node = next((job.source for job in all_jobs if job.seen), None)
    now, offset = read_time_and_utc_offset(session, node) if node is not None else (None, 0)
    look = ReplicationReading(
        resources, guests=chosen, state=state, now=now or cluster_time(session, None), offset=offset
    )
    copies = [job for job in jobs if job.seen and job.last_sync]
    _wait_for_runs(reader, session, look, copies)
    return look


def _wait_for_runs(reader: Reader, session: Session, look: ReplicationReading, copies: list[ReplicationJob]) -> None:
    """Read the logs of runs in progress again until they list each volume, which takes some seconds."""
    starts = Starts(look.state)

    def is_unsure(job: ReplicationJob) -> bool:
        found = look.start(starts, job)
        return bool(found.unsure and not found.hindrances)

    copies = list(filter(is_unsure, copies))
    # A run that has started since the jobs were listed has emptied its log too.
    nodes = sorted({job.source for job in copies if not job.running})
    rows = (row for node in nodes for row in reader.get("replication", f"/nodes/{node}/replication") or ())
    again = {job.id: job for job in map(parse_replication_job, rows)}
    running = []
    for job in copies:
        now = again.get(job.id, job)
        if job.running or now.running or now.last_try != job.last_try:
            running.append(job)

    def reread_unsure_logs() -> bool:
        """Read the logs of the runs that are still unclear; return True if there was none."""
        unsure = list(filter(is_unsure, running))
        evidence = look.state.replica_evidence
        evidence = replace(evidence, logs={**evidence.logs, **read_logs(reader, unsure)})
        look.state = replace(look.state, replica_evidence=evidence)
        return not unsure

    wait(reread_unsure_logs, session.clock, session.clock.monotonic() + PATIENCE, PAUSE)


def _read_delta(reader: Reader, look: ReplicationReading, job: ReplicationJob) -> None:
    """Read how many bytes the last run has estimated."""
    estimates = map(_ESTIMATE.match, read_job_log(reader.session(), job))
    look.deltas[job.id] = sum(parse_size(match[1]) or 0 for match in estimates if match)


# ---------------------------------------------------------------- results


def _job_result_row(item: Freshness, start: Start, look: ReplicationReading, with_bytes: bool) -> dict[str, Any]:
    job, guest = item.job, look.guests[item.job.guest]
    forgotten = check_drill_guests(guest, job, look.on_node.get(job.target, ()))
    unbootable = [f"it lacks {skipped.label}" for skipped in item.replica.skipped if skipped.boot]
    return {
        **job_row(item.replica, look.now),
        "guest": job.guest,
        "name": guest.name,
        "label": guest.label,
        "state": item.state.value,
        "interval_s": item.interval,
        "lag_s": item.lag,
        "trend": item.trend,
        "queue_s": item.queue,
        "backoff_s": item.backoff,
        "problems": [*unbootable, *start.problems, *(f"{found.message}: {found.remedy}" for found in forgotten)],
        "at_risk_s": item.age if not start.lacks_disks else None,
        "at_risk_worst_s": item.worst if not start.lacks_disks else None,
        **(_bytes_at_risk(item, look) if with_bytes else {}),
        "next_sync": job.next_sync,
        "runs": [asdict(run) for run in item.runs],
    }


def _bytes_at_risk(item: Freshness, look: ReplicationReading) -> dict[str, int | None]:
    """Return the bytes that the last run sent, and the bytes at risk that follow from that rate."""
    delta = look.deltas.get(item.job.id)
    if delta is None:
        return {}
    if not item.interval or item.age is None:
        return {"delta_bytes": delta, "at_risk_bytes": None, "at_risk_worst_bytes": None}
    rate = delta / item.interval
    most = None if item.worst is None else round(rate * item.worst)
    return {"delta_bytes": delta, "at_risk_bytes": round(rate * item.age), "at_risk_worst_bytes": most}


def _node_load_rows(found: Iterable[Freshness]) -> list[dict[str, Any]]:
    """Return how busy each node is with its jobs: the time that all of them take together."""
    by_node = group_by_key((item.job.source, item) for item in found)
    return [
        {
            "node": node,
            "jobs": len(items),
            "busy_s": round(sum(item.job.duration for item in items if not item.job.disabled), 1),
            "worst": worst_state(item.state for item in items).value,
        }
        for node, items in sorted(by_node.items(), key=natural_item_key)
    ]


def parse_previous_jobs(result: Mapping[str, Any]) -> dict[tuple[int, str], tuple[int, list[Run]]]:
    """Return the copies and runs of an earlier result of this module, by guest and target.

    :raises Invalid: ``result`` is not a result of ``replication_info``.
    """
    jobs = {}
    try:
        for row in result.get("jobs", ()):
            key = (int(row["guest"]), str(row["target"]))
            last_sync = int(row["last_sync"])
            runs = [Run(int(run["at"]), float(run["duration_s"])) for run in row.get("runs", ())]
            jobs[key] = (last_sync, runs)
        return jobs
    except (KeyError, TypeError, ValueError, AttributeError):
        raise Invalid("previous must be the result of an earlier run of pve.mobility.replication_info.") from None
