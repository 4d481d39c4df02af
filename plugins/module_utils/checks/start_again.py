# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether a guest that is shut down can start again on its own node. A running guest needs less than its start does."""

from __future__ import annotations

from collections.abc import Iterator

from ..model.cluster.mapping import MAPPING_KINDS
from ..model.guests.guest_config import GuestConfig
from ..model.moves.move import MoveFacts
from ..model.moves.shutdown import GuestShutdown
from ..model.storage.disk import Disk, DiskKind
from . import capacity, cpu, devices, network, node_dependencies, releases
from .finding import Finding, Kind, Severity
from .storage import MAYBE_SLOW

CANNOT_START = Kind("cannot-start", Severity.BLOCK)

_RESTORE_FILE = "restore the file, or remove it from the guest's configuration"
_REVERT = "revert its pending changes, or correct them"
_REMEDIES = {
    node_dependencies.HOOKSCRIPT.id: _RESTORE_FILE,
    node_dependencies.SNIPPET.id: _RESTORE_FILE,
    devices.INVALID.id: devices.INVALID.remedy,
    network.BRIDGE.id: "",
}
"""What may have gone since the guest was started, with the remedy; empty for that of the finding."""
_BY_PENDING_CHANGES = frozenset(
    kind.id
    for kind in (
        capacity.TOO_BIG,
        capacity.TOO_MANY,
        cpu.FLAGS,
        devices.TAKEN,
        network.NIC_MTU,
        network.REFUSED,
        node_dependencies.AFFINITY,
        releases.MACHINE,
    )
)
"""What the running guest disproves, unless its configuration changes."""
_CHECKS = (
    node_dependencies.check_script_files,
    node_dependencies.check_node_settings,
    devices.check_mapped_devices_present,
    devices.check_mapped_devices_free,
    network.check_network_devices,
    capacity.check_memory,
    capacity.check_cpu_count,
    cpu.check_cpu_compatibility,
    releases.check_machine_version,
)


def check_start_on_own_node(shutdown: GuestShutdown) -> Iterator[Finding]:
    """Report what keeps a guest that stays from starting again. The checks of a move judge the start on a target."""
    config, node = shutdown.config, shutdown.state.node(shutdown.guest.node)
    if not shutdown.stays or config is None or node is None:
        return
    for disk in config.disks:
        if disk.storage is not None and (disk.attached or disk.kind is DiskKind.CDROM):
            yield from _check_volume(shutdown, config, disk)
    yield from _check_mapping_entries(shutdown, config)
    start = MoveFacts.for_start(shutdown, node)
    for check in _CHECKS:
        for found in check(start):
            is_untried = shutdown.visiting and found.severity is Severity.BLOCK and found.id != capacity.MEMORY.id
            if remedy := found.remedy if is_untried else _remedy_if_certain(found, config):
                yield _cannot_start(shutdown, f": {found.message}", remedy, cause=found.id)


def _remedy_if_certain(found: Finding, config: GuestConfig) -> str:
    """Return the remedy if a finding about a start elsewhere also prevents the start here; otherwise nothing."""
    if found.severity is not Severity.BLOCK:
        return ""
    is_new_device = found.evidence.get("device") in config.pending_keys
    if (found.evidence.get("unsure") and not is_new_device) or found.evidence.get("certain") is False:
        return ""
    if found.id in _REMEDIES:
        return _REMEDIES[found.id] or found.remedy
    return _REVERT if found.id in _BY_PENDING_CHANGES and config.pending_keys else ""


def _check_volume(shutdown: GuestShutdown, config: GuestConfig, disk: Disk) -> Iterator[Finding]:
    """Report a disk or an ISO that does not exist, or whose storage the node cannot use."""
    state, node, name = shutdown.state, shutdown.guest.node, disk.storage or ""
    storage, status = state.storage(name), state.storage_on(name, node)
    if disk in config.pending_disks:
        give_up = f"revert the pending change of {disk.key}"
    elif disk.kind is DiskKind.CDROM:
        give_up = f"eject the ISO ({disk.key}: none)"
    else:
        give_up = f"detach {disk.key}"
    without = f" without {name} ({disk.key})"
    if storage is None:
        if state.knows("storages"):
            why = f"{without}, which is not defined"
            yield _cannot_start(shutdown, why, f"define the storage, or {give_up}", cause="storage-missing")
    elif not storage.on(node):
        why = f"{without}, which is not enabled on {node}"
        yield _cannot_start(shutdown, why, f"enable the storage, or {give_up}", cause="storage-not-on-source")
    elif status is not None and not status.active:
        why = f"{without}, which is not active on {node}"
        found = _cannot_start(shutdown, why, f"bring the storage back, or {give_up}", cause="storage-inactive")
        yield found.unsure(MAYBE_SLOW)
    elif disk.volid in config.absent:
        why = f": {disk.key} holds {disk.volid}, which no longer exists"
        yield _cannot_start(shutdown, why, f"{give_up}, or restore it", cause="volume-missing")


def _check_mapping_entries(shutdown: GuestShutdown, config: GuestConfig) -> Iterator[Finding]:
    """Report mapped devices whose mapping is gone, or has no entry for the guest's node."""
    state, node = shutdown.state, shutdown.guest.node
    for device in config.devices:
        kind = MAPPING_KINDS.get(device.kind)
        if kind is None or device.mapping is None:
            continue
        mapping = state.mapping(kind, device.mapping)
        is_missing = state.knows(f"mappings.{kind}") if mapping is None else not mapping.on(node)
        if is_missing:
            why = f": {device.key} is mapped to {device.mapping}, which has no entry for {node}"
            remedy = f"add {node} to the resource mapping, or remove {device.key}"
            yield _cannot_start(shutdown, why, remedy, cause=devices.MAPPING.id)


def _cannot_start(shutdown: GuestShutdown, why: str, remedy: str, *, cause: str) -> Finding:
    guest = shutdown.guest
    message = f"{guest.label} would be shut down, and could not start again{why}"
    return CANNOT_START.found(message, remedy, node=guest.node, cause=cause)
