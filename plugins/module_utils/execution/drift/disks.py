# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of ``apply`` that empty a storage and remove its ID, and that settle what this leaves owed."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from ...api import read
from ...api.errors import Blocked, Conflict, MobilityError, NotFound, TimedOut
from ...model.cluster import Guest
from ...model.move import Mode
from ...model.quantity import few
from ...model.record import RecordedGuest, RecordFlag
from ...model.zfs_storage import ZfsDefinition
from ...planning.drift.found import REPLICAS, STORAGES, FoundCluster
from ...planning.drift.storages import GuestOnStorage, departures, is_other_id, unread_guests, unwanted
from ...planning.replication.replica_set import JobChange, Settings
from ...work.engine import wait
from ..drain.stop import start_stopped
from ..locate import read_resources
from ..move.migrate import require_budgets
from ..node.host import Host
from ..replication import job as replication_job
from ..replication.request import ReplicationRequest
from ..replication.writes import write
from ..storage import move_disk, zfs_storage
from ..storage.request import DiskRequest
from .debts import pause_flag, paused_jobs, record_in
from .read import read_found
from .run import DONE, MOVES, REMOVALS, STOPS, ApplyRun, ApplyStep

COPY_RATE = 200e6
"""Bytes a second that the estimate assumes for a copy between pools."""
RESTART_S = 30.0
_FILES = {
    "qemu": ("/var/lock/qemu-server/lock-{}.conf", "/etc/pve/nodes/{}/qemu-server/{}.conf"),
    "lxc": ("/run/lock/lxc/pve-config-{}.lock", "/etc/pve/nodes/{}/lxc/{}.conf"),
}
"""The lock that Proxmox VE holds while it writes the configuration of a guest, and that configuration."""


def disk_steps(run: ApplyRun) -> Iterator[ApplyStep]:
    for name in unwanted(run.seen.found, run.seen.storages) if run.seen.wanted.storages is not None else ():
        yield from emptying(run, name)


def emptying(run: ApplyRun, storage: str) -> list[ApplyStep]:
    """Return a step for each guest, and one that removes the storage."""
    found = run.seen.found
    leaving = departures(found, run.seen.storages, storage)
    steps = [_step(run, item) for item in leaving]
    unread = unread_guests(found, storage)
    why = (
        f"It is unknown whether {few([guest.label for guest in unread])} use it. Bring their nodes back."
        if unread
        else ""
    )
    removal = ApplyStep(
        STORAGES,
        f"Remove the storage ID {storage}",
        partial(_remove, run, storage, steps[:]),
        needs=frozenset({REMOVALS}).union(*(step.needs for step in steps)),
        why=why or next((step.why for step in steps if step.why), ""),
    )
    # Their jobs rest until the ID is gone, so they come last, and only if nothing is known to be in the way.
    resting = [(item, step) for item, step in zip(leaving, steps, strict=True) if _has_to_rest(found, item)]
    for number, (item, step) in enumerate(resting):
        earlier = steps[: steps.index(step)]
        together = [other for other, _step in resting] if number == 0 else []
        step.needs, step.why = removal.needs, removal.why
        step.action = partial(_leave_resting, run, item, earlier=earlier, rehearse=together)
    return [*steps, removal]


def _has_to_rest(found: FoundCluster, item: GuestOnStorage) -> bool:
    return item.renamed and bool(found.state.jobs_of(item.guest.vmid))


def _stops(item: GuestOnStorage) -> bool:
    return bool(item.keys) and item.guest.running and (item.renamed or item.guest.type == "lxc")


def _step(run: ApplyRun, item: GuestOnStorage) -> ApplyStep:
    guest = item.guest
    needs = {MOVES, *([STOPS] if _stops(item) else []), *([] if item.renamed else [REMOVALS])}
    how = "only the ID changes" if item.renamed else "a copy; the source is deleted"
    return ApplyStep(
        STORAGES,
        f"Move {few([*item.keys, *item.rest])} of {guest.label} from {item.source} to {item.target or '?'} ({how})",
        partial(_leave, run, item),
        needs=frozenset(needs),
        why=_obstacle(run.seen.found, item),
        bytes=item.bytes,
        seconds=item.bytes / COPY_RATE + (RESTART_S if _stops(item) else 0.0),
    )


