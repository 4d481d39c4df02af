# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Brings guests whose node lacks their disks to the node that has the newest ones, when that is online."""

from __future__ import annotations

import shlex
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial

from ...api import read
from ...api.errors import Lost
from ...api.task_list import DELETIONS, MIGRATIONS, STARTS
from ...model.records.recovery import holding_recovery_node, restore_warning, unsaved_copies
from ...planning.recovery.misplaced import Holder, Misplaced, Traces, choose_holder
from ...planning.recovery.plan import Rescue, RescuePolicy
from ...planning.recovery.shutdown import PastTask
from ..guest.debts import make_debt
from .context import Recovery
from .finder import DiskFinder
from .ha import give_back_to_ha, take_from_ha
from .live_moves import finished_tasks
from .misplaced import find_misplaced
from .receivers import WaitingReceivers
from .starts import Starter
from .takeover import may_take_over, take_over


def move_guests_to_their_disks(run: Recovery) -> list[Misplaced]:
    """Move misplaced guests to the node with their disks and start them, or note why not.

    :return: all misplaced guests that were found.
    """
    finder = DiskFinder(run)
    misplaced = find_misplaced(run, finder)
    plans = {one.guest.vmid: _plan_move_to_disks(run, finder, one) for one in misplaced}
    _move_and_start(run, misplaced, plans)
    for one in misplaced:
        if plans[one.guest.vmid].state == "blocked":
            run.result.of(one.guest).notes += _notes_on_kept_disks(run, finder, one)
            if warning := restore_warning(one.item.config):
                run.result.of(one.guest).notes.append(warning)
    return misplaced


def misplaced_from_dead_node(run: Recovery, skip: Collection[int] = ()) -> list[Misplaced]:
    """Move misplaced guests whose disks are on an online node there, and return the others.

    Those need a replica.
    """
    finder = DiskFinder(run)
    misplaced = find_misplaced(run, finder, skip=skip)
    plans = {one.guest.vmid: _plan_move_to_disks(run, finder, one) for one in misplaced}
    plans = {vmid: plan for vmid, plan in plans.items() if plan.state == "planned"}
    if plans:
        _move_and_start(run, [one for one in misplaced if one.guest.vmid in plans], plans)
    return [one for one in misplaced if one.guest.vmid not in plans]


def _move_and_start(run: Recovery, misplaced: Sequence[Misplaced], plans: dict[int, Rescue]) -> None:
    """Take the planned guests from HA, move them to their disks, start them, and give them back to HA."""
    if copies := [plan for plan in plans.values() if plan.steps]:
        receivers = WaitingReceivers(run, also={plan.guest.vmid for plan in copies})
        receivers.end()
        for plan in copies:
            if why := receivers.unsafe.get(plan.target):
                plans[plan.guest.vmid] = replace(plan, state="blocked", problem=why)
    for one in misplaced:
        _add_plan_to_result(run, one, plans[one.guest.vmid])
    free = take_from_ha(run, [one for one in misplaced if plans[one.guest.vmid].state == "planned"])
    arrived = _take_over_guests(run, [plans[one.guest.vmid] for one in free])
    starter = Starter(run)
    items = (replace(plan.item, guest=replace(plan.guest, node=plan.target)) for plan in arrived if plan.item.start)
    starter.start(sorted(items, key=lambda item: item.turn))
    starter.finish()
    give_back_to_ha(run)


