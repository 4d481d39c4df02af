# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options of ``drain``, checked as far as possible without the cluster."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ...api.errors import Invalid
from ...checks.judge import kinds
from ...inputs.files import read_document
from ...planning.placement.plan import ParallelLimits, Plan, plan_from
from ...planning.placement.policy import Pinned, Policy
from ..accepting import check_minimum, judging, names, requested
from ..move.request import MoveRequest


@dataclass(frozen=True, slots=True)
class DrainRequest:
    """Units as in the module's documentation. ``move``: what every single move is asked for with.

    :ivar step: of the plan, None for the one that works on ``node``. :ivar order: vmids that are
        moved first. :ivar timeout: seconds, 0 for none.
    """

    node: str
    policy: Policy = field(default_factory=Policy)
    move: MoveRequest = field(default_factory=lambda: MoveRequest("", ()))
    plan: Plan | None = None
    step: int | None = None
    journal: Path | None = None
    order: tuple[int, ...] = ()
    stop_timeout: int = 180
    timeout: float = 0.0


def from_options(options: Mapping[str, Any]) -> DrainRequest:
    """:raises Invalid: a value that cannot be right."""
    node = str(options.get("node") or "").strip()
    if not node and options.get("step") is None:
        raise Invalid("node is empty. Set it to the node to drain.")
    check_minimum(
        options,
        parallel=0,
        parallel_target=0,
        parallel_cluster=0,
        bwlimit=0,
        stop_timeout=1,
        restart_timeout=1,
        timeout=0,
    )
    to = names(options.get("to"))
    if node in to:
        raise Invalid(f"{node} is the node to drain, so it cannot be a target (to).")
    judge = judging(options, kinds())
    given = {name: value for name, value in options.items() if value is not None}
    usual = ParallelLimits()
    policy = Policy(
        judge=judge,
        limits=ParallelLimits(
            source=given.get("parallel", usual.source),
            target=given.get("parallel_target", usual.target),
            cluster=given.get("parallel_cluster", usual.cluster),
        ),
        pinned=Pinned(given.get("pinned", "fail")),
        stopped=given.get("stopped", True),
        to=to or None,
    )
    return requested(
        DrainRequest,
        options,
        node=node,
        policy=policy,
        move=requested(MoveRequest, options, guest="", targets=(), storage_map=judge.storage_map, accept=judge.accept),
        plan=read_plan(options.get("plan")),
        journal=Path(given["journal"]) if "journal" in given else None,
        order=tuple(given.get("order", ())),
    )


def read_plan(value: Any) -> Plan | None:
    """Return a plan that is given as data, as JSON, or as the path of a file that holds it.

    :raises Invalid: it is not a plan.
    """
    return read_document(value, "plan", plan_from) if value else None
