# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replays a plan step by step, and checks it with the snapshot alone.

Nothing is taken from the planner's own books: sizes, rules and replicas are read from the cluster's state again. Guests
take room on both nodes while they move. Memory is what the node and its guests use: it never exceeds what it has.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from ...checks.capacity import MEMORY
from ...checks.receiving_pool import usable_bytes
from ...common.grouped import group_by_key
from ...common.quantity import format_size, join_with_and
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import GuestConfig
from ...model.moves.move import Mode
from ...model.moves.storage_map import with_storages
from ...model.moves.volume_transfer import Route, volume_transfers
from ...model.software.release import Version
from ...model.state import ClusterState
from ...model.storage.disk import DiskKind
from ...model.storage.storage_types import ZFS
from ...model.verdicts.huge_pages import covered_by_reserve, reserved_pages
from .affinity import Affinity
from .capacity import NO_STORAGE
from .home import Homes
from .plan import Fate, How, Move, Proof, Room, Stay, Step, StepKind, rounds_of
from .policy import Policy
from .versions import OLDER_RELEASE, node_versions

_ROUNDING_S = 0.01

Place = tuple[str, str]
"""A node, and a storage on it; the storage is empty for memory."""


@dataclass(slots=True)
class _Replay:
    """The simulated state of the cluster while a plan is replayed."""

    state: ClusterState
    policy: Policy
    where: dict[int, str]
    affinity: Affinity
    moving: dict[int, str] = field(default_factory=dict)
    """The target of each guest while it moves, by VMID."""
    data: dict[int, set[str]] = field(default_factory=dict)
    """The nodes that hold the data of each replicated guest, by VMID."""
    configs: dict[int, GuestConfig] = field(default_factory=dict)
    """The configuration of each guest whose disks have got other storages, by VMID."""
    used: dict[Place, int] = field(default_factory=dict)
    shared: dict[Place, int] = field(default_factory=dict)
    """The bytes that KSM saves. Guests that leave a node only free memory beyond that."""
    covered: dict[str, int] = field(default_factory=dict)
    """The bytes that guests have in the reserved huge pages of each node, and that ``used`` leaves out."""
    detached: Counter[Place] = field(default_factory=Counter)
    """The bytes of ``used`` that unused disks have brought. The checks of the moves have judged those."""
    limit: dict[Place, int] = field(default_factory=dict)
    known: dict[str, Version] = field(default_factory=dict)
    broken: list[str] = field(default_factory=list)
    touched: dict[Place, tuple[int, float]] = field(default_factory=dict)
    """For each place, the most bytes that are taken in the present step, and when."""


def verify_plan(
    state: ClusterState,
    moves: Sequence[Move],
    steps: Sequence[Step],
    policy: Policy,
    stays: Iterable[Stay] = (),
    releases_only: bool = False,
    *,
    upgraded: Mapping[str, Version] | None = None,
    api_nodes: Collection[str] = (),
) -> Proof:
    """Replay the moves and steps, and return the peak usage and every violated limit or rule.

    :param releases_only: whether only releases are compared, so that 9.2.4 and 9.2.11 count as the same.
    :param upgraded: the version of each node after its step.
    :param api_nodes: nodes through which the API can be reached; empty for the one that gave the snapshot.
    """
    replay = _initial_replay(state, policy, releases_only)
    stopped = group_by_key((stay.step, stay.guest) for stay in stays if stay.fate is Fate.STOP)
    by_step = group_by_key((move.step, move) for move in moves)
    rooms: list[Room] = []
    upgraded = upgraded or {}
    for group in rounds_of(steps):
        replay.touched = {}
        before = dict(replay.used)
        round_moves = [move for step in group for move in by_step.get(step.number, ())]
        # What a failback brings back moves after the node was worked on.
        _replay_moves(replay, [move for move in round_moves if move.how is not How.FAILBACK])
        _check_homes_take_turns(replay, round_moves, [step.node for step in group])
        if len(group) > 1:
            _check_nodes_away_together(replay, [step.node for step in group], api_nodes)
        for step in group:
            if step.kind is StepKind.UPGRADE and not step.skipped:
                _check_node_is_empty(replay, step, stopped.get(step.number, ()))
            if step.kind in (StepKind.UPGRADE, StepKind.INSTALL) and not step.skipped and step.node in upgraded:
                replay.known[step.node] = upgraded[step.node]
        _replay_moves(replay, [move for move in round_moves if move.how is How.FAILBACK])
        rooms += _usage_of_step(replay, group[0].number, before)
    return Proof(tuple(rooms), tuple(dict.fromkeys(replay.broken)))


