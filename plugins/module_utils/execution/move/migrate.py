# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``migrate`` from beginning to end: decide, bring the replica up to date, start, follow."""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace
from functools import partial
from typing import Any

from ...api.errors import (
    Blocked,
    Locked,
    MobilityError,
    PermissionDenied,
    TaskFailed,
    TimedOut,
    TransientError,
    Unsupported,
)
from ...api.read import cluster_time
from ...api.session import Session
from ...checks.nodes import MAINTENANCE
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest, Resources
from ...model.moves.in_flight import MovesInFlight
from ...model.moves.move import Mode, MoveFacts
from ...model.state import ClusterState
from ...model.verdicts.final_state import GuestStart
from ...planning.placement.budgets import budget_refusals
from ...planning.placement.policy import Policy
from ...work.claims import Claims
from ...work.engine import poll_until_over
from ...work.engine import wait as wait_until
from ...work.record import Records
from ...work.report import SILENT, Report
from ...work.steps import ClusterSteps
from ..guest.closing import add_closing_look_to_error, run_with_closing_look
from ..guest.discs import report_ejected
from ..guest.paused import finish_without_move, noting_running_vms
from ..locate import find_guest, read_resources
from ..node.cordon import require_in_service
from ..power.booting import await_ready
from ..power.owed import OwedStarts
from ..replication.read import check_rights
from ..rights import read_rights, require_privileges
from . import outcome
from .admission import (
    MustWait,
    admit,
    claim_of,
    wait_for_free_links,
    wait_for_partners,
    wait_if_space_is_unsure,
    waiting_if_others_block,
)
from .budgets import find_exceeded_budget
from .follow import POLL, MoveFollower
from .handle import MoveHandle
from .policy import read_proofs, resolve_placement
from .prepare import MoveContext, MoveDecision, decide_move
from .request import MoveRequest
from .restart import make_follower
from .start import restarting_with_vm, start_move
from .sync import await_replication_idle, job_to_sync, not_synced_finding, sync_replica
from .thin_space import settle_thin_space
from .way import discs_back_after_failure, require_rights_for_way

LONGEST_SYNC_S = 86400.0
"""Seconds to wait for replication when there is no time limit."""
LOCK_IS_TAKEN = "can't lock file '/var/lock/pve-manager/pve-migrate-"
"""The error of a move that was requested at the same time as another move or a replication run."""
ATTEMPTS = 5


class _Overtaken(MobilityError):
    """The checks have to run again: another move or a replication run came first, or the VM was still booting."""

    def __init__(self, error: MobilityError) -> None:
        super().__init__(error.message, **error.details)
        self.error = error


def run(
    session: Session,
    request: MoveRequest,
    report: Report = SILENT,
    *,
    check: bool = False,
    wait: bool = True,
    around: MoveContext | None = None,
    policy: Policy | None = None,
) -> dict[str, Any]:
    """Migrate one guest, and return the module's result.

    :param check: whether to run in check mode, which sends no write.
    :param wait: whether to follow the move to its end. If not, ``follow`` in the result is the handle.
    :param around: what the caller knows of the cluster and of its other moves.
    :param policy: the placement rules and disruption budgets that the move has to keep.
    :raises MobilityError: the move was refused or has failed. The error says where the guest is now.
    """
    attempt = partial(_attempt, session, request, report, check=check, wait=wait, policy=policy)
    for _number in range(ATTEMPTS - 1):
        with ignoring(_Overtaken):
            return attempt(around=around)
        around = None
    try:
        return attempt(around=None)
    except _Overtaken as last:
        last.error.details |= last.details
        raise last.error from None


def _attempt(
    session: Session,
    request: MoveRequest,
    report: Report,
    *,
    check: bool,
    wait: bool,
    around: MoveContext | None,
    policy: Policy | None,
) -> dict[str, Any]:
    """Decide, and carry the decision out once; see :func:`run`."""
    if around is not None:
        decision = decide_move(session, request, around)
        if decision.start and policy is not None:
            require_budgets(around.seen, policy, decision.guest, Mode(decision.mode))
        return _carry_out(session, request, decision, report=report, check=check, wait=wait)
    seen = read_resources(session)
    policy = resolve_placement(policy or Policy(), seen.guests, seen.nodes)
    guest = find_guest(seen, request.guest)
    warnings: list[str] = []
    with closing(Claims(session.clock, (node.name for node in seen.nodes))) as claims:
        if guest.node not in request.targets:
            request, policy, warnings = read_proofs(
                session, request, policy, guests=seen.guests, moving=[guest.vmid], check=check
            )
        decide_now = partial(_decide_and_claim, session, request, policy, None if check else claims, waits=wait)
        try:
            if check or guest.node in request.targets:
                decision = decide_now(seen, MovesInFlight())
            else:
                decision = admit(session, claims, guest, decide_now, seen=seen, timeout=request.timeout, report=report)
        except MobilityError as error:
            add_closing_look_to_error(session, error)
            raise
        result = _carry_out(session, request, decision, report=report, check=check, wait=wait)
    return result | {"warnings": [*result["warnings"], *warnings]}


