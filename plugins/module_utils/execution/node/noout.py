# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps Ceph from copying the data of a node that restarts.

The flag is set on single OSDs, so that Ceph still replaces a disk that fails elsewhere. The API can only set it for the
whole cluster. Ceph does not record who set a flag: callers store the result of :func:`osds_without_noout` before they
set it.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Sequence

from ...api.errors import ApiError, Invalid
from ...api.session import Session
from .ceph import CEPH, read_ceph_of
from .host import Host, usable_host

CLUSTER = "cluster"


def osds_without_noout(session: Session, nodes: Collection[str], host: Host | None) -> list[str]:
    """Return what needs the flag and does not have it: OSDs such as ``osd.3``, or ``cluster`` without a shell."""
    ceph = read_ceph_of(session, nodes)
    if ceph is None or ceph.noout:
        return []
    osds = ceph.on(nodes, "osd")
    if not osds:
        return []
    if (shell := usable_host(host, session)) is None:
        return [CLUSTER]
    text = shell.read(*CEPH, "osd", "dump", "--format", "json")
    dump = json.JSONDecoder().raw_decode(text, text.index('{"'))[0]
    flagged = {str(row["osd"]) for row in dump["osds"] if "noout" in row["state"]}
    buckets = dump.get("crush_node_flags") or {}
    return [osd.name for osd in osds if osd.id not in flagged and "noout" not in buckets.get(osd.node, ())]


def set_noout(session: Session, items: Sequence[str], host: Host | None) -> None:
    """Set Ceph's ``noout`` on a result of :func:`osds_without_noout`."""
    _change_noout(session, items, host, "set")


def clear_noout(session: Session, items: Sequence[str], host: Host | None) -> None:
    """Clear Ceph's ``noout`` on a result of :func:`osds_without_noout`, and nowhere else."""
    _change_noout(session, items, host, "unset")


def _change_noout(session: Session, items: Sequence[str], host: Host | None, verb: str) -> None:
    """Set or unset ``noout`` on the given OSDs, or on the whole cluster."""
    osds = [item for item in items if item != CLUSTER]
    for item in osds:
        if not re.fullmatch(r"osd\.[0-9]+", item):
            raise Invalid(f"noout cannot be {verb} for {item!r}: expected an OSD such as osd.3, or {CLUSTER}.")
    if CLUSTER in items:
        try:
            session.put("/cluster/ceph/flags/noout", {"value": verb == "set"})
        except ApiError:
            if (shell := usable_host(host, session)) is None:
                raise
            shell.read(*CEPH, "osd", verb, "noout")
    if osds:
        command = ("osd", f"{verb}-group", "noout", *osds)
        if host is None:
            raise Invalid(f"This needs the shell of a node: run ceph {' '.join(command)} there.")
        host.prove(session, None)
        host.read(*CEPH, *command)