def _initial_replay(state: ClusterState, policy: Policy, releases_only: bool) -> _Replay:
    """Return the state of a replay before the first move."""
    where = {guest.vmid: guest.node for guest in state.guests}
    replay = _Replay(state, policy, where, affinity=Affinity.of(state, policy.judge))
    replay.known = node_versions(state, releases_only)
    for job in state.replication_jobs:
        if job.removing is None:
            replay.data.setdefault(job.guest, set()).update((job.source, job.target))
    thresholds = policy.judge.thresholds
    for node in state.nodes:
        replay.used[node.name, ""] = state.memory_of(node).needed
        replay.shared[node.name, ""] = state.loads[node.name].shared
        replay.limit[node.name, ""] = node.maxmem
        _recount_huge_pages(replay, node.name)
    for item in state.storage_status:
        if item.active and item.total:
            place = (item.node, item.storage)
            replay.used[place] = item.total - item.avail
            replay.limit[place] = usable_bytes(item.total, item.total, thresholds.storage_headroom)
    return replay


def _replay_moves(replay: _Replay, moves: Sequence[Move]) -> None:
    """Begin and end moves in the order of time; at the same moment those that end go first."""
    moments = sorted(
        [(move.start, 1, move.id, move) for move in moves] + [(move.end, 0, move.id, move) for move in moves],
        key=lambda item: item[:3],
    )
    ended: set[int] = set()
    for moment, begins, _number, move in moments:
        if begins:
            for other in move.after:
                if other not in ended and any(item.id == other for item in moves):
                    replay.broken.append(f"{move.label} would start before a migration that it waits for has ended.")
            _replay_move_start(replay, move, moment)
        else:
            _replay_move_end(replay, move)
            ended.add(move.id)


def _replay_move_start(replay: _Replay, move: Move, moment: float) -> None:
    """Check that a move may start, and take its room on the target."""
    guest = replay.state.guest(move.guest)
    if guest is None or replay.where.get(move.guest) != move.source:
        replay.broken.append(f"{move.label} is not on {move.source} when its migration starts.")
        return
    goes_back = replay.known.get(move.target, ()) < replay.known.get(move.source, ())
    if goes_back and OLDER_RELEASE not in replay.policy.judge.accept:
        release = "an older release" if replay.known.get(move.target) else "a release that could not be read"
        replay.broken.append(f"{move.label} would go from {move.source} to {release} on {move.target}.")
    if guest.vmid in replay.moving:
        replay.broken.append(f"{move.label} would be in two migrations at the same time.")
    replay.moving[guest.vmid] = move.target
    _check_rules(replay, guest, move)
    _recount_huge_pages(replay, move.target)
    taken, detached = _room_taken(replay, guest, move, move.target)
    replay.detached.update(detached)
    for place, size in taken.items():
        _add_usage(replay, place, size, moment, move)


def _recount_huge_pages(replay: _Replay, node: str) -> None:
    """Take out of a node's used memory what its guests have in reserved huge pages, which count as used already."""
    if not reserved_pages(replay.state, node):
        return
    here = [vmid for vmid, name in (*replay.where.items(), *replay.moving.items()) if name == node]
    covered = covered_by_reserve(replay.state, node, arriving=here, leaving=replay.where)
    replay.used[node, ""] -= covered - replay.covered.get(node, 0)
    replay.covered[node] = covered


def _check_rules(replay: _Replay, guest: Guest, move: Move) -> None:
    """Record a violation if the move's target lacks a needed replica or breaks an affinity rule."""
    holders = replay.data.get(guest.vmid)
    if holders and move.mode is Mode.ONLINE and move.target not in holders:
        replay.broken.append(f"{move.label} would go to {move.target}, which holds no replica of it.")
    for other in sorted(replay.affinity.apart.get(guest.vmid, ())):
        if move.target in (replay.where.get(other), replay.moving.get(other)):
            replay.broken.append(f"{move.label} would be on {move.target} with guest {other}, which a rule forbids.")
    for rule in replay.affinity.places.get(guest.vmid, ()):
        inside = move.target in rule.nodes
        if (rule.positive and rule.strict and not inside) or (not rule.positive and inside):
            replay.broken.append(f"{move.label} would go to {move.target} against rule {rule.id}.")


def _room_taken(replay: _Replay, guest: Guest, move: Move, node: str) -> tuple[Counter[Place], Counter[Place]]:
    """Return what the guest takes on a node in full, and the part for unused disks. Replicas are there already."""
    detached = Counter[Place]()
    found = Counter({(node, ""): guest.memory_in_use}) if guest.running else Counter[Place]()
    config = replay.configs.get(guest.vmid) or replay.state.config(guest.vmid)
    if config is None:
        return found, detached
    replicated = move.target in replay.data.get(guest.vmid, ())
    mapping = {} if node == move.source else move.storage_map
    for volume in volume_transfers(replay.state, config, move.target, mapping):
        storage = volume.storage
        if not volume.copied or storage is None:
            continue
        if not (replicated and volume.disk.replicate and storage.type == ZFS and volume.to == storage.id):
            route = Route(replay.state, move.source, node, live=move.mode is Mode.ONLINE)
            size = route.full_size(replace(volume, replica=False))
            found[node, volume.to] += size
            if volume.disk.kind is DiskKind.UNUSED:
                detached[node, volume.to] += size
    return found, detached


