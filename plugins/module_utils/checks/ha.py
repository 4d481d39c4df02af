# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""High availability: will the HA manager move the guest, and will it stay there? (docs/proxmox-ve.md §1.4, §7)"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from ..common.propstring import natural_sort_key
from ..model.cluster.resources import Guest
from ..model.ha.ha_config import HaRule, allowed_nodes, partner_groups, rivals_of
from ..model.ha.manager import MOVING, HaStatus, Service
from ..model.moves.move import MoveFacts
from ..model.moves.predicted_precondition import enforces_node_affinity, nodes_barred_by_affinity
from .finding import Finding, Kind, Severity
from .scope import Scope

DISARMED = Kind(
    "ha-disarmed",
    Severity.BLOCK,
    "arm it again (POST /cluster/ha/status/arm-ha)",
)
ERROR = Kind(
    "ha-error",
    Severity.BLOCK,
    "set it to disabled, which shuts down a running guest, fix the cause, then set it to started",
)
RECOVERING = Kind("ha-recovering", Severity.BLOCK, "wait until the guest is started again")
NO_QUORUM = Kind("ha-no-quorum", Severity.BLOCK, "bring enough nodes back online for a majority")
NODE_STATE = Kind("ha-node-state", Severity.BLOCK)
BUSY = Kind("ha-busy", Severity.WARN, "wait until the HA manager has finished")
RULE = Kind(
    "ha-rule",
    Severity.BLOCK,
    "choose another target, migrate the other resource first, or change the rule",
    plan_remedy="migrate the other resource first, or change the rule",
)
NODE_AFFINITY = Kind("ha-node-affinity", Severity.BLOCK)
WIDEN_RULE = "run the task that manages its replicas again, which widens the rule once they are complete"
PREFERRED = Kind("ha-preferred-node", Severity.WARN)
PARTNERS = Kind("ha-partners", Severity.INFO, "nothing to do, but check that the target has room for all of them")
STOPS = Kind("ha-would-stop", Severity.BLOCK)
STUCK = Kind("ha-stuck", Severity.BLOCK)

_IRRELEVANT_TO_RETRIES = frozenset(
    {"guest-locked", "task-running", "replica-missing", "memory", "space", "space-headroom", "cloudinit-name"}
)
"""Findings that a move in progress causes itself, or that do not stop the HA manager."""
_CAUSES = {
    "resource-affinity": "must not be on the same node (negative resource affinity)",
    "node-affinity": "is not allowed there (node affinity rule)",
}
_AT_REST = frozenset({"stopped", "disabled"})


def check_ha_manager_state(move: MoveFacts) -> Iterator[Finding]:
    """Report states in which the HA manager silently drops or delays a request to move the guest."""
    if move.ha is None:
        return
    guest = move.guest
    state = _ha_state(move)
    fenced = move.ha.services if "fence" in move.ha.nodes.values() else ()
    for other in filter(None, map(move.state.guest_of, fenced)):
        if (found := stuck_manager_finding(move.ha, other)) is not None:
            yield found
            return
    if state == "freeze" and not move.ha.disarm_mode:
        yield DISARMED.found(
            f"the HA manager does not migrate {guest.sid}, which is frozen, as it is while pve-ha-lrm of {guest.node}"
            " restarts or is stopped",
            f"wait a minute, or start pve-ha-lrm on {guest.node}",
            state=state,
            mode=None,
        )
    elif move.ha.disarm_mode:
        yield DISARMED.found(
            f"the HA stack is disarmed and does not migrate guests ({guest.sid} is in state {state or 'unknown'})",
            state=state,
            mode=move.ha.disarm_mode,
        )
    elif state == "error":
        yield ERROR.found(
            f"{guest.sid} is in state error, so the HA manager will not migrate it",
            f"{ERROR.remedy} (ha-manager set {guest.sid} --state disabled)",
            state=state,
        )
    elif state in {"fence", "recovery"}:
        yield RECOVERING.found(f"the HA manager is recovering {guest.sid} (state {state})", state=state)
    elif not move.ha.quorate:
        yield NO_QUORUM.found("the HA manager has no quorum")
    else:
        yield from _check_pending_request(move)
        yield from _check_would_stop(move)
    target_state = move.ha.nodes.get(move.target.name)
    if move.target.online and target_state not in (None, "online", "maintenance"):
        yield NODE_STATE.found(
            f"{move.target.name} is in state {target_state} in the HA manager, which drops requests to such nodes",
            f"check that pve-ha-lrm is running on {move.target.name}, or choose another target",
            plan_remedy=f"check that pve-ha-lrm is running on {move.target.name}",
            node=move.target.name,
            state=target_state,
        )
    silent = move.state.ha.silent if move.state.ha is not None else ()
    if move.target.name in silent:
        yield silent_lrm_finding(move.target.name, f"nothing would start {guest.sid} there")
    elif guest.node in silent and state != "freeze":
        yield silent_lrm_finding(guest.node, f"nothing would migrate {guest.sid} away")


