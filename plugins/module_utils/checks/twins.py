# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Shutdowns of the last running guest of a negative affinity rule. Such guests stand in for each other."""

from __future__ import annotations

from collections.abc import Iterator

from ..common.quantity import format_short_clauses
from ..model.cluster.condition import IO_ERROR, Condition
from ..model.cluster.resources import Guest
from ..model.ha.ha_config import RESOURCES
from ..model.ha.manager import MAY_START, RECOVERING
from ..model.moves.shutdown import GuestShutdown
from ..model.state import ClusterState
from .finding import Finding, Kind, Severity

LAST = Kind("last-twin", Severity.BLOCK, "start another guest of the rule first")


def check_last_twin(shutdown: GuestShutdown) -> Iterator[Finding]:
    """Report that no other guest of a negative affinity rule runs. That only blocks if one of them should.

    A disabled rule counts too, because ``relax_ha_rules`` disables rules during the work.
    """
    state, guest = shutdown.state, shutdown.guest
    for rule in state.rules_of(guest.sid):
        if rule.type != RESOURCES or rule.positive:
            continue
        twins = [twin for twin in map(state.guest_of, rule.sids) if twin is not None and twin.vmid != guest.vmid]
        if not twins or any(_may_serve(state, twin) and twin.vmid not in shutdown.together for twin in twins):
            continue
        troubles = {twin.vmid: _trouble(state, twin) for twin in twins}
        clauses = [f"{twin.label} {troubles[twin.vmid] or _why_off(twin)}" for twin in twins]
        yield LAST.found(
            f"{guest.label} would be shut down while no other guest of the negative affinity rule {rule.id} runs:"
            f" {format_short_clauses(clauses)}",
            severity=None if any(troubles.values()) else Severity.WARN,
            guest=guest.vmid,
            way=LAST.remedy,
            rule=rule.id,
            twins=[twin.vmid for twin in twins],
        )


def _may_serve(state: ClusterState, twin: Guest) -> bool:
    """Return whether a guest runs, or nothing shows that it does not."""
    return twin.node not in state.offline and twin.condition in (Condition.RUNNING, Condition.UNKNOWN)


def _trouble(state: ClusterState, twin: Guest) -> str:
    """Return why a guest is down although it should run; empty if it may be off on purpose, or for a moment."""
    if twin.hastate == "error" or twin.hastate in RECOVERING:
        return f"is in the HA state {twin.hastate}"
    if twin.node in state.offline and twin.hastate in MAY_START:
        return f"is on {twin.node}, which is offline"
    if twin.status == IO_ERROR:
        return "is halted by an I/O error"
    if twin.condition is Condition.STRANDED:
        return "is down after a failed migration"
    is_drained = any(work.kind == "drain" and work.subject == twin.node and work.stopped for work in state.work)
    return f"is off on the drained node {twin.node}" if is_drained and not twin.running else ""


def _why_off(twin: Guest) -> str:
    if twin.condition is Condition.RUNNING:
        return "is shut down at the same time"
    return "is paused" if twin.condition is Condition.PAUSED else "is off"
