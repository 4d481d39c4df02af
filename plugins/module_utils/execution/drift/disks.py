# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Steps that empty a storage and remove its ID."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from ...api.errors import Blocked, Conflict
from ...checks.consent import allowed_losses, describe_allowed
from ...checks.disks import REPLICA_LOST, SAME, SNAPSHOTS_STAY
from ...checks.storage_loss import NAMED
from ...common.quantity import format_short_list, format_size, join_with_and
from ...model.moves.disk_move import DiskMove
from ...model.records.record import RecordFlag
from ...model.storage.storage_types import ZFS
from ...model.storage.zfs_storage import ZfsDefinition
from ...model.zfs.zfs_space import SpaceNeed
from ...planning.drift.found import STORAGES, FoundCluster
from ...planning.drift.storages import GuestOnStorage, future_row, guests_leaving_storage, unread_guests
from ...planning.placement.cost import cost_of_copy
from ...planning.placement.rate_limit import lowest_limit
from ..changes import warnings_of
from ..storage import zfs_storage
from .debts import pause_flag
from .departure import DiskDeparture
from .read import read_found_cluster
from .references import reference_steps
from .run import MOVES, REMOVALS, STOPS, ApplyRun, ApplyStep

_HANDLED = (SAME.id, SNAPSHOTS_STAY.id, REPLICA_LOST.id)
"""Findings of ``move_disk`` that these steps take care of."""


