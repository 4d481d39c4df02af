# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Can the cluster do without a node now, and is a node that was restarted really back?

Requests for each look: 9, 1 for each node that is online (2 without Ceph), and 6 more for the node that has to be back.
Ceph takes 7, and without a shell 1 for each daemon that is to stop. Judging the replicas takes 1 for each
replicated guest, and a few for each node.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from ...api.errors import ApiError, Blocked, Invalid, MobilityError, TimedOut, TransientError
from ...api.quorum import has_quorum
from ...api.read import cluster_time, replication_on
from ...api.replication_log import read_failure
from ...api.session import Session
from ...checks.finding import Finding
from ...common.grouped import group_by_key
from ...common.ignoring import log_ignored
from ...common.propstring import natural_sort_key, parse_bool
from ...common.quantity import and_more, singular_or_plural
from ...common.spelling import suggest_name, unknown_node_message
from ...model.cluster.ceph import WAIT, Objection
from ...model.ha.maintenance import parse_maintenance
from ...model.replication.jobs import ReplicationJob
from ...model.software.release import format_version, parse_typed_version
from ...model.software.version import is_older_version
from ...model.storage.storages import parse_storage
from ...work.engine import wait
from ..common_options import build_request, unique_names
from ..rights import read_rights, require_privileges
from .busy import check_of, describe_tasks, tasks_needing
from .ceph import read_ceph
from .host import Host
from .quorum import quorum_losses

POLL = 5.0
CHECKS = ("quorum", "fencing", "nodes", "replication", "backups", "tasks", "ceph", "groups")
SPARE = "nodes:"
"""The prefix of an accepted check which says that the node whose name follows may be off, or in maintenance mode."""
NODE_CHECKS = ("storages", "services")
"""The checks that always run for the node that has to be back. They can be accepted too."""
SERVICES = frozenset(
    ("corosync", "pve-cluster", "pve-ha-crm", "pve-ha-lrm", "pvedaemon", "pveproxy", "pvescheduler", "pvestatd")
)
"""The services without any of which a node is not back. A standalone node has no corosync: its unit's state says so."""
LATE = 900.0
"""Seconds by which a replication run may be late while no other runs on its node."""
JudgeReplicas = Callable[[Session, Collection[str]], Iterable[Finding]]
"""Returns what is wrong with the replicas on some nodes."""


@dataclass(frozen=True, slots=True)
class OpenDrain:
    """A drain that has not returned its node.

    :ivar is_away: whether the node is out of service. After a plain drain, plays may go on without a return.
    """

    remedy: str
    is_away: bool


@dataclass(frozen=True, slots=True)
class ReadyRequest:
    """What has to be true of the cluster, and of a node that is to be back.

    :ivar node: the node that has to be back; None to look at the cluster alone.
    :ivar version: the lowest version of pve-manager that the node may have.
    :ivar kernel: the kernel that the node must run.
    :ivar booted_after: the Unix time in the cluster after which the node must have booted.
    :ivar without: nodes that may be off or in maintenance.
    :ivar accept_ceph: health checks of Ceph to ignore.
    :ivar ignored: names of ``NODE_CHECKS``, and results of :func:`faults_of`.
    :ivar spare: nodes that the user keeps off, or in maintenance mode.
    :ivar first_runs: whether the first run of a replication job has to end. A restart would make it begin again.
    :ivar accept_option: how the user accepts a check, for remedies.
    :ivar timeout_option: the option that sets ``timeout``; empty if none does.
    :ivar read_drains: returns the open drains by node. An upgrade judges other work itself, and has none.
    """

    node: str | None = None
    version: str | None = None
    kernel: str | None = None
    booted_after: int | None = None
    without: frozenset[str] = frozenset()
    checks: tuple[str, ...] = CHECKS
    timeout: float = 0.0
    accept_ceph: tuple[str, ...] = ()
    ignored: frozenset[str] = frozenset()
    spare: frozenset[str] = frozenset()
    first_runs: bool = False
    accept_option: str = "accept"
    timeout_option: str = "timeout"
    read_drains: Callable[[Session], Mapping[str, OpenDrain]] | None = None


