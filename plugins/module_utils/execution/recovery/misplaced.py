# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the guests whose node lacks their disks, and gives them back to the dead node that HA took them from."""

from __future__ import annotations

import shlex
from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from functools import partial

from ...api import read
from ...api.errors import Lost
from ...api.task_list import (
    STARTS,
    guest_history,
)
from ...common.ignoring import log_ignored
from ...common.quantity import join_with_and
from ...model.cluster.resources import Guest
from ...model.guests.guest_config import config_path
from ...model.ha.ha_config import allowed_nodes
from ...model.records.recovery import local_disks
from ...model.replication.replica_failure import load_key_command
from ...model.state import ClusterState
from ...planning.loans.loan import taken_from_ha
from ...planning.recovery.misplaced import Misplaced, has_own_data, jobs_that_forgot
from ...planning.recovery.plan import Casualty
from .context import Recovery
from .finder import DiskFinder
from .ha import services_not_started, take_from_ha
from .live_moves import finished_tasks


def find_misplaced(run: Recovery, finder: DiskFinder, *, skip: Collection[int] = ()) -> list[Misplaced]:
    """Return the selected guests that are on a node without their disks or their keys.

    Without a quorum, HA has moved nothing, and nothing can be moved.
    """
    if run.state.quorate is False:
        return []
    found = []
    for item in run.read_configs(guest for guest in _suspects(run) if guest.vmid not in skip):
        try:
            misplaced = _check_misplaced(run, finder, item)
        except Lost as error:
            unknown = f"It is unknown whether {item.guest.node} has the disks of {item.guest.label}. {error.message}"
            if _ha_state(run, item.guest) == "started":
                run.result.failures.append(unknown)
            else:
                run.result.warnings.append(unknown)
        else:
            if misplaced:
                found.append(misplaced)
    _refresh_jobs(run, {one.guest.node for one in found if run.state.jobs_of(one.guest.vmid)})
    return found


def _refresh_jobs(run: Recovery, nodes: Collection[str]) -> None:
    """Read the jobs again, as they will stay. A node claims those of a new guest within a minute, or when asked."""
    if not nodes:
        return
    for node in sorted(nodes):
        run.session.retry(partial(read.replication_on, run.session, node))
    run.state = replace(run.state, replication_jobs=run.session.retry(partial(read.replication_jobs, run.session)))


def _suspects(run: Recovery) -> list[Guest]:
    """Return the guests that are off, and that HA or replication knows. Others are only read if they are named."""
    state = run.state
    chosen = run.selected_vmids()
    waiting = services_not_started(run)
    online = {node.name for node in state.nodes if node.online}
    found = []
    for guest in state.guests:
        if guest.vmid not in chosen or guest.node not in online or (guest.running and guest.sid not in waiting):
            continue
        # HA locks a guest each time that it tries in vain to move it on.
        if guest.lock not in (None, "suspended") and not (guest.lock == "migrate" and state.managed(guest)):
            continue
        if state.ha_resource(guest.sid) or state.jobs_of(guest.vmid) or run.request.guests:
            found.append(guest)
    return found


def _ha_state(run: Recovery, guest: Guest) -> str:
    """Return the state that HA is meant to give the guest; empty if HA does not manage it.

    An interrupted run may have told HA to ignore the guest.
    """
    resource = run.state.ha_resource(guest.sid)
    if resource is None:
        return ""
    if resource.state in ("ignored", "disabled") and guest.sid in taken_from_ha(run.record):
        return taken_from_ha(run.record)[guest.sid]
    return resource.state if run.state.managed(guest) else ""


