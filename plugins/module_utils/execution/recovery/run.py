# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``recover_node`` from beginning to end."""

from __future__ import annotations

from collections.abc import Container, Iterable
from contextlib import ExitStack
from dataclasses import replace
from typing import Any

from ...api.errors import ApiError, Invalid, Lost, MobilityError, TaskFailed
from ...api.session import Session
from ...common.ignoring import ignoring
from ...common.quantity import and_more, format_short_list
from ...common.spelling import match_ignoring_case
from ...model.cluster.resources import Node, Resources
from ...model.records.record import HELD, WorkRecord
from ...model.records.recovery import KIND, holding_recovery_node, with_holder
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...model.verdicts.final_state import GuestStart, describe_failed_guests
from ...planning.loans.loan import held_jobs, loans_of
from ...planning.replication.replica_set import JobChange
from ...work.record import Records
from ...work.report import SILENT, Report
from ..guest.closing import close_run
from ..loans.give_back import still_owed
from ..loans.note import hand_over
from ..locate import find_node
from ..move.repeated import after_success
from ..node.host import Host
from ..node.last_seen import was_member
from ..replication.read import knows_vm_replicate, require_vm_replicate
from ..replication.writes import write_job_change
from ..rights import read_rights, require_privileges
from .context import Recovery, read_state
from .recover import recover
from .reminders import update_reminders
from .request import RecoveryRequest
from .retired import retire_node
from .returned import reintegrate_node
from .shell import ClusterShell
from .viewpoint import with_trusted_hosts


def run(
    session: Session, request: RecoveryRequest, host: Host | None, report: Report = SILENT, check: bool = False
) -> dict[str, Any]:
    """Run ``recover_node``, and return its result, also if some guests have failed.

    :param host: the shell of any surviving node.
    """
    if host is None:
        raise Invalid("recover_node needs api_host (or PROXMOX_HOST), also when it runs on a node.")
    if request.fencing == "planned" and not check:
        raise Invalid("fencing=planned is only for check mode. Once the power is cut, set fencing=done.")
    if request.fencing != "done":
        return _run_recovery(session, request, host, report, check)
    session.written.made = not check
    cut = f"The power of {request.node} was cut."
    try:
        result = _run_recovery(session, request, host, report, check)
    except MobilityError as error:
        error.message += f" {cut} Run this again, or switch it on to continue without a recovery."
        raise
    result |= {"changed": True, "summary": f"{cut} {result['summary']}", "lines": [cut, *result["lines"]]}
    if result.get("failed"):
        result["msg"] = f"{result['msg']} {cut}"
    return result


def _run_recovery(
    session: Session, request: RecoveryRequest, host: Host, report: Report, check: bool
) -> dict[str, Any]:
    """Read the cluster, carry out the requested state under its record, and return the result."""
    _require_privileges_for(session, request)
    session = with_trusted_hosts(session, request.node, said_dead=request.state == "recovered")
    state = _read_cluster(session, request)

    records = Records(session, place=request.record, needs_quorum=False)
    node = match_ignoring_case(request.node, [item.name for item in state.nodes])
    record = session.retry(lambda: records.find(KIND, node))
    jobs = [job for job in state.replication_jobs if node in (job.source, job.target)]
    # The administrator may have removed it from the cluster already.
    if request.state in ("recovered", "returned") or not (record or jobs or _was_removed(session, state, node)):
        find_node(Resources(state.guests, state.nodes), node)
    request = _with_exact_names(request, state, node)

    records.require_available(record, take_over=request.take_over, discard=request.state == "abandoned")
    _require_rights_to_jobs(session, state, jobs)

    with ExitStack() as stack:
        recovery = Recovery(
            session=session,
            request=request,
            shell=ClusterShell(session, host, tuple(item.name for item in state.nodes if item.online)),
            report=report,
            check=check,
            state=state,
            records=records,
            record=record or WorkRecord(KIND, node),
            stack=stack,
        )
        try:
            _carry_out(recovery, state, was_recorded=record is not None)
        except MobilityError as error:
            _explain_failure(error, recovery, state, has_jobs=bool(jobs))
            raise
    return _result_of(recovery)


def _require_privileges_for(session: Session, request: RecoveryRequest) -> None:
    uses = ["recover_node"]
    if request.state == "returned" and request.move_home:
        uses.append("recover_node.returned")
    require_privileges(read_rights(session), uses, "to recover a node")


def _read_cluster(session: Session, request: RecoveryRequest) -> ClusterState:
    """Return the cluster as the requested state has to see it."""
    more_parts = ["backup"] if request.state == "retired" else []
    state = read_state(session, *more_parts)
    if request.state == "recovered":
        return _with_removed_nodes(state)
    return state


def _with_exact_names(request: RecoveryRequest, state: ClusterState, node: str) -> RecoveryRequest:
    """Return the request with its nodes spelt as in the cluster. Only ``node`` need not be a member."""
    seen = Resources(state.guests, state.nodes)
    targets = tuple(find_node(seen, name).name for name in request.to)
    powered_off = tuple(node if name == node else find_node(seen, name).name for name in request.powered_off)
    return replace(request, node=node, to=targets, powered_off=powered_off)


def _require_rights_to_jobs(session: Session, state: ClusterState, jobs: Iterable[ReplicationJob]) -> None:
    """Require the privileges to change the replication jobs, as far as their guests exist.

    On 8.4, that takes an administrator. A token then recovers the guests without jobs, before the first hold fails.
    """
    guests = {state.guest(job.guest) for job in jobs}
    replicated = list(filter(None, guests))
    if replicated and knows_vm_replicate(session):
        require_vm_replicate(session, replicated)


