# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Builds and checks moves from a snapshot of the cluster, and looks up guests, nodes and modes."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass, field
from functools import cached_property

from ...checks.corosync_link import limit_alone
from ...checks.finding import Finding, Severity
from ...checks.judge import HARMS, RISKS, judge_move, judge_scope
from ...checks.lifelines import CONSENTS
from ...checks.receiving_pool import UNHEALTHY, is_unhealthy
from ...checks.scope import Scope
from ...checks.space import check_move_space
from ...common.errors import Invalid
from ...common.spelling import match_ignoring_case, suggest_name, unknown_node_message
from ...model.cluster.resources import Guest, Node, describe_unnamed_guests
from ...model.guests.precondition import Precondition
from ...model.moves.move import Mode, MoveFacts, default_move_mode
from ...model.moves.predicted_precondition import predict_precondition
from ...model.state import ClusterState
from ...model.verdicts.local_networks import Whereabouts
from .options import Options


@dataclass(frozen=True, slots=True)
class JudgedMove:
    """A move and what was found about it."""

    facts: MoveFacts
    findings: tuple[Finding, ...]
    options: Options

    @property
    def blocking(self) -> tuple[Finding, ...]:
        return self.options.blocking(self.findings)

    @property
    def risky(self) -> bool:
        """Whether the move may do harm, so that any other target is better."""
        return any(item.id in RISKS for item in self.findings)

    @property
    def harmful(self) -> bool:
        """Whether the move may harm the guest or its neighbours, and not only fail."""
        return any(item.id in HARMS for item in self.findings)

    @property
    def warnings(self) -> int:
        """The number of findings that are warnings."""
        return sum(item.severity is Severity.WARN for item in self.findings)


@dataclass
class MoveBuilder:
    """Build and check candidate moves on one snapshot of the cluster.

    :ivar foreseen: the precondition of each guest, by VMID. It does not depend on the target, so it is worked out once.
    :raises Invalid: the storage map names a source storage that the cluster does not have.
    """

    state: ClusterState
    options: Options
    foreseen: dict[int, Precondition] = field(default_factory=dict)

    def __post_init__(self) -> None:
        # Proxmox VE would ignore an unknown source, and put the disks elsewhere.
        check_storages(self.state, self.options.storage_map)

    def move(
        self,
        guest: Guest,
        target: Node,
        mode: Mode | None = None,
        arriving: frozenset[int] = frozenset(),
        leaving: frozenset[int] = frozenset(),
        *,
        eject: bool = False,
        same_pool: bool = False,
        others_follow: bool = False,
    ) -> MoveFacts:
        """Return the facts about moving the guest to the target. Nothing is moved.

        :param mode: the migration mode; None for the one that keeps the guest running or stopped as it is.
        :param eject: whether discs that the target lacks are taken out.
        :param same_pool: whether a storage that the target lacks is replaced by its ID for the same pool.
        :param others_follow: whether the other guests of its node leave too, for targets that are still open.
        """
        state = self.state
        precondition = self.foreseen.get(guest.vmid)
        if precondition is None:
            precondition = self.foreseen[guest.vmid] = predict_precondition(state, guest)
        managed = state.managed(guest)
        storage_map = self.options.storage_map
        if not managed:
            storage_map = self.options.storage_map_of(state, guest.vmid, target.name, same_pool=same_pool)
        return MoveFacts(
            guest=guest,
            target=target,
            mode=mode or default_move_mode(guest, guest.running),
            precondition=precondition,
            ha=state.ha if managed else None,
            replication=state.jobs_of(guest.vmid),
            with_local_disks=self.options.with_local_disks or managed,
            storage_map=storage_map,
            rules=state.rules_of(guest.sid) if managed else (),
            state=state,
            thresholds=self.options.thresholds,
            arriving=arriving,
            leaving=leaving,
            bwlimit=self.options.bwlimit,
            safe_limit=limit_alone(self.options.safe_rates, guest.node, target.name),
            placement=self.options.placement,
            eject=eject,
            homeward=self.options.homes.get(guest.vmid) == target.name,
            terms=self.options.terms,
            whereabouts=None if others_follow else Whereabouts(self.options.homes),
        )

    def judge(self, facts: MoveFacts) -> JudgedMove:
        """Run the checks on a move, and return it with their findings."""
        return JudgedMove(facts, tuple(judge_move(facts)), self.options)

    @cached_property
    def unhealthy_nodes(self) -> set[str]:
        """The nodes that have a pool in trouble."""
        return {row.node for row in self.state.storage_status if is_unhealthy(row.health)}

    def uses_unhealthy_pool(self, guests: Iterable[Guest], target: Node) -> bool:
        """Return whether one of the guests would bring data to a pool that is not healthy."""
        if target.name not in self.unhealthy_nodes or UNHEALTHY.id in self.options.accept:
            return False
        moves = (self.move(guest, target) for guest in guests if guest.node != target.name)
        return any(found.id == UNHEALTHY.id for move in moves for found in check_move_space(move))

    def obstacles(self, guest: Guest, targets: Iterable[Node]) -> dict[str, tuple[Finding, ...]]:
        """Return what blocks a guest by node, fewest findings first; empty as soon as one node can take it."""
        found = {}
        for target in targets:
            blocking = self.judge(self.move(guest, target, others_follow=True)).blocking
            # The controller and the gateway can leave. It is the run that needs a consent.
            found[target.name] = tuple(item for item in blocking if item.id not in CONSENTS)
            if not found[target.name]:
                return {}
        return dict(sorted(found.items(), key=lambda item: len(item[1])))


