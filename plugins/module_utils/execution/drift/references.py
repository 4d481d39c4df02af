# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Settings that name the ID of a storage. They follow the disks."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any

from ...api.errors import MaybeSent, TaskFailed
from ...api.session import Session
from ...common.ignoring import ignoring
from ...common.propstring import parse_properties
from ...model.cluster.resources import Guest
from ...planning.drift.found import STORAGES
from ..locate import find_guest, read_resources
from ..rights import read_rights, require_privileges
from .run import ApplyRun, ApplyStep

_BACKUPS = "/cluster/backup"


def reference_steps(run: ApplyRun, source: str, target: str) -> Iterator[ApplyStep]:
    """Yield a step for each fleecing or vmstatestorage setting that has to name the new storage.

    :param target: the storage to use instead of ``source``; empty if there is none.
    """
    for job in _fleecing_jobs(run.session, source):
        what = f"Let the backup job {job['id']} use {target or 'another storage'} for fleecing instead of {source}"
        step = ApplyStep(
            STORAGES,
            what,
            partial(_change_fleecing_storage, run.session, job["id"], source, target),
            facts=("change fleecing", job["id"], source, target),
        )
        _check(run, step, target, {"remote.backup": job.get("storage", "local"), "move_disk": target})
        yield step
    state = run.seen.found.state
    for config in state.guest_configs:
        guest = state.guest(config.vmid)
        if guest is not None and config.vmstatestorage == source:
            what = f"Change vmstatestorage of {guest.label} from {source} to {target or 'another storage'}"
            step = ApplyStep(
                STORAGES,
                what,
                partial(_change_vmstatestorage, run.session, guest, source, target),
                facts=("change vmstatestorage", guest.label, source, target),
            )
            _check(run, step, target, {"move_disk": target}, guest.vmid)
            yield step


def _check(run: ApplyRun, step: ApplyStep, target: str, uses: Mapping[str, str], *vmids: int) -> None:
    """Mark the step as impossible if there is no target storage, or privileges are missing.

    :param uses: the uses in the table of privileges, each with the storage that it is needed for.
    """
    if not target:
        step.why = "The file names no storage to use instead. Add move_to, or change the setting yourself."
        return
    rights = read_rights(run.session)
    for use, storage in uses.items():
        run.rehearse(
            step, partial(require_privileges, rights, [use], "to change that setting", storage=[storage], vmid=vmids)
        )


def _fleecing(job: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fleecing settings of a backup job as a dictionary."""
    value = job.get("fleecing") or {}
    return dict(value) if isinstance(value, Mapping) else parse_properties(str(value), "enabled")


def _fleecing_jobs(session: Session, storage: str) -> list[Mapping[str, Any]]:
    """Return the backup jobs that use the storage for fleecing."""
    return [job for job in session.get(_BACKUPS) or () if _fleecing(job).get("storage") == storage]


def _change_fleecing_storage(session: Session, name: str, source: str, target: str) -> None:
    for job in _fleecing_jobs(session, source):
        if job["id"] == name:
            values = _fleecing(job) | {"storage": target}
            with ignoring(MaybeSent):
                session.put(f"{_BACKUPS}/{name}", {"fleecing": ",".join(f"{key}={values[key]}" for key in values)})
    if any(job["id"] == name for job in _fleecing_jobs(session, source)):
        raise TaskFailed(f"The backup job {name} still uses {source} for fleecing. Run this again.")


def _change_vmstatestorage(session: Session, guest: Guest, source: str, target: str) -> None:
    path = f"{find_guest(read_resources(session), str(guest.vmid)).path}/config"
    row = session.get(path)
    if row.get("vmstatestorage") == source:
        with ignoring(MaybeSent):
            session.put(path, {"vmstatestorage": target, "digest": row.get("digest")})
    if session.get(path).get("vmstatestorage") == source:
        raise TaskFailed(f"vmstatestorage of {guest.label} is still {source}. Run this again.")
