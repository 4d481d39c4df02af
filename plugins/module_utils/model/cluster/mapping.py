# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Resource mappings: devices and directories under one name on several nodes."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ...common.codec import from_api_row
from ...common.names import MappingName, NodeName, Path, Sentence
from ...common.propstring import parse_bool, parse_properties

MAPPING_KINDS = {"hostpci": "pci", "usb": "usb", "virtiofs": "dir"}
"""The kind of mapping for each kind of device."""


@dataclass(frozen=True, slots=True)
class MappedDevice:
    """The PCI address, USB port or directory that a mapping stands for on one node."""

    node: NodeName = ""
    id: str | None = None
    path: Path | None = None


@dataclass(frozen=True, slots=True)
class ResourceMapping:
    """A name for a device or directory on several nodes.

    :ivar kind: ``pci``, ``usb`` or ``dir``.
    :ivar live: whether the mapping is for a PCI device whose state can be migrated.
    :ivar errors: why a node's entry does not fit its hardware, by node. It is only read for mappings that are in use.
    """

    kind: str
    name: MappingName
    devices: tuple[MappedDevice, ...] = ()
    live: bool = False
    errors: Mapping[NodeName, Sentence] = field(default_factory=dict)

    def on(self, node: str) -> bool:
        """Return whether the mapping has an entry for this node."""
        return any(device.node == node for device in self.devices)


def parse_resource_mapping(kind: str, row: Mapping[str, Any]) -> ResourceMapping:
    """Read a row of ``GET /cluster/mapping/{pci,usb,dir}``."""
    devices = [from_api_row(MappedDevice, parse_properties(str(text))) for text in row.get("map") or ()]
    devices.sort(key=lambda device: (device.node, device.path or ""))
    return ResourceMapping(
        kind, name=str(row["id"]), devices=tuple(devices), live=parse_bool(row.get("live-migration-capable"))
    )


def parse_mapping_error(row: Mapping[str, Any]) -> str:
    """Return the first error in a row that was read with ``check-node``; empty if there is none."""
    for check in row.get("checks") or row.get("errors") or ():
        if check.get("severity") == "error":
            return str(check.get("message", "")).removeprefix("Invalid configuration: ").strip()
    return ""
