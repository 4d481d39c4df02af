# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Results of moving disks: the rows of a success, the message and details of a failure."""

from __future__ import annotations

import shlex
from typing import Any

from ...api import tasks
from ...api.errors import ApiError, Lost, MaybeSent, MobilityError, TaskFailed
from ...api.progress import Progress
from ...api.session import Session
from ...api.task_list import TaskStatus
from ...common.ignoring import ignoring
from ...model.cluster.move_failure import explain_disk_move, find_symptom
from ...model.guests.guest_config import GuestConfig
from ...model.storage.disk import Disk, DiskKind
from ...model.verdicts.unused import VolumeUse, VolumeVerdict
from ...work.engine import OUTAGE
from ..guest.full_pool import find_full_pool
from .orphans import Orphans, find_orphans
from .work import DiskStep, DiskWork

_BY_THE_MOVE = frozenset({"efitype", "pre-enrolled-keys", "ms-cert", "version"})
"""Properties that Proxmox VE itself writes for EFI disks and TPM states."""


def failure_details(work: DiskWork) -> dict[str, Any]:
    """Return the details of every failure."""
    return {
        "guest": work.guest.vmid,
        "node": work.guest.node,
        "moves": [dict(row) for row in work.moves],
        "not_moved": [step.disk.key for step in work.steps],
    }


def find_unused_key(config: GuestConfig, volid: str) -> str | None:
    """Return the ``unusedN`` key under which the configuration has a volume, or None."""
    return next((disk.key for disk in config.disks if disk.kind is DiskKind.UNUSED and disk.volid == volid), None)


def planned_row(step: DiskStep, storage: str) -> dict[str, Any]:
    """Return a row of ``moves`` for what would be done."""
    return {
        "disk": step.disk.key,
        "from": step.disk.volid,
        "to": None,
        "storage": storage,
        "format": step.format,
        "bytes": None,
        "duration_s": None,
        "source_kept_as": None,
        "task": step.task,
        "adopted": step.adopted,
        "renamed": step.renamed,
    }


def move_row(step: DiskStep, disk: Disk, config: GuestConfig, progress: Progress, now: float) -> dict[str, Any]:
    """Return a row of ``moves`` for what was done.

    :param disk: the disk as it is after the move.
    """
    watched = step.asked_at > 0
    copied_bytes = progress.carried if watched and not step.renamed else None
    return planned_row(step, str(disk.storage)) | {
        "to": disk.volid,
        "format": disk.format,
        "bytes": copied_bytes or None,
        "duration_s": round(max(0.0, now - step.asked_at), 1) if watched else None,
        "source_kept_as": find_unused_key(config, step.disk.volid),
    }


def moved_disk_warnings(
    work: DiskWork, step: DiskStep, disk: Disk, config: GuestConfig, status: TaskStatus, lines: list[str]
) -> list[str]:
    """Return what is wrong with a disk that has arrived."""
    key, source = step.disk.key, step.disk.volid
    wanted = work.request.format_of(disk)
    found = tasks.warnings_in_log(lines)
    if not status.good:
        found.append(
            f"{key} was moved, but the task then reported a problem:"
            f" {tasks.failure_cause(lines, status.exitstatus)} (log of {step.task})."
        )
    lost = changed_options(step.disk, disk)
    if lost:
        found.append(f"{key} of {work.guest.label} lost some of its settings: {', '.join(lost)}. Set them again.")
    if wanted not in (None, disk.format):
        found.append(f"{key} of {work.guest.label} became {disk.format}, not {wanted}.")
    kept = find_unused_key(config, source)
    if work.request.delete and kept is not None:
        found.append(
            f"The source {source} of {key} remains as {kept}, because the move was started without deleting the source."
            f" Delete {kept} when you have checked the copy."
        )
    return found


def changed_options(before: Disk, after: Disk) -> list[str]:
    """Return settings of the disk that have changed, such as ``cache=writeback is now none``."""
    names = (set(before.options) | set(after.options)) - _BY_THE_MOVE
    return [
        f"{name}={before.options.get(name, 'default')} is now {after.options.get(name, 'default')}"
        for name in sorted(names)
        if before.options.get(name) != after.options.get(name)
    ]


