# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of ``apply`` that change replication jobs, all with ``replication_policy`` and ``replication_job``."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import Any

from ...api.errors import MobilityError, TaskFailed
from ...compat.ha_groups import create_groups
from ...model.quantity import few, joined
from ...model.replication import ReplicationJob
from ...planning.drift.found import REPLICAS
from ...planning.drift.replicas import Replicas, ha_judgement, replicas
from ...planning.placement.estimate import Rates
from ...work.engine import wait
from ..replication import job as replication_job
from ..replication import policy
from ..replication.policy_request import PolicyRequest
from ..replication.request import ReplicationRequest
from ..selector import Selector
from ..snapshot.collect import SnapshotParts, collect
from .debts import paused_jobs, record_in
from .run import REMOVALS, ApplyRun, ApplyStep, impossible

POLL_S = 10.0
_JOBS = frozenset({"nodes", "guests", "replication"})


def replica_steps(run: ApplyRun) -> Iterator[ApplyStep]:
    seen = run.seen
    paused = {job.partition("-")[0] for job, _storage in paused_jobs(record_in(seen.found)).values()}
    drifted = [item for item in replicas(seen.found, seen.rules, seen.wanted.exact) if item.drifted]
    drifted = [item for item in drifted if str(item.guest.vmid) not in paused]
    ruled = [item for item in drifted if item.rule is not None and not _obstacle(run, item)]
    # The first of these steps does the work of all, so that the copies are made side by side.
    problems = cache(partial(_enforce, run, [item for item in ruled if REMOVALS in run.allow or _adds(item)]))
    rate = Rates.of(seen.found.state, run.policy.judge.thresholds).rate
    for item in drifted:
        guest, why = item.guest, _obstacle(run, item)
        verify = partial(_require_none, problems, guest.vmid)
        if _adds(item) or item.outside:
            size = guest.maxdisk * len(item.missing)
            yield ApplyStep(REPLICAS, _addition(item), verify, why=why, bytes=size, seconds=size / rate)
        if item.extra:
            remove = verify if item.rule is not None else partial(_remove_all, run, item)
            what = f"Remove the replica of {guest.label} on {joined(item.extra)}"
            yield ApplyStep(REPLICAS, what, remove, needs=frozenset({REMOVALS}), why=why)


def _adds(item: Replicas) -> bool:
    return bool(item.missing or item.changed)


def _addition(item: Replicas) -> str:
    parts = [f"replicate it to {joined(item.missing)}"] if item.missing else []
    parts += [f"change its job to {joined(item.changed)}"] if item.changed else []
    return f"{item.guest.label}: {', '.join(parts) or 'replicate it'}"


def _obstacle(run: ApplyRun, item: Replicas) -> str:
    guest, rule = item.guest, item.rule
    if rule is not None and item.outside:
        return f"{guest.node} is in none of the sets of '{rule.name}'. Move the guest, or add a set."
    if guest.vmid in run.seen.found.homes and rule is not None and guest.node not in rule.replicas(guest.node):
        return "Maintenance has taken it to a node without a replica. Finish that first: see pve.mobility.status."
    return ""


def _require_none(problems: Callable[[], Mapping[int, str]], vmid: int) -> None:
    if problem := problems().get(vmid):
        raise TaskFailed(problem)


def _enforce(run: ApplyRun, items: Sequence[Replicas]) -> dict[int, str]:
    """Write the jobs, wait for first copies, and remove the jobs that these replace. Return problems by VMID."""
    removes = REMOVALS in run.allow
    rules = [
        (Selector(frozenset({item.guest.vmid})), replace(item.rule, removes=removes)) for item in items if item.rule
    ]
    request = PolicyRequest(tuple(rules), ha="ignore")
    vmids = frozenset(item.guest.vmid for item in items)
    try:
        result = _write(run, request)
        problems = _await_jobs(run, vmids)
        if result["waiting"]:
            result = _write(run, request)
            problems = _await_jobs(run, vmids)
    except MobilityError as error:
        return dict.fromkeys(vmids, error.message)
    kept = {
        row["guest"]: f"The copy on {row['target']} stays until another one is complete." for row in result["waiting"]
    }
    cannot = {row["guest"]: f"{row['why']}; {row['remedy']}." for row in result["cannot"]}
    return kept | problems | cannot | {row["guest"]: row["msg"] for row in result["failed_jobs"]}


def _write(run: ApplyRun, request: PolicyRequest) -> Mapping[str, Any]:
    try:
        result = policy.run(run.session, request)
    except MobilityError as error:
        if "failed_jobs" not in error.details:
            raise
        return error.details
    run.warnings += result["warnings"]
    return result


def _await_jobs(run: ApplyRun, vmids: frozenset[int]) -> dict[int, str]:
    """Wait for first copies and for removals. Return by VMID why one is not complete."""
    unfinished: list[ReplicationJob] = []

    def over() -> bool:
        run.show([])
        state = collect(run.session, SnapshotParts(_JOBS, Selector(vmids)))
        online = {node.name for node in state.nodes if node.online}
        unfinished[:] = [job for job in state.replication_jobs if job.removing or not (job.last_sync or job.disabled)]
        return not any(job.running or (not job.fail_count and {job.source, job.target} <= online) for job in unfinished)

    wait(over, run.session.clock, run.deadline, POLL_S, lambda: f"replication: {few([job.id for job in unfinished])}")
    return {job.guest: _problem(job) for job in unfinished}


def _problem(job: ReplicationJob) -> str:
    what = f"The {'removal of the' if job.removing else 'first'} copy on {job.target}"
    if job.fail_count:
        return f"{what} failed: {' '.join((job.error or 'see the log of the job').split()).rstrip('.')}."
    return f"{what} is not complete yet. Proxmox VE goes on with it; replication_audit shows when it is."


def _remove_all(run: ApplyRun, item: Replicas) -> Mapping[str, Any]:
    request = ReplicationRequest(str(item.guest.vmid), tuple(item.extra), present=False, timeout=run.options["timeout"])
    return replication_job.run(run.session, request, run)


def ha_steps(run: ApplyRun) -> Iterator[ApplyStep]:
    if not run.seen.wanted.ha:
        return
    judgement = ha_judgement(run.seen.found, run.seen.rules)
    if added := [sid for proposal in judgement.proposals for sid in proposal.added]:
        yield ApplyStep(
            REPLICAS, f"Let HA rules keep {few(added)} on the nodes with their data", partial(_restrict, run)
        )
    for other in judgement.contradictions:
        yield impossible(REPLICAS, f"Keep {other.resource} on the nodes with its data", f"{other.why}; {other.remedy}.")


def _restrict(run: ApplyRun) -> None:
    _resources, rules, kind = policy.read_ha(run.session)
    judgement = ha_judgement(run.seen.found, run.seen.rules)
    if kind == "rule":
        policy.create_rules(run.session, judgement)
    else:
        create_groups(run.session, judgement, rules)
