# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads what the audit needs to judge a change of replicas. A task that changes nothing makes no request for that."""

from __future__ import annotations

from collections.abc import Container, Iterable, Sequence
from dataclasses import replace

from ...api.session import Session
from ...model.cluster.resources import Resources
from ...model.state import ClusterState
from ...planning.replication.replica_set import GuestPlan
from ...planning.replication.risks import ReplicaChange, ha_warnings
from ..selector import Selector
from ..snapshot.collect import SnapshotParts, collect_snapshot
from .read import PARTS


def read_new_risks(
    session: Session, resources: Resources, plans: Iterable[GuestPlan], *, with_new_rule: Container[str] = ()
) -> list[str]:
    """Return warnings of the risks that these plans create.

    :param with_new_rule: the HA resources that the same task restricts to their replicas.
    """
    changing = [plan for plan in plans if plan.created or plan.removed]
    managed = [plan for plan in changing if plan.guest.managed and plan.guest.sid not in with_new_rule]
    warnings = ha_warnings(_read_ha(session, resources, managed), map(_change_of, managed)) if managed else []
    return [text for _vmid, text in warnings]


def _change_of(plan: GuestPlan) -> ReplicaChange:
    return ReplicaChange.of(plan.guest, plan.before.values(), plan.after.values())


def _read_ha(session: Session, resources: Resources, plans: Sequence[GuestPlan]) -> ClusterState:
    """Return HA's settings, with the disks of these guests. Those that a plan has are not read again."""
    known = [plan.config for plan in plans if plan.config is not None]
    wanted = SnapshotParts(
        PARTS | {"ha", "replication"},
        Selector(frozenset(plan.guest.vmid for plan in plans)),
        nodes=frozenset(plan.guest.node for plan in plans),
        configs=frozenset(plan.guest.vmid for plan in plans if plan.config is None),
    )
    state = collect_snapshot(session, wanted, resources)
    return replace(state, guest_configs=(*known, *state.guest_configs))