def check_resource_managers(scope: Scope) -> Iterator[Finding]:
    """Report nodes without a resource manager in an audit. The HA manager still recovers guests to them."""
    state = scope.state
    if state.ha is not None and state.ha_resources and scope.only_nodes is None:
        for node in state.ha.silent:
            yield replace(silent_lrm_finding(node, "guests that HA recovers there stay off"), severity=Severity.WARN)


def silent_lrm_finding(node: str, harm: str) -> Finding:
    """Return the finding for a node whose pve-ha-lrm has stopped, or has never run."""
    return NODE_STATE.found(
        f"the HA resource manager of {node} does not report, so {harm}",
        f"enable and start the service pve-ha-lrm on {node}",
        node=node,
        state="silent",
    )


def stuck_manager_finding(ha: HaStatus, guest: Guest) -> Finding | None:
    """Return a finding if HA tries to recover the guest from a node that lacks its configuration."""
    service = ha.services.get(guest.sid)
    if service is None or service.state != "fence" or service.node == guest.node:
        return None
    message = (
        f"the HA manager is stuck and handles no guest: it expects {guest.sid} on the failed node {service.node}, but"
        f" the guest is on {guest.node}"
    )
    unlock = ""
    if guest.lock:
        message += f", locked ({guest.lock})"
        unlock = f"{'qm' if guest.type == 'qemu' else 'pct'} unlock {guest.vmid} on {guest.node}, then "
    return STUCK.found(message, f"{unlock}{stuck_remedy(guest.sid)}", node=service.node, sid=guest.sid)


def stuck_remedy(sid: str) -> str:
    """Return how to make a stuck HA manager work again."""
    return (
        f"note the HA settings and rules of {sid}, remove it (ha-manager remove {sid}), and add it again when"
        f" ha-manager status no longer lists it (ha-manager add {sid})"
    )


def check_ha_retries(move: MoveFacts, judge: Callable[[MoveFacts], Iterable[Finding]]) -> Iterator[Finding]:
    """Report that the HA manager repeats a move of its own that fails.

    :param judge: a function that runs all checks of one move.
    """
    service, guest = _ha_service(move), move.guest
    if service is None or service.state not in MOVING:
        return
    ha_target = move.state.node(service.target or "")
    if ha_target is None or ha_target.name in (move.target.name, guest.node):
        return
    source = move.state.node(guest.node)
    if source is not None and source.maintenance:
        remedy = f"turn off the maintenance mode of {source.name}, migrate the guest, and turn it on again"
    elif guest.node in nodes_barred_by_affinity(move.state, guest):
        remedy = f"fix that, or take {ha_target.name} out of the HA rule or group of {guest.sid}"
    else:
        return
    for found in judge(replace(move, target=ha_target, with_local_disks=True, storage_map={})):
        if fails_each_retry(found):
            yield BUSY.found(
                f"the HA manager keeps trying to migrate {guest.sid} to {ha_target.name}, and drops other requests:"
                f" {found.message}",
                remedy,
                severity=Severity.BLOCK,
                guest=guest.vmid,
                state=service.state,
            )
            return


def fails_each_retry(found: Finding) -> bool:
    """Return whether a finding also blocks a migration that the HA manager has started, and repeats."""
    return found.severity is Severity.BLOCK and found.id not in _IRRELEVANT_TO_RETRIES


def _ha_service(move: MoveFacts) -> Service | None:
    return move.ha.services.get(move.guest.sid) if move.ha is not None else None


def _ha_state(move: MoveFacts) -> str:
    service = _ha_service(move)
    return service.state if service is not None else move.guest.hastate or ""


def _check_pending_request(move: MoveFacts) -> Iterator[Finding]:
    """Report that HA is already moving the guest, or has a pending request for it."""
    service = _ha_service(move)
    if service is None or (service.state not in MOVING and not service.command):
        return
    request = " ".join(service.command)
    doing = f"is in state {service.state}" if service.state in MOVING else f"has a pending request ({request})"
    yield BUSY.found(
        f"{move.guest.sid} {doing}, so a migration to {move.target.name} has to wait",
        state=service.state,
        command=list(service.command),
    )


def _check_would_stop(move: MoveFacts) -> Iterator[Finding]:
    """Report a running guest that HA would stop on the target, as it is set to stopped or disabled."""
    resource = move.state.ha_resource(move.guest.sid)
    if resource is not None and resource.state in _AT_REST and move.precondition.running:
        yield STOPS.found(
            f"{move.guest.label} is running, but {move.guest.sid} is set to {resource.state}, so the HA manager would"
            f" stop it on {move.target.name}",
            f"ha-manager set {move.guest.sid} --state started",
            node=move.target.name,
            state=resource.state,
        )


