# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The parts of a plan: steps, moves, guests that stay, and the proof that there is enough room. Also as JSON.

Times are seconds since the plan began, to the millisecond; memory and disks are bytes. A plan is data: carrying it out
means to judge each move again when its turn comes.
"""

from __future__ import annotations

import enum
import hashlib
import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from itertools import groupby
from typing import Any

from ...checks.pinned import as_reason
from ...common.codec import UNSAVED, Malformed, deserialize, serialize
from ...common.errors import Invalid
from ...model.cluster.resources import Guest
from ...model.moves.move import Mode
from ...model.software.installation import Software
from ...model.state import ClusterState

VERSION = 9
"""The version of the format. It grows with each change of the fields.

Earlier versions lack only fields that have defaults; see also ``compat/plans.py``.
"""


class How(enum.Enum):
    """What starts a move.

    ``request``: it is asked for, as for any guest. ``along``: nobody asks; the HA manager takes the guest along with
    ``Move.leader`` (positive resource affinity). ``maintenance``: asking would not last, because an HA rule prefers the
    source; the HA manager moves the guest when its node enters maintenance mode, and chooses the target by its rules.
    ``failback``: the HA manager brings the guest back by itself when the node is out of maintenance mode.
    """

    REQUEST = "request"
    AS_PARTNER = "along"
    MAINTENANCE = "maintenance"
    FAILBACK = "failback"


class StepKind(enum.Enum):
    """What a step is for.

    ``drain``: a node is emptied. ``upgrade``: emptied, upgraded, restarted. ``install``: upgraded in place, because
    nothing has to be restarted. ``home``: guests only move, usually back to where they were.
    """

    DRAIN = "drain"
    UPGRADE = "upgrade"
    INSTALL = "install"
    HOME = "home"


class Fate(enum.Enum):
    """What happens to a guest that does not move.

    ``stays``: it does not run, so it may stay where it is. ``stop``: it is shut down before its node restarts, and
    started afterwards. ``holds``: it keeps its node from being emptied.
    """

    STAYS = "stays"
    STOP = "stop"
    HOLDS = "holds"


@dataclass(frozen=True, slots=True)
class Move:
    """The planned move of one guest from ``source`` to ``target``.

    :ivar id: the ID of the move, unique in the plan. Moves are listed by ID, in the order in which they begin.
    :ivar step: the number of the move's step.
    :ivar bytes: the bytes that are sent over the network.
    :ivar start: the earliest start, in seconds since the plan began.
    :ivar after: IDs of moves that must have ended before.
    :ivar replica: whether only the difference to a replica is sent.
    :ivar sync: whether to replicate once before the move.
    :ivar ha: whether the HA manager carries the move out.
    :ivar memory: the bytes of memory that the guest takes on the target from the start of the move.
    :ivar disks: the bytes that the guest takes on each storage of the target, replicas not counted.
    :ivar warnings: IDs of findings that do not block.
    :ivar others: targets to try when this one fails, best first.
    :ivar relaxes: the HA rules that are disabled for the move.
    :ivar beside: the labels of the guests of those rules with which this guest will share its target.
    :ivar along: the key under which plans and results have :attr:`leader`.
    :ivar warning_texts: problem and remedy of each warning to print, by ID, unless an earlier move of the step has it.
    :ivar discs: the discs that are taken out first, by drive.
    :ivar storage_map: the new storage of the volumes that get another one, by their storage on the source.
    :ivar same_pool: whether those are only other IDs of the same pools.
    :ivar why_restart: why a VM does not move live.
    :ivar outage: the seconds for which the guest is off.
    :ivar downtime: the seconds from the request to shut the guest down until it has booted.
    :ivar assumed: ``shutdown`` and ``boot``, if ``downtime`` has a usual time for that, and not the guest's own.
    :ivar alone: whether no other move shares the links of its nodes, because the guest is off while it is copied.
    :ivar pending: the keys of the pending changes that its restart applies.
    :ivar killed_after: the seconds after which HA kills the guest if it has not shut down; 0 if HA does not.
    :ivar boot: the seconds after its start for which a guest counts as down, unless it is seen to serve.
    :ivar steered: whether the guest's failback is turned off for the move, so that it needs no maintenance mode.
    :ivar share: the KiB/s that it holds of ``Plan.safe_rates``. That is its limit, unless HA carries it out.
    :ivar reason: why this target was chosen. It is for the trace, and is not saved.
    """

    id: int
    step: int
    guest: int
    name: str
    type: str
    source: str
    target: str
    mode: Mode
    bytes: int = 0
    seconds: float = 0.0
    start: float = 0.0
    after: tuple[int, ...] = ()
    replica: bool = False
    sync: bool = False
    ha: bool = False
    how: How = How.REQUEST
    along: int | None = None
    memory: int = 0
    disks: Mapping[str, int] = field(default_factory=dict)
    warnings: tuple[str, ...] = ()
    others: tuple[str, ...] = ()
    relaxes: tuple[str, ...] = ()
    beside: tuple[str, ...] = ()
    warning_texts: Mapping[str, str] = field(default_factory=dict)
    discs: Mapping[str, str] = field(default_factory=dict)
    storage_map: Mapping[str, str] = field(default_factory=dict)
    same_pool: bool = False
    why_restart: str = ""
    outage: float = 0.0
    downtime: float = 0.0
    assumed: tuple[str, ...] = ()
    alone: bool = False
    pending: tuple[str, ...] = ()
    killed_after: int = 0
    boot: float = 0.0
    steered: bool = False
    share: int = 0
    reason: str = field(default="", compare=False, metadata=UNSAVED)

    @property
    def leader(self) -> int | None:
        """The VMID of the partner whose migration takes this guest along; None if it has a migration of its own."""
        return self.along

    @property
    def needs_maintenance(self) -> bool:
        """Whether the guest runs on its node until that is in maintenance mode."""
        return self.how is How.MAINTENANCE and self.mode is not Mode.OFFLINE

    @property
    def restarts_vm(self) -> bool:
        return self.mode is Mode.RESTART and self.type == "qemu"

    @property
    def end(self) -> float:
        return round(self.start + self.seconds, 3)

    @property
    def booted_at(self) -> float:
        return round(self.end + self.boot, 3)

    @property
    def label(self) -> str:
        return f"{self.guest} {self.name}" if self.name else str(self.guest)


@dataclass(frozen=True, slots=True)
class Stay:
    """A guest that does not leave its node in a step, and why.

    :ivar findings: the IDs of the findings that keep the guest from moving; none when it may stay.
    :ivar remedy: advice for the user.
    :ivar outage: the seconds for which an upgrade keeps the guest off. After a drain, the user decides that.
    :ivar downtime, assumed: as of a :class:`Move`.
    :ivar pending: the keys of the pending changes that its shutdown applies.
    :ivar killed_after: the seconds after which HA kills the guest if it has not shut down; 0 if HA does not.
    :ivar warning_texts: problem and remedy by the ID of each finding about its shutdown that does not block.
    :ivar unprotected: only in plans of release 1.6.0: whether HA ignores the guest while its node is upgraded.
    """

    step: int
    guest: int
    name: str
    node: str
    fate: Fate
    why: str
    findings: tuple[str, ...] = ()
    remedy: str = ""
    outage: float = 0.0
    downtime: float = 0.0
    assumed: tuple[str, ...] = ()
    pending: tuple[str, ...] = ()
    killed_after: int = 0
    warning_texts: Mapping[str, str] = field(default_factory=dict)
    unprotected: bool = False

    @classmethod
    def of(cls, guest: Guest, step: int, why: str) -> Stay:
        """Return the entry for a guest that may stay on its node."""
        why = as_reason(guest, why)
        return cls(step=step, guest=guest.vmid, name=guest.name, node=guest.node, fate=Fate.STAYS, why=why)

    @property
    def label(self) -> str:
        return f"{self.guest} {self.name}" if self.name else str(self.guest)

    @property
    def explanation(self) -> str:
        return f"{self.why}; {self.remedy}."

    @property
    def problem(self) -> str:
        """The entry in ``problems`` of a drain that the guest holds up."""
        return cannot_leave(self.label, self.node) + self.explanation


def cannot_leave(label: str, node: str) -> str:
    """Return the start of each problem that is about a guest which stays. Printers tell by it which guest is meant."""
    return f"{label} cannot leave {node}: "


@dataclass(frozen=True, slots=True)
class SkippedNode:
    """A node that the plan leaves alone, and why."""

    node: str
    why: str


@dataclass(frozen=True, slots=True)
class Step:
    """One step of a plan: the work on one node or, if ``node`` is empty, only moves such as returns.

    :ivar moves: the IDs of the step's moves.
    :ivar start: the start of the step's first move, in seconds since the plan began.
    :ivar seconds: the seconds from ``start`` until the last move ends.
    :ivar work: the seconds for upgrading and restarting the node after the moves.
    :ivar at_least: seconds below which the moves cannot be done.
    :ivar maintenance: whether the node has to be in HA maintenance mode while it is worked on.
    :ivar skipped: whether the step is left out, because a guest cannot leave the node.
    :ivar before: the node's version before the step, if known.
    :ivar round: the number of the step's round, whose nodes are worked on together; 0 for a step that upgrades no node.
    :ivar limited_by: why its round has no more nodes.
    :ivar restart_for: the updates that only a restart of the node puts into effect.
    :ivar renews: for a step without a node, the node whose VMs move because they run an older QEMU.
    :ivar absence: the seconds for which guests that stay on the node are off.
    """

    number: int
    node: str
    kind: StepKind
    moves: tuple[int, ...] = ()
    start: float = 0.0
    seconds: float = 0.0
    work: float = 0.0
    at_least: float = 0.0
    bytes: int = 0
    maintenance: bool = False
    skipped: bool = False
    before: str | None = None
    round: int = 0
    limited_by: str = ""
    restart_for: tuple[str, ...] = ()
    renews: str = ""
    absence: float = 0.0


def rounds_of(steps: Iterable[Step]) -> list[list[Step]]:
    """Return the steps in groups that are carried out together."""
    return [list(group) for _key, group in groupby(steps, lambda step: step.round or -step.number)]


@dataclass(frozen=True, slots=True)
class Bounds:
    """Lower bounds of any plan for the same work: moves, bytes, and seconds of moving."""

    moves: int = 0
    bytes: int = 0
    seconds: float = 0.0


@dataclass(frozen=True, slots=True)
class Room:
    """The use and the limit of a node's memory, or of one of its storages, during one step.

    :ivar storage: the ID of the storage; empty for memory.
    :ivar before: the bytes in use at the beginning of the step.
    :ivar peak: the most bytes in use at any moment of the step.
    :ivar after: the bytes in use at the end of the step.
    """

    step: int
    node: str
    storage: str
    before: int
    peak: int
    after: int
    limit: int
    at: float = 0.0


@dataclass(frozen=True, slots=True)
class Proof:
    """The result of replaying a plan against the capacities and rules of the cluster.

    :ivar rooms: the memory and storages that each step touches.
    :ivar broken: a sentence for each thing that would not hold.
    """

    rooms: tuple[Room, ...] = ()
    broken: tuple[str, ...] = ()

    @property
    def holds(self) -> bool:
        return not self.broken


@dataclass(frozen=True, slots=True)
class ParallelLimits:
    """The most moves at the same time: from one node, to one node, in the cluster; 0 for no limit."""

    source: int = 4
    target: int = 4
    cluster: int = 0

    def lowered_to(self, given: ParallelLimits) -> ParallelLimits:
        """Return these limits of a plan, but those of a later run where its user has set lower ones.

        None is raised, because the plan was checked with its own.
        """

        def lower(planned: int, wanted: int, default: int) -> int:
            if wanted in (0, default):
                return planned
            return min(planned or wanted, wanted)

        usual = ParallelLimits()
        return ParallelLimits(
            source=lower(self.source, given.source, usual.source),
            target=lower(self.target, given.target, usual.target),
            cluster=lower(self.cluster, given.cluster, usual.cluster),
        )


@dataclass(frozen=True, slots=True)
class Plan:
    """The steps and moves of a drain or an upgrade, with estimates and problems.

    :ivar kind: ``drain``, ``upgrade`` or ``moves``.
    :ivar fingerprint: the hash of the cluster's state that the plan was made for; see :func:`fingerprint`.
    :ivar ca_fingerprint: the fingerprint of that cluster's CA, because another cluster may have the same name.
    :ivar nodes: the nodes, in the order in which they are worked on.
    :ivar blind_bytes: the bytes that the same moves would send without replicas.
    :ivar goal: version that nodes are brought to, as far as it is known.
    :ivar software: what a rolling upgrade installs; None if nothing, or if no node was asked.
    :ivar problems: why the plan must not be carried out; empty when it can be.
    :ivar relaxable: HA rules that hold guests, and that ``relax_ha_rules`` would disable.
    :ivar bwlimit: the lowest limit in KiB/s with which a migration leaves room for corosync; 0 for no limit.
    :ivar bwlimit_alone: the highest such limit.
    :ivar safe_rates: the KiB/s that migrations may take together of each node's link. Without ``bwlimit``, they
        only hold for a second attempt to a slower node.
    """

    kind: str
    fingerprint: str
    version: int = VERSION
    cluster: str | None = None
    ca_fingerprint: str | None = None
    made_at: int | None = None
    nodes: tuple[str, ...] = ()
    steps: tuple[Step, ...] = ()
    moves: tuple[Move, ...] = ()
    stays: tuple[Stay, ...] = ()
    left: tuple[SkippedNode, ...] = ()
    bounds: Bounds = field(default_factory=Bounds)
    proof: Proof = field(default_factory=Proof)
    limits: ParallelLimits = field(default_factory=ParallelLimits)
    rate: float = 0.0
    observed: bool = False
    bytes: int = 0
    blind_bytes: int = 0
    seconds: float = 0.0
    moving_seconds: float = 0.0
    pinned: str = "fail"
    homing: str = "never"
    goal: str | None = None
    software: Software | None = None
    problems: tuple[str, ...] = ()
    relaxable: tuple[str, ...] = ()
    bwlimit: int = 0
    bwlimit_alone: int = 0
    safe_rates: Mapping[str, int] = field(default_factory=dict)

    @property
    def ok(self) -> bool:
        return not self.problems

    def moves_of(self, step: Step) -> tuple[Move, ...]:
        """Return the moves of a step in the order in which they start."""
        wanted = set(step.moves)
        return tuple(move for move in self.moves if move.id in wanted)

    def stays_of(self, step: int, fate: Fate | None = None) -> list[Stay]:
        """Return the guests that do not move in the step with this number; all, or those with one fate."""
        return [stay for stay in self.stays if stay.step == step and fate in (None, stay.fate)]

    def as_dict(self) -> dict[str, Any]:
        """Return the plan as JSON-compatible values."""
        found: dict[str, Any] = serialize(self)
        return found

    def as_json(self) -> str:
        """Return the plan as text. The same plan gives the same text, so that plans can be compared by line."""
        return json.dumps(self.as_dict(), indent=2, sort_keys=True, ensure_ascii=False) + "\n"


def parse_plan(value: Any) -> Plan:
    """Read a plan from its serialized form, or from a result that contains one.

    :raises Invalid: the value is not a plan, or its format is too new.
    """
    if isinstance(value, Mapping) and isinstance(value.get("plan"), Mapping):
        value = value["plan"]
    if not isinstance(value, Mapping) or "fingerprint" not in value:
        raise Invalid("This is not a plan of upgrade_plan or drain: it has no fingerprint.")
    if value.get("version") not in range(1, VERSION + 1):
        raise Invalid(
            f"This plan has version {value.get('version')!r}, and this release reads the numbers 1 to {VERSION}:"
            " update pve.mobility, or create the plan again."
        )
    try:
        return deserialize(Plan, {**value, "version": VERSION})
    except Malformed as problem:
        raise Invalid(f"The plan cannot be read, {problem}: create it again.") from None


def fingerprint(state: ClusterState) -> str:
    """Return a hash of what a plan depends on: where guests are and what nodes run, not load, times or free space.

    A guest's replicas are the set of nodes that hold its data, so that a move to a replica leaves them as they are.
    """
    replicas: dict[int, set[str]] = {}
    for job in state.replication_jobs:
        if job.removing is None:
            replicas.setdefault(job.guest, {job.source}).add(job.target)
    shape: dict[str, Any] = {
        "name": state.name,
        "nodes": sorted((node.name, node.maxmem) for node in state.nodes),
        "versions": sorted((facts.name, facts.version) for facts in state.node_facts),
        "guests": sorted((guest.vmid, guest.type, guest.node, guest.running, guest.maxmem) for guest in state.guests),
        "replicas": sorted((vmid, sorted(nodes)) for vmid, nodes in replicas.items()),
        "resources": sorted((item.sid, item.state, item.failback) for item in state.ha_resources),
        "rules": sorted(
            (rule.id, rule.type, rule.positive, rule.strict, rule.active, rule.sids, sorted(rule.nodes.items()))
            for rule in state.ha_rules
        ),
        "storages": sorted((item.id, item.type, item.shared, item.disabled, item.nodes) for item in state.storages),
    }
    text = json.dumps(shape, sort_keys=True, ensure_ascii=False)
    return hashlib.sha256(text.encode()).hexdigest()[:16]
