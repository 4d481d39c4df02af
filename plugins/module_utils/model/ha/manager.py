# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The HA manager's view: ``GET /cluster/ha/status/manager_status`` (docs/proxmox-ve.md §7.4)."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ...common.codec import from_api_row
from ...common.names import NodeName, Sentence
from ...common.propstring import parse_int

MOVING = frozenset({"migrate", "relocate"})
RECOVERING = frozenset({"fence", "recovery"})
MAY_START = frozenset({"started", "request_start", "request_start_balance", "freeze"}) | MOVING | RECOVERING
"""States in which a guest that is off may run again in a moment."""


@dataclass(frozen=True, slots=True)
class Service:
    """The state of one guest in the HA manager.

    :ivar command: a request for this guest that the manager has not acted on yet.
    """

    sid: str
    state: str = ""
    node: NodeName = ""
    target: NodeName | None = None
    command: tuple[Sentence, ...] = ()
    uid: str = ""

    @property
    def destination(self) -> str | None:
        """The node that the guest moves to, or that the manager has accepted a request for."""
        if self.state in MOVING:
            return self.target
        return self.command[1] if len(self.command) > 1 and self.command[0] in MOVING else None


@dataclass(frozen=True, slots=True)
class LrmResult:
    """How a local resource manager's last action for a service ended."""

    sid: str = ""
    node: NodeName = ""
    state: str = ""
    exit_code: int = 0


@dataclass(frozen=True, slots=True)
class HaStatus:
    """The status of the HA manager at one moment.

    :ivar timestamp: the Unix time of the last round of the HA master.
    :ivar written: the Unix time of the last write of each node's local resource manager, by that node's own clock.
    :ivar silent: the nodes that answer, but whose resource manager has stopped. Only a snapshot knows them.
    """

    master: NodeName | None = None
    timestamp: int = 0
    quorate: bool = True
    services: Mapping[str, Service] = field(default_factory=dict)
    nodes: Mapping[NodeName, str] = field(default_factory=dict)
    results: tuple[LrmResult, ...] = ()
    disarm_mode: str | None = None
    written: Mapping[NodeName, int] = field(default_factory=dict)
    silent: tuple[NodeName, ...] = ()

    def node_state(self, name: str) -> str:
        """Return a node's HA state: ``online``, ``maintenance``, ``unknown``, ``fence`` or ``gone``."""
        return self.nodes.get(name, "unknown")


def sees_quorum(answer: Mapping[str, Any]) -> bool:
    """Return whether the node that has answered ``manager_status`` can write to /etc/pve at this moment."""
    return str((answer.get("quorum") or {}).get("quorate", "1")) == "1"


def parse_ha_status(answer: Mapping[str, Any]) -> HaStatus:
    """Read the data of ``GET /cluster/ha/status/manager_status``."""
    manager = answer.get("manager_status") or {}
    services = {}
    for sid, row in (manager.get("service_status") or {}).items():
        command = row.get("cmd") or ()
        parts = command if isinstance(command, list | tuple) else (command,)
        services[sid] = from_api_row(Service, row, sid=sid, command=tuple(map(str, parts)))
    agents = {node: lrm or {} for node, lrm in (answer.get("lrm_status") or {}).items()}
    results = [
        from_api_row(LrmResult, row, node=node, exit_code=int(row.get("exit_code") or 0))
        for node, lrm in agents.items()
        for row in (lrm.get("results") or {}).values()
    ]
    disarm = manager.get("disarm") or {}
    return HaStatus(
        master=manager.get("master_node"),
        timestamp=parse_int(manager, "timestamp"),
        quorate=sees_quorum(answer),
        services=services,
        nodes=dict(manager.get("node_status") or {}),
        results=tuple(results),
        disarm_mode=disarm.get("mode") if isinstance(disarm, Mapping) else None,
        written={node: parse_int(lrm, "timestamp") for node, lrm in agents.items()},
    )
