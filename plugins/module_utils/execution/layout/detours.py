# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Splits the layout of a guest in two, so that other guests can take their steps in between."""

from __future__ import annotations

import enum
from dataclasses import dataclass, replace

from ...api.errors import Blocked
from ...checks.capacity import MEMORY
from ...model.state import ClusterState
from ...planning.layout.needs import may_hold
from ...planning.layout.steps import LayoutStep, Operation, plan_steps
from ...planning.layout.wish import Layout, Wish, layout_of, users_replicas
from ...planning.placement.versions import nodes_without_return
from .dry_run import DryRun
from .read import LayoutPlan, plan_for
from .request import LayoutRequest


class DetourKind(enum.Enum):
    """Steps that only take a guest a part of its way. The values are what the plan says beside them."""

    PARKING = "a detour, to make room"
    REPLICAS_FIRST = "first, because other guests depend on it"


@dataclass(frozen=True, slots=True, eq=False)
class GuestWithSteps:
    """A guest that has steps to take.

    :ivar detour: what the steps are for, unless they end in the user's layout.
    """

    request: LayoutRequest
    plan: LayoutPlan
    detour: DetourKind | None = None

    @property
    def vmid(self) -> int:
        return self.plan.guest.vmid

    @property
    def way(self) -> tuple[str, str]:
        """Its node now, and in the end."""
        return self.plan.guest.node, self.plan.layout.node


def nodes_to_park_on(item: GuestWithSteps, state: ClusterState) -> list[str]:
    """Return the third nodes that may hold a guest, best first. It could not leave one of a newer release."""
    guest = item.plan.guest
    if guest.type == "lxc" and guest.running:
        return []
    names = [node.name for node in state.nodes if node.name not in item.way]
    if MEMORY.id not in item.request.accept:
        names = [name for name in names if may_hold(state, name, guest)]
    if not names:
        return []
    too_new = nodes_without_return(state, item.plan.layout.node)
    # A replica saves the copy.
    return sorted((name for name in names if name not in too_new), key=lambda name: name not in item.plan.replicas)


def parked_on(item: GuestWithSteps, node: str, state: ClusterState) -> GuestWithSteps:
    """Return a guest's migration to a third node.

    :raises Blocked: it needs further steps, or that node has an older release.
    """
    plan = item.plan
    layout = layout_of(Wish(node), plan.state, plan.guest)
    steps = _steps(plan.state, layout)
    if steps != [LayoutStep(Operation.MIGRATE, (node,))] or plan.guest.node in nodes_without_return(state, node):
        raise Blocked(f"{plan.guest.label} needs more than a plain migration to {node}.")
    request = replace(item.request, wish=Wish(node))
    return GuestWithSteps(request, replace(plan, layout=layout, steps=steps), DetourKind.PARKING)


def onward_from(item: GuestWithSteps, parked: DryRun) -> GuestWithSteps:
    """Return the steps of a guest from the third node to its layout.

    :raises Blocked: it gets there only by a restart, or would have other replicas in the end.
    """
    onward = rest_after(item, parked)
    if parked.steps[0].cost.downtime_s or onward.plan.layout != item.plan.layout:
        raise Blocked(f"{item.plan.guest.label} cannot wait on {parked.guest.node} without harm.")
    return onward


def with_replicas_first(item: GuestWithSteps) -> GuestWithSteps | None:
    """Return the steps that give a guest its new replicas, and change nothing else; None if it gets none.

    :raises MobilityError: the guest cannot have them as it is now.
    """
    plan = item.plan
    present = {plan.guest.node, *users_replicas(plan.state, plan.guest)}
    if not plan.layout.names_replicas or plan.layout.holders <= present:
        return None
    replicas = tuple(sorted(plan.layout.holders | present))
    jobs = plan.state.replication_jobs
    interim = frozenset(job.target for job in jobs if job.moved(plan.layout.node).target not in plan.layout.replicas)
    wish = replace(item.request.wish, node=plan.guest.node, storage=None, replicas=replicas, interim=interim)
    first = plan_for(plan.seen, plan.state, wish, plan.replicas)
    return GuestWithSteps(replace(item.request, wish=wish), first, DetourKind.REPLICAS_FIRST)


def rest_after(item: GuestWithSteps, detour: DryRun) -> GuestWithSteps:
    """Return the steps from the end of a guest's detour to its layout."""
    layout = layout_of(item.request.wish, detour.own_state, detour.guest)
    return GuestWithSteps(item.request, replace(item.plan, layout=layout, steps=_steps(detour.own_state, layout)))


def _steps(state: ClusterState, layout: Layout) -> list[LayoutStep]:
    sound = [job.target for job in state.replication_jobs if job.last_sync and not (job.fail_count or job.removing)]
    return plan_steps(state, layout, sound)