@dataclass(slots=True)
class StorageRemovalSteps:
    """The steps for all storages that are to go.

    :ivar defined: the steps that define or change storages, by ID.
    :ivar removals: the last step for each storage.
    :ivar paused: the jobs that the steps disable.
    """

    run: ApplyRun
    defined: Mapping[str, ApplyStep]
    steps: list[ApplyStep] = field(default_factory=list)
    removals: dict[str, ApplyStep] = field(default_factory=dict)
    paused: list[RecordFlag] = field(default_factory=list)
    _taken: dict[tuple[str, str], SpaceNeed] = field(default_factory=dict)

    def add(self, source: str, target: str) -> None:
        """Add a step for each guest, one for each setting that names the storage, and one that removes it."""
        run, found = self.run, self.run.seen.found
        row = future_row(found, run.seen.storages, target) if target else {}
        same_dataset = row.get("type") == ZFS and row.get("pool") == found.zfs[source].get("pool")
        defining = [self.defined[target]] if target in self.defined else []
        leaving = [
            DiskDeparture(run, item, _needs_shutdown(item)) for item in guests_leaving_storage(found, source, row)
        ]
        moves = [self._guest_step(departure, row) for departure in leaving]
        settings = list(reference_steps(run, source, target))
        removal = _removal_step(run, source, target, same_dataset, [departure.item for departure in leaving])

        # The gated steps only start if nothing is known to block the removal, because the cluster
        # must not be left with disabled jobs, or with a second ID of a dataset.
        pausing = [step for step, departure in zip(moves, leaving, strict=True) if departure.needs_jobs_paused]
        gated = [*pausing, *settings]
        if same_dataset and target not in found.definitions:
            gated += defining
        needs = frozenset().union(*(step.needs for step in (*moves, removal)))
        why = next((step.why for step in (*moves, *settings, removal) if step.why), "")
        for step in gated:
            step.needs |= needs
            step.why = step.why or why

        for step in (*moves, *settings):
            step.depend_on(defining)
        earlier = moves[: len(moves) - len(pausing)]
        for step in (*pausing, *settings):
            step.depend_on(earlier)
            earlier = [step]
        removal.depend_on([*defining, *moves, *settings])

        self.steps += [*moves, *settings, removal]
        self.removals[source] = removal
        for departure in leaving:
            jobs = found.state.jobs_of(departure.item.guest.vmid) if departure.needs_jobs_paused else ()
            self.paused += [pause_flag(job, source) for job in jobs if not job.disabled]

    def _guest_step(self, departure: DiskDeparture, target: Mapping[str, Any]) -> ApplyStep:
        """Return the checked step that moves one guest's disks to the target."""
        run, item = self.run, departure.item
        config = run.seen.found.state.config(item.guest.vmid)
        all_disks = config.all_disks if config else ()
        disks = [(disk.key, disk.volid) for disk in all_disks if disk.storage == item.source]
        facts = (
            "move disks",
            item.guest.label,
            item.guest.node,
            disks,
            item.target,
            target.get("pool"),
            departure.is_replicated,
        )
        step = ApplyStep(
            STORAGES,
            "",
            departure.leave,
            facts=facts,
            why=_reason_disks_cannot_move(run.seen.found, item, target),
            bytes=item.bytes,
            moves_disks=True,
        )
        if not step.why:
            planned = target if item.target in self.defined else None
            decision = run.rehearse(step, partial(departure.rehearse, planned))
            if decision is not None:
                step.warnings += warnings_of([found for found in decision.findings if found.id not in _HANDLED])
                step.warnings += map(describe_allowed, allowed_losses(decision.findings, run.accept))
                self._reserve_space(step, decision.moves)
        step.what = _describe_departure(departure)
        step.needs = _required_allowances(departure)
        state = run.seen.found.state
        storages = filter(None, map(state.storage, (item.source, item.target)))
        limit = lowest_limit("move", state.options, storages, run.options.get("bwlimit"), state.limit_rights)
        cost = cost_of_copy(item.bytes, item.bytes if departure.stops else None, limit)
        step.seconds = cost.seconds
        step.downtime_s = cost.downtime_s
        return step

    def _reserve_space(self, step: ApplyStep, moves: Sequence[DiskMove]) -> None:
        """Count the disks against the target's free space, and block or warn if they do not fit.

        Each guest may fit by itself, and not all of them together.
        """
        if not moves or moves[0].renamed:
            return
        guest, place = moves[0].guest, moves[0].target
        pool = (place.pool or place.id).partition("/")[0]
        where = (pool, "" if place.shared else guest.node)
        earlier = self._taken.get(where)
        total = SpaceNeed.total([*(move.needs for move in moves), earlier or SpaceNeed()])
        short = total.shortage(place.avail)
        if short is not None and earlier is not None:
            what = short.words(f"{guest.label} and the guests before it")
            text = f"storage {place.id} has {format_size(place.avail)} free on {guest.node}, {what}"
            if short.certain:
                step.why = f"The {text}. Free up space, or choose another target."
                return
            step.warnings.append(f"{text}: check inside the guests how much is used, or choose a larger target.")
        self._taken[where] = total


def _needs_shutdown(item: GuestOnStorage) -> bool:
    """Return whether the guest has to be shut down to move its disks."""
    return bool(item.keys) and item.guest.running and (item.renamed or item.guest.type == "lxc")


def _required_allowances(departure: DiskDeparture) -> frozenset[str]:
    """Return the words of ``allow`` that the move needs."""
    needs = {MOVES}
    if departure.stops:
        needs.add(STOPS)
    if not departure.item.renamed:
        needs.add(REMOVALS)
    return frozenset(needs)


def _describe_departure(departure: DiskDeparture) -> str:
    item = departure.item
    volumes = f"{join_with_and([*item.keys, *item.rest])} of {item.guest.label}"
    if not item.target:
        return f"Move {volumes} off {item.source}"
    how = ["only the ID changes" if item.renamed else "a copy; the source is deleted"]
    if departure.stops:
        kind = "container" if item.guest.type == "lxc" else "VM"
        how.append(f"the {kind} is shut down and started again")
    if departure.is_replicated:
        how.append("its replication pauses" if item.renamed else "its replicas are made again")
    return f"Move {volumes} from {item.source} to {item.target} ({'; '.join(how)})"