def _add_usage(replay: _Replay, place: Place, size: int, moment: float, move: Move) -> None:
    """Add bytes to a node's memory or storage, track the peak, and record an exceeded limit."""
    if place not in replay.used or not size:
        return
    replay.used[place] = now = replay.used[place] + size
    if place not in replay.touched or now > replay.touched[place][0]:
        replay.touched[place] = (now, moment)
    limit = replay.limit[place]
    node, storage = place
    is_over = limit and now - replay.detached[place] > limit
    if is_over and (NO_STORAGE if storage else MEMORY.id) not in replay.policy.judge.accept:
        what = f"storage {storage}" if storage else "memory"
        replay.broken.append(
            f"{move.label} would fill the {what} of {node}: {format_size(now)} of {format_size(limit)}."
        )


def _replay_move_end(replay: _Replay, move: Move) -> None:
    """Free the guest's room on the source, and put it on the target."""
    guest = replay.state.guest(move.guest)
    if guest is None or replay.moving.pop(move.guest, None) is None:
        return
    taken, detached = _room_taken(replay, guest, move, move.source)
    for place, size in detached.items():
        replay.detached[place] = max(0, replay.detached[place] - size)
    for place, size in taken.items():
        if place in replay.used:
            replay.touched.setdefault(place, (replay.used[place], move.end))
            shared = replay.shared.get(place, 0)
            replay.shared[place] = max(0, shared - size)
            replay.used[place] -= max(0, size - shared)
    holders = replay.data.get(guest.vmid)
    if holders is not None and move.target not in holders:
        # Its data goes along, and the place that it leaves is no replica.
        holders.discard(move.source)
        holders.add(move.target)
    replay.where[guest.vmid] = move.target
    _recount_huge_pages(replay, move.source)
    if move.storage_map and (config := replay.configs.get(guest.vmid) or replay.state.config(guest.vmid)):
        replay.configs[guest.vmid] = with_storages(config, move.storage_map)


def _check_node_is_empty(replay: _Replay, step: Step, stopped: Collection[int]) -> None:
    """Record a violation for each guest that would still run on the node when it restarts, or came only to stop."""
    for guest in replay.state.guests:
        if guest.vmid in stopped and step.node not in (guest.node, replay.policy.judge.homes.get(guest.vmid)):
            replay.broken.append(f"{guest.label} would migrate to {step.node}, and be shut down there. Add it to stay.")
        if replay.where[guest.vmid] == step.node and guest.running and guest.vmid not in stopped:
            replay.broken.append(f"{guest.label} would still run on {step.node} when it reboots.")


def _check_homes_take_turns(replay: _Replay, moves: Iterable[Move], nodes: Collection[str]) -> None:
    """Record a violation if restart migrations have guests of different homes down together, boots included."""
    homes = Homes(replay.policy.judge.homes, nodes)
    down: dict[str, Move] = {}
    for move in sorted((move for move in moves if move.mode is Mode.RESTART), key=lambda move: move.start):
        home = homes.of(move.leader or move.guest, move.source)
        for other_home, other in down.items():
            if other_home != home and other.booted_at > move.start + _ROUNDING_S:
                replay.broken.append(f"{move.label} of {home} would be down with {other.label} of {other_home}.")
        down[home] = max(move, down.get(home, move), key=lambda item: item.booted_at)


def _check_nodes_away_together(replay: _Replay, nodes: Sequence[str], api_nodes: Collection[str]) -> None:
    """Check that quorum, Ceph, an API host and a copy of each guest remain without these nodes."""
    state, without = replay.state, f"Without {join_with_and(nodes)},"
    if state.spare_votes(nodes) < 1:
        replay.broken.append(f"{without} no vote would be left to spare.")
    if state.ceph is not None and (why := state.ceph.obstacle(nodes)):
        replay.broken.append(f"{without} {why}.")
    if all(name in nodes for name in api_nodes or (state.local,)):
        replay.broken.append(f"{without} no API host would be left.")
    for vmid, holders in replay.data.items():
        if state.guest(vmid) and holders.issubset(nodes):
            replay.broken.append(f"{without} no copy of guest {vmid} would be available.")


def _usage_of_step(replay: _Replay, step: int, before: Mapping[Place, int]) -> list[Room]:
    """Return the usage before, at the peak and after, of each memory and storage that a step touched."""
    return [
        Room(
            step=step,
            node=place[0],
            storage=place[1],
            before=before[place],
            peak=max(peak, before[place]),
            after=replay.used[place],
            limit=replay.limit[place],
            at=moment,
        )
        for place, (peak, moment) in sorted(replay.touched.items())
    ]
