# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the operator wants of a plan."""

from __future__ import annotations

import enum
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import TypeVar

from ...checks.finding import Finding
from ...model.cluster.resources import Guest
from ...model.guests.placement import WantedRule
from ...model.records.guest_changes import GuestChanges
from .options import Options
from .plan import ParallelLimits

_Policy = TypeVar("_Policy", bound="Policy")


class Pinned(enum.Enum):
    """What becomes of running guests that cannot move.

    ``fail``: the plan says so and is not carried out. ``stop``: they are shut down for as long as their node is worked
    on. ``skip``: they stay, and their node is left as it is. ``auto``: each takes the way with the least downtime; see
    :mod:`ways`.
    """

    FAIL = "fail"
    STOP = "stop"
    SKIP = "skip"
    AUTO = "auto"

    @property
    def shuts_down(self) -> bool:
        """Whether a guest that stays on its node may be shut down."""
        return self in (Pinned.STOP, Pinned.AUTO)


def stops_late(pinned: Pinned, stay: Collection[str]) -> bool:
    """Return whether the guests that stay on a node of an upgrade run on until its reboot."""
    return pinned is Pinned.AUTO or (bool(stay) and pinned is not Pinned.STOP)


@dataclass(frozen=True, slots=True)
class Policy:
    """The user's settings for any plan that moves guests.

    :ivar judge: how moves are judged.
    :ivar stopped: whether guests that do not run move too; otherwise they stay.
    :ivar off: guests that stay while they do not run, because they were shut down for this work.
    :ivar exclude: guests that stay in any case.
    :ivar stay: the selector of the guests that go down with their node, as it was typed. ``staying`` has their VMIDs.
    :ivar homebound: why the planner has added further guests to ``staying``, by VMID.
    :ivar max_down: how many guests with a tag may be down at once, by tag.
    :ivar failing: guests that run but fail their proof, and so count as down.
    :ivar rules: the placement rules as they were written. ``judge.placement`` has them with their guests.
    :ivar to: the only nodes that guests may go to; None for all.
    :ivar relax_ha_rules: whether an HA rule that keeps guests apart is disabled for a while if one of them cannot
        leave.
    :ivar absences: for each node that an upgrade has yet to restart, the seconds for which guests that stay are off.
    :ivar returning: whether an upgrade brings its guests home.
    :ivar upgrading: whether an upgrade shuts down the guests that stay, after the drain.
    :ivar plain_reboot: whether the nodes that are emptied get an ordinary reboot: for no major release, and without the
        user's own hook. With :attr:`stops_late`, they then shut down the guests that stay by themselves.
    :ivar steers: whether the work may borrow failback. An upgrade then borrows HA's balancer too.
    :ivar prefers_mode: whether failback is only borrowed for guests that maintenance mode cannot take. Direct callers
        of the module ``drain`` rely on that mode to bring their guests back.
    """

    judge: Options = field(default_factory=Options)
    limits: ParallelLimits = field(default_factory=ParallelLimits)
    pinned: Pinned = Pinned.FAIL
    stopped: bool = True
    off: frozenset[int] = frozenset()
    exclude: frozenset[int] = frozenset()
    stay: tuple[str, ...] = ()
    staying: frozenset[int] = frozenset()
    homebound: Mapping[int, Finding] = field(default_factory=dict)
    max_down: Mapping[str, int] = field(default_factory=dict)
    failing: frozenset[int] = frozenset()
    rules: tuple[WantedRule, ...] = ()
    to: tuple[str, ...] | None = None
    relax_ha_rules: bool = False
    absences: Mapping[str, float] = field(default_factory=dict)
    returning: bool = False
    upgrading: bool = False
    plain_reboot: bool = False
    steers: bool = False
    prefers_mode: bool = False

    @property
    def stops_late(self) -> bool:
        return stops_late(self.pinned, self.stay)

    def is_visitor(self, guest: Guest) -> bool:
        """Return whether the work has taken the guest from another node than the one that it is on."""
        return self.judge.homes.get(guest.vmid, guest.node) != guest.node

    def with_debts(self: _Policy, homes: Mapping[int, str], changes: Iterable[GuestChanges]) -> _Policy:
        """Return the policy for work that has taken guests from these homes, and changed these things about them."""
        judge = replace(self.judge, homes=homes, changes={item.vmid: item for item in changes})
        return replace(self, judge=judge)
