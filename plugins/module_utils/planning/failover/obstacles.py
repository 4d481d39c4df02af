# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a node lacks for good to start a guest: a network, a script, a mapped device or a storage."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import cache, cached_property

from ...checks import devices, network, node_dependencies
from ...checks.judge import judge_start
from ...model.cluster.resources import Guest, Node
from ...model.moves.move import Mode
from ...model.state import ClusterState, StartObstacle
from ...model.storage.storages import SeenVolume
from ..placement.moves import MoveBuilder
from ..placement.options import Options

_LASTING = frozenset(
    kind.id
    for kind in (
        network.BRIDGE,
        network.REFUSED,
        devices.MAPPING,
        node_dependencies.HOOKSCRIPT,
        node_dependencies.SNIPPET,
    )
)
"""Maintenance mode, a lack of memory, an unplugged device and an inserted ISO pass, and must not change a rule."""
ListScripts = Callable[[str, list[str]], list[str] | None]  # pylint: disable=unsupported-binary-operation


class StartObstacles:
    """Answers for a guest and a node. What the user may not read is no certain obstacle, but a failed read is.

    :param read: returns a snapshot with the guests and all nodes. It is called once, for the first question.
    :param list_scripts: returns the scripts that root sees on some storages of a node; None without a shell.
    """

    def __init__(self, read: Callable[[], ClusterState], list_scripts: ListScripts) -> None:
        self._read = read
        self._list_scripts = list_scripts
        self._as_root: dict[str, MoveBuilder | None] = {}
        self._answers = cache(self._judge)

    @cached_property
    def _state(self) -> ClusterState:
        return self._read().at_next_start()

    @cached_property
    def _moves(self) -> MoveBuilder:
        return MoveBuilder(self._state, Options(), {})

    def __call__(self, vmid: int, name: str) -> tuple[StartObstacle, ...]:
        return self._answers(vmid, name)

    def _judge(self, vmid: int, name: str) -> tuple[StartObstacle, ...]:
        state = self._state
        guest, config, node = state.guest(vmid), state.config(vmid), state.node(name)
        if guest is None or config is None or node is None or guest.node == name:
            return ()
        if node.online and state.failed_read("node_facts.interfaces", name):
            return (StartObstacle(f"the networks of {name} could not be read"),)
        obstacles = _judge(self._moves, guest, node)
        if config.scripts and not all(item.is_certain for item in obstacles) and (moves := self._moves_of_root(name)):
            obstacles = _judge(moves, guest, node)
        for storage in sorted({disk.storage for disk in config.disks if disk.attached and disk.storage}):
            if (defined := state.storage(storage)) is not None and not defined.on(name):
                obstacles.append(StartObstacle(f"{name} does not have the storage {storage}", storage))
        return tuple(obstacles)

    def _moves_of_root(self, node: str) -> MoveBuilder | None:
        """Return the judge for a node whose scripts the user may not list, with those that its shell lists."""
        if node not in self._as_root:
            state = self._state
            named = {script.partition(":")[0] for config in state.guest_configs for script in config.scripts}
            local = [item.id for item in state.storages if item.id in named and not item.shared and item.on(node)]
            scripts = self._list_scripts(node, local)
            seen = tuple(SeenVolume(node, script) for script in scripts or ())
            unknown = tuple(item for item in state.unknown if item.part != "storages.volumes")
            complete = replace(state, volumes=state.volumes + seen, unknown=unknown)
            self._as_root[node] = None if scripts is None else MoveBuilder(complete, Options(), {})
        return self._as_root[node]


def _judge(moves: MoveBuilder, guest: Guest, node: Node) -> list[StartObstacle]:
    move = moves.move(replace(guest, status="stopped"), node, Mode.RESTART)
    found = (item for item in judge_start(replace(move, ha=None)) if item.id in _LASTING)
    return [StartObstacle(item.message, is_certain=not item.evidence.get("unsure")) for item in found]