def _check_misplaced(run: Recovery, finder: DiskFinder, item: Casualty) -> Misplaced | None:
    """Return the details if the guest is off and its node lacks its disks or keys; otherwise None."""
    guest, config = item.guest, item.config
    ha_state = _ha_state(run, guest)
    lacking = finder.lacking(config, guest.node)
    # A node that has just booted may get its keys in a moment, so that only counts while another one is dead.
    locked = finder.locked(config, guest.node) if ha_state == "started" and run.node in run.state.offline else []
    if not (lacking or locked) or run.session.retry(partial(read.is_running, run.session, guest)):
        return None
    start = _should_start(run, item, ha_state)
    if ha_state and start:
        ha_state = "started"
    keys = [disk.key for disk in lacking] or [f"the key of {root}" for root in locked]
    obstacle = reason_not_to_move(run, finder, item)
    if ha_state and run.state.ha is not None and run.state.ha.disarm_mode:
        obstacle = obstacle or "HA is disarmed, and would not notice a move (run ha-manager crm-command arm-ha)"
    if config.lock == "migrate":
        item = replace(item, config=replace(config, lock=None))
    item = replace(item, ran=start, missed=start, start=start)
    return Misplaced(item=item, lacking=tuple(keys), ha_state=ha_state, obstacle=obstacle)


def _should_start(run: Recovery, item: Casualty, ha_state: str) -> bool:
    """Return whether the guest is to be started after its recovery."""
    guest = item.guest
    if item.config.template or run.request.start == "all":
        return not item.config.template
    if ha_state:
        return ha_state == "started"
    if run.request.start == "none":
        return False
    if item.config.onboot or any(debt.vmid == guest.vmid for debt in run.record.stopped):
        return True
    # Somebody has tried to start the guest, such as HA before the operator took the guest out of HA.
    history = run.session.retry(partial(guest_history, run.session, guest.vmid, guest.node))
    last_start = history.of_type(*STARTS).first()
    return last_start is not None and not last_start.good


def reason_not_to_move(run: Recovery, finder: DiskFinder, item: Casualty) -> str:
    """Return why the guest's own node may have its newest data, which a move would leave behind."""
    config, node = item.config, item.guest.node
    lacking, present = finder.lacking(config, node), finder.present(config, node)
    inactive = finder.inactive(lacking, node)
    if inactive and any(task.type in STARTS for task in finished_tasks(run, node, config.vmid)):
        return f"it has run there, and {join_with_and(inactive)} is not active (bring that storage back)"
    on_other_storages = len(local_disks(config, run.state.storages)) - len(lacking) - len(present)
    if not (on_other_storages or has_own_data(present)):
        return ""
    if not lacking:
        commands = load_key_command(finder.locked(config, node))
        return f"its newest data may be there (run on {node}: {commands})"
    return "its other disks there have data of their own (restore or detach what is missing)"


def guests_ha_may_misplace(run: Recovery, finder: DiskFinder, items: Iterable[Casualty]) -> list[Guest]:
    """Return those guests of the dead node that HA is going to recover, perhaps on a node without their disks."""
    online = [node.name for node in run.state.nodes if node.online]
    found = []
    for item in items:
        if _ha_state(run, item.guest) not in ("started", "stopped"):
            continue
        nodes = sorted(allowed_nodes(run.state.rules_of(item.guest.sid), online))
        try:
            if any(finder.lacking(item.config, node) or finder.locked(item.config, node) for node in nodes):
                found.append(item.guest)
        except Lost as error:
            log_ignored(error)
            found.append(item.guest)
    return found


def move_back_to_dead_node(run: Recovery, misplaced: Sequence[Misplaced], before: ClusterState) -> set[int]:
    """Move misplaced guests' configurations back to the dead node; return the IDs where that failed.

    That undoes what HA has done, so that they are recovered like all others.

    :param before: the state of the cluster with the replication jobs of these guests as they really are.
    """
    free = take_from_ha(run, misplaced)
    failed = {one.guest.vmid for one in misplaced} - {one.guest.vmid for one in free}
    if run.check:
        return failed
    for one in free:
        guest = one.guest
        paths = [config_path(node, guest.type, guest.vmid) for node in (guest.node, run.node)]
        steps = [["mv", *paths]]
        for job in jobs_that_forgot(before, guest.vmid, run.node):
            steps.append(["pvesh", "set", f"/cluster/replication/{job}", "--source", run.node])
        run.require_lease()
        (output,) = run.shell.run(run.shell.here, ("sh", "-c", " && ".join(map(shlex.join, steps))))
        if output.rc:
            run.result.of(guest).fail(f"{one.situation}, and could not be taken from there: {output.reason}")
            failed.add(guest.vmid)
    return failed
