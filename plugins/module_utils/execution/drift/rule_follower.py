# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""While ``apply`` waits for first copies, the rules that it is to write name the nodes that have a copy."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import NamedTuple

from ...api.errors import MobilityError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.ha.ha_config import HaRule, our_rules, partner_groups
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...planning.replication.failover import Copies
from ...planning.replication.ha_rules import plan_replica_ha_rules
from ...work.report import Report, Row
from ..loans.copy_rates import CopyRates
from ..move.in_progress import shows_no_move
from ..replication.ha_rules import HaSettings, read_ha, write_rules
from ..replication.job_wait import JobWait
from ..snapshot.collect import SnapshotParts, collect_snapshot
from .run import ApplyRun

_PARTS = frozenset({"nodes", "guests", "replication"})
_LOOK_S = 30.0
"""Seconds between two looks at the guests of which the wait itself brings no news."""

KEPT_MEANWHILE = " Until then, our HA rule may keep the guest on its node."

PlannedNodes = Mapping[str, Collection[str]]
"""By resource ID, the nodes of the rule that a step is to write."""


class FoundCopies(NamedTuple):
    """HA's settings, and by resource ID the copies of guests. Those on the planned nodes are the wanted ones.

    :ivar ours: our rule of each guest that has one.
    :ivar moving: the guests that are migrating.
    """

    ha: HaSettings
    ours: Mapping[str, HaRule]
    copies: dict[str, Copies]
    moving: set[str]
    offline: Collection[str]

    def for_interim_rule(self, sid: str) -> Copies | None:
        """Return the copies that a guest's rule may name for now; None to leave the rule as it is.

        A replica that is not planned serves until a planned one is complete, healthy, and about as fresh.
        """
        now, rule = self.copies[sid], self.ours.get(sid)
        if not now.wanted:
            # The step for its jobs has failed.
            return None
        best = now.freshest([node for node in now.working if node not in self.offline])
        is_ranked = rule is not None and any(rule.nodes.values()) and not best.isdisjoint(rule.nodes)
        if is_ranked and now.coming:
            # A new node gets the lowest priority, which may be that of a node that is to go.
            return None
        if now.complete <= now.wanted or not now.wanted.isdisjoint(best):
            return only_wanted(now)
        return now if rule is None else None

    def unproven_jobs(self, sid: str) -> list[ReplicationJob]:
        """Return the jobs that have to show a copy before their targets join a guest's rule."""
        now, rule = self.copies[sid], self.ours.get(sid)
        unknown = (now.unseen & now.wanted).difference(rule.nodes) if rule is not None else frozenset()
        return [now.jobs[node] for node in sorted((now.coming | unknown) - now.failed)]


def read_copies(session: Session, planned: PlannedNodes) -> FoundCopies:
    """Read where these guests have their data now."""
    ha = read_ha(session)
    state = collect_snapshot(session, SnapshotParts(_PARTS))
    found = FoundCopies(ha, our_rules(ha.rules), copies={}, moving=set(), offline=state.offline)
    for guest in filter(None, map(state.guest_of, planned)):
        jobs = state.jobs_of(guest.vmid)
        wanted = [job for job in jobs if job.target in planned[guest.sid]]
        found.copies[guest.sid] = Copies.of(guest.node, jobs, wanted, state.offline, found.ours.get(guest.sid))
        if not shows_no_move(guest):
            found.moving.add(guest.sid)
    return found


def await_copies(run: ApplyRun, wait: JobWait, jobs: Iterable[ReplicationJob], planned: PlannedNodes) -> None:
    """Finish a wait. Meanwhile, the first copies of these jobs leave room for corosync, and the rules follow."""
    with CopyRates(run.session, run) as rates:
        rates.limit_first_copies(jobs, run.accept)
        follower = _RuleFollower(wait, rates, planned if wait.waiting else {}, starts=run.seen.found.state)
        wait.after_some = follower.follow
        follower.follow()
        wait.finish(run.time_limit(), follower)


@dataclass(slots=True)
class _RuleFollower(Report):
    """Writes rules during one wait. As its report, it also sees the copies that this wait is not for.

    :ivar starts: a state that tells on which nodes guests cannot start.
    """

    wait: JobWait
    report: Report
    planned: PlannedNodes
    starts: ClusterState
    _look_at: float = math.inf

    def follow(self) -> None:
        """A rule that cannot be written stops no copy. It is tried again, and at last by its own step."""
        if self.planned:
            self._look_at = self.wait.session.clock.monotonic() + _LOOK_S
            with ignoring(MobilityError):
                self._write_rules(self.wait.session)

    def say(self, text: str, colour: str | None = None) -> None:
        self.report.say(text, colour)

    def show(self, rows: Iterable[Row]) -> None:
        self.report.show(rows)
        if self.wait.session.clock.monotonic() >= self._look_at:
            self.follow()

    def _write_rules(self, session: Session) -> None:
        found = read_copies(session, self.planned)
        unclear = found.moving.union(sid for sid, now in found.copies.items() if now.unseen)
        clear = {sid: now for sid, now in found.copies.items() if sid not in unclear}
        following = {sid: now for sid in clear if (now := found.for_interim_rule(sid))}
        ha, shared = found.ha, _shared_with_partners(following, found.ha.rules)
        write_rules(session, plan_replica_ha_rules(shared, ha.resources, ha.rules, starts=self.starts), ha)
        coming = {now.jobs[node].id for now in clear.values() for node in now.coming}
        if not unclear and coming <= self.wait.waiting:
            self._look_at = math.inf


def only_wanted(now: Copies) -> Copies:
    """Return the copies without those on other nodes than the planned ones."""
    return replace(now, complete=now.complete & now.wanted, working=now.working & now.wanted)


def _shared_with_partners(copies: Mapping[str, Copies], rules: Iterable[HaRule]) -> dict[str, Copies]:
    """Return the copies on the nodes that all partners have. Proxmox VE refuses other rules for them."""
    groups, shared = partner_groups(rules), {}
    for sid, now in copies.items():
        nodes = now.complete.intersection(*(copies[other].complete for other in groups.get(sid, ()) if other in copies))
        shared[sid] = replace(now, complete=nodes, working=now.working & nodes)
    return shared
