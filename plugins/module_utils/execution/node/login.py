# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What root's shell on a node gives for a login to the API: a ticket, and the cluster's nodes and certificates."""

from __future__ import annotations

import hashlib
import json
import re
import shlex
import ssl
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from ...api.connection import TICKET_COMMAND, RootTicket
from ...api.errors import PermissionDenied
from ...api.trace import without_secrets
from .host import NOT_FOUND, Output

_READ_FILES = "grep -H . /etc/pve/.members /etc/pve/pve-root-ca.pem /etc/pve/nodes/*/pve*-ssl.pem"
# /etc/pve can hang while corosync has trouble.
LOGIN_LINES = (shlex.join(("timeout", "30", *TICKET_COMMAND)), shlex.join(("timeout", "30", "sh", "-c", _READ_FILES)))
"""Two lines for the shell, whose outputs :func:`parse_login` reads."""
_TICKET = re.compile(r"PVE:root@pam:[0-9A-F]{8}::\S+")
_CERTIFICATE = re.compile(f"{ssl.PEM_HEADER}.*?{ssl.PEM_FOOTER}", re.DOTALL)


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeLogin:
    """The answer of one node.

    :ivar cluster_id: a hash of the cluster's CA, because names may occur twice.
    :ivar members: by node, whether it is ``online``, and its ``ip`` if that is known.
    """

    node: str
    cluster_name: str
    cluster_id: str
    members: Mapping[str, Mapping[str, Any]]
    ticket: RootTicket

    @property
    def addresses(self) -> set[str]:
        return {member["ip"] for member in self.members.values() if "ip" in member}


def parse_login(host: str, of_ticket: Output, of_files: Output) -> NodeLogin | None:
    """Return what a host has answered to :data:`LOGIN_LINES`, or None if it does not have Proxmox VE.

    :raises PermissionDenied: it is a node, but has given no login.
    """
    if of_ticket.rc == NOT_FOUND or "Can't locate PVE/AccessControl.pm" in of_ticket.text:
        return None
    # A warning comes first when the cluster's key is rotated.
    ticket = _TICKET.search(of_ticket.text)
    if of_files.rc or ticket is None:
        complaints = re.findall(r"^grep: (.*)", of_files.text, re.MULTILINE)
        raise _no_login(host, complaints[0] if complaints else without_secrets(of_ticket.reason))
    files: dict[str, str] = defaultdict(str)
    for line in of_files.text.splitlines():
        path, _colon, text = line.partition(":")
        files[path.removeprefix("/etc/pve/")] += f"{text}\n"
    try:
        status = json.loads(files[".members"])
        node = status["nodename"]
        members = status.get("nodelist", {node: {"online": 1}})
        certificates = _certificates(files, members)
    except (ValueError, LookupError, TypeError):
        raise _no_login(host, "its list of nodes or a certificate in /etc/pve is damaged") from None
    return NodeLogin(
        node=node,
        cluster_name=status.get("cluster", {}).get("name", node),
        cluster_id=hashlib.sha256(files["pve-root-ca.pem"].encode()).hexdigest(),
        members=members,
        ticket=RootTicket(ticket[0], certificates),
    )


def _certificates(files: Mapping[str, str], members: Mapping[str, Any]) -> frozenset[bytes]:
    """Return the certificates with which members may answer: not their issuers, nor those of removed nodes."""
    found = set()
    for node in members:
        for name in ("pve-ssl.pem", "pveproxy-ssl.pem"):
            if first := _CERTIFICATE.search(files.get(f"nodes/{node}/{name}", "")):
                found.add(ssl.PEM_cert_to_DER_cert(first[0]))
    return frozenset(found)


def _no_login(host: str, why: str) -> PermissionDenied:
    return PermissionDenied(
        f"{host} gives no login to the API ({why}): check that Ansible is root there (ansible_user or ansible_become),"
        " and that pve-cluster runs."
    )
