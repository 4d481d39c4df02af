# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What live moves have cost on LVM-thin, where they allocate whole disks, and the trim that frees it again.

No call tells what one volume takes, so the pools are measured: 1 request for each, twice with a trim, and 1 for each VM
that is trimmed. Moves that fill no thin pool cost no request.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from typing import Any

from ...api.errors import ApiError, MaybeSent, TransientError
from ...api.session import Session
from ...common.ignoring import ignoring, log_ignored
from ...common.propstring import parse_int
from ...common.quantity import format_count, format_size
from ...model.cluster.resources import Guest
from ...model.moves.volume_transfer import Route, volume_transfers
from ...model.state import ClusterState
from ...model.storage.disk import Disk, DiskKind
from ...model.storage.storages import StorageStatus
from ...work.report import Report
from ..snapshot.collect import SnapshotParts, collect_snapshot
from .request import MoveRequest

_PARTS = frozenset({"nodes", "guests", "guest_configs", "storages"})
_WORTH_A_WORD = 0.01
"""The share of the moved disks that they must have cost to be mentioned. Guests write meanwhile, too."""


@dataclass(slots=True)
class ThinSpace:
    """What the moves of one run have done to the thin pools.

    :ivar cost_bytes: how much more the pools of all nodes concerned hold than before; None if that is unknown.
    :ivar freed_bytes: what the trims have given back to the pools; None without a trim, or if that is unknown.
    :ivar not_trimmed: a sentence for each VM that was to be trimmed, and was not.
    """

    filled: list[int] = field(default_factory=list)
    cost_bytes: int | None = None
    freed_bytes: int | None = None
    trimmed: list[int] = field(default_factory=list)
    not_trimmed: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)

    def added_to(self, result: Mapping[str, Any]) -> dict[str, Any]:
        """Return the result of a module with ``thin_space`` and the warnings, if a move has filled a disk."""
        if not self.filled:
            return dict(result)
        facts = {
            name: getattr(self, name) for name in ("filled", "cost_bytes", "freed_bytes", "trimmed", "not_trimmed")
        }
        return {**result, "thin_space": facts, "warnings": [*result.get("warnings", ()), *self.warnings]}


def describe_cost(cost_bytes: int) -> str:
    """Return the sentences about space that live moves have taken."""
    return (
        f"Live migrations allocate whole disks on LVM-thin, which has cost about {format_size(cost_bytes)}. A trim"
        " inside the guests frees that on disks with discard=on; next time, trim=true asks the guest agent for it."
    )


def describe_trim(count: int, freed_bytes: int | None, cost_bytes: int | None) -> str:
    """Return the sentence about what the trims have freed."""
    freed = "an unknown amount" if freed_bytes is None else format_size(freed_bytes)
    rest = f"; the migrations still cost about {format_size(cost_bytes)}" if cost_bytes else ""
    return f"The trim of {format_count(count, 'VM')} has freed {freed} on LVM-thin{rest}."


def add_up_thin_space(total: Mapping[str, Any], part: Mapping[str, Any]) -> dict[str, Any]:
    """Return the ``thin_space`` of work with several runs of moves, with a sentence about it."""
    cost = total.get("cost_bytes", 0) + (part["cost_bytes"] or 0)
    freed = total.get("freed_bytes", 0) + (part["freed_bytes"] or 0)
    trimmed = sorted({*total.get("trimmed", ()), *part["trimmed"]})
    if trimmed:
        text = describe_trim(len(trimmed), freed, cost)
    else:
        text = describe_cost(cost) if cost else ""
    return {"cost_bytes": cost, "freed_bytes": freed, "trimmed": trimmed, "text": text}


