# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Advice on the lock that a migration has left. Only its log tells a local one from one to another cluster."""

from __future__ import annotations

from ...api import tasks
from ...api.errors import ApiError
from ...api.session import Session
from ...api.task_list import MIGRATIONS, guest_history
from ...checks.locks import stale_lock_remedy
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ..rights import read_rights


def read_stale_lock_remedy(session: Session, guest: Guest) -> str:
    """Return what to do about the lock of a move that no task holds."""
    is_local = guest.maybe_moved_away and _was_local(session, guest)
    return stale_lock_remedy(guest, guest.lock or "migrate", is_local=is_local)


def _was_local(session: Session, guest: Guest) -> bool:
    """Return whether the guest's last migration from its node has failed, and was within this cluster.

    A migration to another cluster opens its tunnel before it locks the guest.
    """
    with ignoring(ApiError):
        # Without this privilege, the node only lists the account's own tasks.
        if not read_rights(session).may(f"/nodes/{guest.node}", "Sys.Audit"):
            return False
        moves = guest_history(session, guest.vmid, guest.node).of_type(*MIGRATIONS).newest_first()
        last = next(iter(moves), None)
        if last is not None and not last.good:
            log = "\n".join(tasks.TaskLog(last.parsed_upid).read_on(session))
            return "starting migration of" in log and "started tunnel worker" not in log
    return False