@dataclass(frozen=True, slots=True)
class Problem:
    """Why the cluster is not ready.

    :ivar check: the name of the check that has found the problem.
    :ivar remedy: what the user can do about the problem.
    :ivar passes: whether healthy clusters have the problem now and then, and it ends by itself.
    :ivar restarting: whether the problem is how a node looks while it restarts.
    :ivar copying: whether the problem lasts until a replication run has ended.
    """

    check: str
    message: str
    remedy: str
    node: str | None = None
    passes: bool = False
    restarting: bool = False
    copying: bool = False

    def as_dict(self) -> dict[str, Any]:
        return {"check": self.check, "message": self.message, "remedy": self.remedy, "node": self.node}


class NotYet(Blocked):
    """The cluster is not ready, but all its problems pass by themselves."""


class StillCopying(TimedOut):
    """The time is up while a first copy is made, or waits for another run."""


@dataclass(slots=True)
class ClusterStatus:
    """What one check of the cluster has found.

    :ivar time: the Unix time in the cluster; 0 if it is unknown.
    :ivar ceph: the health of Ceph; None without Ceph.
    """

    problems: list[Problem] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    time: int = 0
    version: str | None = None
    kernel: str | None = None
    uptime: int | None = None
    ceph: str | None = None
    noout: bool = False


def from_options(options: Mapping[str, Any]) -> ReadyRequest:
    """Validate the options of ``cluster_ready``, and return them as a request.

    :raises Invalid: an option has a value that cannot be right.
    """
    if (options.get("timeout") or 0) < 0:
        raise Invalid("timeout must be at least 0 seconds (0 checks once).")
    version = format_version(parse_typed_version(options["version"])) if options.get("version") else None
    checks, accept = options.get("checks"), unique_names(options.get("accept"))
    accept_ceph = tuple(name.upper() for name in accept if re.fullmatch(r"[A-Za-z]+_\w+", name))
    known = (*CHECKS, *NODE_CHECKS)
    for name in accept:
        if name not in known and name.upper() not in accept_ceph and not name.startswith(SPARE):
            raise Invalid(
                f"accept: unknown check {name}. Use {', '.join(known)}, or a health check of Ceph such as"
                f" POOL_NEARFULL.{suggest_name(name, known)}"
            )
    if checks and "quorum" in checks:
        # Accepting the loss of the quorum does not accept that HA resets the other nodes.
        checks = [*checks, "fencing"]
    if checks is None:
        checks = CHECKS
    accepted_node_checks = frozenset(accept).intersection(NODE_CHECKS)
    spare = [name.removeprefix(SPARE) for name in accept if name.startswith(SPARE)]
    return build_request(
        ReadyRequest,
        options,
        node=options.get("node") or None,
        version=version,
        accept_ceph=accept_ceph,
        ignored=accepted_node_checks.union(options.get("ignored") or ()),
        spare=frozenset(spare),
        without=frozenset(options.get("without") or ()),
        checks=tuple(name for name in checks if name not in accept),
    )


def run(
    session: Session, wanted: ReadyRequest, host: Host | None = None, judge_replicas: JudgeReplicas | None = None
) -> dict[str, Any]:
    """Check that the cluster is ready, waiting up to the timeout, and return the module's result.

    :param host: any node, on whose shell Ceph is asked about all daemons together.
    :param judge_replicas: it is asked once nothing else is wrong. An upgrade leaves that to the drain of each node.
    :raises Blocked: the cluster is not ready, and there is no ``timeout``.
    :raises TimedOut: the cluster is still not ready when the time is up.
    """
    began = session.clock.monotonic()
    _require_privileges(session, wanted)
    seen = ClusterStatus()

    def is_ready() -> bool:
        nonlocal seen
        seen = _check_cluster(session, wanted, host, judge_replicas)
        return not seen.problems

    def describe_wait() -> str:
        # What a silent node causes elsewhere is no news either. The failure at the end of the time has the details.
        if wanted.node and any(problem.restarting for problem in seen.problems):
            return f"{wanted.node} to reboot" if wanted.booted_after else f"{wanted.node} to be back"
        return f"{wanted.node or 'the cluster'}: {seen.problems[0].message}"

    ready = wait(is_ready, session.clock, began + wanted.timeout, POLL, describe_wait)
    passed = session.clock.monotonic() - began
    if not ready:
        raise _not_ready_error(wanted, seen, passed)
    return _result(seen, passed) | {"warnings": seen.warnings}


