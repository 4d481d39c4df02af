# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Puts a guest that changes clusters into backup jobs, and takes it out. Each change can be repeated."""

from __future__ import annotations

from typing import Any

from ...api import read
from ...api.errors import NotFound
from ...common.propstring import parse_properties
from ...model.cluster.resources import Guest
from ...model.guests.backup import parse_backup_job
from ...model.storage.storages import accepted_disk_content
from ..rights import read_rights
from .side import Side

BACKUPS = "/cluster/backup"
_NOT_SETTINGS = ("all", "digest", "dow", "exclude", "next-run", "node", "pool", "starttime", "type", "vmid")
"""The keys of a backup job that are not copied: its choice of guests, and what the API adds to its answer.

All else is copied: a missing ``remove=0`` would prune.
"""
_ROOT_ONLY = ("dumpdir", "job-id", "script", "tmpdir")
"""Settings that only root@pam may set: see pve-manager, API2/Backup.pm, ``assert_param_permission_common``."""


def join(side: Side, guest: Guest, name: str, pool: str | None, source: Side, notes: list[str]) -> None:
    """Add the guest to a backup job, which is copied from the source if it is missing.

    :param notes: a list that gets a sentence for each setting that was not copied.
    """
    job = parse_backup_job(_read_job(side, name))
    if job.covers(guest.vmid, guest.node, pool):
        return
    if job.vmids:
        side.write(side.session.put, f"{BACKUPS}/{name}", {"vmid": _join_vmids(job.vmids | {guest.vmid})})
        return
    # A job that exists here and has no list of guests cannot take the guest, and must not be copied again.
    row = {} if job.id else _read_job(source, name)
    if not row:
        raise NotFound("The job was changed or removed during the migration. Add the guest to a job.")
    settings = {key: _as_parameter(value) for key, value in row.items() if key not in _NOT_SETTINGS}
    left_out = {key: "only root@pam may set it" for key in _ROOT_ONLY if key in settings}
    if why := _fleecing_problem(side, settings.get("fleecing", "")):
        left_out["fleecing"] = why
    settings = {key: value for key, value in settings.items() if key not in left_out}
    notes += [f"Backup job {name} was created without its setting {key}: {why}." for key, why in left_out.items()]
    side.write(side.session.post, BACKUPS, {**settings, "vmid": guest.vmid})


def leave(side: Side, guest: Guest, name: str, notes: list[str]) -> None:
    """Take the guest out of a backup job, so that the job does not fail on the locked source.

    :param notes: a list that gets a sentence for each change that outlasts the guest.
    """
    job = parse_backup_job(_read_job(side, name))
    path = f"{BACKUPS}/{name}"
    if not job.covers(guest.vmid, guest.node, None):
        return
    if job.everything:
        notes.append(
            f"Backup job {name} of {side.name} now excludes ID {guest.vmid}. Deleting the source with delete=true ends"
            " that. If you delete it yourself, remove the exclusion too, or the next guest with this ID gets no backup."
        )
        side.write(side.session.put, path, {"exclude": _join_vmids(job.exclude | {guest.vmid})})
    elif len(job.vmids) > 1:
        side.write(side.session.put, path, {"vmid": _join_vmids(job.vmids - {guest.vmid})})
    else:
        # A job cannot have an empty list of guests.
        notes.append(f"Backup job {name} of {side.name} is now disabled, because it has no other guest.")
        side.write(side.session.put, path, {"enabled": "0"})


def end_exclusion(side: Side, guest: Guest, name: str) -> None:
    """Remove a deleted source from the job's exclusions, so that the next guest with its ID is backed up."""
    job = parse_backup_job(_read_job(side, name))
    if job.everything and guest.vmid in job.exclude:
        others = _join_vmids(job.exclude - {guest.vmid})
        side.write(side.session.put, f"{BACKUPS}/{name}", {"exclude": others} if others else {"delete": "exclude"})


def _read_job(side: Side, name: str) -> dict[str, Any]:
    """Return the API's row of a backup job; empty if there is none."""
    return next((row for row in side.session.get(BACKUPS) if row["id"] == name), {})


def _join_vmids(vmids: frozenset[int]) -> str:
    return ",".join(map(str, sorted(vmids)))


def _as_parameter(value: Any) -> Any:
    """Return a value as the API takes it: a dictionary as a property string.

    The API returns property strings, such as ``prune-backups``, parsed.
    """
    return ",".join(f"{key}={item}" for key, item in value.items()) if isinstance(value, dict) else value


def _fleecing_problem(side: Side, fleecing: str) -> str:
    """Return why the cluster cannot use the storage that the setting names; empty if it can."""
    name = parse_properties(str(fleecing), "enabled").get("storage")
    if not name:
        return ""
    storage = next((item for item in read.storages(side.session) if item.id == name), None)
    if storage is None or "images" not in accepted_disk_content(storage.content):
        return f"cluster {side.name} has no storage {name} for disks"
    if not read_rights(side.session).may(f"/storage/{name}", "Datastore.AllocateSpace"):
        return f"it needs Datastore.AllocateSpace on /storage/{name}"
    return ""