def _obstacle(found: FoundCluster, item: GuestOnStorage) -> str:
    guest = item.guest
    if found.maintenance:
        return f"The {found.maintenance[0].title} is not finished. See pve.mobility.status."
    if not item.target:
        return f"No wanted storage takes the disks of {guest.label} on {guest.node}. Add one."
    if guest.lock:
        return f"{guest.label} is locked ({guest.lock}). Run this again when it is not."
    if item.rest and not item.renamed:
        return f"{few(item.rest)} of {guest.label} cannot be copied to {item.target}. Remove that first."
    if guest.template and not item.renamed:
        return f"{guest.label} is a template, whose linked clones may need its disks. Move it with move_disk."
    return ""


# ---------------------------------------------------------------- one guest


def _request(run: ApplyRun, item: GuestOnStorage) -> DiskRequest:
    return DiskRequest(
        str(item.guest.vmid),
        item.target,
        item.keys,
        delete=not item.renamed,
        bwlimit=run.options.get("bwlimit") and int(run.options["bwlimit"]),
        allow_stop=STOPS in run.allow,
        accept=run.policy.judge.accept,
        timeout=run.options["timeout"],
    )


def _rehearse(run: ApplyRun, item: GuestOnStorage) -> Host | None:
    """Return the shell, if it is needed. :raises MobilityError: the guest could not leave."""
    guest = item.guest
    if _stops(item):
        require_budgets(read_resources(run.session), run.policy, guest, Mode.RESTART)
        run.proofs.require_possible([guest])
    if item.keys:
        move_disk.run(run.session, _request(run, item), check=True)
    if not item.rest:
        return None
    try:
        if run.host_of is None:
            raise NotFound("the task does not run on the controller")
        return run.host_of(run.session, guest.node)
    except MobilityError as problem:
        raise Blocked(
            f"Only root on {guest.node} can change the storage ID in {few(item.rest)} of {guest.label}:"
            f" {problem.message.rstrip('.')}. Add the node to the inventory, with SSH as root."
        ) from None


def _leave(run: ApplyRun, item: GuestOnStorage) -> None:
    guest, lease = item.guest, run.own()
    host = _rehearse(run, item)
    debt = RecordedGuest(guest.vmid, guest.node)
    if _stops(item):
        lease.save(step=f"moving disks of {guest.vmid}", stopped=tuple({*lease.record.stopped, debt}))
    if item.keys:
        run.warnings += move_disk.run(run.session, _request(run, item), run)["warnings"]
    if host is not None:
        host.shell(run.session, guest.node, rewrite_line(guest, item.source, item.target))
    others = [other.vmid for other in lease.record.stopped if other.vmid != guest.vmid]
    start_stopped(run.session, lease, but=others, proofs=run.proofs)
    if not item.renamed and run.seen.found.state.jobs_of(guest.vmid):
        _copy_again(run, guest)


def rewrite_line(guest: Guest, old: str, new: str) -> str:
    """Return the command that changes the storage ID of volumes that are not in use: the API cannot reach them."""
    lock, config = _FILES[guest.type]
    pattern = old.replace(".", r"\.")
    edit = [
        "sed",
        "-i",
        "-E",
        "-e",
        rf"s/^([a-z]+[0-9]*): {pattern}:/\1: {new}:/",
        config.format(guest.node, guest.vmid),
    ]
    return shlex.join(["flock", "-w", "10", lock.format(guest.vmid), *edit])


def _copy_again(run: ApplyRun, guest: Guest) -> None:
    """Copied disks have no replica yet. The run also deletes the old replicas, which it only finds by the old ID."""
    for job in read.replication_jobs(run.session, guest):
        if not job.disabled and job.removing is None:
            request = ReplicationRequest(
                str(guest.vmid),
                (job.target,),
                single=True,
                settings=Settings(enabled=None),
                sync_now=True,
                timeout=run.options["timeout"],
            )
            replication_job.run(run.session, request, run)


