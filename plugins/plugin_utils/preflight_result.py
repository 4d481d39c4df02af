# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A verdict as the result of ``preflight``."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Any

from ..module_utils.checks.finding import Severity
from ..module_utils.common.codec import serialize
from ..module_utils.model.state import ClusterState
from ..module_utils.planning.failover.node_failure import NodeFailure, RestartFate
from ..module_utils.planning.preflight import PreflightVerdict, TargetProposal


def result(state: ClusterState, verdict: PreflightVerdict, who: Mapping[str, Any]) -> dict[str, Any]:
    """:param who: accepts what is accepted, and the note that goes with it."""
    return {
        "changed": False,
        "ok": verdict.ok,
        "title": verdict.title,
        # Every row has every key, so that playbooks can select by any of them.
        "findings": [{**serialize(item), "accepted": item.id in verdict.accept} for item in verdict.findings],
        "accepted": [
            {"id": name, "count": sum(item.id == name for item in verdict.accepted), **who}
            for name in sorted({item.id for item in verdict.accepted})
        ],
        "moves": [_move(item) for item in verdict.proposals],
        "estimate": serialize(verdict.estimate),
        "summary": {
            **{severity.value: verdict.count(severity) for severity in Severity},
            "accepted": len(verdict.accepted),
            "guests": len(verdict.proposals),
            "staying": sum(item.target is None for item in verdict.proposals),
        },
        "names": {
            str(item.guest): guest.label
            for item in verdict.findings
            if item.guest is not None and (guest := state.guest(item.guest)) is not None
        },
        "collected_at": state.collected_at,
        "node_failures": [_node_failure(item) for item in verdict.node_failures],
        "repair": verdict.repair.as_dict()["moves"] if verdict.repair is not None else [],
        **({"plan": verdict.plan.as_dict()} if verdict.plan is not None else {}),
    }


def _move(item: TargetProposal) -> dict[str, Any]:
    return {
        "guest": item.guest.vmid,
        "name": item.guest.name,
        "source": item.guest.node,
        "target": item.target,
        **serialize(item.estimate),
    }


def _node_failure(item: NodeFailure) -> dict[str, Any]:
    fates = Counter(restart.fate for restart in item.restarts)
    losses = [restart.loss for restart in item.restarts if restart.loss is not None]
    return {
        "node": item.node,
        "quorate": item.quorate,
        **{fate.value: fates[fate] for fate in RestartFate},
        "by_hand": sum(not restart.by_ha and restart.fate is RestartFate.STARTS for restart in item.restarts),
        "others_hang": sum(len(guests) for loss, guests in item.hanging.items() if loss.certain),
        "others_unknown": sum(len(guests) for loss, guests in item.hanging.items() if not loss.certain),
        "loss_s": max(losses, default=0),
        "guests": [
            {
                "guest": restart.guest.vmid,
                "name": restart.guest.name,
                "state": restart.fate.value,
                "target": restart.target,
                "started_by": "ha" if restart.by_ha else "operator",
                "loss_s": restart.loss,
                "why": restart.why,
            }
            for restart in item.restarts
        ],
    }
