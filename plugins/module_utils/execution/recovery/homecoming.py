# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Migrate recovered guests back to the node that has returned, and note why the others stay away."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial

from ...checks.devices import FORCED
from ...checks.media import CLOUDINIT_NAME
from ...checks.nodes import CORDONED, DRAINED
from ...checks.receiving_pool import HEADROOM
from ...checks.replication import HELD
from ...model.cluster.resources import Guest
from ...model.ha.ha_config import partner_groups
from ...model.records.record import cordoned_nodes
from ...model.verdicts.pending_undo import deferred_returns
from ...work.report import SILENT
from ..executor.batch import migrate_all
from ..move.policy import resolve_placement
from .context import Recovery
from .starts import run_inside

_ENDED_BY_RELEASE = frozenset(kind.id for kind in (HELD, CLOUDINIT_NAME, HEADROOM))
"""Findings that only check mode sees, because it leaves the holds, the old disks and their reservations in place."""


def bring_guests_home(run: Recovery, guests: Sequence[Guest], chosen: frozenset[int], waiting: set[int]) -> None:
    """Migrate those of the guests to the returned node that are to go there, and can.

    :param chosen: all selected guests. HA may only take these along.
    :param waiting: the guests whose replication to the node does not work yet, or that have unsaved data on it.
    """
    homeward = _choose_homeward(run, guests)

    obstacles = _obstacles_to_return(run, homeward, waiting)
    unhindered = []
    for guest in homeward:
        if guest.vmid in obstacles:
            run.result.of(guest).problem = obstacles[guest.vmid]
        else:
            unhindered.append(guest)
    ready = _without_held_partners(run, unhindered, chosen - obstacles.keys())

    leaders = _recovered_with_devices(run, ready)
    _move_home(run, leaders, FORCED.id)
    _move_home(run, [guest for guest in ready if guest not in leaders])


def _choose_homeward(run: Recovery, guests: Sequence[Guest]) -> list[Guest]:
    """List the guests as away in the result, and return those that are to go to the node."""
    resolved = resolve_placement(run.request.policy, run.state.guests, run.state.nodes, lenient=True)
    kept_home = resolved.judge.placement.home
    visitors = {debt.vmid: debt.home for debt in run.record.away if debt.home not in ("", run.node)}

    homeward = []
    for guest in guests:
        row = run.result.of(guest)
        row.state = "away"
        if guest.vmid in visitors:
            row.notes.append(f"its home is {visitors[guest.vmid]}; it was only on {run.node} for other work")
        elif run.request.move_home or guest.vmid in kept_home:
            homeward.append(guest)
    return homeward


def _obstacles_to_return(run: Recovery, homeward: Sequence[Guest], waiting: set[int]) -> dict[int, str]:
    """Return why guests cannot go to the node yet, by VMID. Of several reasons, the last one counts."""
    node = run.node
    others = run.other_records()
    obstacles = deferred_returns(run.state, {guest.vmid: node for guest in homeward}, others)
    if work := cordoned_nodes(others).get(node):
        why = f"{node} takes no guests during its {work}; finish that first (see pve.mobility.status)"
        obstacles |= {guest.vmid: why for guest in homeward}
    obstacles |= dict.fromkeys(waiting, f"replication to {node} has to work first")
    return obstacles


def _without_held_partners(run: Recovery, guests: Sequence[Guest], free: Collection[int]) -> list[Guest]:
    """Return the guests whose HA partners may all go home too, and note why the others wait."""
    together = partner_groups(run.state.ha_rules)
    found = []
    for guest in guests:
        partners = filter(None, map(run.state.guest_of, sorted(together.get(guest.sid, ()))))
        held = [one for one in partners if one.managed and one.node != run.node and one.vmid not in free]
        if held:
            run.result.of(guest).problem = f"HA would take {held[0].label} along, which is not to return yet"
        else:
            found.append(guest)
    return found


def _recovered_with_devices(run: Recovery, guests: Sequence[Guest]) -> list[Guest]:
    """Return those of the guests and their partners that HA has recovered with devices of the node.

    They lead the way home, because the consent to their migration does not cover a guest that HA takes along.
    """
    together = partner_groups(run.state.ha_rules)
    sids = {sid for guest in guests for sid in together.get(guest.sid, [guest.sid])}
    away = (guest for guest in run.state.guests if guest.sid in sids and guest.managed and guest.node != run.node)
    by_ha = [guest for guest in away if guest.vmid not in run.record.homes]
    stored = filter(None, (run.stored_guest(guest.vmid) for guest in by_ha))
    with_devices = {item.guest.vmid for item in run.read_configs(stored) if item.config.devices}
    return [guest for guest in by_ha if guest.vmid in with_devices]


def _move_home(run: Recovery, guests: Sequence[Guest], *accepted: str) -> None:
    if not guests:
        return
    request = replace(run.request.move, targets=(run.node,), timeout=run.request.timeout)
    request = replace(request, proofs=replace(request.proofs, inside=partial(run_inside, run)))
    # The cordon of this recovery only protects guests whose old disks are still in the way, and none of those moves.
    # An earlier drain of the node does not keep its own guests away.
    accept = frozenset({CORDONED.id, DRAINED.id, *accepted})
    request = replace(request, accept=accept | _ENDED_BY_RELEASE if run.check else accept)
    if not run.check:
        run.require_lease()
    vmids = [str(guest.vmid) for guest in guests]
    moves = migrate_all(
        run.session, request, SILENT if run.check else run, vmids, run.request.policy, run.check, lenient=True
    )
    for guest, move in zip(guests, moves["guests"], strict=True):
        row = run.result.of(guest)
        if move.get("failed"):
            row.problem = move["msg"].rstrip(".")
            continue
        row.state = "returning" if run.check else "home"
        row.target, row.problem = run.node, None
        if run.check and guest.type == "lxc" and guest.running:
            row.notes.append("a container restarts when it migrates")
