# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks that replicated guests have backups.

A replica is not a backup, because it repeats every deletion a few minutes later.
"""

from __future__ import annotations

from collections.abc import Iterator

from ..common.propstring import natural_sort_key
from ..model.verdicts.empty_jobs import has_no_volume_to_send
from .finding import Finding, Kind, Severity
from .scope import Scope

NO_BACKUP = Kind(
    "no-backup",
    Severity.WARN,
    "add it to a backup job (Datacenter, Backup), or accept this if it is backed up in another way",
)


def replicated_without_backup(scope: Scope) -> Iterator[Finding]:
    """Report replicated guests that no backup job covers."""
    state = scope.state
    if not state.knows("backup.pools"):
        return
    for guest in scope.guests():
        targets = sorted(state.replicas_of(guest), key=natural_sort_key)
        if not targets or has_no_volume_to_send(state, guest.vmid):
            continue
        if not any(job.covers(guest.vmid, guest.node, guest.pool) for job in state.backup_jobs):
            yield NO_BACKUP.found(
                f"{guest.label} is replicated to {', '.join(targets)}, but is not in any backup job",
                guest=guest.vmid,
                replicas=targets,
            )
