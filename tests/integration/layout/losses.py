# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""No task costs data, a working replica or a job, whatever has happened to the cluster before.

A second lab gets the same past, but no task. What is lost there too is not the fault of the task.
``python -m tests.integration.layout.losses --cases 5000`` is the long run.
"""

import re
import sys
from dataclasses import dataclass
from functools import cache, cached_property

from pve_lab.guests.replication.jobs import replicatable_volumes
from tests.helpers.client import Lab
from tests.helpers.wire import scratch
from tests.integration.layout import events, marks
from tests.integration.layout.past import draw, state_of
from tests.integration.layout.sweep import options_of, sweep
from tests.integration.layout.wishes import GUEST, after_each_write

NEWER_DATA, ONLY_COPY = "replica-newer-data", "replica-only-copy"
LAST_REPLICA, FULL_POOL = "last-replica-lost", "space-headroom"
MOST_CONSENTS = 3


@dataclass(frozen=True)
class Stock:
    """What a guest has at one moment.

    :ivar holders: the nodes with each mark. :ivar in_use: the marks of its disks. :ivar own: also of unused ones.
    :ivar jobs: the target of each job that is not being removed. :ivar working: the jobs whose last run was good.
    :ivar volumes: those that a job would copy; none if all of them are unused. :ivar dead: the nodes that are off.
    """

    holders: dict
    in_use: set
    own: set
    jobs: dict
    disabled: set
    working: set
    errors: dict
    volumes: list
    dead: set

    @property
    def reachable(self):
        """The marks that exist if no dead node ever returns."""
        return {mark for mark, nodes in self.holders.items() if nodes - self.dead}


def stock_of(lab, vmid=GUEST):
    cluster, guest = lab.cluster, lab.cluster.guest(vmid)
    jobs = [job for job in events.jobs_of(lab, vmid) if not job.removal]
    states = {job.id: events.home_of(lab, vmid).replication_state.get(job.id, {}) for job in jobs if not job.disabled}
    volumes = replicatable_volumes(cluster, guest, cluster.config(guest), quiet=True)
    unused = {value for key, value in cluster.config(guest).current.items() if key.startswith("unused")}
    return Stock(
        holders=marks.holders(lab, vmid),
        in_use=marks.marks_in_use(lab, vmid),
        own={mark for volume in marks.own_volumes(lab, vmid).values() for mark in volume.data.split()},
        jobs={job.id: job.target for job in jobs},
        disabled={job.id for job in jobs if job.disabled},
        working={name for name, state in states.items() if state.get("last_sync") and not state["fail_count"]},
        errors={name: state["error"] for name, state in states.items() if state.get("fail_count")},
        volumes=volumes if set(volumes) - unused else [],
        dead={node.name for node in events.dead_nodes(lab)},
    )


def after_runs(lab, vmids):
    """Return the stock of each guest when the jobs have run. One that fails gets a second try."""
    events.run_jobs(lab)
    if any(stock_of(lab, vmid).errors or any(job.removal for job in events.jobs_of(lab, vmid)) for vmid in vmids):
        events.run_jobs(lab)
    return {vmid: stock_of(lab, vmid) for vmid in vmids}


@dataclass
class Future:
    """:ivar soon: the stock of a guest while dead nodes stay off. :ivar later: when they are back."""

    lab: Lab
    vmid: int
    soon: Stock
    later: Stock

    @cached_property
    def able(self):
        """The jobs that work, or would if somebody enabled them."""
        for name in self.later.disabled:
            self.lab.put(f"/cluster/replication/{name}", {"disable": 0})
        return after_runs(self.lab, [self.vmid])[self.vmid].working


def futures(lab, vmids):
    """Let time pass, and return what becomes of each guest."""
    soon = later = after_runs(lab, vmids)
    if events.dead_nodes(lab):
        events.node_returns(lab)
        later = after_runs(lab, vmids)
    return {vmid: Future(lab, vmid, soon[vmid], later[vmid]) for vmid in vmids}


def without_task(story, vmids):
    with scratch():
        return futures(story.start(), vmids)


def consented(before, accepted):
    """Return the marks whose loss a consent has named. None names what the guest itself has."""
    disks = {marks.disk_of(mark) for mark in before.own}
    newer = {mark for mark in before.holders if marks.disk_of(mark) in disks} - before.own
    missing = {mark for mark in before.holders if marks.disk_of(mark) not in disks}
    # A replica goes as a whole, also if the guest only lacks one of its disks.
    if missing and ONLY_COPY in accepted:
        return missing | newer
    return newer if NEWER_DATA in accepted else set()


def lost_data(before, future, control, accepted):
    allowed = consented(before, accepted)
    gone = before.holders.keys() - future.later.holders.keys() - allowed
    if gone and (gone := gone & control().later.holders.keys()):
        nodes = sorted({node or "shared storage" for mark in gone for node in before.holders[mark]})
        yield f"the newest data is gone: {', '.join(sorted(gone))} of {', '.join(nodes)}"
    stranded = before.reachable - future.soon.reachable - allowed - gone
    if stranded and (stranded := stranded & control().soon.reachable):
        yield f"only a dead node still has {', '.join(sorted(stranded))}"
    behind = before.in_use - future.later.in_use - gone
    if behind and behind <= control().later.in_use:
        yield f"the guest's disks have lost {', '.join(sorted(behind))}"


def broken_jobs(kept, before, after, control):
    """:param kept: the jobs that have existed all the time. A new job can get the ID of a removed one."""
    if paused := (after.disabled - before.disabled) & kept:
        yield f"job {', '.join(sorted(paused))} is left disabled"
    # Without volumes, a job has nothing to protect.
    for name, error in after.errors.items() if after.volumes else ():
        if name in kept and name in control().able:
            yield f"job {name} is broken for good: {_cause(error)}"


def lost_replicas(nightly, before, after, control):
    """:param nightly: the replicas of a wish that is unchanged; none for a new wish."""
    if len(after.jobs) < min(len(before.jobs), len(nightly)):
        yield "an unchanged wish has cost a replica"
    if before.jobs and after.volumes and not after.working and control().later.working and control().later.volumes:
        yield "no replica works any more"


def _cause(error):
    return re.sub(r"'.*'| on volume.*", "", error.splitlines()[0])


def wants_replica(story):
    """Return whether the tasks leave the guest a replica, on whichever node it is."""
    module, options = story.tasks[0]
    if module == "guest_layout" and "replicas" in options:
        return bool(options["replicas"])
    return options.get("state") != "absent"


class Handover:
    """Looks after each write whether the last working replica goes while no other node has as much."""

    def __init__(self, lab, before, vmid=GUEST):
        self.lab, self.vmid, self.before, self.kept = lab, vmid, before, set(before.jobs)
        alive = {name for name, node in lab.cluster.nodes.items() if node.up}
        targets = {before.jobs[name] for name in before.working} & alive
        complete = (name for name in targets if all(lab.cluster.storages.find(volid, name) for volid in before.volumes))
        self.copies = [self._marks(name) for name in complete if before.volumes]
        self.is_early = False
        self.writes = 0

    def _marks(self, node):
        volumes = (self.lab.cluster.storages.find(volid, node) for volid in self.before.volumes)
        return {mark for volume in volumes for mark in volume.data.split()} & self.before.in_use

    def look(self):
        self.writes += 1
        now = stock_of(self.lab, self.vmid)
        has_gone = (self.kept - now.jobs.keys()) & self.before.working
        self.kept &= now.jobs.keys()
        if has_gone and self.copies and now.volumes == self.before.volumes:
            others = [marks.marks_on(self.lab, target, self.vmid) for target in now.jobs.values()]
            self.is_early |= not any(copy <= other for copy in self.copies for other in others)


def run_with_consents(story, lab, tell):
    """Run the tasks, and again with each consent that a refusal names. Return each end, and the consents."""
    accepted, ends = set(), []
    for _attempt in range(MOST_CONSENTS):
        results = story.run(lab, accepted)
        for result in results:
            tell(f"result: { {key: result.get(key) for key in ('changed', 'msg', 'warnings', 'steps')} }")
        message = results[-1]["msg"] if results[-1].get("failed") else ""
        ends.append(message or ("changed" if any(result["changed"] for result in results) else "ok"))
        named = set(",".join(re.findall(r"accept(?:=|: \[)([a-z,-]+[a-z])", message)).split(",")) - {""}
        if named <= accepted:
            break
        accepted |= named
        tell(f"again with accept={sorted(accepted)}")
    return ends, accepted


def judge(story, tell=lambda _text: None):
    """Return how the tasks have ended, and what they have cost."""
    with scratch():
        lab = story.start(tell)
        before = stock_of(lab)
        handover = Handover(lab, before)
        with after_each_write(lab, handover.look):
            if story.last_kill:
                events.run_is_killed(lab, story.run, *story.last_kill)
                tell(f"after the kill: {state_of(lab)}")
            ends, accepted = run_with_consents(story, lab, tell)
    end = f"{story.tasks[0][0]}: {ends[0]}"
    if accepted:
        end += f" WITH THE CONSENT: {ends[-1]}"
    tell(f"after the tasks: {state_of(lab)}")
    if not handover.writes and stock_of(lab) == before:
        return end, []
    future = futures(lab, [GUEST])[GUEST]
    tell(f"later: {state_of(lab)}")
    control = cache(lambda: without_task(story, [GUEST])[GUEST])
    wrong = list(lost_data(before, future, control, accepted))
    may_break = FULL_POOL in accepted or any("for good" in refusal for refusal in ends[:-1])
    if not may_break:
        wrong += broken_jobs(handover.kept, before, future.later, control)
    # The consent to a job that may break is none to the removal of another.
    is_given_up = LAST_REPLICA in accepted or (may_break and handover.kept == before.jobs.keys())
    if wants_replica(story) and not is_given_up:
        wrong += lost_replicas(story.case.wish["replicas"] if story.is_nightly else (), before, future.later, control)
        wrong += ["a working replica has gone before its successor had its data"] * handover.is_early
    return end, [f"{story.tasks[0][0]}: {fault}" for fault in wrong]


if __name__ == "__main__":
    sys.exit(sweep(options_of(__doc__).parse_args(), draw, judge))
