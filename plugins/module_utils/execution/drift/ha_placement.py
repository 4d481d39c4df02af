# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Steps that keep placement rules with ``ha: true`` as rules of HA."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from ...api.errors import Blocked, Conflict, MaybeSent, TaskFailed, Unsupported
from ...common.ignoring import ignoring
from ...model.guests.placement import PlacementRule
from ...model.ha.ha_config import NODES, HaRule
from ...model.records.record import RULE_DISABLED
from ...model.state import ClusterState
from ...model.verdicts.ha_placement import as_ha_rules, find_ha_rule, has_equivalent_ha_rule
from ...planning.drift.found import PLACEMENT, FoundCluster
from ...planning.drift.ha_placement import describe_ha_rule, ha_rule_refusal, ha_rule_refusals, ha_warnings
from ...planning.drift.placement import rule_holds, rule_holds_now
from ...planning.loans.loan import Loan
from ..loans.ha_rules import disable_rules
from ..replication.ha_rules import RULES, read_ha
from ..replication.policy import HA_USES
from ..rights import read_rights, require_privileges
from .debts import KIND, apply_record_of
from .failovers import failover_refusal
from .loans import lender_of, settle
from .read import read_found_cluster
from .run import MOVES, REMOVALS, STOPS, ApplyRun, ApplyStep


def _missing_ha_rules(run: ApplyRun, state: ClusterState) -> Iterator[tuple[PlacementRule, HaRule]]:
    """Yield each wanted HA rule that the cluster lacks or has in another form, with its placement rule."""
    for rule in run.seen.placement:
        if not rule.ha:
            continue
        for wanted in as_ha_rules(state, rule):
            if not has_equivalent_ha_rule(state, wanted):
                yield rule, wanted


def refused_rules(run: ApplyRun, state: ClusterState) -> dict[PlacementRule, str]:
    """Return the rules that HA cannot be given, each with the reason."""
    return ha_rule_refusals(state, list(_missing_ha_rules(run, state)))


def outdated_rules(run: ApplyRun, found: FoundCluster) -> list[HaRule]:
    """Return the earlier forms of HA rules whose guests have to move. They would forbid that, or undo it."""
    rules = (
        find_ha_rule(found.state, wanted)
        for rule, wanted in _missing_ha_rules(run, found.state)
        if not rule_holds(found, rule)
    )
    return [rule for rule in rules if rule is not None and rule.active]


def disabling_step(run: ApplyRun, rule: HaRule) -> ApplyStep:
    """Return the step that disables an HA rule until its guests have moved."""

    def action() -> None:
        disable_rules(lender_of(run), [rule.id])

    step = ApplyStep(
        PLACEMENT, f"Disable the HA rule {rule.id} until its guests have migrated", action, facts=("disable rule", rule)
    )
    run.rehearse(step, partial(_require_ha_rule_support, run))
    return step


def enabling_steps(run: ApplyRun) -> Iterator[ApplyStep]:
    """Yield steps that enable the HA rules that an earlier run has disabled, unless this run writes them."""
    found = run.seen.found
    written = {wanted.id for _rule, wanted in _missing_ha_rules(run, found.state)}
    for name in apply_record_of(found).disabled_rules:
        if name not in written:
            yield ApplyStep(
                PLACEMENT, f"Enable the HA rule {name} again", partial(_enable, run, name), facts=("enable rule", name)
            )


def _enable(run: ApplyRun, name: str) -> None:
    """Enable an HA rule that the record lists as disabled, and take it out of the record."""
    settle(run, [Loan(RULE_DISABLED, name, work=KIND)])


def ha_rule_steps(
    run: ApplyRun, found: FoundCluster, earlier: Mapping[int, Sequence[ApplyStep]]
) -> dict[ApplyStep, HaRule]:
    """Return the steps that write the HA rules for placement rules with ``ha: true``, each with its rule.

    They follow our own moves, which are checked, so that the HA manager has nothing left to move.

    :param found: the cluster as the earlier steps will leave it.
    :param earlier: the steps that each guest waits for.
    """
    state = found.state
    refused = refused_rules(run, found.state)
    rules = {rule.id: rule for rule in state.ha_rules}
    waiting = list(_missing_ha_rules(run, state))
    steps: dict[ApplyStep, HaRule] = {}
    parts: dict[PlacementRule, list[ApplyStep]] = {}
    while waiting:
        # Proxmox VE judges each write by itself, so a guest has to leave one rule before it joins another.
        accepted = (pair for pair in waiting if not ha_rule_refusal(state, pair[1], rules.values()))
        rule, wanted = next(accepted, waiting[0])
        waiting.remove((rule, wanted))
        step = _writing_step(run, found, rule, wanted)
        step.why = refused.get(rule) or step.why or ha_rule_refusal(state, wanted, rules.values())
        step.why = step.why or failover_refusal(run, state, wanted, rules)
        step.depend_on(other for vmid in sorted(rule.guests) for other in earlier.get(vmid, ()))
        if ha_rule_refusal(state, wanted, state.ha_rules):
            step.depend_on(other for other in steps if not other.why)
        for part in parts.setdefault(rule, []):
            # Half a rule is never written.
            step.depend_on([part])
            part.needs = step.needs
            part.why = part.why or step.why
        parts[rule].append(step)
        steps[step] = wanted
        if not step.why:
            rules[wanted.id] = wanted
    return steps


