# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the operator wants of a plan."""

from __future__ import annotations

import enum
from collections.abc import Mapping
from dataclasses import dataclass, field

from ...model.placement import WantedRule
from ...model.release import Version, parse_version
from .options import Options
from .plan import ParallelLimits

AUTO = 0
"""As ``parallel_nodes``: the planner chooses."""


class Pinned(enum.Enum):
    """What becomes of running guests that cannot move.

    ``fail``: the plan says so and is not carried out. ``stop``: they are shut down for as long as their node is worked
    on. ``skip``: they stay, and their node is left as it is.
    """

    FAIL = "fail"
    STOP = "stop"
    SKIP = "skip"


class Homing(enum.Enum):
    """Whether guests go back to where they were: never, when all nodes are done, or after each node."""

    NEVER = "never"
    END = "end"
    EACH = "each"


@dataclass(frozen=True, slots=True)
class NodeNeeds:
    """What a node needs, as far as it was found out. ``why`` is said of a node that needs nothing.

    :ivar restart_for: what only a restart puts into effect. :ivar old_vms: that move if the node does not restart.
    :ivar target_version, qemu: of pve-manager and of QEMU's package afterwards; empty if unknown.
    """

    upgrade: bool = True
    reboot: bool = True
    why: str = ""
    restart_for: tuple[str, ...] = ()
    old_vms: frozenset[int] = frozenset()
    target_version: str = ""
    qemu: str = ""


@dataclass(frozen=True, slots=True)
class Policy:
    """:ivar judge: how moves are judged. :ivar stopped: guests that do not run move too; otherwise they stay.
    :ivar off: guests that stay while they do not run, because they were shut down for this work.
    :ivar exclude: guests that stay in any case. :ivar max_down: by tag, how many guests may be down at once.
    :ivar failing: guests that run but fail their proof, and so count as down.
    :ivar rules: of placement, as they were written. ``judge.placement`` has them with their guests.

    :ivar to: the only nodes that guests may go to; None for all. :ivar only: the only nodes to upgrade; None for all.
    :ivar order: nodes to begin with, in this order. :ivar last: nodes that come last, such as the API host in use.
    :ivar goal: version of pve-manager that nodes are brought to, ``9.2.11``; None when it is not known.
    :ivar needs: by node, what was found out about it. :ivar restart: seconds for upgrading and restarting a node;
        ``install`` for upgrading alone.
    :ivar parallel_nodes: the most nodes of a round. :ivar canary: the first round is one node.
    :ivar api_nodes: nodes through which the API can be reached; empty for the one that gave the snapshot.
    """

    judge: Options = field(default_factory=Options)
    limits: ParallelLimits = field(default_factory=ParallelLimits)
    pinned: Pinned = Pinned.FAIL
    homing: Homing = Homing.NEVER
    stopped: bool = True
    off: frozenset[int] = frozenset()
    exclude: frozenset[int] = frozenset()
    max_down: Mapping[str, int] = field(default_factory=dict)
    failing: frozenset[int] = frozenset()
    rules: tuple[WantedRule, ...] = ()
    to: tuple[str, ...] | None = None
    only: tuple[str, ...] | None = None
    order: tuple[str, ...] = ()
    last: tuple[str, ...] = ()
    goal: str | None = None
    needs: Mapping[str, NodeNeeds] = field(default_factory=dict)
    restart: float = 600.0
    install: float = 180.0
    parallel_nodes: int = 1
    canary: bool = True
    api_nodes: frozenset[str] = frozenset()

    def upgrades(self, node: str) -> bool:
        """Whether packages are installed there; otherwise it is only restarted."""
        needs = self.needs.get(node)
        return needs is None or needs.upgrade

    def level_after(self, node: str, goal: Version) -> Version:
        """Return the version of a node after its upgrade. :param goal: for a node that has not reported it."""
        return parse_version(self.needs.get(node, NodeNeeds()).target_version) or goal
