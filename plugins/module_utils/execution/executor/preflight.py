# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``preflight`` for migrations: the plan and the checks of ``migrate``, on one snapshot."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from ...api.errors import ApiError, Invalid, PermissionDenied
from ...api.session import Session
from ...checks.finding import Finding
from ...checks.locks import check_guest_lock
from ...checks.options import refused_option_finding, still_running_finding
from ...checks.partners import partner_moves
from ...common.ignoring import ignoring
from ...common.quantity import format_count, format_short_list, singular_or_plural
from ...inputs.guests import select_guests, single_guests
from ...model.cluster.resources import Guest, Resources
from ...model.moves.move import Mode, MoveFacts
from ...model.moves.predicted_precondition import predict_precondition
from ...model.state import ClusterState
from ...planning.placement.cost import expected_estimate
from ...planning.placement.estimate import total
from ...planning.placement.flooding import with_planned_limit
from ...planning.placement.moves import MoveBuilder, find_guest, find_mode, find_node
from ...planning.placement.options import Options
from ...planning.placement.partners import find_partners
from ...planning.preflight import PreflightVerdict, TargetProposal
from ..move.policy import parse_move_policy
from ..move.prepare import read_precondition
from ..move.request import MoveRequest
from ..move.targets import GuestEvidence, MoveContext, judge_targets
from ..move.way import check_sync_and_storage_rights, require_rights_for_way
from ..rights import recent_rights
from .selection import SelectedMoves


def check_moves(
    state: ClusterState,
    typed: Sequence[str],
    targets: Sequence[str],
    options: Options,
    *,
    mode: str = "auto",
    eject: bool = False,
    session: Session | None = None,
) -> PreflightVerdict:
    """Judge what ``migrate`` would do with these guests and targets.

    :param session: the session that has read the snapshot; None for a saved one.
    :raises Invalid: a guest or a node does not exist, or the only guest is a container that is to migrate live.
    """
    guests = _choose_guests(state, typed)
    nodes = tuple(find_node(state, name).name for name in targets)
    pending = {guest.vmid: guest for guest in guests if guest.node not in nodes}
    unsettled = _check_unsettled(state, (guest for guest in guests if guest.vmid not in pending))
    if not pending:
        return PreflightVerdict(_title_without_moves(guests), tuple(unsettled), accept=options.accept)
    request = MoveRequest(
        "",
        nodes,
        mode=mode,
        with_local_disks=options.with_local_disks,
        storage_map=options.storage_map,
        accept=options.accept,
        eject=eject,
        stands_alone=True,
    )
    # Of earlier migrations, migrate only reads those of its own guests.
    state = replace(state, history=tuple(move for move in state.history if move.vmid in pending) or state.history)
    policy = replace(parse_move_policy({}, parallel_in_all=True), judge=options, to=nodes)
    elsewhere = (guest for guest in state.guests if guest.node not in nodes and state.managed(guest))
    partners = find_partners(state.ha_rules, elsewhere, pending, pending, nodes)
    selection = SelectedMoves(
        state, list(pending.values()), request, policy=policy, has_one_guest=len(guests) == 1, partners=partners
    )
    findings, proposals = selection.findings(), []
    for move, own_request, around in selection.in_turn(Resources(nodes=state.nodes, guests=state.guests)):
        facts, found = _judge_guest(selection, pending[move.guest], own_request, around, session)
        findings += found
        of_partners = (item for item in partner_moves(facts) if partners.named_with.get(item.guest.vmid) == move.guest)
        for member in (facts, *of_partners):
            if not options.blocking(found):
                selection.arriving[member.guest.vmid] = facts.target.name
            target = selection.arriving.get(member.guest.vmid)
            proposals.append(TargetProposal(member.guest, target, expected_estimate(with_planned_limit(member, move))))
    estimate = proposals[0].estimate
    if len(proposals) > 1:
        estimate = total((item.estimate for item in proposals), selection.plan.steps[0].seconds)
    proposals.sort(key=lambda item: (item.guest.vmid not in pending, item.guest.vmid))
    verdict = PreflightVerdict(_title(selection), (), tuple(proposals), estimate=estimate, accept=options.accept)
    return verdict.with_more([*findings, *unsettled])


