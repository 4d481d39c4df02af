# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Simulates an upgrade: nodes are emptied, upgraded and filled again, round by round."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache

from ...checks.finding import Finding
from ...checks.pinned import STAY, STAYING_IS_SHORTER
from ...common.grouped import group_by_key
from ...common.propstring import natural_sort_key
from ...common.quantity import and_more
from ...model.moves.move import Mode
from ...model.records.guest_changes import GuestChanges, merge_changes
from ...model.software.release import Version
from ...model.state import ClusterState
from ..drain import stay_of, version_of
from ..placement.affinity import Affinity, is_running
from ..placement.bounds import cheapest_moves, seconds_at_least
from ..placement.budgets import budgets_of
from ..placement.capacity import resources_for_move
from ..placement.causes import CLUSTER_FAULT
from ..placement.downtime import with_downtimes
from ..placement.estimate import Rates
from ..placement.explain import TargetRefusals
from ..placement.home import Homes, required_returns
from ..placement.moves import MoveBuilder
from ..placement.placed import PlacedGuest
from ..placement.plan import Fate, How, Move, SkippedNode, Stay, Step, StepKind, cannot_leave
from ..placement.policy import Pinned
from ..placement.projection import after_moves, after_upgrade
from ..placement.relaxing import targets_to_separate
from ..placement.repair import Repair
from ..placement.schedule import Job
from ..placement.shutdowns import judge_shutdowns
from ..placement.stayers import choose_stayers, cost_of_choice
from ..placement.steps import TimedMoves, schedule_moves
from ..placement.targets import TargetSearch
from .detours import DetourSearch
from .homing import returns_breaking_rules
from .policy import AUTO, Homing, UpgradePolicy
from .reach import waiting_for_last_node
from .renewal import RenewalTargetSearch, nodes_with_older_qemu, renewal_policy
from .returns import ReturnOrder
from .rounds import NO_ROOM, RoundRules

RETRIES = 2
"""How often a node is tried again because others had to go first, before its guests are given up."""


