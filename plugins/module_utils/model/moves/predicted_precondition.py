# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Predicts Proxmox VE's precondition of a move from a snapshot, without a request for each guest.

See docs/proxmox-ve.md §1.1.
"""

from __future__ import annotations

from ..cluster.mapping import MAPPING_KINDS, ResourceMapping
from ..cluster.resources import Guest
from ..guests.guest_config import GuestConfig
from ..guests.precondition import Hindrance, LocalDisk, Precondition
from ..ha.ha_config import allowed_nodes
from ..software.release import HA_REFUSES, parse_version
from ..software.version import Machine
from ..state import ClusterState
from ..storage.disk import DiskKind


def predict_precondition(state: ClusterState, guest: Guest, config: GuestConfig | None = None) -> Precondition:
    """Return what ``GET …/migrate`` would answer. What the snapshot lacks is left out, not guessed.

    :param config: the configuration to assume instead of the current one.
    """
    config = config or state.config(guest.vmid)
    if config is None:
        return Precondition(guest.running, dependents=_dependents(state, guest))
    blocking = _blocking_ha_resources(state, guest)
    outdated = state.outdated if config.identified and guest.node not in state.outdated else {}
    if guest.type == "lxc":
        hindrances = {
            node: Hindrance(blocking=blocking.get(node, ()), outdated=outdated.get(node, ""))
            for node in {*blocking, *outdated}
        }
        return Precondition(guest.running, hindrances, dependents=_dependents(state, guest))
    devices = _device_mappings(state, config)
    mapped = {key: (name, mapping is not None and mapping.live) for key, (name, mapping) in devices.items()}
    hindrances = {}
    storages = [
        item
        for item in map(state.storage, sorted(config.storages))
        if item and (item.disabled or item.nodes is not None)
    ]
    # Most guests can go anywhere, so that no node has to be looked at.
    nodes = state.nodes if storages or devices or blocking or outdated else ()
    for node in nodes:
        if node.name == guest.node:
            continue
        missing = [
            key for key, (_name, mapping) in devices.items() if _mapping_lacks_node(state, key, mapping, node.name)
        ]
        hindrances[node.name] = Hindrance(
            tuple(item.id for item in storages if not item.on(node.name)),
            resources=tuple(missing) if state.knows("mappings") else (),
            blocking=blocking.get(node.name, ()),
            outdated=outdated.get(node.name, ""),
        )
    return Precondition(
        running=guest.running,
        hindrances=hindrances,
        local_disks=tuple(local_disks(state, config)),
        local_resources=tuple(_local_resources(state, guest, config, mapped)),
        mapped=mapped,
        dependents=_dependents(state, guest),
    )


def _mapping_lacks_node(state: ClusterState, key: str, mapping: ResourceMapping | None, node: str) -> bool:
    """Return whether a mapping has no entry for a node. One that the user may not see can have one."""
    if mapping is not None:
        return not mapping.on(node)
    return state.knows(f"mappings.{MAPPING_KINDS[key.rstrip('0123456789')]}")


def _is_ignored(state: ClusterState, sid: str) -> bool:
    """Return whether an HA resource is in the state ``ignored``, in which HA rules do not count it."""
    resource = state.ha_resource(sid)
    return resource is not None and resource.state == "ignored"


def _device_mappings(state: ClusterState, config: GuestConfig) -> dict[str, tuple[str, ResourceMapping | None]]:
    """Return the name and, if known, the definition of each device's mapping, by device key."""
    return {
        device.key: (device.mapping, state.mapping(MAPPING_KINDS[device.kind], device.mapping))
        for device in config.devices
        if device.mapping is not None and device.kind in MAPPING_KINDS
    }


def _local_resources(
    state: ClusterState, guest: Guest, config: GuestConfig, mapped: dict[str, tuple[str, bool]]
) -> list[str]:
    """Return the devices and settings that tie a VM to its node, as the precondition lists them."""
    found = []
    for device in config.devices:
        if not device.bound:
            continue
        # Of mapped devices only PCI devices are left out, where nothing keeps them from moving.
        if device.kind == "hostpci" and device.key in mapped and (mapped[device.key][1] or not guest.running):
            continue
        found.append(device.key)
    if guest.running and config.confidential:
        found.append(config.confidential)
    if guest.running and any(device.kind == "virtiofs" for device in config.devices):
        found.append("virtiofs")
    if guest.running and config.clipboard == "vnc":
        process = state.process(guest.vmid)
        machine = Machine.parse(process.machine) if process is not None else None
        if machine is not None and machine < Machine(10, 1):
            found.append("clipboard=vnc")
    return found


