# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How far a rolling upgrade is and what it has to undo, node by node. This is what its record in the cluster holds."""

from __future__ import annotations

import enum
import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from itertools import accumulate, pairwise
from typing import Any

from ...common.codec import UNSAVED, Malformed, deserialize, serialize
from ...model.software.hypervisor import Versions, why_invalid
from ..guest_actions import ACTIONS, Owed
from ..placement.policy import Pinned
from .policy import Homing

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.+~-]{0,127}")
_FAULT = re.compile(r"[a-z]+:[\w.-]{1,128}")
_PART = re.compile(r"[\w.:+-]{1,128}")
_HA_STATE = re.compile(r"(vm|ct):[0-9]+ started")
_BOOT_OPTION = re.compile(r"(onboot|startup) [a-z0-9=,]*")
_FLAG = re.compile(r"cluster|osd\.[0-9]+")


class NodeStep(enum.Enum):
    """The steps of a node, in their order. ``prepare`` and ``verify`` include the user's own tasks."""

    WAITING = "waiting"
    DRAIN = "drain"
    PREPARE = "prepare"
    INSTALL = "install"
    RESTART = "restart"
    VERIFY = "verify"
    RELEASE = "release"
    SETTLE = "settle"
    DONE = "done"


class Reboot(enum.Enum):
    """When a node is restarted. ``auto``: if new software would not run otherwise."""

    AUTO = "auto"
    ALWAYS = "always"
    NEVER = "never"


@dataclass(slots=True)
class NodeProgress:
    """The progress of one node in a rolling upgrade, and what has to be undone on it.

    :ivar step: the node's first step that is not finished.
    :ivar failure: the kind of error with which that step has failed; empty if it has not.
    :ivar before, after: the versions of pve-manager before and after the upgrade.
    :ivar empties: whether the node's guests leave; otherwise it is upgraded in place.
    :ivar modified: whether the node's software may have been changed, so that it has to prove that it is healthy.
    :ivar restarted_at: Unix time in the cluster just before its restart was requested.
    :ivar kernel: the kernel that the node must boot.
    :ivar maintenance, noout, onboot: what has to be undone: HA maintenance mode, flags of Ceph, and guests whose
        ``onboot`` was turned off. Each is recorded before it is done.
    :ivar faults: what did not work on the node before its round, such as ``storages:pbs``. None if that was not read.
    :ivar installs: whether packages are installed on the node; otherwise it is only restarted.
    :ivar outstanding: a phrase for the report on the parts of the node's update that are not in effect.
    :ivar versions: the package versions of the hypervisor after the node's installation.
    :ivar own_versions: the versions in which the node's check differed from the first node's, because its sources
        differ.
    :ivar health: what worked before the node's installation, such as ``{"ports:bond0": ["eno1"]}``. None if not read.
    :ivar modules: the modules that DKMS had built for the running kernel before the installation.
    :ivar absence_s: the seconds for which the plan expects guests that stay on the node to be off.
    :ivar staying: the guests that run on after the drain, and go down with the node.
    :ivar homebound: the guests that could leave, but that the plan of the whole upgrade keeps on the node.
    :ivar ha_states: only from release 1.6.0: the earlier state of each guest that HA ignores, by its HA resource.
    :ivar boot_options: likewise: the earlier ``onboot`` and ``startup`` of the guests changed for that; empty if unset.
    """

    step: NodeStep = NodeStep.WAITING
    failure: str = ""
    before: str = ""
    after: str = ""
    empties: bool = True
    reboot: Reboot = Reboot.AUTO
    modified: bool = False
    restarted_at: int = 0
    kernel: str = ""
    maintenance: bool = False
    noout: tuple[str, ...] = ()
    onboot: frozenset[int] = frozenset()
    faults: tuple[str, ...] | None = None
    installs: bool = True
    outstanding: str = ""
    versions: dict[str, str] = field(default_factory=dict)
    own_versions: dict[str, str] = field(default_factory=dict)
    health: dict[str, tuple[str, ...]] | None = None
    modules: tuple[str, ...] = ()
    absence_s: int = 0
    staying: frozenset[int] = frozenset()
    homebound: frozenset[int] = frozenset()
    ha_states: dict[str, str] = field(default_factory=dict)
    boot_options: dict[str, dict[str, str]] = field(default_factory=dict)

    @property
    def open(self) -> bool:
        """Whether work on the node has started and is not finished."""
        return self.step not in (NodeStep.WAITING, NodeStep.DONE)

    @property
    def out_of_service(self) -> bool:
        """Whether the node must not get guests."""
        return self.open and self.step is not NodeStep.SETTLE

    def forget_round(self) -> None:
        """Drop what only an open node needs, because the record has little room."""
        self.health = None
        self.staying = frozenset()