def _plan_move_to_disks(run: Recovery, finder: DiskFinder, one: Misplaced) -> Rescue:
    """Return a plan that takes the guest to the online node with its newest disks, or a blocked one."""
    item, state = one.item, run.state
    if one.obstacle:
        return Rescue(item=item, state="blocked", problem=one.obstacle)
    jobs = state.jobs_of(item.guest.vmid)
    targets = {job.target for job in jobs}
    online = [node.name for node in state.nodes if node.online]
    tasks = {node: finished_tasks(run, node, item.guest.vmid) for node in online}
    holders, inactive = [], []
    try:
        for node in (node for node in online if node != item.guest.node):
            if lacking := finder.lacking(item.config, node):
                inactive += [node] if finder.inactive(lacking, node) else []
                continue
            holder = Holder(
                node=node,
                datasets=finder.present(item.config, node),
                is_target=node in targets,
                locked=tuple(finder.locked(item.config, node)),
                ran_at=_last_start(tasks[node]),
            )
            holders.append(holder)
    except Lost as error:
        return Rescue(item=item, state="blocked", problem=f"a node cannot be searched: {error.message.rstrip('.')}")
    policy = RescuePolicy(to=run.request.to, discard=run.vmids_to_discard(), old_copy=run.vmids_accepting_old_copy())
    traces = Traces(
        last_start=max(map(_last_start, tasks.values())),
        replicated=any(not job.disabled or holding_recovery_node(job) for job in jobs),
        inactive=tuple(inactive),
    )
    return choose_holder(item, holders, returned=run.node, offline=sorted(state.offline), policy=policy, traces=traces)


def _last_start(tasks: Sequence[PastTask]) -> int:
    """Return when a guest was last started on a node; 0 if it never was, or has left the node since."""
    started = max((task.start for task in tasks if task.type in STARTS), default=0)
    has_left = any(task.type in (*MIGRATIONS, *DELETIONS) and task.start >= started for task in tasks)
    return 0 if has_left else started


def _notes_on_kept_disks(run: Recovery, finder: DiskFinder, one: Misplaced) -> list[str]:
    """Return a note for each disk of the guest that was set aside and may have its newest data.

    Release 1.2.0 has set disks aside although their guest had no others.
    """
    notes = []
    for node in (node.name for node in run.state.nodes if node.online):
        try:
            for item in finder.kept(one.item.config, node):
                rename = shlex.join(["zfs", "rename", item.name, item.kept_from or ""])
                notes.append(f"{item.name} on {node} may have its newest data (to use it, run on {node}: {rename})")
        except Lost as error:
            notes.append(f"it is unknown whether {node} keeps data of it ({error.message.rstrip('.')})")
    return notes


def _add_plan_to_result(run: Recovery, one: Misplaced, plan: Rescue) -> None:
    row = run.result.of(one.guest)
    row.state, row.start = plan.state, one.item.start
    if plan.state != "planned":
        row.problem = f"{one.situation}, and {plan.problem}"
        return
    row.target = plan.target
    if plan.snapshot is not None:
        row.data, row.data_time = "replica", plan.snapshot.time
    else:
        row.notes.append(f"{one.guest.node} lacks its disks; the newest ones are on {plan.target}")


def _take_over_guests(run: Recovery, plans: Sequence[Rescue]) -> list[Rescue]:
    """Move the guests' configurations to their targets, and return the plans of those that arrived.

    Their disks on that node no longer count as old ones.
    """
    home = [plan for plan in plans if plan.target == run.node and plan.item.start]
    run.save(stopped={*run.record.stopped, *(make_debt(plan.guest.vmid, run.node, plan.item.config) for plan in home)})
    arrived = []
    for plan in plans:
        if not may_take_over(run, plan):
            continue
        if not run.check:
            lease = run.require_lease()
            now = run.records.now()
            if not take_over(run, lease, plan.target, [plan], now):
                continue
            run.result.add_set_back(plan, now)
        elif plan.steps:
            run.result.add_set_back(plan, run.records.now())
        arrived.append(plan)
        run.result.changed = True
    places = {plan.guest.vmid: plan.target for plan in arrived}
    run.note_moves(places)
    if arrived and not run.check:
        jobs = run.session.retry(partial(read.replication_jobs, run.session))
        run.state = replace(run.state, replication_jobs=jobs)
    run.save(unsaved=[copy for copy in unsaved_copies(run.record) if places.get(copy.vmid) != copy.node])
    return arrived
