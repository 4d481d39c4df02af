# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Detaches a guest from HA, replication, pool and backup jobs, and attaches it. Each change can be repeated."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ...api import read
from ...api.errors import ApiError, Blocked, Modified, NotFound, TimedOut
from ...api.session import Session
from ...common.ignoring import log_ignored
from ...common.quantity import format_duration
from ...model.cluster.resources import Guest
from ...model.guests.backup import BackupJob
from ...model.ha.ha_config import HaRule, parse_ha_rule
from ...model.moves.remote import Belongings
from ...model.replication.jobs import ReplicationJob
from ...planning.remote.rebuild import TOGETHER_OR_APART
from ...planning.replication.replica_set import JobChange
from ...work.steps import Steps
from ...work.user_cfg import ApiHosts
from ..replication.ha_rules import RESOURCES, RULES
from ..replication.read import stale_volume_findings
from ..replication.writes import Raced, write_job_change
from ..volume_gate import FRESH_IN_WAVE_S
from . import backup_jobs
from .side import Side

DETACH_S = 1800.0
"""Seconds to wait for each step of detaching. The removal of a replication job waits for the other jobs of its node."""

_Change = tuple[str, Callable[..., object], Sequence[Any]]


def detach(side: Side, guest: Guest, had: Belongings, replicated: bool) -> Steps:
    """Remove the guest's replication jobs and HA resource, and wait until they are gone.

    Proxmox VE refuses to move a guest that has them. HA goes last, so that it protects the guest until the end.
    """
    session = side.session
    if replicated:
        yield from side.ensure(_remove_jobs, guest)
        yield from _wait_until(side, lambda: not _jobs(side, guest), 30.0, "its replication jobs were not removed")
    if had.ha is not None:
        yield from side.ensure(_leave_ha, guest, had)
        # Until then, the HA manager would start a container that the move shuts down.
        yield from _wait_until(
            side, lambda: guest.sid not in read.ha_manager(session).services, 15.0, "HA did not let go"
        )


def _wait_until(side: Side, done: Callable[[], bool], every: float, problem: str) -> Steps:
    """Poll until ``done`` returns true, or raise ``TimedOut`` with the problem."""
    for _poll in range(int(DETACH_S / every)):
        yield every
        if (yield from side.ask(done)):
            return
    raise TimedOut(f"{problem} within {format_duration(DETACH_S)}")


def attach(side: Side, guest: Guest, wanted: Belongings, source: Side, notes: list[str]) -> Steps:
    """Give the guest its replication, HA, pool and backup jobs; return what worked, and why not the rest.

    :param source: the cluster from which missing backup jobs are copied.
    :param notes: a list that gets sentences for the user.
    """
    changes: list[_Change] = [(f"replication to {job.target}", _add_job, [job]) for job in wanted.jobs]
    if wanted.ha is not None:
        changes.append(("HA", _join_ha, [wanted.ha]))
    for rule in wanted.rules:
        if not rule.group:
            changes.append((f"HA rule {rule.id}", _join_rule, [rule, wanted.comments.get(rule.id)]))
    if wanted.pool:
        changes.append((f"pool {wanted.pool}", join_pool, [wanted.pool]))
    for name in wanted.backups:
        changes.append((f"backup job {name}", backup_jobs.join, [name, wanted.pool, source, notes]))
    return _apply(side, guest, changes)


def retire(side: Side, guest: Guest, had: Belongings, notes: list[str]) -> Steps:
    """Take the kept source out of its pool and its backup jobs, which fail on a locked guest.

    Return the names of the changes that were made, and the errors of the others by name.
    """
    changes: list[_Change] = [(f"backup job {name}", backup_jobs.leave, [name, notes]) for name in had.backups]
    if had.pool:
        changes.append((f"pool {had.pool}", _leave_pool, [had.pool]))
    return _apply(side, guest, changes)


def forget(side: Side, guest: Guest, jobs: Iterable[BackupJob]) -> Steps:
    """Remove the exclusions of a deleted source from the backup jobs.

    Return the names of the changes that were made, and the errors of the others by name.
    """
    names = [job.id for job in jobs if job.everything and guest.vmid in job.exclude]
    return _apply(side, guest, [(f"backup job {name}", backup_jobs.end_exclusion, [name]) for name in names])


def _apply(side: Side, guest: Guest, changes: list[_Change]) -> Steps:
    """Make each change, and return the names of those made and the errors of those that failed."""
    done, problems = [], {}
    for name, change, arguments in changes:
        try:
            skipped = yield from side.ensure(change, guest, *arguments)
            if not skipped:
                done.append(name)
        except (ApiError, Blocked, Raced) as error:
            problems[name] = error.message.rstrip(".")
    return done, problems


@contextlib.contextmanager
def _ignoring_refusal(reason: str) -> Iterator[None]:
    """Ignore the refusal which says that a change has already been made."""
    try:
        yield
    except ApiError as error:
        if reason not in error.reason:
            raise


def _jobs(side: Side, guest: Guest) -> list[ReplicationJob]:
    """Return the guest's replication jobs."""
    return [job for job in read.replication_jobs(side.session) if job.guest == guest.vmid]


def _remove_jobs(side: Side, guest: Guest) -> None:
    for job in _jobs(side, guest):
        if not job.removing:
            side.write(write_job_change, side.session, JobChange(job, None), "full", FRESH_IN_WAVE_S)


