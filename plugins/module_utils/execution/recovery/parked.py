# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""HA-managed guests that wait for a node which has not returned from its reboot. HA never recovers them.

They are recovered like guests without HA, on the same proof, and HA gets them back on their new nodes.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from ...api import read
from ...model.cluster.resources import Guest
from ...planning.loans.loan import taken_from_ha
from ...planning.recovery.plan import Rescue
from .context import Recovery
from .ha import LET_GO_S, POLL, set_state


def owed_by_upgrade(run: Recovery) -> set[int]:
    """Return the guests that an upgrade has shut down for the reboot of the dead node."""
    upgrades = (record for record in run.other_records() if record.kind == "upgrade")
    return {debt.vmid for record in upgrades for debt in record.stopped if debt.node == run.node}


def find_parked(run: Recovery, owed: Collection[int]) -> dict[int, str]:
    """Return by VMID the requested HA state of the frozen guests, and of those that are off in maintenance mode.

    :param owed: the result of :func:`owed_by_upgrade`. Other guests that are off stay where they are.
    """
    ha = run.state.ha
    if ha is None or ha.disarm_mode:
        return {}
    in_maintenance = ha.node_state(run.node) == "maintenance"
    found = {}
    for guest in run.state.guests_on(run.node):
        service, resource = ha.services.get(guest.sid), run.state.ha_resource(guest.sid)
        if service is None or resource is None or resource.state not in ("started", "stopped"):
            continue
        is_wanted = resource.state == "started" or guest.vmid in owed
        if is_wanted and (service.state == "freeze" or (in_maintenance and service.state == "stopped")):
            found[guest.vmid] = resource.state
    return found


def plan_without_ha(run: Recovery, vmids: Collection[int]) -> None:
    """Let the plan see these guests as they will be when HA has let go of them."""
    resources = (replace(one, state="ignored") if one.vmid in vmids else one for one in run.state.ha_resources)
    run.state = replace(run.state, ha_resources=tuple(resources))


def take_parked(run: Recovery, planned: Sequence[Rescue]) -> set[int]:
    """Make HA ignore the parked guests among these, and return the VMIDs where that has failed."""
    rescues = [rescue for rescue in planned if rescue.guest.vmid in run.parked]
    if not rescues:
        return set()
    states = {one.guest.sid: "started" if one.item.start else run.parked[one.guest.vmid] for one in rescues}
    run.save(from_ha=taken_from_ha(run.record) | states)
    if run.check:
        return set()
    run.require_lease()
    refusals = {rescue.guest: set_state(run, rescue.guest.sid, "ignored") for rescue in rescues}
    held: list[Guest] = list(refusals)

    def has_let_go() -> bool:
        services = read.ha_manager(run.session).services
        held[:] = [guest for guest in held if guest.sid in services]
        return all(refusals[guest] for guest in held)

    run.wait(has_let_go, LET_GO_S, POLL, f"HA to let go of the guests of {run.node}")
    for guest in held:
        run.result.of(guest).fail(f"HA still manages it ({refusals[guest] or 'see ha-manager status'}): run this again")
    return {guest.vmid for guest in held}
