# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The empty pool that ``rolling_upgrade_mark`` names. Earlier releases lock the cluster with it.

So does an upgrade whose record is in a file. The token may have no right to pools, so root on a node writes the pool.
"""

from __future__ import annotations

import json

from ...api.errors import Conflict, MobilityError
from ...work.user_cfg import find_pve8_node, find_pve9_node
from ..node.host import Output
from ..rights import read_rights
from .roles import monitoring_roles
from .run import UpgradeRun, UpgradeTask

USUAL_NAME = "pve-mobility-upgrade"


def comment_of_lock(task: UpgradeTask) -> str | None:
    """Return the comment of the pool, None if there is no such pool."""
    name = task.request.mark
    if not name:
        return None
    if read_rights(task.session).may(f"/pool/{name}", "Pool.Audit"):
        rows = task.session.get("/pools")
    else:
        task.host.prove(task.session, None)
        rows = json.loads(task.host.read("pvesh", "get", "/pools", "--output-format", "json").splitlines()[-1])
    return next((str(row.get("comment", "")) for row in rows or () if row["poolid"] == name), None)


def refuse_foreign_lock(task: UpgradeTask, upgrade_id: str = "") -> bool:
    """Refuse a lock pool of another upgrade, and otherwise return whether the pool exists.

    :raises Conflict: the pool belongs to another upgrade, and is not to be taken over.
    """
    comment = comment_of_lock(task)
    if comment is None:
        return False
    if not (comment.startswith(f"Upgrade {upgrade_id} ") or task.request.take_over or task.request.abandon):
        raise Conflict(
            f"Another upgrade of this cluster is not finished. The comment of the pool {task.request.mark} is:"
            f" {comment.rstrip('.')}. Only the controller that started it knows its state, so resume it there. If that"
            " is not possible, give it up with state=abandoned."
        )
    return True


def lock(run: UpgradeRun) -> None:
    """Lock the cluster by creating the pool, which only one run can do.

    :raises Conflict: another run has created the pool first, or the pool cannot be created.
    """
    comment = f"Upgrade {run.progress.id} by {run.task.owner.who} is in progress. It removes this pool at its end."
    output = _run_pool_command(
        run.task, "pvesh", "create", "/pools", "--poolid", run.request.mark, "--comment", comment
    )
    if output.rc and not refuse_foreign_lock(run.task, run.progress.id):
        raise Conflict(f"The pool {run.request.mark} cannot be created: {output.reason}. Check rolling_upgrade_mark.")


def unlock(task: UpgradeTask) -> None:
    """Remove the pool, unless it is somebody's own that happens to have this name."""
    if (comment_of_lock(task) or "").startswith("Upgrade "):
        output = _run_pool_command(task, "pvesh", "delete", "/pools", "--poolid", task.request.mark)
        if output.rc:
            raise MobilityError(f"The pool {task.request.mark} cannot be removed: {output.reason}. Run this again.")


def _run_pool_command(task: UpgradeTask, *command: str) -> Output:
    """Run the command on a node that knows the privileges of all roles, if there is one: see ``work/user_cfg.py``."""
    session = task.session
    host_node = task.host.prove(session, None)
    find = find_pve8_node if monitoring_roles(task) else find_pve9_node
    node = session.retry(lambda: find(session, preferred=host_node)) or host_node
    return task.host.run_on(session, node, command)[0]
