# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps an upgrade from 8 to 9 from undoing what the operator has added to roles between its runs."""

from __future__ import annotations

from ...api.errors import Blocked
from ...model.quantity import few
from ...model.record import current_records
from ...work.user_cfg import unknown_privileges
from .run import KIND, UpgradeTask


def refuse_to_drop_privileges(task: UpgradeTask) -> None:
    """:raises Blocked: its record is in the cluster, and would be written by a node that does not know a privilege."""
    session = task.session
    newer = session.insist(task.records.pools.missing_host)
    if newer is None or all(record.kind != KIND for record in current_records(task.records.pools.read())):
        return
    task.host.prove(session, None)
    if lost := unknown_privileges(session, task.host.read("cat", "/etc/pve/user.cfg")):
        listed = few([f"{privilege} from the role {role}" for role in lost for privilege in lost[role]])
        raise Blocked(
            f"The API host {session.host} runs Proxmox VE 8, and would remove {listed} when it writes the record of"
            f" the upgrade. Add {newer} to api_host."
        )