def settle_thin_space(
    session: Session,
    before: ClusterState,
    moved: Mapping[int, str],
    request: MoveRequest,
    *,
    report: Report,
    keep_alive: Callable[[], object] = lambda: None,
) -> ThinSpace:
    """Trim the VMs whose disks the moves have filled, if that was asked for, and measure what is left of the cost.

    Nothing that goes wrong here fails a move.

    :param before: the cluster before the moves.
    :param moved: the node to which each guest has moved, by VMID.
    """
    state = before
    if request.trim and not (before.knows("storages") and all(map(before.config, moved))):
        # The checks were skipped, or an earlier run has moved these guests.
        with ignoring(ApiError):
            state = collect_snapshot(session, SnapshotParts(_PARTS, configs=frozenset(moved)))
    filled = {
        guest: disks
        for guest in filter(None, map(state.guest, moved))
        if (disks := _filled_disks(state, guest, moved[guest.vmid], request.storage_map))
    }
    space = ThinSpace(filled=sorted(guest.vmid for guest in filled))
    if not filled:
        return space
    sources = {guest.node for guest in filter(None, map(state.guest, moved))}
    pools = _thin_pools(state, sources.union(moved.values()))
    used = _read_used(session, pools)
    to_trim = filled if request.trim else {}
    for guest, disks in to_trim.items():
        keep_alive()
        if why := _trim(session, state, guest, moved[guest.vmid], disks):
            space.not_trimmed.append(f"{guest.label} was not trimmed: {why}.")
        else:
            space.trimmed.append(guest.vmid)
    if space.trimmed:
        untrimmed, used = used, _read_used(session, pools)
        space.freed_bytes = None if untrimmed is None or used is None else max(0, untrimmed - used)
    if used is not None and state is before:
        space.cost_bytes = max(0, used - sum(pool.used for pool in pools))
    size = sum(disk.size or 0 for disks in filled.values() for disk in disks)
    cost = space.cost_bytes if (space.cost_bytes or 0) > _WORTH_A_WORD * size else None
    space.warnings += space.not_trimmed
    if space.trimmed:
        report.say(f"  {describe_trim(len(space.trimmed), space.freed_bytes, cost)}")
    elif cost:
        space.warnings.append(describe_cost(cost))
    return space


def _filled_disks(state: ClusterState, guest: Guest, target: str, storage_map: Mapping[str, str]) -> list[Disk]:
    """Return the disks of a guest that its move has allocated in full on a thin pool."""
    config = state.config(guest.vmid)
    if config is None or guest.type != "qemu" or not guest.running:
        return []
    is_mapped = guest.node != target and not state.managed(guest)
    volumes = volume_transfers(state, config, target, storage_map if is_mapped else {})
    route = Route(state, guest.node, target, live=True)
    return [volume.disk for volume in volumes if route.fills(volume) and volume.disk.kind is DiskKind.DISK]


def _thin_pools(state: ClusterState, nodes: Collection[str]) -> list[StorageStatus]:
    """Return the thin pools of the nodes, each once, also if it has two storage IDs."""
    found = {}
    for status in state.storage_status:
        storage = state.storage(status.storage)
        if storage is not None and storage.can.filled_by_mirror and status.active and status.node in nodes:
            found[status.node, storage.backing] = status
    return list(found.values())


def _read_used(session: Session, pools: Collection[StorageStatus]) -> int | None:
    """Return the bytes that the pools hold now; None if one of them cannot be read."""
    try:
        rows = [session.get(f"/nodes/{pool.node}/storage/{pool.storage}/status") or {} for pool in pools]
    except ApiError as error:
        log_ignored(error)
        return None
    if not rows or not all(parse_int(row, "total") for row in rows):
        return None
    return sum(parse_int(row, "used") for row in rows)


def _trim(session: Session, state: ClusterState, guest: Guest, node: str, disks: Collection[Disk]) -> str:
    """Ask the agent of a VM to trim its file systems. Return why that has not happened; empty if it has."""
    config = state.config(guest.vmid)
    if config is None or not config.agent:
        return "it has no guest agent"
    if all(disk.options.get("discard") != "on" for disk in disks):
        return f"without discard=on for {', '.join(disk.key for disk in disks)}, a trim does not reach the storage"
    try:
        answer = session.post(f"/nodes/{node}/qemu/{guest.vmid}/agent/fstrim") or {}
    except (MaybeSent, TransientError) as error:
        log_ignored(error)
        return "its agent has not answered in time, and may still be trimming"
    except ApiError as error:
        return error.message.rstrip(".")
    result = answer.get("result") or {}
    paths = result.get("paths") or ()
    if "error" in result or (paths and all(path.get("error") for path in paths)):
        return "its agent could not trim any file system"
    return ""
