# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the operator wants of an upgrade, beyond how guests move."""

from __future__ import annotations

import enum
from collections.abc import Mapping
from dataclasses import dataclass, field, fields

from ...model.software.release import Version, parse_version
from ..placement.policy import Policy
from ..placement.versions import version_above_all

AUTO = 0
"""The value of ``parallel_nodes`` with which the planner chooses the size of the rounds."""

_AROUND_BOOT_S = 30.0
"""Seconds that a guest is off besides its shutdown and the boot of its node: the node's shutdown, and its own start."""


class Homing(enum.Enum):
    """Whether guests go back to where they were: never, when all nodes are done, or after each node."""

    NEVER = "never"
    END = "end"
    EACH = "each"


@dataclass(frozen=True, slots=True)
class NodeNeeds:
    """Whether a node needs packages or a restart, as far as that is known.

    :ivar why: the explanation for a node that needs nothing.
    :ivar restart_for: the updates that only a restart puts into effect.
    :ivar old_vms: the VMs that run an older QEMU; they move if the node does not restart.
    :ivar target_version: the version of pve-manager after the upgrade; empty if unknown.
    :ivar qemu: the version of QEMU's package afterwards; empty if unknown.
    :ivar boot_s: the seconds that the node's last boot took; 0 if unknown.
    """

    upgrade: bool = True
    reboot: bool = True
    why: str = ""
    restart_for: tuple[str, ...] = ()
    old_vms: frozenset[int] = frozenset()
    target_version: str = ""
    qemu: str = ""
    boot_s: float = 0.0


@dataclass(frozen=True, slots=True)
class UpgradePolicy(Policy):
    """Which nodes are upgraded, to what, and in which order.

    :ivar only: the only nodes to upgrade; None for all.
    :ivar order: nodes to begin with, in this order.
    :ivar last: nodes that come after all others, unless the guests of those have to wait for them.
    :ivar goal: version of pve-manager that nodes are brought to, ``9.2.11``; None when it is not known.
    :ivar needs: what was found out about each node, by name.
    :ivar restart: seconds for upgrading and restarting a node.
    :ivar install: seconds for upgrading alone.
    :ivar parallel_nodes: the most nodes of a round.
    :ivar canary: whether the first round has only one node.
    :ivar api_nodes: nodes through which the API can be reached; empty for the one that gave the snapshot.
    :ivar major: whether nodes of Proxmox VE 8 go to 9.
    :ivar own_restart: whether the user's own hook reboots the nodes.
    """

    homing: Homing = Homing.NEVER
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
    major: bool = False
    own_restart: bool = False

    @classmethod
    def of(cls, policy: Policy) -> UpgradePolicy:
        """Return the policy, with the defaults of an upgrade for what it does not say."""
        return cls(**{item.name: getattr(policy, item.name) for item in fields(policy)})

    def rank(self, node: str) -> int:
        """Return the place that ``order`` and ``last`` give a node. It outweighs the node's version."""
        if node in self.order:
            return self.order.index(node)
        return len(self.order) + 1 if node in self.last else len(self.order)

    def installs_packages_on(self, node: str) -> bool:
        """Return whether packages are installed on the node; otherwise it is only restarted."""
        needs = self.needs.get(node)
        return needs is None or needs.upgrade

    def absence(self, node: str, before: Version) -> float:
        """Return the seconds for which guests that stay on a node are off.

        :param before: the node's version before its upgrade.
        """
        needs = self.needs.get(node, NodeNeeds())
        restart = needs.boot_s + _AROUND_BOOT_S if needs.boot_s else max(_AROUND_BOOT_S, self.restart - self.install)
        runs_on = self.stops_late and not self.is_major(node, before)
        return restart if runs_on or not needs.upgrade else restart + self.install

    def is_major(self, node: str, before: Version) -> bool:
        """Return whether a node gets a new major release.

        :param before: the node's version before its upgrade.
        """
        if self.major and before[:1] == (8,):
            return True
        after = parse_version(self.needs.get(node, NodeNeeds()).target_version or self.goal)
        return bool(before) and after[:1] > before[:1]

    def version_after(self, node: str, goal: Version) -> Version:
        """Return the version of a node after its upgrade.

        :param goal: the version to assume if the node has not reported its target version.
        """
        return parse_version(self.needs.get(node, NodeNeeds()).target_version) or goal

    def version_for_checks(self, node: str) -> str | None:
        """Return the version that the checks assume of an upgraded node; None if it is left open."""
        return self.needs.get(node, NodeNeeds()).target_version or self.goal

    def versions_after(self, known: dict[str, Version]) -> dict[str, Version]:
        """Return the new version of each node on which packages are installed.

        :param known: the present version of each node.
        """
        goal = parse_version(self.goal) or version_above_all(known)
        return {node: self.version_after(node, goal) for node in known if self.installs_packages_on(node)}
