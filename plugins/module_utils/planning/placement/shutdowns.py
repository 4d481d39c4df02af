# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges what depends on a whole round: the shutdowns of guests that stay, and the consents that its moves need."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from ...checks.finding import Finding
from ...checks.judge import judge_shutdown
from ...checks.lifelines import CONSENTS, check_consents, with_all_consents
from ...checks.rebalancing import REBALANCE
from ...checks.restarts import HA_LIMIT, PENDING, UNPROVEN_BOOT
from ...model.cluster.resources import Guest
from ...model.moves.move import Mode
from ...model.moves.shutdown import GuestShutdown, Occasion
from ...model.state import ClusterState
from .networks import check_networks_of_plan
from .plan import Fate, Move, Stay
from .policy import Pinned, Policy

OF_ANY_SHUTDOWN = frozenset({*CONSENTS, PENDING.id, HA_LIMIT.id, UNPROVEN_BOOT.id})
"""The IDs of the findings about a restart migration that do not speak for leaving the guest where it is."""


def judge_shutdowns(
    state: ClusterState, policy: Policy, moves: Sequence[Move], stays: Sequence[Stay]
) -> tuple[list[Stay], list[Finding]]:
    """Return the stays of one round with what their shutdowns mean, and the findings.

    :param state: the cluster before the round.
    """
    findings = []
    for move in moves:
        guest = state.guest(move.guest)
        if move.mode is Mode.RESTART and guest is not None and guest.running and guest.node == move.source:
            possible = policy.plain_reboot and move.leader is None and policy.pinned is not Pinned.AUTO
            shutdown = GuestShutdown(
                guest, state, Occasion.MIGRATION, managed=move.ha, terms=policy.judge.terms, reboot_possible=possible
            )
            findings += [replace(found, guest=guest.vmid) for found in check_consents(shutdown)]
    off = frozenset(stay.guest for stay in stays if stay.fate is Fate.STOP)
    judged = []
    for stay in stays:
        guest, found = state.guest(stay.guest), []
        if stay.guest in off and guest is not None and guest.running and guest.node == stay.node:
            found = judge_shutdown(_shutdown_of_stayer(state, policy, guest, off))
            if policy.steers and policy.upgrading:
                # The upgrade turns ha-rebalance-on-start off meanwhile.
                found = [item for item in found if item.id != REBALANCE.id]
        findings += found
        judged.append(_with_findings(stay, found, policy) if found else stay)
    findings += check_networks_of_plan(state, policy, moves, stays)
    return judged, with_all_consents(findings)


def _shutdown_of_stayer(state: ClusterState, policy: Policy, guest: Guest, off: frozenset[int]) -> GuestShutdown:
    if policy.plain_reboot and policy.stops_late:
        occasion = Occasion.REBOOT
    else:
        occasion = Occasion.UPGRADE if policy.upgrading else Occasion.DRAIN
    return GuestShutdown(
        guest=guest,
        state=state,
        occasion=occasion,
        managed=state.managed(guest),
        terms=policy.judge.terms,
        together=off,
        reboot_possible=policy.plain_reboot,
        visiting=policy.is_visitor(guest),
    )


def _with_findings(stay: Stay, findings: Sequence[Finding], policy: Policy) -> Stay:
    blocking = policy.judge.blocking(findings)
    texts = {found.id: found.with_remedy for found in findings if found not in blocking and found.id != HA_LIMIT.id}
    return replace(stay, pending=pending_keys(findings), killed_after=ha_limit_s(findings), warning_texts=texts)


def pending_keys(findings: Iterable[Finding]) -> tuple[str, ...]:
    """Return the pending changes that the findings about one guest name."""
    return next((tuple(found.evidence["keys"]) for found in findings if found.id == PENDING.id), ())


def ha_limit_s(findings: Iterable[Finding]) -> int:
    """Return the seconds after which HA kills a VM, by the findings about it; 0 if HA does not shut it down."""
    return next((found.evidence["limit_s"] for found in findings if found.id == HA_LIMIT.id), 0)