def _decide_and_claim(
    session: Session,
    request: MoveRequest,
    policy: Policy,
    claims: Claims | None,
    seen: Resources,
    others: MovesInFlight,
    *,
    waits: bool,
) -> MoveDecision:
    """Judge a move that belongs to no larger work, and claim it.

    :raises MustWait: moves of others are in the way of this one.
    """
    guest = find_guest(seen, request.guest)
    wait_for_partners(guest, policy.judge.placement, others)
    timed = claims is None or (bool(others.moves) and request.may_restart(guest))
    with waiting_if_others_block(others, request.targets):
        decision = decide_move(
            session, request, MoveContext(None, seen, judge=policy.judge, others=others, timed=timed)
        )
    wait_if_space_is_unsure(decision.findings, others, decision.target)
    if not decision.start or decision.moving is None:
        return decision
    require_budgets(seen, policy, decision.guest, Mode(decision.mode))
    guest = replace(decision.guest, status="running" if decision.moving.was_running else "stopped")
    restarts = decision.moving.restarts_vm
    excess = find_exceeded_budget(
        seen.guests, policy, guest, proofs=request.proofs, down=others.down, restarts=restarts
    )
    if excess is not None and (awaited := others.of(excess.members)):
        raise MustWait(awaited, excess.why)
    if waits and decision.cost.needs_link:
        wait_for_free_links(guest, decision.target, others)
    if claims is not None:
        claims.add(claim_of(decision.moving))
    return decision


def _carry_out(
    session: Session,
    request: MoveRequest,
    decision: MoveDecision,
    *,
    report: Report,
    check: bool,
    wait: bool,
) -> dict[str, Any]:
    """Carry out a decision, or only check it in check mode, and return the module's result."""
    result = outcome.initial_result(decision)
    report.findings(result["findings"])
    if (moving := decision.moving) is None:
        return finish_without_move(session, decision.guest, result, check=check)
    if moving.restarted_by_us and not wait:
        raise Unsupported(f"{moving.label} has to be started after its migration, so mode restart needs wait: true.")
    if decision.facts is not None:
        try:
            require_rights_for_way(session, decision.facts)
            if check:
                check_sync_and_storage_rights(session, request, decision.facts)
        except MobilityError as error:
            raise outcome.add_guest_location(decision, error) from None
    if check:
        if decision.cost.seconds:
            report.show([decision.cost.row(decision.guest, moving.source, moving.target)])
        return result
    if decision.start:
        _require_booted(session, request, decision, moving)
    work = partial(_start_and_follow, session, request, decision, moving, report=report, wait=wait)
    if not wait:
        return work()
    with noting_running_vms(session, [decision.guest]), discs_back_after_failure(session, [moving]):
        return run_with_closing_look(session, GuestStart(moving.guest, moving.ran, request.targets), work)


def _require_booted(session: Session, request: MoveRequest, decision: MoveDecision, moving: MoveHandle) -> None:
    """Wait until a VM can be shut down for its restart migration. The decision is out of date after a wait."""
    cluster, guests = ClusterSteps(session), restarting_with_vm(session, moving, decision.partners)
    try:
        why = cluster.run(await_ready(cluster, guests, request.timeout), f"{moving.label} to be ready to shut down")
    except Locked as error:
        raise outcome.add_guest_location(decision, TimedOut(error.message)) from None
    if why:
        raise _Overtaken(outcome.add_guest_location(decision, TimedOut(f"{why}. Run this again when it is up.")))


