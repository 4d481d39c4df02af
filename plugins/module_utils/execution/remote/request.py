# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options of ``remote_migrate``, checked before the first request."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ...api import connection
from ...api.errors import Invalid
from ...checks.judge import move_kinds
from ...checks.remote import KINDS
from ...inputs.guests import parse_guests
from ..common_options import build_request, check_minimum, parse_accept, unique_names


@dataclass(frozen=True, slots=True, kw_only=True)
class RemoteRequest:
    """The validated options of ``remote_migrate``.

    In maps, the key ``""`` is the default. ``bwlimit`` is in KiB/s, times are in seconds.
    """

    target_cluster: connection.Connection
    guests: Any = None
    exclude: Any = None
    target: tuple[str, ...] = ()
    target_storage: Mapping[str, str] = field(default_factory=dict)
    target_bridge: Mapping[str, str] = field(default_factory=dict)
    target_vmid: Mapping[str, str] = field(default_factory=dict)
    target_address: Mapping[str, str] = field(default_factory=dict)
    backup_job: str | None = None
    bwlimit: float | None = None
    delete: bool = False
    parallel: int = 2
    timeout: float = 0
    restart_timeout: float = 180
    accept: frozenset[str] = frozenset()
    abandon: bool = False
    record: str | None = None
    take_over: bool = False

    def vmid_for(self, vmid: int) -> int:
        """Return the ID that a guest gets in the target cluster."""
        return int(mapped(self.target_vmid, str(vmid)))


def mapped(mapping: Mapping[str, str], name: str) -> str:
    """Return what a name is mapped to: its own entry, else the default, else the name itself."""
    return mapping.get(name, mapping.get("", name))


def from_options(options: Mapping[str, Any]) -> RemoteRequest:
    """Validate the module's options, and return them as a request.

    :raises Invalid: an option is missing or not valid; the message names it.
    """
    check_minimum(options, parallel=1)
    abandon = options.get("state") == "abandoned"
    if not abandon and not parse_guests(options.get("guests")):
        raise Invalid("guests is missing. Set it to IDs, names, or conditions such as tags=web.")
    maps = {
        name: _parse_mapping(options.get(name), name) for name in ("target_storage", "target_bridge", "target_vmid")
    }
    for number in filter(None, (*maps["target_vmid"], *maps["target_vmid"].values())):
        if not re.fullmatch("[1-9][0-9]{2,8}", number):
            raise Invalid(f"target_vmid: {number} is not a VMID (100 to 999999999). Write 100:1100,101:1101.")
    addresses = _parse_mapping(options.get("target_address"), "target_address")
    for node, address in addresses.items():
        if not node or not re.fullmatch(r"(\[[0-9A-Fa-f:.]+\]|[\w.-]+)(:[0-9]{1,5})?", address):
            raise Invalid(f"target_address: {address} needs the form NODE:HOST or NODE:HOST:PORT, IPv6 in brackets.")
    return build_request(
        RemoteRequest,
        options,
        target_cluster=_target_connection(options["target_cluster"]),
        target=unique_names(" ".join(map(str, options.get("target") or ())).split()),
        target_address=addresses,
        backup_job=options.get("backup_job") or None,
        accept=parse_accept(options, {*move_kinds(), *KINDS}),
        abandon=abandon,
        **maps,
    )


def _target_connection(options: Mapping[str, Any]) -> connection.Connection:
    """Return the connection to the target cluster, which needs a token and, in a rehearsal, a simulation."""
    for name in ("api_host", "api_token_id", "api_token_secret"):
        if not re.search(r"\w", str(options.get(name) or "")):
            raise Invalid(f"target_cluster has no {name} (pve_{name} in the inventory). The target needs an API token.")
    try:
        target = connection.from_options(options)
    except Invalid as problem:
        raise Invalid(f"target_cluster: {problem.message}") from None
    simulated = os.environ.get("PVE_MOBILITY_REHEARSAL_TARGET", "").split(",")
    real = [host for host in target.hosts if host not in simulated]
    if real and os.environ.get("PVE_MOBILITY_REHEARSAL"):
        raise Invalid(
            f"target_cluster: {real[0]} is not simulated, so a rehearsal does not contact it. Describe the target under"
            " remote in the cluster file, and set target_cluster to its name."
        )
    return target


def _parse_mapping(value: Any, option: str) -> dict[str, str]:
    """Read a dictionary, or ``old:new,old=new,default`` as text or list. ``1`` keeps all names, as in Proxmox VE."""
    if isinstance(value, Mapping):
        value = [f"{old}:" if new is None else f"{old}:{new}" for old, new in value.items()]
    text = ",".join(map(str, value)) if isinstance(value, list) else str(value or "")
    found: dict[str, str] = {}
    for word in re.findall(r"[^,;\s]+", re.sub(r"\s*([:=])\s*", r"\1", text)):
        parts = re.split("[:=]", word, maxsplit=1)
        # A single name is the default.
        old = parts[0] if len(parts) == 2 else ""
        new = parts[-1]
        if not new or old in found:
            raise Invalid(f"{option}: {old or 'the default'} needs exactly one value. Write old:new,old2:new2.")
        found[old] = new
    return {} if found == {"": "1"} and option != "target_vmid" else found
