# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Writes the HA rule of a guest during its layout, so that it only names nodes that have all disks.

Besides the planned steps, the rule follows the disks: it loses the replicas when a disk arrives that they lack, and
each returns with its copy. Its comment has what any later task needs to finish that.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field, replace
from functools import partial

from ...api import read
from ...api.errors import Conflict, MobilityError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...model.ha.ha_config import HaRule, our_rules
from ...model.storage.disk import Disk
from ...model.storage.storage_types import ZFS
from ...model.verdicts.protection import why_no_start
from ...model.verdicts.replica import replicated_disks
from ...planning.layout.rule import change_of_rule
from ...planning.layout.steps import LayoutStep, Operation
from ...planning.layout.wish import node_rule_of
from ...planning.replication.failover import Copies, comment_of_rule, is_behind, plan_failover
from ...planning.replication.ha_rules import HaJudgement, RuleWish
from ..locate import find_guest, read_resources
from ..move.in_progress import find_move
from ..replication.ha_rules import HaSettings, read_ha, write_rules
from ..replication.policy import HA_USES
from ..rights import recent_rights, require_privileges
from .read import LayoutPlan
from .snapshot import partners_of


@dataclass(slots=True)
class GuestRule:
    """The rule of one guest.

    :ivar has_jobs: whether the guest has replication jobs while its disks move.
    :ivar has_changed: whether it was written.
    """

    session: Session
    plan: LayoutPlan
    has_jobs: bool = False
    has_changed: bool = False
    _arrived: set[str] = field(default_factory=set)
    _stand_ins: set[str] = field(default_factory=set)

    def take_step(self, step: LayoutStep) -> None:
        """Write the rule that a step has planned.

        :raises Conflict: the guest is on another node by now, or on its way there. HA would migrate it back.
        """
        ha = read_ha(self.session)
        guest, moving = find_move(self.session, self._read_guest())
        places = {guest.node} if moving is None else {guest.node, moving.target}
        if step.nodes and not places.issubset(step.nodes):
            raise Conflict(f"Somebody has migrated {guest.label} during the task. Run this again.", guest=guest.vmid)
        self._write(self._change_of_step(guest, ha, step), ha)

    def is_as_planned(self, step: LayoutStep) -> bool:
        """Return whether such a step has nothing to write, since it would have to wait for the copy of a partner."""
        return self._change_of_step(self._read_guest(), read_ha(self.session), step) == HaJudgement()

    def leave_out_incomplete_replicas(self) -> None:
        """Take the nodes out that lack a disk already, if the steps before any migration copy it there."""
        plan = self.plan
        coming: set[str] = set()
        for step in plan.steps:
            if step.action is Operation.MIGRATE:
                break
            coming.update(step.nodes if step.action in (Operation.REPLICATE, Operation.MOVE_DISKS) else ())
        rule = our_rules(plan.state.ha_rules).get(plan.guest.sid)
        lacking = {node for node in coming if node not in plan.replicas or plan.replicas[node].missing}
        if not lacking or not replicated_disks(plan.state, plan.guest.vmid):
            return
        if rule is not None and not lacking.isdisjoint(rule.nodes):
            self._narrow(staying=rule.nodes.keys() - lacking)
        elif rule is None and not plan.replicas and plan.steps[0].action is Operation.MOVE_DISKS:
            self._narrow(staying=())

    def before_removal(self, going: Collection[str]) -> None:
        """Take out the replicas that have only stood in for a wanted one."""
        if not self._stand_ins.isdisjoint(going):
            rule = our_rules(read_ha(self.session).rules).get(self.plan.guest.sid)
            if rule is not None and not rule.nodes.keys().isdisjoint(going):
                self.take_step(LayoutStep(Operation.SET_RULE, tuple(rule.nodes.keys() - set(going))))

    def on_arrival(self, disk: Disk) -> None:
        """Keep the guest on its node, if replicas have yet to get this disk."""
        storage = self.plan.state.storage(disk.storage or "")
        is_on_zfs = storage is not None and storage.type == ZFS and not storage.shared
        if not (is_on_zfs and disk.replicable and self.plan.layout.replicas) or disk.volid in self._arrived:
            return
        # A run that has started since an earlier disk arrived lacks this one. Without a job, there is none.
        if self.has_jobs or not self._arrived:
            self._narrow(staying=())
        self._arrived.add(disk.volid)

    def on_copy(self) -> None:
        """Give a rule that waits for copies the nodes that have got theirs. A replica that is to go may stand in."""
        if not self._may_follow:
            return
        with ignoring(MobilityError):
            ha = read_ha(self.session)
            rule = our_rules(ha.rules).get(self.plan.guest.sid)
            if rule is not None and (rule.awaited is not None or len(rule.nodes) == 1):
                self._widen(rule, ha)

    def nodes_behind(self, nodes: Collection[str]) -> tuple[str, ...]:
        """Return those of the nodes whose jobs can run, but last began before the rule waited for that."""
        if not nodes or not (self.has_changed or any(rule.awaited for rule in self.plan.state.ha_rules)):
            return ()
        rule = our_rules(read_ha(self.session).rules).get(self.plan.guest.sid)
        if rule is None or rule.awaited is None:
            return ()
        seen = read_resources(self.session)
        reachable = {node.name for node in seen.nodes if node.name in nodes and node.status != "offline"}
        jobs = read.replication_jobs(self.session, find_guest(seen, str(self.plan.guest.vmid)))
        working = (job for job in jobs if job.target in reachable and not (job.disabled or job.fail_count))
        return tuple(sorted(job.target for job in working if is_behind(job, rule)))

    @property
    def _may_follow(self) -> bool:
        """Whether the rule is ours, or will be. Following the disks is no reason to refuse a user."""
        state, guest = self.plan.state, self.plan.guest
        is_wanted = self.plan.layout.names_replicas and node_rule_of(state, guest) is None
        if not guest.managed or not (is_wanted or guest.sid in our_rules(state.ha_rules)):
            return False
        with ignoring(MobilityError):
            require_privileges(recent_rights(self.session), HA_USES["create"], "to write an HA rule")
            return True
        return False

    def _narrow(self, *, staying: Collection[str]) -> None:
        """A rule that cannot be written stops no move."""
        if not self._may_follow:
            return
        with ignoring(MobilityError):
            self.session.retry(partial(self._try_to_narrow, staying))

    def _try_to_narrow(self, staying: Collection[str]) -> None:
        guest, ha = self._read_guest(), read_ha(self.session)
        rule = our_rules(ha.rules).get(guest.sid)
        nodes = frozenset({guest.node, *staying})
        copying = {*self.plan.layout.holders, *self.plan.replicas}
        awaited = copying.intersection(rule.usual_nodes) - nodes if rule is not None else ()
        comment = comment_of_rule(rule, nodes, copying, self._read_time(guest), awaited)
        self._write(self._change(guest, ha, RuleWish(guest.node, nodes, comment)), ha)

    def _widen(self, rule: HaRule, ha: HaSettings) -> None:
        guest, layout = self._read_guest(), self.plan.layout
        jobs = [job for job in read.replication_jobs(self.session, guest) if not job.removing]
        wanted = {*rule.usual_nodes, *(layout.holders if layout.names_replicas else ())}
        copies = Copies.of(guest.node, jobs, jobs, rule=rule)
        if not layout.names_replicas:
            # The comment has to remember the nodes that a person has taken out.
            jobs = [job for job in jobs if job.target in wanted or rule.has_lost(job.target)]
        elif not wanted.isdisjoint(copies.complete):
            jobs = [job for job in jobs if job.target in wanted]
        nodes, _may_go, comment = plan_failover(Copies.of(guest.node, jobs, jobs, rule=rule), rule, self._can_start)
        if nodes.difference(rule.nodes):
            self._stand_ins |= nodes - wanted
            self._write(self._change(guest, ha, RuleWish(guest.node, nodes, comment)), ha)
        elif rule.awaited is not None and replace(rule, comment=comment).awaited is None:
            self._write(self._change(guest, ha, RuleWish(guest.node, frozenset(rule.nodes), comment)), ha)

    def _can_start(self, node: str) -> bool:
        return not why_no_start(self.plan.state, self.plan.guest.vmid, node, ())

    def _change_of_step(self, guest: Guest, ha: HaSettings, step: LayoutStep) -> HaJudgement:
        rule, holders = our_rules(ha.rules).get(guest.sid), self.plan.layout.holders
        earlier = rule.awaited if rule is not None else None
        since = None
        if earlier is not None and (step.awaited or len(step.nodes) == 1):
            since = earlier.since
        if rule is not None and not rule.nodes.keys().isdisjoint(step.awaited):
            since = self._read_time(guest)
        comment = comment_of_rule(rule, step.nodes, holders, since, step.awaited)
        return self._change(guest, ha, RuleWish(guest.node, frozenset(step.nodes), comment))

    def _change(self, guest: Guest, ha: HaSettings, wanted: RuleWish) -> HaJudgement:
        partners = partners_of(self.plan.state, self.plan.seen.guests, guest)
        jobs = read.replication_on(self.session, guest.node) if partners else ()
        of_partners = {item.sid: [job for job in jobs if job.guest == item.vmid] for item in partners}
        return change_of_rule(
            guest, wanted, ha.rules, of_partners, self.plan.layout.node, has_groups=ha.kind == "group"
        )

    def _write(self, change: HaJudgement, ha: HaSettings) -> None:
        if change != HaJudgement():
            write_rules(self.session, change, ha)
            self.has_changed = True

    def _read_guest(self) -> Guest:
        return find_guest(read_resources(self.session), str(self.plan.guest.vmid))

    def _read_time(self, guest: Guest) -> int:
        """The clock of the guest's node dates the runs of its jobs."""
        now = read.cluster_time(self.session, guest.node)
        if now is None:
            raise MobilityError("The time of the cluster could not be read. Run this again.")
        return now
