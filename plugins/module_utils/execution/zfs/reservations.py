# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What ZFS volumes reserve and hold. The API shows no reservation, and ``sparse`` only applies to new volumes."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from ...api.session import Session
from ..node.host import Host, ask_nodes

_LIST_ZVOLS = ("zfs", "list", "-Hp", "-t", "volume", "-o", "name,refreservation,usedbydataset")
_FRESH_S = 600.0
"""Seconds for which an answer is used, and a failed login too."""


@dataclass(frozen=True, slots=True)
class ZvolSpace:
    """The bytes that a volume reserves, and those of its data."""

    reserved: int
    used: int


def read_zvols(session: Session, nodes: Collection[str]) -> dict[str, dict[str, ZvolSpace]]:
    """Return the volumes by node and dataset, for those of the nodes whose shell answers."""
    if session.host_of is None:
        return {}
    now = session.clock.monotonic()
    due = [node for node in sorted(nodes) if node not in session.zvols or now - session.zvols[node][0] > _FRESH_S]
    answers = dict(ask_nodes(session, due, list_zvols))
    found = {}
    for node in nodes:
        if node in due:
            session.zvols[node] = now, answers.get(node)
        _read_at, zvols = session.zvols[node]
        if zvols is not None:
            found[node] = zvols
    return found


def list_zvols(host: Host, _node: str) -> dict[str, ZvolSpace]:
    found = {}
    for line in host.read(*_LIST_ZVOLS).splitlines():
        name, *numbers = line.split("\t")
        if len(numbers) == 2 and all(map(str.isdecimal, numbers)):
            found[name] = ZvolSpace(reserved=int(numbers[0]), used=int(numbers[1]))
    return found