def _choose_guests(state: ClusterState, typed: Sequence[str]) -> list[Guest]:
    names = single_guests(typed, "guest")
    if names is None:
        return list(select_guests(typed, state.guests, "guest"))
    if not names:
        raise Invalid("guest is empty. Set it to the ID or name of a guest.")
    return [find_guest(state, name) for name in names]


def _check_unsettled(state: ClusterState, on_targets: Iterable[Guest]) -> list[Finding]:
    """Report the guests that are on a target, but have the lock of a migration. They may not stay there."""
    findings = []
    for guest in on_targets:
        if guest.lock == "migrate":
            facts = MoveBuilder(state, Options()).move(guest, find_node(state, guest.node))
            findings += [replace(found, guest=guest.vmid) for found in check_guest_lock(facts)]
    return findings


def _judge_guest(
    selection: SelectedMoves, guest: Guest, request: MoveRequest, around: MoveContext, session: Session | None
) -> tuple[MoveFacts, list[Finding]]:
    """Return the facts of a guest's best migration, and its findings. A refused option hides no other cause."""
    if session is not None and not recent_rights(session).may(f"/vms/{guest.vmid}", "VM.Migrate"):
        # Another account will run the migration.
        session = None
    evidence = _evidence_of(selection.state, guest, session)
    if evidence.precondition.running != guest.running:
        guest = replace(guest, status="running" if evidence.precondition.running else "stopped")
    # The play may shut the guest down between this check and its migration.
    is_to_be_shut_down = request.mode == Mode.OFFLINE.value and guest.running
    refusal = selection.option_refusal(replace(guest, status="stopped") if is_to_be_shut_down else guest)
    wanted_mode = request.mode if selection.has_one_guest or not isinstance(refusal, Invalid) else "auto"
    if selection.state.managed(guest):
        request = replace(request, storage_map={}, with_local_disks=True)
    choice = judge_targets(request, around, selection.state, evidence, find_mode(guest, wanted_mode, guest.running))
    facts, findings = choice.best[0], choice.findings
    if refusal is None and session is not None and not choice.is_blocked:
        try:
            require_rights_for_way(session, facts)
            check_sync_and_storage_rights(session, request, facts)
        except PermissionDenied as denied:
            refusal = denied
    if refusal is not None:
        findings.append(refused_option_finding(guest, refusal))
    if is_to_be_shut_down:
        findings.append(still_running_finding(guest))
    return facts, findings


def _evidence_of(state: ClusterState, guest: Guest, session: Session | None) -> GuestEvidence:
    """Return what the snapshot has of a guest. Proxmox VE's own precondition also knows what the account cannot see."""
    precondition = predict_precondition(state, guest)
    if session is not None and state.config(guest.vmid) is not None:
        with ignoring(ApiError):
            precondition = read_precondition(session, guest)
    if not state.managed(guest):
        return GuestEvidence(guest, precondition, ha=None, jobs=state.jobs_of(guest.vmid), rules=())
    return GuestEvidence(guest, precondition, state.ha, jobs=state.jobs_of(guest.vmid), rules=state.rules_of(guest.sid))


def _title(selection: SelectedMoves) -> str:
    guests, targets = selection.guests, selection.request.targets
    chosen = [name for name in targets if name in selection.arriving.values()]
    who = f"{guests[0].label} from {guests[0].node}" if len(guests) == 1 else format_count(len(guests), "guest")
    return f"Migrating {who} to {format_short_list(chosen or targets)}"


def _title_without_moves(guests: Sequence[Guest]) -> str:
    if not guests:
        return "No guest is selected"
    who = guests[0].label if len(guests) == 1 else format_count(len(guests), "guest")
    return f"{who} {singular_or_plural(guests)} already on {format_short_list(sorted({item.node for item in guests}))}"