def faults_of(session: Session, node: str) -> list[str]:
    """Return the services and storages that do not work on a node, such as ``storages:pbs``."""
    services = session.get(f"/nodes/{node}/services") or ()
    storages = session.get(f"/nodes/{node}/storage", {"enabled": True}) or ()
    defined = map(parse_storage, session.get("/storage") or ())
    found = [
        f"services:{row['service']}"
        for row in services
        if row.get("service") in SERVICES and row.get("state") != "running" and row.get("unit-state") == "enabled"
    ]
    # Storages for other nodes are listed too, but are not enabled.
    enabled = (row for row in storages if parse_bool(row.get("enabled"), default=True))
    found += [f"storages:{row['storage']}" for row in enabled if not parse_bool(row.get("active"))]
    # A node skips a storage whose plugin it cannot load.
    listed = {row["storage"] for row in storages}
    found += [f"storages:{storage.id}" for storage in defined if storage.on(node) and storage.id not in listed]
    return sorted(found)


def fault_problems(node: str, faults: Iterable[str]) -> Iterator[Problem]:
    """Yield a problem for the services that do not run, and one for the storages that are not active.

    ``faults`` is a result of :func:`faults_of`.
    """
    subjects = group_by_key((check, name) for check, _colon, name in (fault.partition(":") for fault in faults))
    if down := subjects.get("services"):
        text = f"{', '.join(down)} {singular_or_plural(down)} not running on {node}"
        yield Problem("services", text, f"see systemctl status {down[0]}, or accept the check services", node=node)
    if dead := subjects.get("storages"):
        text = f"{', '.join(dead)} {singular_or_plural(dead)} not active on {node}"
        yield Problem("storages", text, "see pvesm status, or accept the check storages", node=node)


def _require_privileges(session: Session, wanted: ReadyRequest) -> None:
    """Check the privileges, because what the user cannot see would look fine. Skipped while no host answers.

    :raises PermissionDenied: a privilege is missing; the message names it.
    """
    uses = ["cluster_ready"]
    if wanted.node is not None:
        uses.append("cluster_ready.node")
    uses += [f"cluster_ready.{name}" for name in ("backups", "replication") if name in wanted.checks]
    try:
        rights = read_rights(session)
    except TransientError as error:
        log_ignored(error)
        session.rotate()
        return
    require_privileges(rights, uses, "to check the cluster")


def _result(seen: ClusterStatus, seconds: float) -> dict[str, Any]:
    return {
        "changed": False,
        "ready": not seen.problems,
        "problems": [problem.as_dict() for problem in seen.problems],
        "time": seen.time,
        "version": seen.version,
        "kernel": seen.kernel,
        "uptime": seen.uptime,
        "ceph": {"present": seen.ceph is not None, "health": seen.ceph, "noout": seen.noout},
        "duration_s": round(seconds, 1),
    }


def _not_ready_error(wanted: ReadyRequest, seen: ClusterStatus, seconds: float) -> MobilityError:
    first, *more = sorted(seen.problems, key=lambda problem: problem.passes)
    what = f"{wanted.node} is not back" if wanted.node else "The cluster is not ready"
    text = f"{first.message}{and_more(len(more))}; {first.remedy}."
    facts = _result(seen, seconds)
    if wanted.timeout:
        late = StillCopying if any(problem.copying for problem in seen.problems) else TimedOut
        longer = f" To wait longer, raise {wanted.timeout_option}." if wanted.timeout_option else ""
        return late(f"{what} after {wanted.timeout:g} s: {text}{longer}", **facts)
    refusal = NotYet if all(problem.passes for problem in seen.problems) else Blocked
    return refusal(f"{what}: {text}", **facts)


# ---------------------------------------------------------------- looking


