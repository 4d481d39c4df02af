# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks whether a move, the drain of a node, or the whole cluster is safe, before any change."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from ..checks.finding import Finding, Severity
from ..checks.ha import is_about_node_affinity
from ..checks.pinned import pinned_finding
from ..common.propstring import natural_sort_key
from ..common.quantity import format_count
from ..model.cluster.resources import Guest
from ..model.state import ClusterState
from .drain import judge_drain, target_warnings
from .failover.node_failure import NodeFailure, NodeFailures
from .placement.affinity import Affinity
from .placement.estimate import Estimate, Rates, estimate_move, total
from .placement.flooding import with_planned_limit
from .placement.moves import MoveBuilder, judge_cluster_scope
from .placement.options import Options
from .placement.plan import Plan
from .placement.policy import Policy
from .upgrade.planner import plan_repair


@dataclass(frozen=True, slots=True)
class TargetProposal:
    """Where a guest would go. ``target`` is None if it can go nowhere as things are now."""

    guest: Guest
    target: str | None
    estimate: Estimate = field(default_factory=Estimate)


@dataclass(frozen=True, slots=True)
class PreflightVerdict:
    """The findings and proposed targets of one preflight check.

    :ivar title: a heading that says what was checked.
    :ivar plan: the plan, if a drain was checked.
    :ivar node_failures: what would happen to the guests of each online node if it failed; only for a check of the
        cluster.
    :ivar repair: the moves that make broken placement rules hold; only for a check of the cluster.
    :ivar warnings: the sentences about the plan that are no findings.
    """

    title: str
    findings: tuple[Finding, ...]
    proposals: tuple[TargetProposal, ...] = ()
    estimate: Estimate = field(default_factory=Estimate)
    accept: frozenset[str] = frozenset()
    plan: Plan | None = None
    node_failures: tuple[NodeFailure, ...] = ()
    repair: Plan | None = None
    warnings: tuple[str, ...] = ()

    @property
    def ok(self) -> bool:
        """Whether no finding blocks that was not accepted."""
        return not any(self.blocks(item) for item in self.findings)

    def blocks(self, finding: Finding) -> bool:
        """Return whether a finding blocks, and was not accepted."""
        return self.counts(finding, frozenset({Severity.BLOCK}))

    def counts(self, finding: Finding, severities: frozenset[Severity]) -> bool:
        """Return whether a finding has one of these severities, and was not accepted."""
        return finding.severity in severities and finding.id not in self.accept

    def with_more(self, findings: Iterable[Finding]) -> PreflightVerdict:
        """Return the same verdict with further findings."""
        return replace(self, findings=_sort_findings([*self.findings, *findings]))

    @property
    def accepted(self) -> tuple[Finding, ...]:
        return tuple(item for item in self.findings if item.id in self.accept)

    def count(self, severity: Severity) -> int:
        """Count the findings of one severity that were not accepted."""
        return sum(item.severity is severity and item.id not in self.accept for item in self.findings)


_USUAL = Options()


def check_drain(
    state: ClusterState,
    node: str,
    to: tuple[str, ...] | None = None,
    options: Options = _USUAL,
) -> PreflightVerdict:
    """Judge the plan by which the module ``drain`` would empty a node.

    :raises Invalid: there is no such node.
    :param to: the only nodes that may take guests; None for all.
    """
    judged = judge_drain(state, node, Policy(options, to=to))
    plan = judged.plan
    rates = Rates.of(state, options.thresholds, is_limited=bool(plan.bwlimit))
    targets = {move.guest: move for move in plan.moves}
    proposals = []
    for guest in filter(None, map(state.guest, sorted({*targets, *(stay.guest for stay in plan.stays)}))):
        move = targets.get(guest.vmid)
        if move is None:
            proposals.append(TargetProposal(guest, None))
        else:
            estimate = replace(
                estimate_move(with_planned_limit(judged.facts[guest.vmid], move), rates), seconds=move.seconds
            )
            proposals.append(TargetProposal(guest, move.target, estimate))
    return PreflightVerdict(
        title=f"Draining {node}: {format_count(len(state.guests_on(node)), 'guest')}",
        findings=_sort_findings(judged.findings),
        proposals=tuple(proposals),
        estimate=total((item.estimate for item in proposals if item.target is not None), plan.seconds),
        accept=options.accept,
        plan=plan,
        warnings=tuple(target_warnings(plan, plan.steps[0], state, options.placement)),
    )


def _only_prefers_its_node(affinity: Affinity, guest: Guest, blocking: Mapping[str, Sequence[Finding]]) -> bool:
    """Return whether HA only refuses a target because it would bring the guest back. A drain deals with that."""
    stable = affinity.stable_nodes(guest.vmid, frozenset(blocking))
    return any(all(map(is_about_node_affinity, blocking[name])) for name in stable)


def check_cluster(state: ClusterState, options: Options = _USUAL) -> PreflightVerdict:
    """Judge the whole cluster, whether each guest could leave its node, and whether each node may fail."""
    movers, affinity = MoveBuilder(state, options), Affinity.of(state)
    findings = judge_cluster_scope(state, options, None, None)
    nodes = sorted((node for node in state.nodes if node.online), key=lambda node: node.mem - node.maxmem)
    # One finding stands for all guests of an offline node.
    for guest in (guest for guest in state.guests if guest.node not in state.offline):
        # Where its data is and where there is memory, the first look mostly is enough.
        replicas = {job.target for job in state.jobs_of(guest.vmid)}
        others = sorted((node for node in nodes if node.name != guest.node), key=lambda node: node.name not in replicas)
        blocking = movers.obstacles(guest, others)
        if blocking and not _only_prefers_its_node(affinity, guest, blocking):
            findings.append(pinned_finding(guest, _easiest_first(blocking)))
    judge = NodeFailures(movers)
    failures = tuple(judge.of(node.name) for node in state.nodes if node.online and len(state.nodes) > 1)
    findings += [item for failure in failures for item in failure.findings()]
    name = f" {state.name}" if state.name else ""
    return PreflightVerdict(
        f"Cluster{name}: {format_count(len(state.nodes), 'node')}, {format_count(len(state.guests), 'guest')}",
        _sort_findings(findings),
        accept=options.accept,
        node_failures=failures,
        repair=plan_repair(state, Policy(options)) if any(options.placement.broken(state.guests)) else None,
    )


def _easiest_first(blocking: Mapping[str, Sequence[Finding]]) -> dict[str, Sequence[Finding]]:
    """Sort nodes by their obstacles. A node that has the pool under another ID is closer than one that lacks it."""

    def effort(node: str) -> tuple[int, int]:
        return len(blocking[node]), sum("other_id" not in item.evidence for item in blocking[node])

    return {node: blocking[node] for node in sorted(blocking, key=effort)}


def _sort_findings(findings: Iterable[Finding]) -> tuple[Finding, ...]:
    """Sort findings by severity, then by guest.

    Identical sentences about a guest appear once, with their highest severity.
    """
    seen: dict[tuple[str, int | None, str], Finding] = {}
    for item in sorted(findings, key=lambda item: item.severity.rank):
        seen.setdefault((item.id, item.guest, item.message), item)
    return tuple(
        sorted(
            seen.values(),
            key=lambda item: (
                item.severity.rank,
                item.guest is None,
                item.guest or 0,
                natural_sort_key(item.node or ""),
                item.storage or "",
                item.id,
            ),
        )
    )
