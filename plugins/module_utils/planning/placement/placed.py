# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the search for targets finds for a guest: a target, or why there is none."""

from __future__ import annotations

from dataclasses import dataclass, replace

from ...checks.finding import Finding
from ...model.cluster.resources import Guest
from .capacity import ResourceNeed
from .explain import TargetRefusals
from .moves import JudgedMove
from .plan import How


@dataclass(frozen=True, slots=True)
class PlacedGuest:
    """A guest with the target that was chosen for it.

    :ivar leader: the VMID of the partner whose migration takes this guest along.
    :ivar others: the next best targets.
    :ivar after: the VMIDs of the guests that have to leave the target first.
    :ivar reason: why this target was chosen.
    :ivar not_live: what keeps a VM that restarts from moving live.
    :ivar steered: whether it is migrated on request while its failback is off, instead of by maintenance mode.
    """

    judged: JudgedMove
    need: ResourceNeed
    how: How
    leader: int | None = None
    others: tuple[str, ...] = ()
    after: tuple[int, ...] = ()
    reason: str = ""
    not_live: tuple[Finding, ...] = ()
    steered: bool = False

    def as_steered(self) -> PlacedGuest:
        return replace(self, steered=True, how=How.AS_PARTNER if self.leader else How.REQUEST)

    @property
    def guest(self) -> Guest:
        return self.judged.facts.guest

    @property
    def target(self) -> str:
        return self.judged.facts.target.name

    @property
    def replica(self) -> bool:
        """Whether the target has a replica of one of its volumes."""
        return any(volume.replica for volume in self.judged.facts.volumes)


@dataclass(frozen=True, slots=True)
class HeldGuest:
    """A guest that cannot leave."""

    guest: Guest
    why: TargetRefusals