def _add_job(side: Side, guest: Guest, job: ReplicationJob) -> None:
    """Create a replication job for the guest, or cancel the removal of an existing one."""
    job = job.moved(guest.node)
    present = next((item for item in _jobs(side, guest) if item.target == job.target), None)
    if present is None:
        for found in stale_volume_findings(side.session, guest, job):
            raise Blocked(f"{found.with_remedy}.", guest=guest.vmid, node=job.target)
        side.write(write_job_change, side.session, JobChange(None, job), "full", FRESH_IN_WAVE_S)
    elif present.removing:
        side.write(write_job_change, side.session, JobChange(present, replace(present, removing=None)))
        # A removal that has started ends anyway, so look again.
        raise Raced(f"Replication job {present.id} is still being removed.")
    elif any(item.running for item in read.replication_jobs(side.session, guest) if item.id == present.id):
        # This run may be such a removal.
        side.session.clock.sleep(10.0)
        if present.id not in {item.id for item in _jobs(side, guest)}:
            raise Raced(f"Replication job {present.id} was removed.")


def _leave_ha(side: Side, guest: Guest, had: Belongings) -> None:
    """Remove the guest from HA and from its HA rules."""
    with _ignoring_refusal("not HA managed"):
        side.write(side.session.delete, f"{RESOURCES}/{guest.sid}")
    if all(rule.group for rule in had.rules):
        return
    # Before 9.1, rules keep a resource that was removed.
    for row in side.session.get(RULES):
        rule = parse_ha_rule(row)
        if guest.sid not in rule.sids:
            continue
        others = [sid for sid in rule.sids if sid != guest.sid]
        fewest_members = 2 if rule.type == TOGETHER_OR_APART else 1
        if len(others) < fewest_members:
            side.write(side.session.delete, f"{RULES}/{rule.id}")
        else:
            side.write(side.session.put, f"{RULES}/{rule.id}", {"type": rule.type, "resources": ",".join(others)})


def _join_ha(side: Side, guest: Guest, settings: Mapping[str, str]) -> None:
    with _ignoring_refusal("already defined"):
        side.write(side.session.post, RESOURCES, {**settings, "sid": guest.sid})


def _join_rule(side: Side, guest: Guest, rule: HaRule, comment: str | None) -> bool:
    """Add the guest to an HA rule, creating it if needed. Return whether that is postponed.

    A resource affinity is created by the second of its guests.
    """
    session, members = side.session, {guest.sid}
    if rule.type == TOGETHER_OR_APART:
        members |= set(rule.sids) & {row["sid"] for row in session.get(RESOURCES)}
    row = next((row for row in session.get(RULES) if row["rule"] == rule.id), None)
    if row is not None:
        present = parse_ha_rule(row)
        if (present.type, present.positive) != (rule.type, rule.positive):
            raise Modified("Another kind of rule has this name. Rename it.")
        if guest.sid not in present.sids:
            resources = ",".join(sorted({*members, *present.sids}))
            update = {"type": rule.type, "resources": resources, "digest": row.get("digest")}
            side.write(session.put, f"{RULES}/{rule.id}", update)
    elif rule.type == TOGETHER_OR_APART and len(members) < 2:
        return True
    else:
        side.write(session.post, RULES, _new_rule_parameters(rule, members, comment))
    return False


def _new_rule_parameters(rule: HaRule, members: Iterable[str], comment: str | None) -> dict[str, Any]:
    """Return the parameters of the request that creates an HA rule with these members."""
    affinity = None
    if not rule.positive:
        affinity = "negative"
    elif rule.type == TOGETHER_OR_APART:
        affinity = "positive"
    nodes = [f"{name}:{rank}" if rank else name for name, rank in rule.nodes.items()]
    return {
        "rule": rule.id,
        "type": rule.type,
        "resources": ",".join(sorted(members)),
        "nodes": ",".join(nodes) or None,
        "affinity": affinity,
        "strict": rule.strict or None,
        "disable": rule.disabled or None,
        "comment": comment,
    }


def _pool_writer(side: Side) -> Session:
    """Return a session whose host knows the privileges of all roles: see ``work/user_cfg.py``."""
    hosts = ApiHosts(side.session)
    if len(side.session.connection.hosts) > 1 and hosts.safe_way().through_eight:
        return hosts.writer(through_eight=True)
    return side.newest()


def join_pool(side: Side, guest: Guest, pool: str) -> bool:
    """Add the guest to a pool, creating it if needed. Return True if it stays in another pool.

    Somebody has chosen that other pool meanwhile.
    """
    with _ignoring_refusal("already a pool member"):
        try:
            side.write(_pool_writer(side).put, "/pools", {"poolid": pool, "vms": guest.vmid})
        except NotFound as error:
            log_ignored(error)
            _create_pool(side, pool)
            side.write(_pool_writer(side).put, "/pools", {"poolid": pool, "vms": guest.vmid})
        except ApiError as error:
            if "belongs already to pool" not in error.reason:
                raise
            return True
    return False


def _create_pool(side: Side, pool: str) -> None:
    with _ignoring_refusal("already exists"):
        try:
            side.write(_pool_writer(side).post, "/pools", {"poolid": pool})
        except NotFound as error:
            log_ignored(error)
            _create_pool(side, pool.rpartition("/")[0])
            side.write(_pool_writer(side).post, "/pools", {"poolid": pool})


def _leave_pool(side: Side, guest: Guest, pool: str) -> None:
    with _ignoring_refusal("not a pool member"):
        side.write(_pool_writer(side).put, "/pools", {"poolid": pool, "vms": guest.vmid, "delete": True})
