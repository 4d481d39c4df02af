# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The cluster as it will be when moves are done and nodes are upgraded: what later steps of a plan are judged by."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

from ...model.cluster.memory import Load
from ...model.cluster.node_facts import NodeFacts
from ...model.cluster.resources import Node
from ...model.guests.guest_config import GuestConfig
from ...model.ha.manager import HaStatus
from ...model.moves.discs import without_discs
from ...model.moves.storage_map import with_storages
from ...model.moves.volume_transfer import Route, volume_transfers
from ...model.state import ClusterState
from ...model.storage.disk import DiskKind
from ...model.storage.storages import StorageStatus
from .plan import Move


def after_moves(state: ClusterState, moves: Mapping[int, str], planned: Iterable[Move] = ()) -> ClusterState:
    """Return the cluster state as it will be after the moves.

    :param moves: the target of each guest that moves, by VMID.
    :param planned: those moves as a plan has them, with the discs and storages that they change.
    """
    moves = {vmid: node for vmid, node in moves.items() if (guest := state.guest(vmid)) and guest.node != node}
    if not moves:
        return state
    changing = {move.guest: move for move in planned if move.discs or move.storage_map}
    guests = (replace(guest, node=moves[guest.vmid]) if guest.vmid in moves else guest for guest in state.guests)
    configs = (
        _config_after_move(state, config, moves[config.vmid], changing.get(config.vmid))
        if config.vmid in moves
        else config
        for config in state.guest_configs
    )
    running = (replace(item, node=moves[item.vmid]) if item.vmid in moves else item for item in state.running)
    now = state.collected_at
    jobs = (job.migrated(moves[job.guest], now) if job.guest in moves else job for job in state.replication_jobs)
    after = _copy_with_changes(
        state,
        nodes=_nodes_after_moves(state, moves),
        guests=tuple(guests),
        guest_configs=tuple(configs),
        running=tuple(running),
        replication_jobs=tuple(jobs),
        storage_status=_storage_after_moves(state, moves, changing),
        ha=_ha_status_after_moves(state, moves),
        projected=state.projected.union(moves),
    )
    after.preset(loads=_loads(state, moves))
    if not changing:
        after.preset(local_sizes=state.local_sizes)
    return after


def after_upgrade(state: ClusterState, node: str, version: str | None) -> ClusterState:
    """Return the cluster state as it will be after the node is upgraded.

    Packages and machine types are those of a node that has this version already, if there is one.

    :param version: the version that the node will have, such as ``9.2.11``; None when it is not known.
    """
    model = next((item for item in state.node_facts if version and item.version == version and item.packages), None)
    after = _copy_with_changes(
        state,
        node_facts=tuple(
            _facts_after_upgrade(item, version, model) if item.name == node else item for item in state.node_facts
        ),
    )
    # Its reboot unmerges the pages of the guests that have stayed.
    loads = {**state.loads, node: replace(state.loads[node], shared=0)}
    after.preset(loads=loads, local_sizes=state.local_sizes)
    return after


def _copy_with_changes(state: ClusterState, **changes: Any) -> ClusterState:
    """Return a changed copy of the state that keeps the cached loads of its guests."""
    after = replace(state, **changes)
    after.preset(guest_loads=state.guest_loads, clones=state.clones)
    return after


def _loads(state: ClusterState, moves: Mapping[int, str]) -> dict[str, Load]:
    """Return the load of each node after the moves."""
    loads = dict(state.loads)
    for guest in filter(None, map(state.guest, moves)):
        load, target = state.load_of(guest.vmid), moves[guest.vmid]
        loads[guest.node] -= load
        loads[target] = loads.get(target, Load()) + load
    return loads


def _config_after_move(state: ClusterState, config: GuestConfig, node: str, planned: Move | None) -> GuestConfig:
    config = replace(config, node=node, identified=config.identified or node not in state.outdated)
    if planned is None:
        return config
    return with_storages(without_discs(config, planned.discs), planned.storage_map)


