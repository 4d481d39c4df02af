# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Live imports take turns to create their VMs. Such a VM runs at once, so a duplicate cannot be taken back."""

from __future__ import annotations

from ...api.errors import Conflict, Invalid, MobilityError, PermissionDenied
from ...api.session import Session
from ...common.ignoring import ignoring, log_ignored
from ...work.owner import require_controller
from ...work.record import Records
from ...work.steps import ClusterSteps, Steps
from ..power.reading import POLL

LOCK_KIND = "import"
"""The kind of the record that only serves as the lock: it never holds anything to finish."""
_LEASE_S = 120
_TRIES = 10


def acquire_lock(cluster: ClusterSteps) -> Steps:
    """Wait for the lock, and return its lease; None if this user cannot write it anywhere."""
    records = Records(cluster.session)
    failures = 0
    while True:
        try:
            return (yield from cluster.ask(lambda: records.acquire(LOCK_KIND, discard=True, lease_s=_LEASE_S)))
        except (Invalid, PermissionDenied) as error:
            log_ignored(error)
            return None
        except Conflict as conflict:
            require_controller()
            failures = 0 if "owner" in conflict.details else failures + 1
            if failures > _TRIES:
                raise
        yield POLL


def remove_stale_lock(session: Session) -> None:
    """Remove the lock that a killed run has left. If that fails, the next live import takes it over."""
    with ignoring(MobilityError):
        records = Records(session)
        if records.find(LOCK_KIND) is not None:
            records.acquire(LOCK_KIND, discard=True, lease_s=_LEASE_S).close()
