# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Certificates identify clusters and nodes: names may occur twice, and addresses may be mistyped."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any

from ...api.errors import ApiError, Conflict, Invalid
from ...api.session import Session
from ...common.ignoring import ignoring

CERTIFICATES = "/nodes/localhost/certificates/info"
_OPENSSL = "openssl x509 -noout -fingerprint -sha256 -in /etc/pve"
WHO_ARE_YOU = (
    f"uname -n && {_OPENSSL}/pve-root-ca.pem"
    f" && {{ {_OPENSSL}/local/pveproxy-ssl.pem 2>/dev/null || {_OPENSSL}/local/pve-ssl.pem; }}"
)
"""A line for root's shell on a node. It prints the node's name, and the fingerprints of the CA and its certificate."""


class NotRoot(Invalid):
    """The host is a node, but the user of its shell may not read ``/etc/pve``."""


def ca_fingerprint(certificates: Iterable[Mapping[str, Any]] | None) -> str | None:
    """Return the fingerprint of the cluster's CA from the answer to :data:`CERTIFICATES`."""
    return next((str(row["fingerprint"]) for row in certificates or () if row["filename"] == "pve-root-ca.pem"), None)


def describe_node(session: Session, node: str) -> dict[str, str] | None:
    """Return what another machine needs to find a node: its name, its address and its cluster's CA. None if unknown."""
    with ignoring(ApiError):
        addresses = {row["id"]: row.get("ip") for row in session.get("/cluster/status")}
        if fingerprint := ca_fingerprint(session.get(CERTIFICATES)):
            return {"node": node, "address": addresses.get(f"node/{node}") or node, "ca": fingerprint}
    return None


def identify_node(session: Session, host: str, said: str, wanted: str | None) -> str:
    """Return the name of the node that has answered :data:`WHO_ARE_YOU`. Two requests, which several nodes share.

    :raises Invalid: the host is not a node, or the commands did not run as root.
    :raises Conflict: the host is another node than ``wanted``, or a node of another cluster.
    """
    name = said.partition("\n")[0].partition(".")[0]
    shown = re.findall("=([0-9A-F:]{95})", said)
    if len(shown) != 2:
        error = NotRoot if "/etc/pve/" in said and "Permission denied" in said else Invalid
        raise error(f"{host} is not a Proxmox VE node, or Ansible is not root there. Correct the inventory.")
    # A certificate may have been renewed since the last answers, so only new ones can refuse a host.
    if shown != _read_fingerprints(session, name, fresh=60.0) and shown != _read_fingerprints(session, name, fresh=0.0):
        raise Conflict(f"{host} is the node {name} of another cluster. Correct the inventory or api_host.")
    if wanted not in (None, name):
        raise Conflict(f"{host} is the node {name}, not {wanted}. Correct the inventory.")
    return name


def _read_fingerprints(session: Session, node: str, *, fresh: float) -> list[str | None]:
    """Return the fingerprints of the cluster's CA and of a node's certificate."""
    nodes = {row["node"]: row.get("ssl_fingerprint") for row in session.get("/nodes", fresh=fresh)}
    return [ca_fingerprint(session.get(CERTIFICATES, fresh=fresh)), nodes.get(node)]