def _check_cluster(
    session: Session, wanted: ReadyRequest, host: Host | None, judge_replicas: JudgeReplicas | None
) -> ClusterStatus:
    """Run all wanted checks once, and return what they have found."""
    seen = ClusterStatus()
    try:
        rows = session.get("/cluster/status") or ()
    except TransientError as silence:
        session.rotate()
        remedy = silence.cause.remedy()
        seen.problems.append(Problem("quorum", silence.message.rstrip("."), remedy, restarting=True))
        return seen
    nodes = {str(row["name"]): bool(row.get("online")) for row in rows if row.get("type") == "node"}
    unknown = {wanted.node, *wanted.without, *wanted.spare} - {None, *nodes}
    if unknown:
        raise Invalid(unknown_node_message(min(map(str, unknown)), sorted(nodes, key=natural_sort_key)))
    online = [name for name, up in nodes.items() if up]
    local = next((str(row["name"]) for row in rows if row.get("local")), next(iter(nodes), ""))
    if "quorum" in wanted.checks or "fencing" in wanted.checks:
        seen.problems += _quorum_problems(session, wanted, nodes, local, host)
    if "nodes" in wanted.checks or wanted.node is not None:
        seen.problems += _node_problems(session, wanted, nodes, set(online))
    if "nodes" in wanted.checks:
        _add_open_drains(session, wanted, nodes.keys() - wanted.without - wanted.spare - {wanted.node}, seen)
    seen.time = cluster_time(session, local) or 0
    if "replication" in wanted.checks:
        seen.problems += _replication_problems(session, wanted, online, seen.time)
    seen.problems += _task_problems(session, wanted)
    if wanted.node is not None and nodes[wanted.node]:
        seen.problems += _returning_node_problems(session, wanted, wanted.node, seen)
        if "groups" in wanted.checks and all(nodes.values()):
            seen.problems += _ha_group_problems(session, nodes)
    for message, remedy in _ceph_objections(session, wanted, nodes, seen, host):
        seen.problems.append(Problem("ceph", message, remedy, passes=remedy == WAIT))
    if "replication" in wanted.checks and judge_replicas is not None and not seen.problems:
        seen.problems += _replica_problems(session, judge_replicas, targets=set(online) - wanted.without)
    return seen


def _unknown_problem(check: str, what: str, error: ApiError, node: str | None = None) -> Problem:
    """Return the problem that something could not be read."""
    remedy = f"{error.cause.remedy(node)}, and check again"
    return Problem(check, f"{what} is unknown: {error.message.rstrip('.')}", remedy, node=node)


def _quorum_problems(
    session: Session, wanted: ReadyRequest, nodes: Mapping[str, bool], local: str, host: Host | None
) -> Iterator[Problem]:
    """Yield a problem if the cluster has no quorum, or would lose it without the nodes.

    :param local: the node that has answered.
    """
    try:
        quorate = "quorum" not in wanted.checks or has_quorum(session)
    except ApiError as error:
        yield _unknown_problem("quorum", "the quorum", error)
        return
    if not quorate:
        yield _no_quorum_problem(wanted, nodes, local)
    elif wanted.node is None:
        losses = quorum_losses(session, nodes, wanted.without, host, wanted.accept_option)
        if first := next((loss for loss in losses if loss.check in wanted.checks), None):
            yield Problem(first.check, first.message, first.remedy)


def _no_quorum_problem(wanted: ReadyRequest, nodes: Mapping[str, bool], local: str) -> Problem:
    """Return the problem of an API host without quorum. If it is alone, the other nodes may well have theirs."""
    majority = "bring back a majority of the votes"
    if local != wanted.node or any(is_up for name, is_up in nodes.items() if name != local):
        return Problem("quorum", f"the cluster has no quorum, as {local} sees it", majority)
    remedy = f"see the journal of corosync on {local}, or {majority} if the others are off"
    return Problem("quorum", f"{local} is up, but has no quorum, because it has not joined the other nodes", remedy)