def check_ha_rules(move: MoveFacts) -> Iterator[Finding]:
    """Report HA rules that forbid the move, would undo it, or take other guests along.

    The API accepts a request against them; the HA manager refuses it only in its journal.
    """
    blocking = move.precondition.hindrance(move.target.name).blocking
    master = move.ha.master if move.ha is not None else None
    master_enforces = enforces_node_affinity(move.state, master)
    only_master_knows = master_enforces and not enforces_node_affinity(move.state, move.guest.node)
    if only_master_knows and move.target.name in nodes_barred_by_affinity(move.state, move.guest):
        # The HA manager refuses what the precondition of an older node does not mention.
        blocking += ((move.guest.sid, "node-affinity"),)
    if move.sent_before:
        blocking += tuple((rival.sid, "resource-affinity") for rival in _rivals(move) if rival.vmid in move.sent_before)
    for sid, cause in dict.fromkeys(blocking):
        yield RULE.found(
            f"an HA rule does not allow {move.guest.sid} on {move.target.name}: {sid} {_CAUSES.get(cause, cause)}",
            node=move.target.name,
            sid=sid,
            cause=cause,
        )
    for rule in move.rules:
        if rule.type == "node-affinity" and rule.active:
            yield from _check_node_affinity(move, rule)
    if move.precondition.dependents:
        partners = ", ".join(move.precondition.dependents)
        yield PARTNERS.found(
            f"{partners} will be migrated together with the guest (positive resource affinity)",
            node=move.target.name,
            sids=list(move.precondition.dependents),
        )


def _check_node_affinity(move: MoveFacts, rule: HaRule) -> Iterator[Finding]:
    """Report rules that make the HA manager bring the guest back shortly after the move."""
    target, guest = move.target.name, move.guest
    kind = "group" if rule.group else "rule"
    nodes = ", ".join(sorted(rule.nodes, key=natural_sort_key))
    allowed = (target in rule.nodes) is rule.positive
    if not allowed and (rule.strict or not rule.positive):
        is_at_rest = _ha_state(move) in _AT_REST
        effect = f"keeps {guest.sid} on {nodes}" if rule.positive else f"bars {guest.sid} from {nodes}"
        when = " as soon as it is started" if is_at_rest else ""
        remedy = WIDEN_RULE if rule.awaited else f"change the {kind}"
        yield NODE_AFFINITY.found(
            f"HA {kind} {rule.id} {effect}, so the HA manager would bring it back from {target}{when}",
            f"choose another target, or {remedy}",
            plan_remedy=remedy,
            severity=Severity.WARN if is_at_rest else None,
            node=target,
            rule=rule.id,
            nodes=dict(rule.nodes),
        )
    elif (
        rule.positive
        and rule.nodes.get(target, -1) < max(rule.nodes.values(), default=-1)
        and (move.state.ha_resource(guest.sid) is None or move.state.fails_back(guest.sid))
    ):
        message = (
            f"HA {kind} {rule.id} prefers other nodes for {guest.sid} ({nodes}): unless failback is disabled, the HA"
            f" manager brings it back from {target} when one of them is online"
        )
        severity = Severity.WARN
        if move.must_stay and (better := _failback_nodes(move, rule)):
            severity = Severity.BLOCK
            message = (
                f"HA {kind} {rule.id} prefers {', '.join(better)} for {guest.sid}, and failback is on, so the HA"
                f" manager would migrate it away from {target} at once"
            )
        yield PREFERRED.found(
            message,
            f"choose a preferred node, disable failback for the {'group' if rule.group else 'resource'}, or"
            f" change the {kind}",
            severity=severity,
            node=target,
            rule=rule.id,
            nodes=dict(rule.nodes),
        )


def _failback_nodes(move: MoveFacts, rule: HaRule) -> list[str]:
    """Return the nodes among which HA chooses as soon as the guest has arrived; none if it may stay.

    That is ``select_service_node`` of the HA manager, which only runs for started guests.
    """
    resource = move.state.ha_resource(move.guest.sid)
    if move.ha is None or resource is None or resource.state != "started":
        return []
    # HA needs a minute to notice that a node has failed.
    online = {name for name, state in move.ha.nodes.items() if state == "online"} - move.state.offline
    preferred = allowed_nodes([rule], online, failback=True)
    if move.target.name in preferred or move.target.name not in online:
        return []
    taken = {rival.node for rival in _rivals(move) if _holds_its_node(move.ha, rival)}
    return sorted(preferred - taken, key=natural_sort_key)


def _holds_its_node(ha: HaStatus, rival: Guest) -> bool:
    """Return whether a rival keeps failback away from its node. One that HA has as stopped does not."""
    service = ha.services.get(rival.sid)
    return service is not None and service.state not in ("stopped", "request_start")


def _rivals(move: MoveFacts) -> Iterator[Guest]:
    """Yield the HA-managed guests that a negative resource affinity separates from the guest and its partners."""
    rules = move.state.ha_rules
    guests = map(move.state.guest_of, sorted(rivals_of(move.guest.sid, rules, partner_groups(rules))))
    yield from filter(move.state.managed, filter(None, guests))


def is_about_node_affinity(finding: Finding) -> bool:
    """Return whether HA refuses a request for a node affinity rule, or that of a partner, which is judged by itself."""
    return finding.evidence.get("cause") == "node-affinity" or finding.evidence.get("because") == RULE.id