def _start_and_follow(
    session: Session,
    request: MoveRequest,
    decision: MoveDecision,
    moving: MoveHandle,
    *,
    report: Report,
    wait: bool,
) -> dict[str, Any]:
    """Start the move unless it is in progress, and follow it."""
    if decision.start:
        try:
            _sync_replica(session, request, decision, report)
            session.retry(lambda: start_move(session, request, moving, decision.known, decision.partners))
        except MobilityError as error:
            if isinstance(error, Locked) and not decide_move(session, request).start:
                raise _Overtaken(error) from None
            raise outcome.add_guest_location(decision, error) from None
        report_ejected(report, moving.guest, moving.discs, is_recorded=False)
    result = outcome.initial_result(decision)
    report.findings(result["findings"])
    follower = make_follower(OwedStarts(Records(session)), moving)
    if not wait:
        finish_restart(follower, report)
        return result | {"follow": moving.as_dict()}
    try:
        result |= follow_to_end(follower, request.timeout, request.on_timeout, report)
    except TaskFailed as failure:
        if LOCK_IS_TAKEN not in failure.message:
            raise
        raise _Overtaken(failure) from None
    before = decision.facts.state if decision.facts is not None else ClusterState()
    return settle_thin_space(session, before, {moving.vmid: moving.target}, request, report=report).added_to(result)


def follow_to_end(follower: MoveFollower, timeout: float, on_timeout: str, report: Report) -> dict[str, Any]:
    """Follow a move until it ends, and return the values that it adds to the result.

    :raises MobilityError: the move has failed, or its end was not seen.
    """
    deadline = follower.moving.asked_at + timeout if timeout else None
    try:
        if not poll_until_over(follower, follower.session.clock, deadline, report):
            if on_timeout == "cancel" and follower.holds_guest_off:
                follower.call_off(f"it did not end within {timeout:g} s")
            finish_restart(follower, report)
        if not follower.over:
            outcome.handle_timeout(follower, timeout, on_timeout == "cancel")
    except TransientError as silence:
        raise outcome.lost_contact_error(follower, silence) from None
    return outcome.success_values(follower)


def finish_restart(follower: MoveFollower, report: Report) -> None:
    """Follow a move for as long as its guest would stay off without this run, whatever the time limit is."""

    def needs_no_run() -> bool:
        follower.poll()
        report.show(follower.rows())
        return not follower.holds_guest_off

    if follower.holds_guest_off:
        wait_until(needs_no_run, follower.session.clock, None, POLL, f"the restart of {follower.moving.label}")


def require_budgets(seen: Resources, policy: Policy, guest: Guest, mode: Mode) -> None:
    """Refuse a move that the disruption budgets can never allow.

    :raises Blocked: a container may not be down for its move, or ``max_down`` names a tag that no guest has.
    """
    restarting = [guest.vmid] if mode is Mode.RESTART else []
    problem = next(iter(budget_refusals(seen.guests, policy, [restarting])), None)
    if problem is not None:
        raise Blocked(f"{guest.label} was not migrated. {problem}")


def check_sync_and_storage_rights(
    session: Session, request: MoveRequest, facts: MoveFacts, *, storages: bool = True
) -> None:
    """Raise the error that updating the replica or mapping storages would end in, without writing.

    :raises MobilityError: Proxmox VE would refuse to update the replica, or with ``storages`` to map them.
    """
    guest, mapped = facts.guest, sorted(set(facts.needed_storage_map.values()))
    if request.sync_first:
        job_to_sync(request, guest, facts.target.name, facts.replication, 0)
        check_rights(session, [guest])
    if storages and mapped:
        why = f"to move disks of {guest.label} to other storages"
        require_privileges(read_rights(session), ["migrate.target_storage"], why, vmid=[guest.vmid], storage=mapped)


def _sync_replica(session: Session, request: MoveRequest, decision: MoveDecision, report: Report) -> None:
    """Bring the copy on the target up to date, so that the move has little left to copy."""
    facts, moving = decision.facts, decision.moving
    if facts is None or moving is None:
        return
    if facts.ha is None and facts.replication and request.sync_first is not False:
        moving.since = cluster_time(session, moving.source) or 0
    deadline = session.clock.monotonic() + (request.timeout or LONGEST_SYNC_S)
    job = job_to_sync(request, facts.guest, moving.target, facts.replication, moving.since)
    if job is not None:
        try:
            report.say(f"  {facts.guest.label}  updating the copy on {job.target} (runs start at full minutes) …")
            sync_replica(session, job, deadline)
        except PermissionDenied as refusal:
            if request.sync_first:
                raise
            # Nobody asked for it; the move only has more left to copy.
            decision.findings.append(not_synced_finding(facts, job, refusal))
    await_replication_idle(session, facts, deadline)
    if job is not None and request.preflight == "enforce" and MAINTENANCE.id not in request.accept:
        # Minutes have passed since the checks.
        session.retry(lambda: require_in_service(session, moving.target))