@dataclass(slots=True)
class UpgradeSimulation:
    """Simulate an upgrade for one order of nodes, and collect its steps and moves.

    :ivar goal: version of a node that is upgraded.
    :ivar safe: nodes that will not restart (any more).
    """

    state: ClusterState
    policy: UpgradePolicy
    known: dict[str, Version]
    goal: Version
    safe: set[str] = field(default_factory=set)
    deferred: set[int] = field(default_factory=set, init=False)
    """The guests whose return waits for the last node."""
    affinity: Affinity = field(init=False)
    rates: Rates = field(init=False)
    moves: list[Move] = field(default_factory=list)
    steps: list[Step] = field(default_factory=list)
    stays: list[Stay] = field(default_factory=list)
    left: list[SkippedNode] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)
    findings: list[Finding] = field(default_factory=list)
    """The findings about the shutdowns of the rounds."""
    homes: dict[int, str] = field(default_factory=dict)
    """The node that each guest left first, by VMID."""
    changes: tuple[GuestChanges, ...] = field(init=False)
    """What was changed about those guests so that they could leave."""
    time: float = 0.0
    blind_bytes: int = 0
    least: dict[int, Job] = field(default_factory=dict)
    """The cheapest first move of each guest."""

    def __post_init__(self) -> None:
        self.affinity = Affinity.of(self.state, self.policy.judge)
        self.rates = Rates.of(self.state, self.policy.judge.thresholds, is_limited=bool(self.policy.judge.safe_rates))
        self.changes = tuple(self.policy.judge.changes.values())

    def run(self, order: tuple[str, ...], installs: tuple[str, ...]) -> None:
        """Simulate all rounds, then the moves for a newer QEMU and the returns of guests.

        :param order: nodes that restart.
        :param installs: nodes that are upgraded in place, which costs no move.
        """
        waiting = sorted(installs, key=self.policy.rank)
        while waiting:
            nodes, why = self._choose_round_nodes(waiting, StepKind.INSTALL, {})
            self._add_round(nodes, StepKind.INSTALL, why)
            waiting = [node for node in waiting if node not in nodes]
        pending = dict.fromkeys(order, 0)
        while pending:
            placing, why = self._next_round(pending)
            for node in placing.sources:
                del pending[node]
            self._simulate_round(placing, why)
        renewed = self.renew()
        if self.policy.homing is Homing.END or (self.policy.homing is Homing.EACH and (renewed or not order)):
            self.go_home_within_rules(self.homes)
        if needed := required_returns(self.state, self.policy.judge.placement, self.homes):
            self.go_home_with_detours(needed)
        self._restore_placement()

    def renew(self) -> bool:
        """Plan moves for the VMs that run an older QEMU than their node has. Return whether there are any."""
        # A node that is skipped is left alone, and gets no new QEMU.
        restarted = {step.node for step in self.steps if step.kind is StepKind.UPGRADE}
        moved = {move.guest for move in self.moves}
        steps_before = len(self.steps)
        for node in sorted(self.policy.needs.keys() - restarted, key=natural_sort_key):
            running = {guest.vmid for guest in self.state.guests_on(node) if is_running(guest)}
            if vms := (self.policy.needs[node].old_vms & running) - moved:
                self._renew_vms_of_node(node, vms)
        return len(self.steps) > steps_before

    def _renew_vms_of_node(self, node: str, vms: frozenset[int]) -> None:
        """Add a step that moves the VMs off the node, and one back for those that land on an older QEMU."""
        number = len(self.steps) + 1
        behind = nodes_with_older_qemu(self.state, self.policy, node)
        policy = renewal_policy(self.state, self.policy, vms)
        placing = RenewalTargetSearch(self.state, node, self.affinity, policy=policy, levels=self.known, worse=behind)
        placing.place()
        self.stays += placing.refused(number)
        self.homes = dict.fromkeys(placing.placed, node) | self.homes
        self._add_step("", StepKind.HOME, 0.0, self._add_moves(placing.placed.values(), number))
        self.steps[-1] = replace(self.steps[-1], renews=node)
        self.go_home({vmid: node for vmid, item in placing.placed.items() if item.target in behind})

    def _restore_placement(self) -> None:
        """Let the rules that have yielded hold again, by moving guests that are still away."""
        if not any(self.policy.judge.placement.broken(self.state.guests)):
            return
        away = {vmid: home for vmid, home in self.homes.items() if (now := self.state.guest(vmid)) and now.node != home}
        self.go_home(Repair(self.state, self.policy, self.known, movable=away).targets())

    def _choose_round_nodes(
        self, pending: list[str], kind: StepKind, refused: Mapping[str, str]
    ) -> tuple[list[str], str]:
        """Return nodes that may be away together, and why they are not more."""
        most = self.policy.parallel_nodes
        if most == 1 or len(pending) == 1:
            return pending[:1], ""
        if self.policy.canary and not any(step.round and step.kind is kind for step in self.steps):
            return pending[:1], "the first node goes alone"
        size_reason = f"parallel_nodes is {most}"
        if most == AUTO:
            # Guests that find no room on a finished node move twice.
            most, size_reason = len(self.safe) + 2, "rounds grow with the number of finished nodes"
        rules = RoundRules(self.state, self.affinity, self.policy, emptied=kind is StepKind.UPGRADE)
        nodes, why = rules.choose(pending, self.known, most, refused, grows=self.policy.parallel_nodes == AUTO)
        if len(nodes) == len(pending):
            return nodes, ""
        return nodes, why or size_reason

    def _next_round(self, pending: dict[str, int]) -> tuple[TargetSearch, str]:
        """Return the targets for the guests of the next nodes, and why the nodes are not more."""
        refused: dict[str, str] = {}
        alone = cache(self._new_target_search)
        while True:
            nodes, why = self._choose_round_nodes(list(pending), StepKind.UPGRADE, refused)
            if len(nodes) < 2:
                # The reason is about the chosen node, so that one is tried first.
                placing = self._next_single_node(pending, nodes, alone)
                return placing, why if [placing.source] == nodes else NO_ROOM
            placing = self._new_target_search(*sorted(nodes, key=natural_sort_key))
            # A single node that does not fit shows early. Among several, the whole result decides which one leaves.
            placing.place_restricted()
            misfits = self._nodes_that_do_not_fit(placing, alone)
            if len(misfits) != 1:
                placing.place()
                misfits = self._nodes_that_do_not_fit(placing, alone) or self._over_budget(placing, nodes)
            if not misfits:
                return placing, why
            node = next(iter(misfits))
            refused[node] = misfits[node]

    def _stays_of_held_guests(self, placing: TargetSearch) -> list[Stay]:
        """Return the plan's entries for the guests that have found no target."""
        return [stay_of(item, 0, self.policy) for _vmid, item in sorted(placing.held.items())]

    def _nodes_that_do_not_fit(self, placing: TargetSearch, alone: Callable[[str], TargetSearch]) -> dict[str, str]:
        """Return the nodes that do not fit into the round, and why. No guest is shut down only to save time."""
        found: dict[str, str] = {}
        for node, stays in group_by_key((stay.node, stay) for stay in self._stays_of_held_guests(placing)).items():
            for stay in stays:
                if stay.fate is Fate.STOP and not {STAY, STAYING_IS_SHORTER}.isdisjoint(stay.findings):
                    continue
                if (hindrance := alone(node).why_guest_cannot_leave(stay.guest)) is None:
                    found.setdefault(node, NO_ROOM)
                elif stay.fate is Fate.HOLDS or self._may_leave_later(stay.guest, hindrance):
                    found.setdefault(node, f"{stay.label} could not leave")
        return found

    def _may_leave_later(self, vmid: int, hindrance: TargetRefusals) -> bool:
        """Return whether the guest may find a target once other guests have moved.

        A node that a strict rule does not list stays closed to the guest, wherever the others go.
        """
        lists = [rule.nodes for rule in self.policy.judge.placement.of(vmid) if rule.strict and rule.nodes]
        reasons = {node: found for node, found in hindrance.reasons.items() if all(node in nodes for nodes in lists)}
        return replace(hindrance, reasons=reasons).later

    def _over_budget(self, placing: TargetSearch, nodes: list[str]) -> dict[str, str]:
        """Return a node that has to leave the round because of ``max_down``, and why."""
        down = [stay.guest for stay in self._stays_of_held_guests(placing) if stay.fate is Fate.STOP]
        for vmid, item in placing.placed.items():
            if item.how is How.MAINTENANCE and item.judged.facts.mode is Mode.RESTART:
                down.append(vmid)
        for budget in budgets_of(self.state.guests, self.policy.max_down):
            if why := budget.excess(down):
                homes = {guest.node for guest in map(self.state.guest, budget.members.keys() & down) if guest}
                return {max(homes.intersection(nodes) or nodes, key=nodes.index): why}
        return {}

    def _next_single_node(
        self, pending: dict[str, int], first: Iterable[str], alone: Callable[[str], TargetSearch]
    ) -> TargetSearch:
        """Return the targets for the first node that need not wait for others, or else for the first node."""
        nodes = list(dict.fromkeys([*first, *pending]))
        for node in nodes:
            if node != nodes[0] and pending[node] > RETRIES:
                continue
            placing = alone(node)
            placing.place(give_up=True)
            pending[node] += 1
            if not placing.better_later:
                return placing
        placing = alone(nodes[0])
        placing.place()
        return placing

    def _new_target_search(self, node: str, *beside: str) -> TargetSearch:
        """Return a search for targets that empties these nodes and avoids those yet to restart."""
        worse = {item.name for item in self.state.nodes} - self.safe
        later = worse - {node, *beside}
        absences = {name: self.policy.absence(name, self.known[name]) for name in worse}
        is_major = any(self.policy.is_major(name, self.known[name]) for name in (node, *beside))
        return TargetSearch(
            self.state,
            node,
            self.affinity,
            policy=replace(
                self._policy_with_debts(),
                absences=absences,
                returning=self.policy.homing is not Homing.NEVER,
                plain_reboot=not (is_major or self.policy.own_restart),
            ),
            levels=self.known,
            worse=worse,
            beside=beside,
            later=later,
            reserved=self._reserved_memory(sorted(later, key=natural_sort_key)),
        )

    def _policy_with_debts(self) -> UpgradePolicy:
        return self.policy.with_debts(self.homes, self.changes)

    def _reserved_memory(self, later: Collection[str]) -> dict[str, int]:
        """Return the memory that guests of later nodes need where their replicas or HA rules send them.

        A node that is emptied alone needs none: it can move other guests out of the way.
        """
        reserved: Counter[str] = Counter()
        if self.policy.parallel_nodes == 1:
            return reserved
        names = frozenset(node.name for node in self.state.nodes)
        for guest in (guest for node in later for guest in self.state.guests_on(node) if is_running(guest)):
            replicas = self.state.replicas_of(guest)
            if replicas or guest.vmid in self.affinity.places:
                targets = self.affinity.stable_nodes(guest.vmid, replicas or names - {guest.node})
                if targets:
                    target = min(targets, key=lambda name: (name not in self.safe, reserved[name], name))
                    reserved[target] += guest.maxmem
        return reserved

    def _simulate_round(self, placing: TargetSearch, limited_by: str) -> None:
        """Add the moves, upgrades and returns of one round, or skip its node if a guest cannot leave."""
        numbers = {node: number for number, node in enumerate(placing.sources, len(self.steps) + 1)}
        placing = self._with_stayers(placing)
        held: list[Stay] = []
        for node, number in numbers.items():
            of_node = [stay_of(item, number, self.policy) for item in placing.held.values() if item.guest.node == node]
            held += with_downtimes(self.state, of_node, placing.policy.absences.get(node, 0.0))
            self.stays += placing.stays(number, node)
        leaving = {item.guest.vmid for item in placing.held.values() if placing.has_to_leave(item.guest)}
        holding = [item for item in held if item.fate is Fate.HOLDS and item.guest in leaving]
        if holding:
            self.stays += held
            self._skip_node(placing.source, holding)
            return
        placed = placing.placed.values()
        # Guests that only make room are not counted.
        fresh = [item for item in placed if item.guest.vmid not in self.homes and item.guest.node in numbers]
        self.least |= cheapest_moves(placing.movers, (item.judged.facts for item in fresh), self.rates)
        self.homes = {item.guest.vmid: item.guest.node for item in placed} | self.homes
        # A guest that is taken along belongs to the step of the one that takes it.
        steps = {}
        for vmid, item in placing.placed.items():
            leader = placing.placed.get(item.leader or vmid, item)
            steps[vmid] = numbers.get(leader.guest.node, numbers[placing.source])
        timed = self._add_moves(placed, numbers[placing.source], steps=steps, emptied=placing.sources)
        held, findings = judge_shutdowns(placing.state, placing.policy, timed.moves, held)
        self.stays += held
        self.findings += findings
        self._add_round(placing.sources, StepKind.UPGRADE, limited_by, timed)
        for node, number in numbers.items():
            sent = [item for item in placed if item.how is How.MAINTENANCE and steps[item.guest.vmid] == number]
            self._fail_back(node, sent, number)
        if self.policy.homing is not Homing.EACH:
            self.go_home({item.guest.vmid: item.guest.node for item in placed if item.steered})
        self._home_after(placing.sources, placing.placed)

    def _with_stayers(self, placing: TargetSearch) -> TargetSearch:
        """Return the finished search, or one in which guests return early if that spares others their downtime."""
        choose_stayers(placing)
        if not (placing.lacks_room and placing.policy.returning and self.policy.pinned.shuts_down):
            return placing
        other = self._new_target_search(*placing.sources)
        if not other.send_visitors_home():
            return placing
        other.place()
        choose_stayers(other)
        return min(placing, other, key=cost_of_choice)

    def _add_round(
        self, nodes: Sequence[str], kind: StepKind, limited_by: str, found: TimedMoves | None = None
    ) -> None:
        """Add a step for each node. The installations start together, when the last guest has left."""
        start = self.time
        number = 1 + max((step.round for step in self.steps), default=0)
        for node in nodes:
            self.time = start
            self._add_step(node, kind, self.policy.restart if kind is StepKind.UPGRADE else self.policy.install, found)
            absence = self.policy.absence(node, self.known[node]) if kind is StepKind.UPGRADE else 0.0
            self.steps[-1] = replace(self.steps[-1], round=number, limited_by=limited_by, absence=absence)
        for node in nodes:
            self._mark_upgraded(node)

    def _add_moves(
        self,
        placed: Iterable[PlacedGuest],
        number: int,
        steps: Mapping[int, int] | None = None,
        emptied: Collection[str] = (),
    ) -> TimedMoves:
        """Add the moves of a step, and go on with the cluster as it is after them.

        :param steps: the number of each move's step by VMID, if the moves belong to several steps.
        :param emptied: the nodes of the round.
        """
        budgets = budgets_of(self.state.guests, self.policy.max_down)
        placed = list(placed)
        self.changes = merge_changes(self.changes, (item.judged.facts.changes for item in placed))
        found = schedule_moves(
            placed,
            self.rates,
            self.policy.limits,
            number,
            len(self.moves) + 1,
            self.time,
            budgets,
            homes=Homes(self.homes, emptied),
            safe_rates=self.policy.judge.safe_rates,
        )
        if self.policy.upgrading:
            # The next step may take guests of another home down.
            visitors = (move for move in found.moves if self.homes.get(move.guest) not in emptied)
            found = replace(found, end=max([found.end, *(move.booted_at for move in visitors)]))
        if steps and set(steps.values()) != {number}:
            found = replace(found, moves=tuple(replace(move, step=steps[move.guest]) for move in found.moves))
        found = replace(found, moves=tuple(map(self._with_isos_put_back, found.moves)))
        self.moves += found.moves
        self.blind_bytes += found.blind_bytes
        where = {move.guest: move.target for move in found.moves}
        self.state = after_moves(self.state, where, found.moves)
        return found

    def _with_isos_put_back(self, move: Move) -> Move:
        """Return a move that ejects a guest's ISOs again, if the guest has got them back at home in between."""
        if move.discs or move.source != self.homes.get(move.guest):
            return move
        return replace(move, discs=next((dict(item.discs) for item in self.changes if item.vmid == move.guest), {}))

    def _home_after(self, nodes: Collection[str], moved: Collection[int] = ()) -> None:
        """Bring guests home with ``homing: each``: those of the nodes, and those that made room and whose node is done.

        A guest that made room before its own home is worked on waits for that, and so moves only once more.
        """
        if self.policy.homing is Homing.EACH:
            wanted = {vmid for vmid in moved if self.homes[vmid] in self.safe}
            wanted |= {vmid for vmid, home in self.homes.items() if home in nodes}
            homes = {vmid: self.homes[vmid] for vmid in wanted | self.deferred}
            is_last = all(node.name in self.safe for node in self.state.nodes)
            self.deferred = set() if is_last else waiting_for_last_node(self.state, homes)
            self.go_home_within_rules({vmid: home for vmid, home in homes.items() if vmid not in self.deferred})
        if apart := targets_to_separate(self.state, self.policy, self.known, self.homes):
            self.go_home(apart)

    def _skip_node(self, node: str, holding: Sequence[Stay]) -> None:
        """Skip a node that a guest cannot leave. The node is not changed, and can host other guests."""
        faulted = [stay for stay in holding if CLUSTER_FAULT in stay.findings]
        first, count = (faulted or holding)[0], len(holding)
        self.left.append(SkippedNode(node, f"{first.label} cannot leave it: {first.why}{and_more(count - 1)}"))
        self.safe.add(node)
        self._add_step(node, StepKind.UPGRADE, 0.0, skipped=True)
        # A lock passes or is removed, so only pinned=skip gives the node up for it.
        locked = any(guest.lock for guest in self.state.guests_on(node) if is_running(guest))
        if self.policy.pinned is Pinned.FAIL or faulted or (self.policy.pinned.shuts_down and locked):
            self.problems.append(f"{cannot_leave(first.label, node)}{first.why}{and_more(count - 1)}.")
        self._home_after([node])

    def _add_step(
        self, node: str, kind: StepKind, work: float, found: TimedMoves | None = None, skipped: bool = False
    ) -> None:
        """Append a step with its moves, and advance the time to its end."""
        moves, end = (found.moves, found.end) if found is not None else ((), self.time)
        moves = tuple(move for move in moves if move.step == len(self.steps) + 1)
        cheapest = [self.least[move.guest] for move in moves if move.guest in self.least]
        self.steps.append(
            Step(
                number=len(self.steps) + 1,
                node=node,
                kind=kind,
                moves=tuple(move.id for move in moves),
                start=self.time,
                seconds=end - self.time,
                work=work,
                at_least=seconds_at_least(cheapest, self.rates, self.policy.limits),
                bytes=sum(move.bytes for move in moves),
                maintenance=kind is StepKind.UPGRADE and bool(self.state.ha_resources) and not skipped,
                skipped=skipped,
                before=version_of(self.state, node) if node else None,
                restart_for=self.policy.needs[node].restart_for if node in self.policy.needs else (),
            )
        )
        self.time = end + work

    def _mark_upgraded(self, node: str) -> None:
        """Give the node its new version, and count it as one that will not restart again."""
        if self.policy.installs_packages_on(node):
            self.state = after_upgrade(self.state, node, self.policy.version_for_checks(node))
            self.known[node] = self.policy.version_after(node, self.goal)
        self.safe.add(node)

    def _fail_back(self, node: str, sent: list[PlacedGuest], number: int) -> None:
        """Plan the return of guests that maintenance mode has sent away."""
        target = self.state.node(node)
        if not sent or target is None:
            return
        movers = MoveBuilder(self.state, self.policy.judge)
        back: list[PlacedGuest] = []
        for item in sent:
            guest = self.state.guest(item.guest.vmid)
            if guest is not None and self.known[guest.node] > self.known[node]:
                why = f"{node} is only rebooted and runs an older version than {guest.node}: it cannot return"
                self.stays.append(Stay.of(guest, number, why))
            elif guest is not None and guest.node != node:
                facts = movers.move(guest, target)
                back.append(
                    PlacedGuest(movers.judge(facts), resources_for_move(facts), how=How.FAILBACK, leader=item.leader)
                )
        found = self._add_moves(back, number)
        self.time = max(self.time, found.end)
        step = self.steps[number - 1]
        self.steps[number - 1] = replace(
            step,
            moves=(*step.moves, *(move.id for move in found.moves)),
            bytes=step.bytes + sum(move.bytes for move in found.moves),
        )

    def go_home_within_rules(self, wanted: Mapping[int, str]) -> None:
        """Add the steps that bring guests back, except those that would break a placement rule there."""
        rules = returns_breaking_rules(self.policy.judge.placement, self.state.guests, wanted)
        kept = {
            vmid: f"on {wanted[vmid]}, it would break the placement rule '{rule.name}'" for vmid, rule in rules.items()
        }
        self.go_home_with_detours({vmid: home for vmid, home in wanted.items() if vmid not in kept}, kept)

    def go_home_with_detours(self, wanted: Mapping[int, str], kept: Mapping[int, str] | None = None) -> None:
        """Add the steps that bring guests back. Where guests block each other, some wait on a third node.

        A guest moves once in a step, so each detour takes two more.

        :param kept: why other guests stay away, by VMID.
        """
        order = self._order_returns(wanted)
        while order.refused:
            homes = {vmid: wanted[vmid] for vmid in order.refused}
            detour = DetourSearch(order.state, self.affinity, order.policy, levels=self.known, homes=homes).best()
            if detour is None:
                break
            self._add_home_step(order.placed.values(), {})
            self._add_home_step(detour.aside, {})
            wanted = {**homes, **detour.homes}
            order = self._order_returns(wanted)
            if len(order.refused) >= len(homes):
                break
        self._add_home_step(order.placed.values(), {**(kept or {}), **order.refused})

    def go_home(self, wanted: Mapping[int, str]) -> None:
        """Add one step that brings guests back, with a reason for each one that cannot return.

        :param wanted: the node to which each guest returns, by VMID.
        """
        order = self._order_returns(wanted)
        self._add_home_step(order.placed.values(), order.refused)

    def _order_returns(self, wanted: Mapping[int, str]) -> ReturnOrder:
        """Return the order in which the guests that are not on their wanted nodes can go there."""
        away = {}
        for vmid, home in wanted.items():
            guest = self.state.guest(vmid)
            if guest is not None and guest.node != home and self.state.node(home):
                away[vmid] = home
        order = ReturnOrder(self.state, self.affinity, self._policy_with_debts(), levels=self.known)
        order.place_all(away)
        return order

    def _add_home_step(self, placed: Collection[PlacedGuest], refused: Mapping[int, str]) -> None:
        """Add a step that only moves guests, unless there is nothing to do or to report.

        :param refused: why guests stay away, by VMID.
        """
        number = len(self.steps) + 1
        for guest in filter(None, map(self.state.guest, sorted(refused))):
            self.stays.append(Stay.of(guest, number, refused[guest.vmid]))
        if placed or refused:
            self._add_step("", StepKind.HOME, 0.0, self._add_moves(placed, number))