@dataclass(frozen=True, slots=True)
class UpgradeChoices:
    """The variables of the role that a later run takes over, unless it sets them itself."""

    nodes: frozenset[str] = frozenset()
    to: frozenset[str] = frozenset()
    goal: str = ""
    major: bool = False
    restart_only: bool = False
    homing: Homing = Homing.NEVER
    pinned: Pinned = Pinned.FAIL
    reboot: Reboot = Reboot.AUTO
    stopped: bool = False
    keep_stopped: bool = False
    order: tuple[str, ...] = ()
    last: tuple[str, ...] = ()
    max_down: dict[str, int] = field(default_factory=dict)
    relax_ha_rules: bool = False
    stay: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class ReplicaPlaces:
    """The nodes on which a guest's replicas belong, and the other nodes on which it has been since it left home."""

    vmid: int
    nodes: tuple[str, ...]
    visited: tuple[str, ...] = ()

    def with_replicas(self, targets: set[str]) -> ReplicaPlaces:
        """Add the replicas that somebody has made meanwhile. A migration only leaves one where the guest has been."""
        added = targets.difference(self.visited)
        return replace(self, nodes=tuple(sorted(added.union(self.nodes))))

    def with_visit(self, node: str) -> ReplicaPlaces:
        return self if node in (*self.nodes, *self.visited) else replace(self, visited=(*self.visited, node))


@dataclass(slots=True)
class UpgradeProgress:
    """The progress of a whole rolling upgrade.

    Guests that are away or shut down are in the common fields of the record.

    :ivar id: the ID of the upgrade, the same for all of its runs.
    :ivar hooks: the names of the hooks for which the upgrade was given a file of tasks, such as ``after``.
    :ivar running: the guests that have run since ``running_since``, and that nobody is known to have stopped.
    :ivar running_since: the Unix time in the cluster at which the upgrade began, or went on after its last pause.
    :ivar places: the node on which the guests of ``running`` belong that HA manages, if guests are to return.
    :ivar affected: the guests of ``running`` that were on the nodes of the round.
    :ivar round_began: the Unix time in the cluster at which the open round began.
    :ivar marked: whether the upgrade owns the pool that ``rolling_upgrade_mark`` names.
    :ivar complete: whether only the report is left to do.
    :ivar target: the version of pve-manager that the plan expects.
    :ivar proven: the guests that have passed their proof, and have to pass it again after each round.
    :ivar renew: nodes whose VMs move after the last node, if they run an older QEMU.
    :ivar returning: the VMs that only get their node's newer QEMU by leaving the node and coming back, by node.
    :ivar owed: the guests for which the user's tasks after the drain have yet to run, by node.
    :ivar versions: the package versions of the hypervisor that the remaining nodes get: those of a file, or of the
        first node.
    :ivar removed: nodes that have left the cluster since the upgrade began.
    :ivar replicas: where the replicas of the guests belong that have left and are to return.
    """

    id: str
    nodes: dict[str, NodeProgress]
    choices: UpgradeChoices = field(default_factory=UpgradeChoices)
    hooks: tuple[str, ...] = ()
    running: tuple[int, ...] = ()
    running_since: int = 0
    places: dict[int, str] = field(default_factory=dict, metadata=UNSAVED)
    affected: tuple[int, ...] = ()
    round_began: int = 0
    marked: bool = False
    complete: bool = False
    target: str = ""
    renew: tuple[str, ...] = ()
    proven: tuple[int, ...] = ()
    returning: dict[str, tuple[int, ...]] = field(default_factory=dict)
    owed: dict[str, Owed] = field(default_factory=dict)
    removed: tuple[str, ...] = ()
    versions: dict[str, str] = field(default_factory=dict)
    replicas: tuple[ReplicaPlaces, ...] = ()

    @property
    def open(self) -> list[str]:
        """The nodes of the current round that are not done."""
        return [name for name, node in self.nodes.items() if node.open]

    @property
    def waiting(self) -> list[str]:
        """The nodes that are still to be upgraded, also those that an earlier run has failed on and released."""
        return [name for name, node in self.nodes.items() if node.step is NodeStep.WAITING]

    @property
    def failed(self) -> list[str]:
        return [name for name, node in self.nodes.items() if node.failure]

    @property
    def all_done(self) -> bool:
        return len(self.nodes_at(NodeStep.DONE)) == len(self.nodes)

    def nodes_at(self, step: NodeStep) -> list[str]:
        """Return the nodes at a step, except those that have failed."""
        return [name for name, node in self.nodes.items() if node.step is step and not node.failure]

    def versions_for(self, name: str) -> dict[str, str]:
        """Return the versions that a node has to get; empty for the newest."""
        overrides = self.nodes[name].own_versions if name in self.nodes else {}
        return {package: overrides.get(package, version) for package, version in self.versions.items()}

    def is_major(self, name: str) -> bool:
        """Return whether a node goes from Proxmox VE 8 to 9."""
        return self.choices.major and self.nodes[name].empties and self.nodes[name].before.startswith("8.")


