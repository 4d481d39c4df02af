# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What Proxmox VE's own precondition call says, for VMs and containers alike (docs/proxmox-ve.md §1.1, §1.5)."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True, slots=True)
class Hindrance:
    """The reasons why Proxmox VE does not allow a node as the target of a guest.

    :ivar blocking: pairs of HA resource and cause.
    :ivar outdated: the version of the node, if it is too old for guests that have a ``uid``.
    """

    storages: tuple[str, ...] = ()
    resources: tuple[str, ...] = ()
    blocking: tuple[tuple[str, str], ...] = ()
    outdated: str = ""

    def __bool__(self) -> bool:
        return bool(self.storages or self.resources or self.blocking or self.outdated)


@dataclass(frozen=True, slots=True)
class LocalDisk:
    """A volume on storage that is not shared.

    :ivar snapshots: the snapshots that hold the volume.
    """

    volid: str
    cdrom: bool
    attached: bool
    cloudinit: bool
    tpmstate: bool
    drive: str | None = None
    snapshots: tuple[str, ...] = ()

    @property
    def storage(self) -> str:
        return self.volid.partition(":")[0]


_NONE = Hindrance()


@dataclass(frozen=True, slots=True)
class Precondition:
    """Proxmox VE's answer on whether and where a guest can migrate.

    :ivar running: whether the guest runs. Unlike the list of guests, this does not lag.
    :ivar local_resources: the configuration keys of devices of the node.
    :ivar mapped: the mapping of each mapped device, and whether it can move live.
    :ivar conntrack: whether the source can transfer the firewall's connection tracking (9.0 and later).
    """

    running: bool
    hindrances: Mapping[str, Hindrance] = field(default_factory=dict)
    local_disks: tuple[LocalDisk, ...] = ()
    local_resources: tuple[str, ...] = ()
    mapped: Mapping[str, tuple[str, bool]] = field(default_factory=dict)
    dependents: tuple[str, ...] = ()
    conntrack: bool = False

    def hindrance(self, node: str) -> Hindrance:
        """Return the reasons against moving to a node; the result is false if there are none."""
        return self.hindrances.get(node, _NONE)


def parse_precondition(answer: Mapping[str, Any]) -> Precondition:
    """Read ``GET …/qemu/{vmid}/migrate`` or ``GET …/lxc/{vmid}/migrate``."""
    refused = answer.get("not_allowed_nodes") or answer.get("not-allowed-nodes") or {}
    if not isinstance(refused, Mapping):
        refused = {}
    mapped = answer.get("mapped-resource-info") or {}
    return Precondition(
        running=bool(int(answer.get("running", 0) or 0)),
        hindrances={node: _parse_hindrance(row) for node, row in refused.items() if row},
        local_disks=tuple(_parse_local_disk(row) for row in answer.get("local_disks") or ()),
        local_resources=tuple(str(key) for key in answer.get("local_resources") or ()),
        mapped={key: (str(row.get("name", "")), bool(row.get("live-migration"))) for key, row in mapped.items()},
        dependents=tuple(str(sid) for sid in answer.get("dependent-ha-resources") or ()),
        conntrack=bool(int(answer.get("has-dbus-vmstate", 0) or 0)),
    )


def _parse_hindrance(row: Mapping[str, Any]) -> Hindrance:
    return Hindrance(
        tuple(row.get("unavailable_storages") or ()),
        resources=tuple(row.get("unavailable-resources") or ()),
        blocking=tuple(
            (str(item.get("sid")), str(item.get("cause"))) for item in row.get("blocking-ha-resources") or ()
        ),
        outdated=str((row.get("guest-identity-unsupported") or {}).get("version", "")),
    )


def _parse_local_disk(row: Mapping[str, Any]) -> LocalDisk:
    return LocalDisk(
        volid=str(row.get("volid", "")),
        cdrom=bool(row.get("cdrom")),
        attached=bool(row.get("is_attached")),
        cloudinit=bool(row.get("is_cloudinit")),
        tpmstate=bool(row.get("is_tpmstate")),
        drive=row.get("drivename"),
        snapshots=tuple(sorted(row.get("referenced_in_snapshot") or ())),
    )
