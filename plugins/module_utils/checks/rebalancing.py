# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""With ``ha-rebalance-on-start``, HA may migrate a guest by force when it is started again on its own node."""

from __future__ import annotations

from collections.abc import Iterator

from ..model.cluster.resources import Node
from ..model.ha.ha_config import NODES, RESOURCES
from ..model.moves.move import MoveFacts
from ..model.moves.shutdown import GuestShutdown, Occasion
from . import blocking, capacity, cpu, devices, formats, media, network, node_dependencies, releases, storage
from .finding import Finding, Kind, Severity

REBALANCE = Kind("ha-rebalance", Severity.BLOCK)

_REFUSALS = (
    storage.check_move_storages,
    storage.check_local_disks,
    media.check_local_media,
    blocking.check_local_snapshots,
    blocking.check_linked_clones,
    formats.check_volume_formats,
)
"""The checks of what makes Proxmox VE refuse even a forced migration. HA then starts the guest where it is."""
_HARMS = (
    devices.check_passthrough,
    devices.check_mappings,
    devices.check_mapped_devices_present,
    devices.check_mapped_devices_free,
    devices.check_args_and_ct_devices,
    node_dependencies.check_script_files,
    node_dependencies.check_node_settings,
    network.check_network_devices,
    capacity.check_cpu_count,
    cpu.check_cpu_compatibility,
    releases.check_machine_version,
)
"""The checks of what the guest would lack after it."""


def check_rebalancing_at_start(shutdown: GuestShutdown) -> Iterator[Finding]:
    """Report a node to which HA can migrate the guest, and where it is worse off. A long copy is only a warning."""
    guest, options = shutdown.guest, shutdown.state.options
    if not (shutdown.stays and shutdown.managed and options is not None and options.rebalance_on_start):
        return
    copied_to = None
    for node in _nodes_ha_may_choose(shutdown):
        move = MoveFacts.for_start(shutdown, node)
        harms = [found for check in _HARMS for found in check(move) if found.severity is Severity.BLOCK]
        copies = any(volume.full_copy for volume in move.volumes)
        if not (harms or copies) or _is_refused(move, harms):
            continue
        if harms:
            yield _rebalance_finding(shutdown, node, _describe_harm(shutdown, harms[0]), Severity.BLOCK)
            return
        copied_to = copied_to or node
    # The checks of disk moves know where the disks will be.
    if copied_to is not None and shutdown.occasion is not Occasion.DISK_MOVE:
        yield _rebalance_finding(shutdown, copied_to, f"{guest.label} is off until its disks are copied", Severity.WARN)


def _describe_harm(shutdown: GuestShutdown, harm: Finding) -> str:
    if harm.id == devices.FORCED.id:
        return f"it would run there without {harm.evidence['key']} of {shutdown.guest.node}"
    return harm.message


def _is_refused(move: MoveFacts, harms: list[Finding]) -> bool:
    if any(found.id == devices.MAPPING.id for found in harms):
        return True
    refusals = (found for check in _REFUSALS for found in check(move) if found.severity is Severity.BLOCK)
    # Proxmox VE does not ask whether a shared storage is active on the target.
    return any(found.id != storage.INACTIVE.id for found in refusals)


def _nodes_ha_may_choose(shutdown: GuestShutdown) -> list[Node]:
    """Return the other nodes that the guest's HA rules allow, and to which they give the highest priority."""
    state, guest = shutdown.state, shutdown.guest
    nodes = [node for node in state.nodes if node.name == guest.node or (node.online and not node.maintenance)]
    rules = [rule for rule in state.rules_of(guest.sid) if rule.active]
    for rule in rules:
        if rule.type == NODES:
            nodes = [node for node in nodes if not any(rule.prefers(other.name, node.name) for other in nodes)]
    services = state.ha.services if state.ha is not None else {}
    for rule in rules:
        if rule.type == RESOURCES and not rule.positive:
            partners = [services[sid] for sid in rule.sids if sid in services and sid != guest.sid]
            taken = {partner.node for partner in partners if partner.state == "started"}
            nodes = [node for node in nodes if node.name not in taken]
    return [node for node in nodes if node.name != guest.node]


def _rebalance_finding(shutdown: GuestShutdown, node: Node, harm: str, severity: Severity) -> Finding:
    guest = shutdown.guest
    return REBALANCE.found(
        f"with ha-rebalance-on-start, HA may migrate {guest.label} to {node.name} when it is started again: {harm}",
        "turn ha-rebalance-on-start off in the datacenter option crs during the work, or keep the guest on"
        f" {guest.node} with a strict HA node affinity rule",
        severity=severity,
        node=node.name,
    )
