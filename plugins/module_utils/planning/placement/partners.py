# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Adds to the guests that a task names those that HA takes along with them."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass, field

from ...model.cluster.resources import Guest
from ...model.ha.ha_config import HaRule, partner_groups
from ...model.ha.manager import MOVING


@dataclass(frozen=True, slots=True)
class Partners:
    """The HA partners of the guests of one task.

    :ivar unnamed: the partners that migrate although the task does not name them, by VMID.
    :ivar named_with: for each of those, the VMID of the named guest that answers for it.
    :ivar leaders: for each guest that needs no request of its own, the VMID of the one that takes it along.
    """

    unnamed: dict[int, Guest] = field(default_factory=dict)
    named_with: dict[int, int] = field(default_factory=dict)
    leaders: dict[int, int] = field(default_factory=dict)

    def of(self, vmid: int) -> list[int]:
        """Return the VMIDs of the unnamed partners for which a named guest answers."""
        return [partner for partner, named in self.named_with.items() if named == vmid]


def find_partners(
    rules: Collection[HaRule],
    guests: Iterable[Guest],
    named: Collection[int],
    pending: Collection[int],
    targets: Collection[str],
) -> Partners:
    """Return the partners of the named guests. Of one that has arrived, only those count that are still on their way.

    :param pending: those of the named guests that have yet to migrate.
    """
    managed = {guest.sid: guest for guest in guests if guest.managed}
    found = Partners()
    for partner_group in sorted(set(partner_groups(rules).values()), key=min):
        members = sorted((managed[sid] for sid in partner_group if sid in managed), key=lambda guest: guest.vmid)
        leader = next((guest.vmid for guest in members if guest.vmid in pending), None)
        answering = leader or next((guest.vmid for guest in members if guest.vmid in named), None)
        if answering is None:
            continue
        for guest in members:
            comes_along = guest.hastate in MOVING or (leader is not None and guest.node not in targets)
            if comes_along and guest.vmid not in named:
                found.unnamed[guest.vmid] = guest
                found.named_with[guest.vmid] = answering
            if leader and leader != guest.vmid and (guest.vmid in pending or guest.vmid in found.unnamed):
                found.leaders[guest.vmid] = leader
    return found
