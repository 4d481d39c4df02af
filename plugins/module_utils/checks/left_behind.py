# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What recoveries and moves to other clusters have left, until the operator has dealt with it."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping

from ..model.cluster.resources import Guest
from ..model.records.left_behind import DATASET, FAILBACK, GUEST, SOURCE, LeftBehind, failback_command, kept_datasets
from ..model.records.recovery import KIND, recover_node_command
from ..model.state import ClusterState
from ..model.storage.disk import volume_name
from ..model.storage.storages import SeenVolume
from ..model.verdicts.replica import dataset_of
from ..model.verdicts.unused import VolumeUsers
from .finding import Finding, Kind, Severity
from .scope import Scope

LEFT_BEHIND = Kind("left-behind", Severity.WARN)


def check_left_behind(scope: Scope) -> Iterator[Finding]:
    """Report what recoveries and moves to other clusters have left, if the whole cluster is checked."""
    if scope.only_nodes is None and scope.only_guests is None:
        yield from report_left_behind(scope.state, {node: facts.datasets for node, facts in scope.zfs.items()})


def report_left_behind(state: ClusterState, datasets: Mapping[str, Collection[str]]) -> Iterator[Finding]:
    """Report unrecovered guests, disabled failback, kept datasets and kept sources of remote moves.

    :param datasets: the names of the datasets on each node that was asked. For the other nodes, the record is believed.
    """
    for item in state.left_behind:
        guest = state.guest(item.vmid)
        if item.kind == GUEST and guest is not None:
            yield from _check_not_recovered(state, item, guest)
        elif item.kind == FAILBACK and guest is not None:
            yield from _check_failback(state, item, guest)
        elif item.kind == DATASET and item.node not in datasets and state.node(item.node) is not None:
            yield _kept_dataset_finding(state, item, datasets)
    for node, names in datasets.items():
        yield from (_kept_dataset_finding(state, item, datasets) for item in kept_datasets(node, names))
    yield from _check_kept_sources(state)


def enable_failback_command(state: ClusterState, guest: Guest) -> str:
    """Return the command that turns a guest's HA failback on; empty if it is on."""
    group = next((rule for rule in state.ha_rules if guest.sid in rule.sids and not rule.failback), None)
    resource = state.ha_resource(guest.sid)
    if group is None and (resource is None or resource.failback):
        return ""
    return failback_command(guest, group)


def _left_behind_finding(item: LeftBehind, message: str, remedy: str) -> Finding:
    return LEFT_BEHIND.found(message, remedy, guest=item.vmid, node=item.node, what=item.kind, dataset=item.dataset)


def _check_not_recovered(state: ClusterState, item: LeftBehind, guest: Guest) -> Iterator[Finding]:
    """Report a guest that ran until its node failed, and is still down on that node."""
    node = state.node(item.node)
    online = node is not None and node.online
    if guest.node != item.node or (online and guest.running):
        return
    remedy = f"{recover_node_command(item.node)} shows why, and its newest backup"
    if online:
        remedy = f"start it, or run {recover_node_command(item.node, 'returned')}"
    yield _left_behind_finding(item, f"{guest.label} ran until {item.node} failed, and was not recovered", remedy)


def _check_failback(state: ClusterState, item: LeftBehind, guest: Guest) -> Iterator[Finding]:
    """Report a guest whose HA failback is still off because of a recovery."""
    if turn_on := enable_failback_command(state, guest):
        recovering = any((work.kind, work.subject) == (KIND, item.node) for work in state.work)
        remedy = f"when that has ended, run {turn_on}"
        if not recovering:
            remedy = f"run {turn_on}, or to leave it off: {recover_node_command(item.node, 'abandoned')}"
        yield _left_behind_finding(
            item, f"the failback of {guest.label} is off for the recovery of {item.node}", remedy
        )


def _kept_dataset_finding(state: ClusterState, item: LeftBehind, datasets: Mapping[str, Collection[str]]) -> Finding:
    """Return the finding for a dataset that was set aside, with advice to keep or to destroy it."""
    message = f"{item.dataset} on {item.node} holds data of guest {item.vmid} that a recovery or a repair has set aside"
    remedy = f"read what you need from it, then run there: zfs destroy -r {item.dataset}"
    if reason := _reason_to_keep(state, item, datasets):
        remedy = f"keep it unless you know that nobody needs its data: {reason}"
    if item.node not in datasets:
        message += f", unless it was removed ({item.node} could not be asked by SSH)"
    return _left_behind_finding(item, message, remedy)


def _reason_to_keep(state: ClusterState, item: LeftBehind, datasets: Mapping[str, Collection[str]]) -> str:
    """Return why a dataset that was set aside should be kept; empty if its replacement is seen."""
    parent, _slash, name = item.dataset.rpartition("/")
    for storage in (storage for storage in state.storages if storage.where == parent):
        verdict = VolumeUsers(state).judge_source(SeenVolume(item.node, f"{storage.id}:{name}"), item.vmid)
        if verdict.needed:
            return verdict.reason
    guest, config = state.guest(item.vmid), state.config(item.vmid)
    if guest is None:
        return f"no guest {item.vmid} is known, so this may be all that is left of it"
    if config is None:
        return f"the configuration of {guest.label} could not be read"
    if config.identity.created > item.kept_at > 0:
        return f"{guest.label} was created later, so it is another guest"
    disk = next((disk for disk in config.disks if volume_name(disk.volid) == item.volume), None)
    if disk is None:
        return f"{guest.label} has no disk {item.volume} in its place"
    in_use = guest.running and disk.attached
    if not in_use and dataset_of(state, disk.volid) not in datasets.get(guest.node, ()):
        return f"{disk.volid} of {guest.label}, which replaces it, is not in use, and was not seen on {guest.node}"
    return ""


def _check_kept_sources(state: ClusterState) -> Iterator[Finding]:
    """Report stopped, locked guests that look like the source left by a move to another cluster.

    The lock is all that marks them. A guest that moves at this moment looks the same, but has a task.
    """
    busy = {task.vmid for task in state.tasks}
    for guest in state.guests:
        if guest.maybe_moved_away and guest.vmid not in busy:
            yield _left_behind_finding(
                LeftBehind(SOURCE, guest.vmid, guest.node),
                f"{guest.label} on {guest.node} is off and locked, like the source kept after a remote migration",
                "if the guest runs there, never unlock this copy, and delete it with remote_migrate and delete=true",
            )
