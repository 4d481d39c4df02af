# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps Ceph from copying the data of a node that restarts.

The flag is set on single OSDs, so that Ceph still replaces a disk that fails elsewhere. The API can only set it for
the whole cluster. Ceph does not record who set a flag: callers store the result of :func:`missing` before they set it.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Sequence

from ...api.errors import ApiError, Invalid
from ...api.session import Session
from .ceph import CEPH, read_ceph_of
from .host import Host, usable

CLUSTER = "cluster"


def missing(session: Session, nodes: Collection[str], host: Host | None) -> list[str]:
    """Return what needs the flag and does not have it: OSDs such as ``osd.3``, or ``cluster`` without a shell."""
    ceph = read_ceph_of(session, nodes)
    if ceph is None or ceph.noout or not (osds := ceph.on(nodes, "osd")):
        return []
    if (shell := usable(host, session)) is None:
        return [CLUSTER]
    text = shell.read(*CEPH, "osd", "dump", "--format", "json")
    dump = json.JSONDecoder().raw_decode(text, text.index('{"'))[0]
    flagged = {str(row["osd"]) for row in dump["osds"] if "noout" in row["state"]}
    buckets = dump.get("crush_node_flags") or {}
    return [osd.name for osd in osds if osd.id not in flagged and "noout" not in buckets.get(osd.node, ())]


def set_noout(session: Session, items: Sequence[str], host: Host | None) -> None:
    """Set the flag on a result of :func:`missing`."""
    _change(session, items, host, "set")


def clear_noout(session: Session, items: Sequence[str], host: Host | None) -> None:
    """Clear the flag on a result of :func:`missing`, and nowhere else."""
    _change(session, items, host, "unset")


def _change(session: Session, items: Sequence[str], host: Host | None, verb: str) -> None:
    osds = [item for item in items if item != CLUSTER]
    for item in osds:
        if not re.fullmatch(r"osd\.[0-9]+", item):
            raise Invalid(f"noout cannot be {verb} for {item!r}: expected an OSD such as osd.3, or {CLUSTER}.")
    if CLUSTER in items:
        try:
            session.put("/cluster/ceph/flags/noout", {"value": verb == "set"})
        except ApiError:
            if (shell := usable(host, session)) is None:
                raise
            shell.read(*CEPH, "osd", verb, "noout")
    if osds:
        command = ("osd", f"{verb}-group", "noout", *osds)
        if host is None:
            raise Invalid(f"This needs the shell of a node: run ceph {' '.join(command)} there.")
        host.prove(session, None)
        host.read(*CEPH, *command)
