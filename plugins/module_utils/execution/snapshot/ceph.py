# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The part ``ceph`` of a snapshot."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from ...api.errors import ApiError
from ...model.cluster.ceph import Ceph
from ...model.cluster.node_facts import NodeFacts
from ..node.ceph import read_ceph
from .reader import Reader


def read_ceph_part(reader: Reader, nodes: Collection[str], facts: Iterable[NodeFacts]) -> Ceph | None:
    """Read the state of Ceph for a snapshot; None if the nodes run no Ceph.

    Nodes that are known to lack its package are not asked.
    """
    skipped = {*reader.dead, *(node.name for node in facts if node.packages and "ceph" not in node.packages)}
    try:
        live = read_ceph(reader.session(), [name for name in nodes if name not in skipped], nodes)
    except ApiError as error:
        path, privileges = error.details.get("path"), tuple(error.details.get("privileges", ()))
        why = f"{' or '.join(privileges)} on {path} is missing." if path else error.reason or error.message
        reader.missing("ceph", why, path=path, privileges=privileges)
        return Ceph()
    return live.state if live else None
