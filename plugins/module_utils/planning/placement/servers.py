# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The storages that a plan takes from running guests, by switching off the node that serves them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ...checks.finding import Finding, Severity
from ...checks.storage_servers import check_node_restart
from ...common.grouped import group_by_key
from ...model.state import ClusterState
from .plan import Fate, Stay, Step, StepKind


def check_servers_of_plan(state: ClusterState, steps: Iterable[Step], stays: Iterable[Stay]) -> Iterator[Finding]:
    """Report the nodes that serve storages, and that the steps switch off. Guests are judged with their shutdown.

    A drain does not restart its node, so that is only a warning.
    """
    stopped = group_by_key((stay.step, stay.guest) for stay in stays if stay.fate is Fate.STOP)
    for step in steps:
        if step.skipped:
            continue
        off = stopped.get(step.number, [])
        if step.kind is StepKind.UPGRADE:
            yield from check_node_restart(state, step.node, off)
        elif step.kind is StepKind.DRAIN:
            yield from check_node_restart(state, step.node, off, Severity.WARN)
