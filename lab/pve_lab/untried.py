# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What tasks wanted of the nodes, and the lab has refused, skipped or only imitated."""

from __future__ import annotations

from typing import TYPE_CHECKING
from weakref import WeakKeyDictionary

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster

_NOTED: WeakKeyDictionary[Cluster, dict[tuple[str, str], set[str]]] = WeakKeyDictionary()


def note(cluster: Cluster, node: str, what: str, instead: str) -> None:
    _NOTED.setdefault(cluster, {}).setdefault((what, instead), set()).add(node)


def listed(cluster: Cluster) -> list[dict[str, str]]:
    """Return each thing once, in the order in which it came up."""
    return [
        {"what": what, "nodes": ", ".join(sorted(nodes)), "instead": instead}
        for (what, instead), nodes in _NOTED.get(cluster, {}).items()
    ]
