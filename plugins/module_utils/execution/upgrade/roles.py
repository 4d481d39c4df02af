# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps an upgrade from changing the user's roles while the cluster has nodes of 8 and 9: see ``work/user_cfg.py``."""

from __future__ import annotations

from ...api.errors import Blocked
from ...common.quantity import format_short_list
from ...model.records.record import current_records
from ...work.user_cfg import (
    MONITOR,
    custom_roles,
    find_pve8_node,
    find_pve9_node,
    format_roles,
    roles_with_vm_monitor,
    stored_roles,
    unknown_privileges,
)
from .run import KIND, UpgradeTask


def _read_user_cfg(task: UpgradeTask) -> str:
    task.host.prove(task.session, None)
    return task.host.read("cat", "/etc/pve/user.cfg")


def monitoring_roles(task: UpgradeTask) -> list[str]:
    """Return the roles with VM.Monitor. The API of Proxmox VE 9 does not show it, so this reads the file."""
    if not task.session.retry(lambda: custom_roles(task.session)):
        return []
    return roles_with_vm_monitor(stored_roles(_read_user_cfg(task)))


def roles_at_risk(task: UpgradeTask, *, major: bool) -> list[str]:
    """Return the roles that a present or future node of 9 would change, while nodes of 8 depend on them."""
    session, roles = task.session, monitoring_roles(task)
    if not roles or not session.retry(lambda: find_pve8_node(session)):
        return []
    if not major and not session.retry(lambda: find_pve9_node(session)):
        return []
    return roles


def warn_of_roles_at_risk(task: UpgradeTask, *, major: bool) -> None:
    """Print a warning that names the roles from which a node of 9 would remove VM.Monitor.

    This comes before pve8to9, which only counts them.
    """
    roles = roles_at_risk(task, major=major)
    if not roles:
        return
    task.report.say(
        f"{MONITOR} is in {format_roles(roles)}. The nodes of 8 need it for the guest agent. A node of 9 removes it as"
        " soon as anybody changes a user, permission or pool there. After the last node, replace it with the"
        " privileges VM.GuestAgent.*.",
        "yellow",
    )


def refuse_to_drop_privileges(task: UpgradeTask) -> None:
    """Refuse if writing the upgrade's record would remove privileges from the user's roles.

    :raises Blocked: the record is in the cluster, and would be written by a node that does not know a privilege.
    """
    session, pools = task.session, task.records.pools
    if all(record.kind != KIND for record in current_records(session.retry(pools.read))):
        return
    advice = session.retry(pools.hosts.safe_way).first
    if not advice:
        return
    writer = pools.hosts.writer()
    lost = unknown_privileges(writer, _read_user_cfg(task))
    if lost:
        listed = format_short_list([f"{privilege} from the role {role}" for role in lost for privilege in lost[role]])
        raise Blocked(
            f"The API host {writer.host} would remove {listed} when it writes the record of the upgrade, because its"
            f" release does not know that privilege. {advice[0].upper()}{advice[1:]}."
        )
