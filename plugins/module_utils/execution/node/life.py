# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Signs of life of a node that is said to be off. Finding none proves nothing: it may only be cut off."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from ...api.errors import Blocked
from .host import Output

_SSH = ("ssh", "-o", "BatchMode=yes", "-o", "ConnectTimeout=3")
_ANSWERED = re.compile(r"Connection (?:refused|reset|closed)|Host key|Permission denied \(|banner exchange")
Rows = Iterable[Mapping[str, Any]]


def sign_of_life(run: Callable[..., list[Output]], node: str, status: Rows, corosync: Rows) -> str:
    """Return a sign that a node is still alive, such as an answer to pings; empty if there is none.

    :param run: a function that runs commands on the node that looks for the signs.
    :param status: the rows of ``GET /cluster/status``.
    :param corosync: the rows of ``GET /cluster/config/nodes``.
    """
    own = next((row for row in status if row["type"] == "node" and row["name"] == node), {})
    if own.get("online"):
        return "it is a member of the cluster"
    links = [
        value for row in corosync if row.get("name") == node for key, value in row.items() if key.endswith("_addr")
    ]
    addresses = [
        item for item in dict.fromkeys([own.get("ip") or node, *links]) if re.fullmatch(r"[\w:][\w.:-]*", item)
    ]
    # The firewall of Proxmox VE drops pings, but lets nodes reach each other by SSH.
    pings = [("ping", "-c", "1", "-W", "1", address) for address in addresses]
    outputs = run(*pings, *((*_SSH, f"root@{address}", "uname") for address in addresses[:1]))
    for address, output in zip(addresses, outputs, strict=False):
        if not output.rc:
            return f"{address} answers pings"
    answers = any(not output.rc or _ANSWERED.search(output.text) for output in outputs[len(pings) :])
    return f"{addresses[0]} answers on the port of SSH" if answers else ""


def still_alive_error(node: str, sign: str) -> Blocked:
    return Blocked(f"{node} is not off: {sign}. Its guests would run twice. Cut its power, and run this again.")