def _nodes_after_moves(state: ClusterState, moves: Mapping[int, str]) -> tuple[Node, ...]:
    """Return the nodes with the memory and processor time that each moved guest uses counted on its new node."""
    memory: dict[str, int] = defaultdict(int)
    threads: dict[str, float] = defaultdict(float)
    for guest in filter(None, map(state.guest, moves)):
        for node, sign in ((guest.node, -1), (moves[guest.vmid], 1)):
            memory[node] += sign * state.load_of(guest.vmid).used
            threads[node] += sign * guest.busy_threads

    def changed(node: Node) -> Node:
        cpu = node.cpu + threads[node.name] / (node.maxcpu or 1)
        return replace(node, mem=max(0, node.mem + memory[node.name]), cpu=max(0.0, cpu))

    return tuple(changed(node) if node.name in memory else node for node in state.nodes)


def _storage_after_moves(
    state: ClusterState, moves: Mapping[int, str], changing: Mapping[int, Move]
) -> tuple[StorageStatus, ...]:
    """Return the storage usage after the moves have copied their local disks."""
    change: dict[tuple[str, str], int] = defaultdict(int)
    leaving_thin: dict[tuple[str, str], int] = defaultdict(int)
    measured: dict[tuple[str, str], int] = defaultdict(int)
    for vmid, target in moves.items():
        guest, config = state.guest(vmid), state.config(vmid)
        if guest is None or config is None:
            continue
        mapping = changing[vmid].storage_map if vmid in changing else {}
        for volume in volume_transfers(state, config, target, mapping):
            if volume.full_copy and volume.storage is not None:
                route = Route(state, guest.node, target, live=guest.running and guest.type == "qemu")
                size = route.full_size(volume)
                change[volume.to, target] += size
                if volume.disk.kind is DiskKind.UNUSED and (volume.used is not None or vmid in state.projected):
                    change[volume.storage.id, guest.node] -= size
                    measured[volume.storage.id, guest.node] += size
                elif volume.storage.can.filled_by_mirror and vmid not in state.projected:
                    leaving_thin[volume.storage.id, guest.node] += volume.full_copy
                else:
                    change[volume.storage.id, guest.node] -= volume.full_copy
    for (storage, node), size in leaving_thin.items():
        freed = _used_beyond_those_that_stay(state, storage, node, moves) - measured[storage, node]
        change[storage, node] -= min(size, max(0, freed))
    if not change:
        return state.storage_status
    return tuple(
        _with_more_used(item, change[item.storage, item.node]) if (item.storage, item.node) in change else item
        for item in state.storage_status
    )


def _used_beyond_those_that_stay(state: ClusterState, storage: str, node: str, moves: Mapping[int, str]) -> int:
    """Return the bytes that leaving guests certainly free on a thin pool, which does not say what each volume takes.

    That is often far less than they need when a live move brings them back.
    """
    status = state.storage_on(storage, node)
    left = status.used if status is not None else 0
    for guest in state.guests_on(node):
        config = state.config(guest.vmid)
        if config is not None and (guest.vmid not in moves or guest.vmid in state.projected):
            left -= sum(config.used.get(disk.key, disk.size or 0) for disk in config.disks if disk.storage == storage)
    return max(0, left)


def _with_more_used(status: StorageStatus, more: int) -> StorageStatus:
    """Return the status with ``more`` bytes moved from available to used, if its size is known."""
    if not status.total:
        return status
    return replace(status, used=max(0, status.used + more), avail=min(status.total, max(0, status.avail - more)))


def _ha_status_after_moves(state: ClusterState, moves: Mapping[int, str]) -> HaStatus | None:
    if state.ha is None:
        return None
    moved = {guest.sid: node for vmid, node in moves.items() if (guest := state.guest(vmid)) is not None}
    services = {
        sid: replace(service, node=moved[sid]) if sid in moved else service
        for sid, service in state.ha.services.items()
    }
    return replace(state.ha, services=services)


def _facts_after_upgrade(facts: NodeFacts, version: str | None, model: NodeFacts | None) -> NodeFacts:
    """Return a node's facts with the new version, and the kernel and packages of the node ``model``."""
    found = replace(facts, version=version, release=".".join(version.split(".")[:2]) if version else None)
    if model is facts:
        return found
    if model is None:
        # The old packages would make it look older than a node that was upgraded before the plan.
        return replace(found, packages={})
    return replace(
        found,
        kernel=model.kernel,
        packages={**facts.packages, **model.packages},
        machines=tuple(sorted({*facts.machines, *model.machines})),
    )
