# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps maintenance mode from migrating a guest over the data that a recovery keeps."""

from __future__ import annotations

from collections.abc import Container
from dataclasses import replace

from ...api.errors import Blocked
from ...api.session import Session
from ...model.records.record import MAINTENANCE_MODE
from ...model.records.recovery import recover_node_command
from ...planning.loans.loan import Loan
from ...work.record import Records
from ..guest.kept_data import guests_with_kept_data
from ..loans.surroundings import read_surroundings, with_ha_config


def require_safe_switch(session: Session, node: str, *, active: bool, among: Container[int] | None = None) -> None:
    """Refuse a switch of a node's maintenance mode after which HA could overwrite kept data.

    :param among: the VMIDs of the guests that will still run on the node by then; None for all.
    :raises Blocked: HA could migrate a guest to the node that has its old disks.
    """
    kept = [(guest, old) for guest, old in guests_with_kept_data(session) if guest.running and guest.node != old]
    if among is not None:
        kept = [(guest, old) for guest, old in kept if guest.vmid in among]
    if not kept:
        return
    now = with_ha_config(session, read_surroundings(Records(session), [Loan(MAINTENANCE_MODE, node)]))
    returning = {guest.vmid for guest in replace(now, released=frozenset([node])).returning_to(node)}
    for guest, old in kept:
        if active:
            # Even if that node is off: a guest for which HA finds no other target waits for it.
            is_exposed = guest.node == node
        else:
            is_exposed = old == node and (guest.vmid in returning or now.ha_nodes[guest.node].switched_on)
        if is_exposed:
            raise Blocked(
                f"The maintenance mode of {node} cannot be switched, because HA could then migrate {guest.label} to"
                f" {old}, over the data that its recovery keeps. When {old} is back, end that recovery first:"
                f" {recover_node_command(old, 'returned')}"
            )