def _writing_step(run: ApplyRun, found: FoundCluster, rule: PlacementRule, wanted: HaRule) -> ApplyStep:
    """Return the checked step that creates or changes one HA rule."""
    what = f"Let the HA rule {wanted.id} keep {describe_ha_rule(wanted)}"
    needs = _required_allowances(found.state, wanted)
    if MOVES in needs:
        what += " (HA may migrate guests to a node of higher priority)"
    facts = ("write rule", find_ha_rule(found.state, wanted), wanted)
    step = ApplyStep(PLACEMENT, what, partial(_write_ha_rule, run, rule, wanted), facts=facts, needs=needs)
    step.warnings += ha_warnings(found.state, rule, wanted)
    run.rehearse(step, partial(_require_possible, run, found, rule))
    return step


def _required_allowances(state: ClusterState, wanted: HaRule) -> frozenset[str]:
    """Return the words of ``allow`` that writing this HA rule needs."""
    needs = set()
    for guest in filter(None, map(state.guest_of, wanted.sids)):
        if any(wanted.prefers(node, guest.node) for node in wanted.nodes):
            needs.add(MOVES)
            if guest.type == "lxc" and guest.running:
                needs.add(STOPS)
    before = find_ha_rule(state, wanted)
    if before is not None and set(before.sids) - set(wanted.sids):
        # Other guests lose the rule.
        needs.add(REMOVALS)
    return frozenset(needs)


def _require_ha_rule_support(run: ApplyRun) -> None:
    """Check that the user may write HA rules, and that the cluster's release has them."""
    require_privileges(read_rights(run.session), HA_USES["create"], "to write HA rules")
    if read_ha(run.session).kind != "rule":
        raise Unsupported("HA rules need Proxmox VE 9.0 on all nodes. Make an HA group of that name yourself.")


def _require_possible(run: ApplyRun, found: FoundCluster, rule: PlacementRule) -> None:
    """Check that the HA rule can be written, and that its guests are where it wants them.

    :raises MobilityError: rules cannot be written, or HA would move guests without our checks.
    """
    _require_ha_rule_support(run)
    if not rule_holds_now(found, rule):
        raise Blocked(f"The guests of '{rule.name}' first have to be on the nodes that the rule allows.")


def _write_ha_rule(run: ApplyRun, rule: PlacementRule, wanted: HaRule) -> None:
    """Create or update an HA rule, and verify the result."""
    found = read_found_cluster(run.session)
    _require_possible(run, found, rule)
    if why := ha_rule_refusal(found.state, wanted, found.state.ha_rules):
        raise Conflict(why)
    values: dict[str, Any] = {"type": wanted.type, "resources": ",".join(wanted.sids)}
    if wanted.type == NODES:
        nodes = (f"{node}:{number}" if number else node for node, number in wanted.nodes.items())
        values |= {"nodes": ",".join(nodes), "strict": wanted.strict}
    before = find_ha_rule(found.state, wanted)
    # Releases before 9.3 take no affinity in a rule about nodes.
    if wanted.type != NODES or (before is not None and not before.positive):
        values["affinity"] = "positive" if wanted.positive else "negative"
    with ignoring(MaybeSent):
        if before is None:
            run.session.post(RULES, {"rule": wanted.id, **values})
        else:
            run.session.put(f"{RULES}/{wanted.id}", values | {"delete": "disable" if before.disabled else None})
    state = run.session.retry(partial(read_found_cluster, run.session)).state
    if not has_equivalent_ha_rule(state, wanted):
        raise TaskFailed(f"The HA rule {wanted.id} is {describe_ha_rule(find_ha_rule(state, wanted))}. Run this again.")
    if wanted.id in apply_record_of(found).disabled_rules:
        lender_of(run).forget([Loan(RULE_DISABLED, wanted.id)])
