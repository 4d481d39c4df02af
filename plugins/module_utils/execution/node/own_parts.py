# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which ports, paths and pools a node brings up by itself. The others come and go with guests and storages."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

from ...model.storage.storage_types import ZFS
from ...model.storage.storages import Storage
from .health import COMMANDS, Health, parse_health, parse_ip_links
from .host import Output

INTERFACES = ("timeout", "60", "ifquery", "--all", "--print-dependency", "list")
"""The command that lists all interfaces that a boot brings up, with their ports and with those of SDN.

The API has neither the interfaces of SDN nor the active file.
"""
ALL_COMMANDS = (*COMMANDS.values(), INTERFACES)
ONLY_OWN = "own"
"""The key that marks a baseline as having only what the node's configuration brings up.

Baselines of release 1.1.0 have all ports.
"""
_OVS = "ovs-system"
"""The kernel's master of the ports of all bridges of Open vSwitch."""
_VLAN_BRIDGE = re.compile(r".+v\d+")


class HealthReading:
    """The outputs of :data:`ALL_COMMANDS` on a node."""

    def __init__(self, outputs: Sequence[Output]) -> None:
        *parts, interfaces = outputs
        self._all = parse_health(parts)
        self._outputs = dict(zip(COMMANDS, parts, strict=True))
        self._configured = _configured_interfaces(interfaces, self._outputs["ports"])

    def baseline(self) -> Health:
        """Return the links, ports, paths and pools that have to work again after a boot."""
        mark: Health = {ONLY_OWN: ()} if self._configured else {}
        return {**self._only_configured(self._all), **mark}

    def working(self) -> Health:
        """Return the links, ports, paths and pools that work now.

        The port of another program does not make up for a lost one.
        """
        return self._only_configured(self._all) if self._configured else self._all

    def expected(self, baseline: Health) -> Health:
        """Return what an earlier baseline demands of the node."""
        return baseline if ONLY_OWN in baseline else self._only_configured(baseline)

    def not_attached(self, part: str, storages: Iterable[Storage], node: str) -> bool:
        """Return whether a pool or a multipath device is absent, and its storage attaches it only on demand."""
        check, _colon, subject = part.partition(":")
        output = self._outputs[check]
        if output.rc or part in self._all or subject in output.text.split():
            return False
        if check == "pools":
            users = [item for item in storages if item.type == ZFS and (item.where or "").split("/")[0] == subject]
            return bool(users) and not any(item.on(node) for item in users)
        return check == "multipath" and any(_attaches_on_demand(item, node) for item in storages)

    def _only_configured(self, health: Health) -> Health:
        """Return the parts without the ports that the node's own configuration does not bring up."""
        kept = {}
        for part, members in health.items():
            check, _colon, master = part.partition(":")
            if check != "ports" or master == _OVS:
                kept[part] = members
            elif not self._configured:
                if not _VLAN_BRIDGE.fullmatch(master):
                    kept[part] = members
            elif master in self._configured:
                kept[part] = tuple(port for port in members if port in self._configured)
        return kept


def _configured_interfaces(interfaces: Output, ports: Output) -> set[str]:
    """Return the kernel's names of the configured interfaces, or nothing if ifupdown2 does not answer."""
    names: set[str] = set()
    if interfaces.rc:
        return names
    for name, lower in re.findall(r"^(\S+) : (.*)$", interfaces.text, re.M):
        names.add(name)
        names.update(re.findall(r"'([^']+)'", lower))
    for name, link in parse_ip_links(ports.text).items():
        if names.intersection(link.get("altnames", ())):
            names.add(name)
    return names


def _attaches_on_demand(storage: Storage, node: str) -> bool:
    """Return whether a storage may leave its devices detached after a boot.

    The session of a disabled iSCSI storage lasts until the boot. Plugins of arrays attach a LUN for its guest.
    """
    if storage.type == "iscsi":
        return storage.disabled and (storage.nodes is None or node in storage.nodes)
    return storage.on(node) and not storage.can.built_in and storage.type != "drbd"