def _leave_resting(
    run: ApplyRun, item: GuestOnStorage, *, earlier: Sequence[ApplyStep], rehearse: Sequence[GuestOnStorage]
) -> None:
    """See :mod:`debts`. :param rehearse: all guests whose jobs have to rest, before the first one's do."""
    _require_done(earlier, item.source)
    for other in rehearse:
        _rehearse(run, other)
    session, guest, lease = run.session, item.guest, run.own()
    jobs = [job for job in read.replication_jobs(session) if job.guest == guest.vmid and not job.disabled]
    flags = (pause_flag(job, item.source) for job in jobs)
    lease.save(
        step=f"changing {item.source} to {item.target}", flags=tuple(dict.fromkeys([*lease.record.flags, *flags]))
    )
    for job in jobs:
        write(session, JobChange(job, replace(job, disabled=True)))

    def quiet() -> bool:
        lease.keep_alive()
        return not any(job.running for job in read.replication_jobs(session, guest))

    if not wait(quiet, session.clock, run.deadline, 5.0, f"the replication of {guest.label} to end"):
        raise TimedOut(f"The replication of {guest.label} is still running. Run this again.")
    _leave(run, item)


def _require_done(steps: Sequence[ApplyStep], storage: str) -> None:
    if any(step.state != DONE for step in steps):
        raise Blocked(f"Other guests could not leave {storage}.")


# ---------------------------------------------------------------- the old ID


def _remove(run: ApplyRun, storage: str, earlier: Sequence[ApplyStep]) -> None:
    """No data is deleted: the datasets stay as they are."""
    _require_done(earlier, storage)
    wishes = run.seen.storages
    found = read_found(run.session, [want.id for want in wishes])
    if storage not in found.zfs:
        return
    users = [*(item.guest for item in departures(found, wishes, storage)), *unread_guests(found, storage)]
    if users or found.hidden:
        raise Conflict(f"{few([guest.label for guest in users]) or 'Guests'} may still use {storage}. Run this again.")
    accept = set(run.seen.wanted.storage_accept)
    same = any(is_other_id(found, storage, want) for want in wishes)
    if same:
        # Its volumes stay within reach, and no configuration names them by this ID.
        accept |= {"storage-in-use", "storage-holds-copies", "storage-unproven"}
    request = zfs_storage.ZfsStorageRequest(
        ZfsDefinition(storage), absent=True, preflight="enforce", accept=frozenset(accept)
    )
    run.warnings += zfs_storage.run(run.session, request)["warnings"]


# ---------------------------------------------------------------- debts


def debt_steps(run: ApplyRun) -> Iterator[ApplyStep]:
    """Settle what this run or an interrupted one owes. That needs no ``allow``."""
    found = run.seen.found
    record = record_in(found)
    if record.problem:
        yield ApplyStep(STORAGES, "Discard the record of an earlier apply, which cannot be read", run.own)
    if record.stopped:
        guests = [found.state.guest(item.vmid) or Guest(item.vmid, "", item.node) for item in record.stopped]
        yield ApplyStep(STORAGES, f"Start again: {few([guest.label for guest in guests])}", partial(_start, run))
    going = unwanted(found, run.seen.storages) if run.seen.wanted.storages is not None else []
    due = {flag: job for flag, (job, storage) in paused_jobs(record).items() if storage not in going}
    if due:
        yield ApplyStep(REPLICAS, f"Enable replication again: {few(list(due.values()))}", partial(_resume, run, due))


def _start(run: ApplyRun) -> None:
    start_stopped(run.session, run.own(), proofs=run.proofs)


def _resume(run: ApplyRun, due: dict[RecordFlag, str]) -> None:
    lease = run.own()
    left = tuple(flag for flag in lease.record.flags if flag not in due)
    still = {job for job, _storage in paused_jobs(replace(lease.record, flags=left)).values()}
    for job in read.replication_jobs(run.session):
        if job.id in set(due.values()) - still and job.disabled:
            write(run.session, JobChange(job, replace(job, disabled=False)))
    lease.save(flags=left)