@dataclass(frozen=True, slots=True)
class _PackedPlaces:
    """``places`` in about one byte for each guest. Releases before 2.0.0 ignore it.

    :ivar numbers: for each guest of ``running`` in the order of their IDs, the position of its place in ``nodes``.
    """

    nodes: tuple[str, ...] = ()
    numbers: tuple[int, ...] = ()


def _pack_places(progress: UpgradeProgress, homes: Mapping[int, str]) -> _PackedPlaces:
    unknown = {vmid: node for vmid, node in progress.places.items() if homes.get(vmid) != node}
    if not unknown:
        return _PackedPlaces()
    places = [unknown.get(vmid, "") for vmid in sorted(progress.running)]
    nodes = tuple(sorted(set(places)))
    return _PackedPlaces(nodes, tuple(map(nodes.index, places)))


def _unpack_places(packed: _PackedPlaces, running: Iterable[int]) -> dict[int, str]:
    names = {number: name for number, name in enumerate(packed.nodes) if name}
    return {vmid: names[number] for vmid, number in zip(running, packed.numbers, strict=False) if number in names}


def to_record(progress: UpgradeProgress, homes: Mapping[int, str] | None = None) -> dict[str, Any]:
    """Serialize the progress compactly: without defaults, and guest IDs as their differences.

    :param homes: those of the guests that the record lists as away. ``places`` does not repeat them.
    """
    data: dict[str, Any] = serialize(progress)
    if not progress.replicas:
        del data["replicas"]
    defaults = serialize(NodeProgress())
    nodes = {}
    for name, row in data["nodes"].items():
        nodes[name] = {key: value for key, value in row.items() if value != defaults[key]}
    return data | {
        "nodes": nodes,
        "affected": _delta_encode(progress.affected),
        "running": _delta_encode(progress.running),
        "proven": _delta_encode(progress.proven),
        "placed": serialize(_pack_places(progress, homes or {})),
    }