def _node_problems(session: Session, wanted: ReadyRequest, nodes: Iterable[str], online: set[str]) -> Iterator[Problem]:
    """Yield a problem for each node that is off, or that the HA manager does not have in service."""
    required = set(nodes) if "nodes" in wanted.checks else set()
    if wanted.node not in wanted.without:
        required -= wanted.without
    if wanted.node is not None:
        required.add(wanted.node)
    for name in sorted(required - online, key=natural_sort_key):
        if name == wanted.node:
            remedy = f"bring {name} back, or see the journal of corosync there if it is up"
            yield Problem("nodes", f"{name} is offline", remedy, node=name, restarting=True)
        elif name not in wanted.spare:
            off = ",".join(SPARE + other for other in sorted(required - online - {wanted.node}, key=natural_sort_key))
            remedy = f"bring {name} back, or add {wanted.accept_option}={off} if it is off on purpose"
            yield Problem("nodes", f"{name} is offline", remedy, node=name)
    try:
        answer = session.get("/cluster/ha/status/manager_status")
    except ApiError as error:
        if required:
            yield _unknown_problem("nodes", "the state of the HA manager", error)
        return
    for name in sorted(required & online, key=natural_sort_key):
        state = parse_maintenance(answer, name)
        if not state.managed:
            return
        if state.switched_on:
            if name != wanted.node and name not in wanted.without | wanted.spare:
                spare = ",".join(SPARE + other for other in sorted({name, *wanted.spare}, key=natural_sort_key))
                remedy = (
                    f"end maintenance mode (ha-manager crm-command node-maintenance disable {name}), or add"
                    f" {wanted.accept_option}={spare} if it is so on purpose"
                )
                yield Problem("nodes", f"{name} is in HA maintenance mode", remedy, node=name)
        elif state.node_state != "online":
            text = f"the HA manager reports {name} as {state.node_state}"
            remedy = "wait until its resource manager (pve-ha-lrm) is active again"
            # The manager notices a node that has joined in its next round.
            yield Problem("nodes", text, remedy, node=name, passes=state.node_state == "unknown")


def _add_open_drains(session: Session, wanted: ReadyRequest, required: Collection[str], seen: ClusterStatus) -> None:
    """Add the drains of nodes that have to be in service. They come first: they explain a maintenance mode."""
    try:
        drains = wanted.read_drains(session) if wanted.read_drains else {}
    except ApiError as error:
        seen.problems.append(_unknown_problem("nodes", "whether a node is drained", error))
        return
    out_of_service = {problem.node for problem in seen.problems if problem.check == "nodes"}
    for name in sorted(drains.keys() & required, key=natural_sort_key):
        if drains[name].is_away or name in out_of_service:
            remedy = f"{drains[name].remedy}. To spare both nodes on purpose, add {name} to without"
            seen.problems.insert(0, Problem("nodes", f"the drain of {name} is not finished", remedy, node=name))
        else:
            seen.warnings.append(f"{name} was drained, and has not returned to service. See pve.mobility.status.")


def _ha_group_problems(session: Session, nodes: Iterable[str]) -> Iterator[Problem]:
    """Yield a problem if HA groups are still in use although every node runs 9.0 or newer.

    The HA manager has yet to turn them into rules.
    """
    try:
        groups = {str(row["group"]) for row in session.get("/cluster/ha/resources") or () if row.get("group")}
        if not groups or any(
            is_older_version(session.get(f"/nodes/{name}/version")["version"], "9.0") for name in nodes
        ):
            return
    except ApiError as error:
        log_ignored(error)
        return
    text = f"HA groups have not been converted to rules yet ({', '.join(sorted(groups))})"
    yield Problem("groups", text, "see the log of pve-ha-crm on the HA master")


def _replication_problems(
    session: Session, wanted: ReadyRequest, online: Collection[str], now: int
) -> Iterator[Problem]:
    off = wanted.spare.difference(online)
    for node in online:
        try:
            jobs = replication_on(session, node)
        except ApiError as error:
            if node not in wanted.without:
                yield _unknown_problem("replication", f"the state of replication on {node}", error, node)
            continue
        ahead = next((job.id for job in jobs if job.running), None)
        for job in jobs:
            if job.disabled or job.removing is not None or not job.seen or job.target in off:
                continue
            if job.running and not job.last_sync and not job.fail_count and not wanted.first_runs:
                continue
            if problem := _job_problem(session, job, node, ahead, now):
                yield problem


def _replica_problems(session: Session, judge_replicas: JudgeReplicas, targets: Collection[str]) -> Iterator[Problem]:
    try:
        for found in judge_replicas(session, targets):
            yield Problem("replication", found.message, found.remedy, node=found.node)
    except ApiError as error:
        yield _unknown_problem("replication", "the state of the replicas", error)