def _carry_out(recovery: Recovery, before: ClusterState, *, was_recorded: bool) -> None:
    """Do what the requested state asks for, and end the run.

    :param before: the cluster at the start of the run.
    :param was_recorded: whether an earlier run has left a record.
    """
    wanted = recovery.request.state
    actions = {
        "recovered": recover,
        "returned": reintegrate_node,
        "retired": retire_node,
        "abandoned": _abandon,
    }
    recovery.review_debts()
    actions[wanted](recovery)
    if recovery.unheld:
        recovery.result.failures.append(recovery.unheld)

    if was_recorded and recovery.record.settled and not recovery.check and wanted != "abandoned":
        # Releasing removes an empty record that an interrupted run has left.
        recovery.require_lease()
    update_reminders(recovery)
    if not recovery.check:
        _check_guests_at_end(recovery, ran={guest.vmid for guest in before.guests if guest.running})
        _release_after_success(recovery)


def _explain_failure(error: MobilityError, recovery: Recovery, before: ClusterState, *, has_jobs: bool) -> None:
    """Add to an error whether the node has to stay off, and what the run has done so far.

    :param before: the cluster at the start of the run.
    :param has_jobs: whether the node is the source or the target of a replication job.
    """
    node, result = recovery.node, recovery.result
    recovers_offline_node = recovery.request.state == "recovered" and node in before.offline
    if isinstance(error, ApiError | Lost) and has_jobs and recovers_offline_node:
        error.message += f" Keep {node} off until this succeeds: replication may overwrite what it wrote last."

    if (result.changed or isinstance(error, ApiError)) and not recovery.check:
        changed = result.changed or bool(error.details.get("changed"))
        error.details |= {"changed": changed, "guests": result.as_dict(check=False)["guests"]}


def _result_of(recovery: Recovery) -> dict[str, Any]:
    """Return the result of the task. Outside check mode, a problem fails it."""
    result = recovery.result.as_dict(recovery.check)
    result |= {"node": recovery.node, "held": sorted(held_jobs(recovery.record))}
    if result["problems"] and not recovery.check:
        first, *more = result["problems"]
        result |= {
            "failed": True,
            "msg": f"{first.rstrip('.')}{and_more(len(more))}.",
            "failure": TaskFailed(first).failure(),
        }
    return result


def _check_guests_at_end(recovery: Recovery, ran: Container[int]) -> None:
    """Check once more the guests that this run has started or moved, and fail those that are down.

    :param ran: the VMIDs of the guests that ran before this run.
    """
    rows = {}
    for row in recovery.result.guests.values():
        if row.state in ("booted", "started") or (row.state == "home" and row.vmid in ran):
            rows[row.vmid] = row
    guests = filter(None, map(recovery.state.guest, rows))
    ends, warnings = close_run(recovery.session, [GuestStart(guest, ran=True) for guest in guests])
    recovery.result.warnings += warnings
    for vmid, end in ends.items():
        if end.failed:
            rows[vmid].fail(describe_failed_guests([end]))
        elif end.sentence:
            rows[vmid].notes.append(end.sentence)


def _release_after_success(recovery: Recovery) -> None:
    """Keep the next printed command from repeating what only this run was to do, such as its choice of guests."""
    if recovery.lease is None or recovery.result.as_dict(check=False)["problems"]:
        return
    with ignoring(MobilityError):
        recovery.lease.release(options=after_success(recovery.lease.record))


def _was_removed(session: Session, state: ClusterState, node: str) -> bool:
    """Return whether the node was once a member of the cluster; False for a mistyped name."""
    return state.node(node) is None and (bool(state.guests_on(node)) or was_member(session, node))


def _with_removed_nodes(state: ClusterState) -> ClusterState:
    """Return the state with an offline node for each removed node that still has guests.

    ``pvecm delnode`` does not look at guests. They can still be recovered afterwards.
    """
    removed = sorted({guest.node for guest in state.guests} - {node.name for node in state.nodes})
    return replace(state, nodes=(*state.nodes, *(Node(name, "offline") for name in removed)))


def _abandon(recovery: Recovery) -> None:
    """Remove the record. No job is enabled, because that would overwrite what the node wrote last."""
    record, result, node = recovery.record, recovery.result, recovery.node
    result.headline = f"No recovery of {node} is recorded."
    jobs = [job for job in recovery.state.replication_jobs if holding_recovery_node(job) == node]
    if not (record.since or record.problem or jobs):
        return
    owed = still_owed(recovery.records, loans_of(record))
    if not recovery.check:
        result.warnings += hand_over(recovery.records, [loan for item in owed for loan in item.loans])
        with recovery.records.acquire(KIND, node, take_over=recovery.request.take_over, discard=True) as lease:
            for job in jobs:
                write_job_change(recovery.session, JobChange(job, with_holder(job, "")))
            lease.close()
    result.changed, recovery.record = True, WorkRecord(KIND, node)
    verb = "would be" if recovery.check else "is"
    result.headline = f"The {record.title} {verb} abandoned. Guests stay where they are."
    if disabled := [job.id for job in jobs if job.disabled]:
        result.notes.append(
            f"These replication jobs stay disabled: {', '.join(disabled)}. Enabling one (pvesr enable ID, or the role"
            f" replication), or migrating its guest to {node}, overwrites what {node} wrote last."
        )
    for item in owed:
        if item.loans[0].kind != HELD:
            result.notes += replace(item, objection=None).sentences()
    if record.stopped:
        vmids = format_short_list([str(debt.vmid) for debt in record.stopped], 100)
        result.notes.append(f"These guests were not started: {vmids}.")