def local_disks(state: ClusterState, config: GuestConfig, *, flagged: bool = False) -> list[LocalDisk]:
    """Return the local disks that the precondition lists.

    :param flagged: whether to return instead the disks that the precondition leaves out for ``shared=1``, which a
        migration honours only for paths.
    """
    found = []
    for number, disk in enumerate(config.all_disks):
        storage = state.storage(disk.storage) if disk.storage else None
        if disk.empty or disk.shared is not flagged or (storage is not None and storage.shared):
            continue
        if storage is None and (flagged or disk.storage is not None):
            continue
        found.append(
            LocalDisk(
                volid=disk.volid,
                cdrom=disk.kind in (DiskKind.CDROM, DiskKind.CLOUDINIT),
                attached=number < len(config.disks) and disk.kind not in (DiskKind.UNUSED, DiskKind.VMSTATE),
                cloudinit=disk.kind is DiskKind.CLOUDINIT,
                tpmstate=disk.kind is DiskKind.TPMSTATE,
                drive=disk.key.partition(" ")[0],
                snapshots=config.snapshots_of(disk),
            )
        )
    return found


def _dependents(state: ClusterState, guest: Guest) -> tuple[str, ...]:
    """Return the guests that a positive resource affinity takes along."""
    if not state.managed(guest):
        return ()
    together: set[str] = set()
    for rule in state.rules_of(guest.sid):
        if rule.active and rule.type == "resource-affinity" and rule.positive:
            together.update(sid for sid in rule.sids if not _is_ignored(state, sid))
    return tuple(sorted(together - {guest.sid}))


def _blocking_ha_resources(state: ClusterState, guest: Guest) -> dict[str, tuple[tuple[str, str], ...]]:
    """Return by node the HA resources that keep the guest away, with the cause."""
    if not state.managed(guest):
        return {}
    found: dict[str, set[str]] = {}
    if enforces_node_affinity(state, guest.node):
        found = {name: {guest.sid} for name in nodes_barred_by_affinity(state, guest)}
    for rule in state.rules_of(guest.sid):
        if not rule.active or rule.type != "resource-affinity" or rule.positive:
            continue
        for sid in rule.sids:
            node = _settled_node(state, sid) if sid != guest.sid and not _is_ignored(state, sid) else None
            if node is not None:
                found.setdefault(node, set()).add(sid)
    return {
        node: tuple((sid, "node-affinity" if sid == guest.sid else "resource-affinity") for sid in sorted(sids))
        for node, sids in found.items()
    }


def enforces_node_affinity(state: ClusterState, node: str | None) -> bool:
    """Return whether a node's release refuses moves of HA guests against their node affinity."""
    facts = state.facts(node) if node else None
    return facts is not None and parse_version(facts.version) >= HA_REFUSES


def nodes_barred_by_affinity(state: ClusterState, guest: Guest) -> set[str]:
    """Return nodes that a node affinity rule bars, or from which it would bring the guest back."""
    rules = state.rules_of(guest.sid)
    if not rules or state.ha is None:
        return set()
    online = [node.name for node in state.nodes if state.ha.node_state(node.name) == "online"]
    failback = state.fails_back(guest.sid) or overlooks_nofailback(state, guest)
    return set(online) - allowed_nodes(rules, online, failback=failback)


def overlooks_nofailback(state: ClusterState, guest: Guest) -> bool:
    """Return whether the guest's node judges its migration as if its HA group had failback (docs/proxmox-ve.md §7).

    That ends when the last node has left 8.4, and the groups become rules.
    """
    is_in_group = any(rule.group for rule in state.rules_of(guest.sid))
    return is_in_group and enforces_node_affinity(state, guest.node) and keeps_ha_groups(state)


def keeps_ha_groups(state: ClusterState) -> bool:
    """Return whether a node is too old for HA rules."""
    return any(parse_version(facts.version) < (9,) for facts in state.node_facts if facts.version)


def _settled_node(state: ClusterState, sid: str) -> str | None:
    """Return the node of a resource, unless it is about to leave. Only nodes that are online in HA count."""
    service = state.ha.services.get(sid) if state.ha is not None else None
    if service is None or state.ha is None:
        other = state.guest_of(sid)
        return other.node if other is not None else None
    leaves = service.target not in (None, service.node)
    return service.node if not leaves and state.ha.node_state(service.node) == "online" else None
