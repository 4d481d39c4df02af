# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Storages that a node or a guest of the cluster serves itself, and the guests that run from them.

The server in a storage's definition is compared with the addresses and names that can be read. No name is resolved.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Collection, Iterable
from dataclasses import dataclass

from ..cluster.resources import Guest
from ..state import ClusterState
from ..storage.disk import DiskKind
from ..storage.storages import Storage

_WITH_PORT = re.compile(r"\[(.+)\](?::\d+)?|([^:]+):\d+")


@dataclass(frozen=True, slots=True)
class ServedGuests:
    """The running guests with disks on some storages.

    :ivar complete: whether the configurations of all running guests were read. Otherwise there may be more.
    """

    guests: tuple[Guest, ...]
    complete: bool


def storages_served_by_node(state: ClusterState, node: str) -> list[str]:
    """Return the IDs of the storages whose server is this node."""
    servers, facts = _servers(state), state.facts(node)
    if not servers:
        return []
    names = [node]
    if facts is not None:
        names += [facts.address or "", *facts.links]
        names += [address for item in facts.interfaces or () if item.active for address in item.addresses]
    return _served_by(servers, names)


def storages_served_by_guest(state: ClusterState, guest: Guest, *, ask_agent: bool = True) -> list[str]:
    """Return the IDs of the storages whose server is this guest. It cannot serve one that it runs from.

    :param ask_agent: whether a VM's agent may be asked if its name and its configuration do not tell.
    """
    servers, config = _servers(state), state.config(guest.vmid)
    if not servers or config is None or not guest.running:
        return []
    own = storages_with_disks(state, guest)
    candidates = {storage: host for storage, host in servers.items() if storage not in own}
    found = _served_by(candidates, [guest.name, *config.addresses])
    if found or not candidates or not ask_agent or not config.agent:
        return found
    return _served_by(candidates, state.agent_addresses(guest))


def is_served_by(storage: Storage, names: Iterable[str]) -> bool:
    """Return whether an enabled storage has one of these names or addresses as its server."""
    return not storage.disabled and bool(storage.server and _served_by({storage.id: _host(storage.server)}, names))


def storages_with_disks(state: ClusterState, guest: Guest) -> frozenset[str]:
    """Return the storages without which a guest cannot work. It can do without a medium."""
    config = state.config(guest.vmid)
    disks = config.disks if config is not None else ()
    return frozenset(
        disk.storage for disk in disks if disk.storage and disk.attached and disk.kind is not DiskKind.CLOUDINIT
    )


def users_of(state: ClusterState, storages: Collection[str], without: Collection[int] = ()) -> ServedGuests:
    """Return the running guests with disks on the storages, except the given VMIDs."""
    running = [guest for guest in state.guests if guest.running and guest.vmid not in without]
    return ServedGuests(
        tuple(guest for guest in running if not storages_with_disks(state, guest).isdisjoint(storages)),
        complete=state.all_guests and all(state.config(guest.vmid) for guest in running),
    )


def _servers(state: ClusterState) -> dict[str, str]:
    """Return the server of each enabled storage that depends on one, also through the storage below it."""
    if _servers not in state.indexes:
        found = {}
        for storage in state.storages:
            served = state.storage(storage.base or "") or storage
            if served.can.one_server and served.server and not storage.disabled and storage.holds_disks:
                found[storage.id] = _host(served.server)
        state.indexes[_servers] = found
    return state.indexes[_servers]


def _served_by(servers: dict[str, str], names: Iterable[str]) -> list[str]:
    hosts = {_host(name) for name in names if name}
    return sorted(storage for storage, host in servers.items() if host in hosts)


def _host(text: str) -> str:
    """Return an address without its port and prefix in one spelling, or the first label of a name."""
    match = _WITH_PORT.fullmatch(text)
    host = (match[1] or match[2] if match else text).partition("/")[0]
    try:
        return str(ipaddress.ip_address(host))
    except ValueError:
        return host.partition(".")[0].lower()