def from_record(data: Any, homes: Mapping[int, str] | None = None) -> UpgradeProgress:
    """Parse and validate what :func:`to_record` returned, which anybody may have edited.

    :raises Malformed: the data has the wrong form or an invalid value. The error says which.
    """
    progress = deserialize(UpgradeProgress, data)
    progress.affected = tuple(accumulate(progress.affected))
    progress.running = tuple(accumulate(progress.running))
    progress.proven = tuple(accumulate(progress.proven))
    if homes and progress.choices.homing is not Homing.NEVER:
        progress.places = {vmid: homes[vmid] for vmid in progress.running if vmid in homes}
    progress.places |= _unpack_places(deserialize(_PackedPlaces, data.get("placed", {})), progress.running)

    nodes = progress.nodes.values()
    wrong = _invalid_names(progress)
    wrong += [flag for node in nodes for flag in node.noout if not _FLAG.fullmatch(flag)]
    wrong += [action for owed in progress.owed.values() for action in owed if action not in ACTIONS]
    wrong += _invalid_faults(nodes)
    wrong += _invalid_choices(progress.choices)
    wrong += _invalid_versions(progress.versions)
    for node in nodes:
        wrong += _invalid_software(node)
        wrong += _invalid_guest_settings(node)
        wrong += _invalid_health(node)

    if wrong:
        raise Malformed(f"{wrong[0][:60]!r} is not valid")
    return progress


def _invalid_names(progress: UpgradeProgress) -> list[str]:
    """Return the invalid ones among the ID and the names of nodes, hooks, releases and kernels."""
    choices = progress.choices
    names = [progress.id, *progress.nodes, *progress.hooks, *progress.renew, *progress.returning, *progress.owed]
    names += [*choices.nodes, *choices.to, *choices.order, *choices.last, *progress.removed]
    names += set(progress.places.values())
    names += {name for places in progress.replicas for name in (*places.nodes, *places.visited)}

    optional = [choices.goal]
    for node in progress.nodes.values():
        optional += [node.before, node.after, node.kernel]
    optional.append(progress.target)
    names += filter(None, optional)
    return [name for name in names if not _NAME.fullmatch(name)]


def _invalid_faults(nodes: Collection[NodeProgress]) -> list[str]:
    """Return the invalid texts on what did not work on the nodes, has failed, or is not in effect."""
    wrong = [fault for node in nodes for fault in node.faults or () if not _FAULT.fullmatch(fault)]
    wrong += [text for node in nodes for text in (node.failure, node.outstanding) if not text.isprintable()]
    return wrong


def _invalid_choices(choices: UpgradeChoices) -> list[str]:
    """Return the invalid entries of ``max_down`` and ``stay``."""
    wrong = [f"{tag}={limit}" for tag, limit in choices.max_down.items() if limit < 0 or not tag.isprintable()]
    wrong += [word for word in choices.stay if not word.isprintable()]
    return wrong


def _invalid_software(node: NodeProgress) -> list[str]:
    """Return a node's invalid package versions and kernel modules."""
    wrong = _invalid_versions(node.versions)
    wrong += _invalid_versions(node.own_versions)
    wrong += [name for name in node.modules if not _PART.fullmatch(name)]
    return wrong


def _invalid_guest_settings(node: NodeProgress) -> list[str]:
    """Return the keys of the invalid HA states and boot options that a node's guests are to get back."""
    wrong = [sid for sid, state in node.ha_states.items() if not _HA_STATE.fullmatch(f"{sid} {state}")]
    for options in node.boot_options.values():
        wrong += [key for key, value in options.items() if not _BOOT_OPTION.fullmatch(f"{key} {value}")]
    return wrong


def _invalid_health(node: NodeProgress) -> list[str]:
    """Return the invalid names among what worked on a node before its installation."""
    wrong = []
    for part, members in (node.health or {}).items():
        wrong += [name for name in (part, *members) if not _PART.fullmatch(name)]
    return wrong


def _invalid_versions(versions: Versions) -> list[str]:
    return [f"{name} {version}" for name, version in versions.items() if why_invalid(name, version)]


def _delta_encode(vmids: Iterable[int]) -> list[int]:
    """Return the differences between the sorted IDs, starting from 0."""
    return [after - before for before, after in pairwise([0, *sorted(vmids)])]