def find_leftover_volumes(session: Session, work: DiskWork, config: GuestConfig, fresh: float = 0.0) -> Orphans:
    """Return orphans of the guest on the storages that this work has used."""
    used = set(work.request.storages) | {str(row["from"]).partition(":")[0] for row in work.moves}
    used |= {str(step.disk.storage) for step in work.steps}
    with ignoring(ApiError):
        return find_orphans(session, work.guest, config, used, fresh)
    return Orphans((), tuple(sorted(used)))


def failed_disk_error(
    session: Session, work: DiskWork, step: DiskStep, config: GuestConfig, why: str, lines: list[str]
) -> MobilityError:
    """Return the error for a disk that did not move, with where it is now."""
    key = step.disk.key
    left = find_leftover_volumes(session, work, config)
    sources = {row["from"] for row in work.moves}
    volumes = [item.volid for item in left.volumes if item.volid in sources or _is_new(work, left.verdicts[item.volid])]
    rest = f"left behind: {', '.join(volumes)}" if volumes else "no leftover volume remains"
    if left.unseen and not volumes:
        rest = f"could not check {', '.join(left.unseen)} for leftover volumes"
    disk = config.disk(key)
    where = f"It is still {disk.volid}" if disk is not None else f"The configuration no longer has {key}"
    storage = work.request.storage_of(step.disk)
    full = find_full_pool(session, work.guest.node, [storage], lines)
    cause = full.sentences if full is not None else _explain_known_failure(work, step, lines)
    return TaskFailed(
        f"The move of {key} of {work.guest.label} to {storage} failed: {why.rstrip('.')} (task"
        f" {step.task}). {where}; {rest}.{cause}{_describe_moved_disks(work)}",
        task=step.task,
        disk=key,
        log_tail=tasks.tail(lines),
        leftovers=volumes,
        **(full.details if full is not None else {}),
    )


def _is_new(work: DiskWork, verdict: VolumeVerdict) -> bool:
    """Return whether the work has created this volume. Of a move that others have started, that is not known."""
    volid = verdict.volume.volid
    if work.on_target is None:
        return verdict.use is not VolumeUse.ONLY_COPY
    return volid.partition(":")[0] in work.request.storages and volid not in work.on_target


def _explain_known_failure(work: DiskWork, step: DiskStep, lines: list[str]) -> str:
    """Return sentences with the cause and the remedy if the task's log shows a known failure; otherwise nothing."""
    guest = work.guest
    symptom = find_symptom(lines)
    if symptom is None:
        return ""
    words = [str(guest.vmid), step.disk.key, work.request.storage_of(step.disk)]
    if wanted := work.request.format_of(step.disk):
        words += ["--format", wanted]
    explanation = explain_disk_move(symptom, guest.node, shlex.join(words) if guest.type == "qemu" else None)
    return explanation.sentences if explanation is not None else ""


def _describe_moved_disks(work: DiskWork) -> str:
    if not work.moves:
        return ""
    keys = ", ".join(str(row["disk"]) for row in work.moves)
    return f" Moved before that: {keys}."


def add_disk_location(work: DiskWork, step: DiskStep, error: MobilityError) -> MobilityError:
    """Add to the refusal of a move where the disk is."""
    if not isinstance(error, MaybeSent):
        error.message += (
            f" {step.disk.key} of {work.guest.label} is still {step.disk.volid}.{_describe_moved_disks(work)}"
        )
    return error


def note_undone(work: DiskWork, error: MobilityError, config: GuestConfig) -> None:
    """Correct the details of a failure: disks that have their old ID again have not moved."""
    undone = []
    for row in list(work.moves):
        disk = config.disk(row["disk"])
        if row["renamed"] and disk is not None and disk.volid == row["from"]:
            work.moves.remove(row)
            undone.append(disk.key)
    error.details |= failure_details(work)
    error.details["not_moved"] = [*undone, *error.details["not_moved"]]


def lost_disk_move_error(work: DiskWork, silence: MobilityError) -> Lost:
    """Return the error for a cluster that has not answered for too long."""
    return Lost(
        f"The move of disks of {work.guest.label} to {work.request.destination} could not be followed for"
        f" {OUTAGE:.0f} s ({silence.message.rstrip('.')}). It may continue; run this again to resume."
        f"{_describe_moved_disks(work)}",
        task=work.step.task if work.step is not None else None,
        **failure_details(work),
    )