def _job_problem(session: Session, job: ReplicationJob, node: str, ahead: str | None, now: int) -> Problem | None:
    """Return the problem of a replication job that fails, has no first copy or is late; else None.

    :param ahead: the job that is running on the node. The others wait for it, however late that makes them.
    """
    name, see_log = f"replication job {job.id} to {job.target}", f"see the log of job {job.id} on {node}"
    if job.fail_count or job.error:
        failure = read_failure(session, job)
        return Problem("replication", f"{name} fails ({failure.cause})", failure.cure, node=node)
    if not job.last_sync:
        text = f"{name} has not finished its first run" if job.running else f"{name} has never run"
        if job.running and job.rate:
            text += f", which its rate limits to {job.rate:g} MB/s"
        remedy = f"wait for job {ahead}" if ahead else see_log
        return Problem("replication", text, remedy, node=node, passes=True, copying=ahead is not None)
    if now and job.next_sync > 1 and not ahead and now - job.next_sync > LATE:
        text = f"{name} is {round((now - job.next_sync) / 60)} min late"
        return Problem("replication", text, see_log, node=node)
    return None


def _task_problems(session: Session, wanted: ReadyRequest) -> Iterator[Problem]:
    """Yield a problem for each backup, and for each other task that the reboot of the nodes would damage."""
    if "backups" in wanted.checks:
        yield from _problems_of_tasks(session, "backups", None)
    if "tasks" in wanted.checks and wanted.node is None:
        yield from _problems_of_tasks(session, "tasks", wanted.without or None)


def _problems_of_tasks(session: Session, check: str, nodes: Collection[str] | None) -> Iterator[Problem]:
    try:
        tasks = tasks_needing(session, nodes)
    except ApiError as error:
        yield _unknown_problem(check, f"whether {check} are running", error)
        return
    for task in tasks:
        if check_of(task) == check:
            yield Problem(check, describe_tasks([task]), "wait until it has finished", node=task.node)


def _ceph_objections(
    session: Session, wanted: ReadyRequest, nodes: Mapping[str, bool], seen: ClusterStatus, host: Host | None
) -> Iterator[Objection]:
    """Yield the objections of Ceph if the nodes run it themselves, and note its health in ``seen``.

    An external Ceph does not matter here.
    """
    subject = frozenset([wanted.node]) if wanted.node else wanted.without
    away = wanted.without | subject
    online = [name for name in nodes if nodes[name]]
    staying_first = sorted(online, key=lambda name: name in away)
    try:
        ceph = read_ceph(session, staying_first, nodes, away)
        if ceph is None:
            return
        seen.ceph, seen.noout = ceph.state.health, ceph.state.noout
        if "ceph" not in wanted.checks:
            return
        if objections := list(ceph.state.health_objections(subject, away - {wanted.node}, wanted.accept_ceph)):
            yield from objections
        elif wanted.node:
            yield from ceph.version_objections(wanted.node, wanted.accept_ceph)
        else:
            yield from ceph.stop_objections(subject, wanted.accept_ceph, host)
    except ApiError as error:
        seen.ceph = seen.ceph or "unknown"
        if "ceph" in wanted.checks:
            yield f"the state of Ceph is unknown: {error.message.rstrip('.')}", "see ceph -s, or accept the check ceph"


def _returning_node_problems(
    session: Session, wanted: ReadyRequest, node: str, seen: ClusterStatus
) -> Iterator[Problem]:
    """Yield what is wrong with a node that has to be back: version, kernel, boot, services, storages."""
    try:
        seen.version = str(session.get(f"/nodes/{node}/version").get("version", ""))
        status = session.get(f"/nodes/{node}/status")
        faults = faults_of(session, node)
    except TransientError as silence:
        yield Problem("nodes", silence.message.rstrip("."), silence.cause.remedy(node), node=node, restarting=True)
        return
    seen.kernel = str((status.get("current-kernel") or {}).get("release") or "") or None
    seen.uptime = int(status.get("uptime", 0) or 0)
    if wanted.version and is_older_version(seen.version, wanted.version):
        text = f"{node} runs pve-manager {seen.version}, not {wanted.version}"
        yield Problem("version", text, "check whether apt has installed all updates", node=node)
    if wanted.kernel and seen.kernel != wanted.kernel:
        text = f"{node} runs kernel {seen.kernel}, not {wanted.kernel}"
        yield Problem("kernel", text, "see proxmox-boot-tool kernel list", node=node)
    if wanted.booted_after and seen.time and seen.time - seen.uptime <= wanted.booted_after:
        text = f"{node} has not rebooted yet"
        yield Problem("boot", text, "wait, or check its console", node=node, restarting=True)
    faults = [fault for fault in faults if wanted.ignored.isdisjoint((fault, fault.partition(":")[0]))]
    yield from fault_problems(node, faults)