def judge_cluster_scope(
    state: ClusterState, options: Options, nodes: Collection[str] | None, guests: Iterable[Guest] | None
) -> list[Finding]:
    """Return findings that are not about a single move, for these nodes and guests. None means all."""
    scope = Scope(
        state=state,
        thresholds=options.thresholds,
        only_nodes=frozenset(nodes) if nodes is not None else None,
        only_guests=frozenset(guest.vmid for guest in guests) if guests is not None else None,
        zfs=options.zfs,
        isolated=options.isolated,
        placement=options.placement,
        port_speeds=options.port_speeds,
        old_code=options.old_code,
    )
    return list(judge_scope(scope))


def check_storages(state: ClusterState, names: Iterable[str]) -> None:
    """Check that all storages named by ``target_storage`` exist.

    :raises Invalid: one of the storages does not exist.
    """
    for name in filter(None, names):
        if state.storage(name) is None and state.knows("storages"):
            hint = suggest_name(name, (item.id for item in state.storages))
            raise Invalid(f"target_storage: the cluster has no storage {name}.{hint}")


def find_guest(state: ClusterState, wanted: int | str) -> Guest:
    """Return the guest with this VMID or name.

    :raises Invalid: there is no such guest, or several have that name.
    """
    if isinstance(wanted, int) or str(wanted).isdecimal():
        guest = state.guest(int(wanted))
        if guest is None:
            raise Invalid(f"No guest has the VMID {wanted}, or the user may not see it (VM.Audit).")
        return guest
    wanted = match_ignoring_case(wanted, {guest.name for guest in state.guests})
    named = [guest for guest in state.guests if guest.name == wanted]
    if len(named) == 1:
        return named[0]
    if not named and (unknown := describe_unnamed_guests(state.guests, state.nodes)):
        raise Invalid(f"No guest with a known name is called {wanted}. {unknown} If it is one of them, use its VMID.")
    if not named:
        hint = suggest_name(wanted, (guest.name for guest in state.guests))
        raise Invalid(f"No guest is called {wanted}, or the user may not see it (VM.Audit).{hint}")
    numbers = ", ".join(str(guest.vmid) for guest in named)
    raise Invalid(f"{len(named)} guests are named {wanted} ({numbers}). Use the VMID.")


def find_node(state: ClusterState, name: str) -> Node:
    """Return the node with this name.

    :raises Invalid: the cluster has no such node.
    """
    node = state.node(name)
    if node is None:
        raise Invalid(unknown_node_message(name, (item.name for item in state.nodes)))
    return node


def find_mode(guest: Guest, wanted: str, running: bool) -> Mode:
    """Return the migration mode that the option ``mode`` means for this guest.

    :raises Invalid: the mode does not fit the type of the guest.
    """
    if wanted == "auto":
        return default_move_mode(guest, running)
    mode = Mode(wanted)
    if mode is Mode.ONLINE and guest.type == "lxc" and running:
        raise Invalid(
            f"{guest.label} is a container: containers cannot migrate live. Use mode: restart (it is shut down,"
            " migrated and started), or auto."
        )
    # A stopped guest needs no special mode; Proxmox VE moves it offline whatever is asked.
    return mode if running else Mode.OFFLINE
