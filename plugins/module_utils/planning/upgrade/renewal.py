# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans live migrations that give VMs a newer QEMU.

VMs keep the QEMU that they were started with. A live migration starts the one that is installed on the target.
"""

from __future__ import annotations

from dataclasses import replace

from ...model.cluster.resources import Guest
from ...model.software.old_code import QEMU_PACKAGE
from ...model.software.version import is_older_version
from ...model.state import ClusterState
from ..drain import stay_of
from ..placement.explain import TargetRefusals
from ..placement.plan import How, Stay
from ..placement.policy import Pinned
from ..placement.targets import TargetSearch
from .policy import NodeNeeds, UpgradePolicy

OLD_QEMU = "old-qemu"
"""The ID in ``findings`` of the plan's entry for a VM that cannot get the newer QEMU."""


class RenewalTargetSearch(TargetSearch):
    """Finds targets for the VMs of a node that stays in service. No other guest is disturbed for them."""

    def _place_by_making_room(self, unit: tuple[Guest, ...], hindrance: TargetRefusals) -> TargetRefusals | None:
        return hindrance

    def refused(self, step: int) -> list[Stay]:
        """Drop the moves that need maintenance mode or another guest's move, and return the VMs that stay."""
        stays = [
            Stay.of(item.guest, step, stay_of(item, step, self.policy).why)
            for item in self.held.values()
            if self.has_to_leave(item.guest)
        ]
        for vmid, item in list(self.placed.items()):
            if item.how is How.MAINTENANCE:
                why = f"an HA rule keeps it on {self.source}"
            elif not self.policy.exclude.isdisjoint(self.affinity.partner_group(vmid)):
                why = "the HA manager would migrate other guests with it"
            else:
                continue
            del self.placed[vmid]
            if self.has_to_leave(item.guest):
                stays.append(Stay.of(item.guest, step, why))
        return [replace(stay, findings=(OLD_QEMU,)) for stay in stays]


def renewal_policy(state: ClusterState, policy: UpgradePolicy, vms: frozenset[int]) -> UpgradePolicy:
    """Return the policy by which only these VMs move."""
    others = frozenset(guest.vmid for guest in state.guests) - vms
    return replace(policy, exclude=others, stopped=False, pinned=Pinned.SKIP)


def nodes_with_older_qemu(state: ClusterState, policy: UpgradePolicy, node: str) -> frozenset[str]:
    """Return the nodes that will have an older QEMU than this one. A VM is only renewed when it returns from them."""

    def qemu(name: str) -> str:
        """Return the QEMU version that the node will have; empty if unknown."""
        facts = state.facts(name)
        installed = facts.packages.get(QEMU_PACKAGE, "") if facts else ""
        return policy.needs.get(name, NodeNeeds()).qemu or installed

    return frozenset(
        other.name for other in state.nodes if qemu(other.name) and is_older_version(qemu(other.name), qemu(node))
    )
