# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""When a drain needs HA's balancer paused. The manual has the same table."""

from __future__ import annotations

from dataclasses import dataclass

from ...model.ha.balancer import vms_kept_with_containers
from ...model.records.record import BALANCER_OFF, EMPTIED, FAILBACK_OFF, RecordFlag, WorkRecord
from .kinds import Objection
from .loan import loans_of_kind
from .surroundings import Surroundings


@dataclass(frozen=True, slots=True)
class DrainStatus:
    """What the balancer's rule needs to know of one drain.

    :ivar is_switching: whether a task runs that will turn maintenance mode on, or that ends it for a return.
    :ivar awaits_return: whether the drain has borrowed failback, and waits for its first return.
    :ivar guest_at_risk: the label of a guest that stays away, and that the balancer would harm: a VM without its
        failback that is kept with a container, or a guest that cannot start on the node.
    """

    node: str
    is_switching: bool = False
    is_in_mode: bool = False
    awaits_return: bool = False
    guest_at_risk: str = ""


def reason_to_pause(drain: DrainStatus) -> Objection | None:
    """Return why the balancer is paused for a drain; None if it is on. The first rule that applies wins."""
    if drain.is_switching:
        return Objection(f"a task is draining or returning {drain.node}", "that task has ended")
    if drain.is_in_mode:
        return None
    if drain.awaits_return:
        return Objection(f"it could migrate guests back to {drain.node} without any check", "they are back")
    if drain.guest_at_risk:
        return Objection(f"it could migrate {drain.guest_at_risk} back without any check", "that guest is back")
    return None


def status_of_drain(record: WorkRecord, now: Surroundings, *, is_running: bool) -> DrainStatus:
    """Return the status of a recorded drain.

    A task that is going to switch the mode has the pause in its record. So does a drain whose return has failed, or has
    left a guest at risk: only its next return can tell that the pause may end.
    """
    node, homes = record.subject, record.homes
    borrowed = {loan.subject for loan in loans_of_kind(record, FAILBACK_OFF)}
    has_paused = bool(loans_of_kind(record, BALANCER_OFF))
    is_out_of_service = bool(record.cordoned) or RecordFlag(EMPTIED, node) in record.flags
    kept_vms = vms_kept_with_containers(now.seen.guests, now.rules, now.exempt_from_balancer)
    away = (vm for vm in kept_vms if homes.get(vm.vmid, vm.node) != vm.node)
    at_risk = [vm.label for vm in away if borrowed & now.partner_group(vm.sid)]
    return DrainStatus(
        node,
        is_switching=is_running and has_paused,
        is_in_mode=node in now.ha_nodes and now.ha_nodes[node].requested,
        awaits_return=bool(borrowed) and (is_out_of_service or has_paused),
        guest_at_risk=next(iter(at_risk), ""),
    )
