# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How far a node is in or out of HA maintenance mode, from ``manager_status`` (docs/proxmox-ve.md §7.5).

Four places tell of it, in this order: the request that the manager has taken, the mode of the node's local resource
manager, the state of the node, and the services that have yet to leave. ``ha-manager status`` shows the second one,
which is too early.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from ...common.propstring import parse_bool
from .manager import MOVING, Service, parse_ha_status

AT_REST = frozenset({"stopped", "freeze", "error", "ignored", "disabled", "request_stop", "deleting"})
"""States of services that maintenance mode leaves where they are."""


@dataclass(frozen=True, slots=True)
class Maintenance:
    """The maintenance state of one node at one moment.

    :ivar known: whether the HA manager knows the node.
    :ivar managed: whether any guest of the cluster is under HA.
    :ivar node_state: ``online``, ``maintenance``, ``unknown``, ``fence`` or ``gone``.
    :ivar mode: the mode of the node's local resource manager.
    :ivar services: the HA services on the node.
    :ivar arriving: the IDs of the services that are on their way to the node.
    :ivar to_return: services that maintenance mode has moved away, and that come back when it ends.
    :ivar disarmed: the mode in which HA is disarmed; None if it is armed.
    :ivar elsewhere: the services of all other nodes.
    :ivar queued: whether the manager has yet to read a maintenance request. Nodes older than 9.2.33 do not report this.
    """

    node: str
    known: bool
    managed: bool
    requested: bool
    node_state: str
    mode: str
    services: tuple[Service, ...] = ()
    arriving: tuple[str, ...] = ()
    to_return: tuple[str, ...] = ()
    disarmed: str | None = None
    queued: bool = False
    elsewhere: tuple[Service, ...] = ()

    @property
    def switched_on(self) -> bool:
        """Whether maintenance mode is on, or has been requested."""
        return self.requested or self.node_state == "maintenance"

    @property
    def leaving(self) -> tuple[Service, ...]:
        """Services that have yet to leave, or to arrive elsewhere."""
        return tuple(item for item in self.services if item.state not in AT_REST)

    @property
    def moving(self) -> tuple[Service, ...]:
        """Services that are on their way from the node, or to it."""
        from_here = [item for item in self.services if item.state in MOVING and item.target]
        return (*from_here, *(item for item in self.elsewhere if item.sid in self.arriving))

    @property
    def entered(self) -> bool:
        """Return whether the node is in maintenance mode and has no active services.

        The manager reads the mode of a node before it places anything, so its next round need not be waited for.
        """
        if self.mode != "maintenance" or not self.switched_on or self.queued:
            return False
        return self.node_state in ("online", "maintenance") and not self.leaving and not self.arriving

    @property
    def calm(self) -> bool:
        """Whether the node has left maintenance mode, and no service is moving to or from it.

        This does not ask that all services are back: a rule may keep some away.
        """
        moving = any(item.state in MOVING for item in self.services) or bool(self.arriving)
        return self.in_service and not moving

    @property
    def in_service(self) -> bool:
        """Whether HA leaves a service on the node that is started there now."""
        asked = self.requested or self.queued
        return not asked and self.node_state == "online" and self.mode == "active"


def parse_maintenance(answer: Mapping[str, Any], node: str, rows: Iterable[Mapping[str, Any]] = ()) -> Maintenance:
    """Return a node's maintenance state from HA's ``manager_status`` and the rows of ``current``."""
    status = parse_ha_status(answer)
    manager = answer.get("manager_status") or {}
    services = [item for _sid, item in sorted(status.services.items())]
    elsewhere = [item for item in services if item.node != node]
    lrm = (answer.get("lrm_status") or {}).get(node) or {}
    request = (manager.get("node_request") or {}).get(node) or {}
    to_return = tuple(sid for sid, home in parse_maintenance_homes(answer).items() if home == node)
    queued = any(row.get("id") == f"lrm:{node}" and parse_bool(row.get("maintenance-request-queued")) for row in rows)
    return Maintenance(
        node=node,
        known=node in status.nodes,
        managed=bool(services),
        requested=bool(request.get("maintenance")),
        node_state=status.node_state(node),
        mode=str(lrm.get("mode", "unknown")),
        services=tuple(item for item in services if item.node == node),
        arriving=tuple(item.sid for item in elsewhere if item.target == node and item.state in MOVING),
        to_return=to_return,
        elsewhere=tuple(elsewhere),
        disarmed=status.disarm_mode,
        queued=queued,
    )


def parse_maintenance_homes(answer: Mapping[str, Any]) -> dict[str, str]:
    """Return by resource ID the node that a guest has left for its maintenance mode, from HA's ``manager_status``."""
    rows = sorted(((answer.get("manager_status") or {}).get("service_status") or {}).items())
    return {
        sid: row["maintenance_node"] for sid, row in rows if row.get("maintenance_node") not in (None, row.get("node"))
    }
