# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the storages and services that a node no longer lists after its update."""

from __future__ import annotations

import re
from collections.abc import Collection

from ...api.session import Session
from ...common.propstring import parse_bool
from .health import Health, LostPart, part_name
from .host import Host
from .ready import NODE_CHECKS, SERVICES

_SECTION = re.compile(r"^[\w-]+:[ \t]*(\S+)[ \t]*\n((?:[ \t#].*\n?)*)", re.M)


def read_provided(session: Session, node: str) -> Health:
    """Return a mark for each enabled storage of a node, and for each essential service that it starts and runs."""
    storages = session.get(f"/nodes/{node}/storage", {"enabled": True}) or ()
    services = session.get(f"/nodes/{node}/services") or ()
    enabled = [row["storage"] for row in storages if parse_bool(row.get("enabled"), default=True)]
    running = [
        row["service"] for row in services if (row.get("state"), row.get("unit-state")) == ("running", "enabled")
    ]
    parts = [part_name("storages", name) for name in enabled]
    parts += [part_name("services", name) for name in running if name in SERVICES]
    return dict.fromkeys(parts, ())


def lost_provided(session: Session, host: Host, node: str, baseline: Health, accept: Collection[str]) -> list[LostPart]:
    """Return the storages and services of the baseline that the node lacks now.

    :param host: the shell of any node.
    """
    now = session.retry(lambda: read_provided(session, node))
    lost = []
    for part in baseline:
        check, _colon, name = part.partition(":")
        if check not in NODE_CHECKS or part in now or check in accept or part in accept:
            continue
        if check == "services":
            lost.append(LostPart(part, f"the service {name} is not enabled and running", f"systemctl status {name}"))
        elif is_defined(session, host, node, name):
            lost.append(LostPart(part, f"the storage {name} is no longer listed", "pvesm status"))
    return lost


def is_defined(session: Session, host: Host, node: str, storage: str) -> bool:
    """Return whether a storage is still enabled for the node. Only the file has those whose plugin is broken."""
    host.prove(session, None)
    sections = dict(_SECTION.findall(host.read("cat", "/etc/pve/storage.cfg")))
    if storage not in sections:
        return False
    values = dict(re.findall(r"^[ \t]+(nodes|disable)\b[ \t]*(\S*)", sections[storage], re.M))
    return values.get("disable", "0") == "0" and node in values.get("nodes", node).split(",")