def _reason_disks_cannot_move(found: FoundCluster, item: GuestOnStorage, target: Mapping[str, Any]) -> str:
    guest = item.guest
    if why := found.why_unmovable({guest.vmid}, disks=True):
        return why
    if not item.target:
        return f"The file names no target for its disks. Write {item.source}: {{state: absent, move_to: STORAGE}}."
    if guest.lock:
        return f"{guest.label} is locked ({guest.lock}). Run this again when it is not."
    if item.rest and not item.renamed:
        return f"{format_short_list(item.rest)} of {guest.label} cannot be copied to {item.target}. Remove that first."
    old, new = _mountpoint(found.zfs[item.source]), _mountpoint(target)
    if item.renamed and guest.type == "lxc" and old != new:
        return f"{guest.label} is below {old}, but {item.target} has the mountpoint {new}. Give both the same."
    return ""


def _mountpoint(row: Mapping[str, Any]) -> str:
    return str(row.get("mountpoint") or f"/{row.get('pool')}").rstrip("/")


# ---------------------------------------------------------------- the old ID


def _removal_step(run: ApplyRun, source: str, target: str, same: bool, leaving: Sequence[GuestOnStorage]) -> ApplyStep:
    """Return the checked step that removes a storage ID.

    :param same: whether ``target`` is another ID of the dataset of ``source``.
    """
    what = f"Remove the storage ID {source}"
    step = ApplyStep(
        STORAGES,
        what,
        partial(remove_storage_id, run, source, target, same),
        facts=("remove storage", source, run.seen.found.zfs[source].get("pool"), target),
        needs=frozenset({REMOVALS}),
    )
    if unread := unread_guests(run.seen.found, source):
        labels = format_short_list([guest.label for guest in unread])
        step.why = f"It is unknown whether {labels} use it. Bring their nodes back."
        return step
    run.rehearse(step, partial(_rehearse_removal, run, source, target, same, leaving))
    return step


def _removal_request(run: ApplyRun, storage: str, target: str, same: bool, *more: str) -> zfs_storage.ZfsStorageRequest:
    """Return the request with which ``zfs_storage`` removes the storage ID."""
    accept = {*run.seen.wanted.storage_accept, *more}
    if same:
        # The volumes stay within reach, and no configuration names them by this ID.
        accept |= {"storage-in-use", "storage-holds-copies", "storage-unproven"}
    return zfs_storage.ZfsStorageRequest(
        ZfsDefinition(storage), absent=True, preflight="enforce", accept=frozenset(accept), heir=target
    )


def _rehearse_removal(run: ApplyRun, storage: str, target: str, same: bool, leaving: Sequence[GuestOnStorage]) -> None:
    """Check that the storage ID can be removed once the guests have left it.

    :raises MobilityError: the removal would be refused even then.
    """
    result = zfs_storage.run(
        run.session, _removal_request(run, storage, target, same, "storage-in-use", NAMED), check=True
    )
    if same or "storage-in-use" in run.seen.wanted.storage_accept:
        return
    configs = filter(None, (run.seen.found.state.config(item.guest.vmid) for item in leaving))
    moving = {disk.volid for config in configs for disk in config.all_disks}
    for finding in result["findings"]:
        if finding["id"] != "storage-in-use":
            continue
        left = sorted(set(finding["evidence"]["volumes"]) - moving)
        if left:
            raise Blocked(
                f"{format_short_list(left)} on {finding['node']} is in no configuration. Attach or delete it first."
            )


def remove_storage_id(run: ApplyRun, storage: str, target: str, same: bool) -> Mapping[str, Any]:
    """Remove the storage ID, unless a guest may still use it.

    No data is deleted: the datasets stay as they are.
    """
    found = read_found_cluster(run.session, lambda row: row["storage"] == storage)
    if storage not in found.zfs:
        return {}
    users = [*(item.guest for item in guests_leaving_storage(found, storage, {})), *unread_guests(found, storage)]
    if users or found.hidden:
        raise Conflict(
            f"{format_short_list([guest.label for guest in users]) or 'Guests'} may still use {storage}. Run this"
            " again."
        )
    return zfs_storage.run(run.session, _removal_request(run, storage, target, same))
