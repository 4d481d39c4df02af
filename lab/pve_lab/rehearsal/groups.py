# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The user's own groups in the inventory of a rehearsal."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any


def add_groups(inventory: Path, groups: Iterable[str], connection: Mapping[str, Any]) -> None:
    """Add ``NAME`` with all nodes, or ``NAME=HOST,HOST``.

    :param connection: for each node, because the user's variables of these groups may lead to the real cluster.
    :raises ValueError: a name is invalid, or a host is unknown.
    """
    content = json.loads(inventory.read_text(encoding="utf-8"))
    nodes = content["pve_nodes"]["hosts"]
    for variables in nodes.values():
        variables.update(connection)
    for text in groups:
        name, _equals, members = text.partition("=")
        if not re.fullmatch(r"[\w.-]+", name):
            raise ValueError(f"--group {text}: write a name such as pve, or pve=pve1,pve2; repeat it for more groups")
        for host in members.replace(",", " ").split() or list(nodes):
            if host not in nodes and host != "localhost":
                raise ValueError(f"--group {name}: unknown host {host}; use localhost or {', '.join(nodes)}")
            content.setdefault(name, {"hosts": {}})["hosts"].setdefault(host, {})
    inventory.write_text(json.dumps(content, indent=2) + "\n", encoding="utf-8")
