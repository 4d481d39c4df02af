# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the guests that were to stay on their node, and that HA has recovered on another one."""

from __future__ import annotations

from functools import partial

from ...api.errors import TaskFailed
from ...api.task_list import MIGRATIONS, guest_history
from ...common.quantity import format_short_list, singular_or_plural
from ...model.cluster.resources import Guest
from ...model.records import recovery
from .request import GUESTS_CHECK
from .run import UpgradeRun


def displaced_stayers(run: UpgradeRun, name: str) -> dict[int, Guest]:
    """Return by VMID the HA-managed guests that were to stay on a node, and have left it without a migration."""
    staying = run.progress.nodes[name].staying
    if not staying:
        return {}
    found = {}
    for guest in run.task.resources().guests:
        if (
            guest.vmid not in staying
            or not guest.managed
            or guest.node in (name, run.lease.record.homes.get(guest.vmid))
        ):
            continue
        history = run.session.retry(partial(guest_history, run.session, guest.vmid, name))
        if not history.of_type(*MIGRATIONS).on_node(name).since(run.progress.round_began).succeeded():
            found[guest.vmid] = guest
    # A recovery brings its own guests home, and may have to wait for the end of the upgrade.
    records = run.session.retry(run.task.records.all) if found else ()
    recovered = {debt.vmid for record in records if record.kind == recovery.KIND for debt in record.away}
    return {vmid: guest for vmid, guest in found.items() if vmid not in recovered}


def require_stayers_in_place(run: UpgradeRun, name: str) -> None:
    """Stop the upgrade while such a guest is elsewhere. It may lack a device there, or its last writes.

    :raises TaskFailed: one is, and the user has not accepted that.
    """
    if GUESTS_CHECK in run.request.accept_checks:
        return
    if guests := list(displaced_stayers(run, name).values()):
        places = format_short_list([f"{guest.label} on {guest.node}" for guest in guests], 20)
        them = singular_or_plural(guests, "it", "them")
        raise TaskFailed(
            f"{name} has failed meanwhile, and HA has recovered what was to stay on it: {places}. A recovered guest"
            f" lacks the devices of {name}, and on a replica its last writes. Migrate {them} back, or accept that with"
            f" accept_checks={GUESTS_CHECK}.",
            guests=[guest.vmid for guest in guests],
        )
