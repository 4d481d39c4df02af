# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""``node_hosts_info``: finds the inventory hosts of nodes."""

from __future__ import annotations

from contextlib import closing
from typing import Any

from ..module_utils.api.connection import from_options
from ..module_utils.api.session import Session
from ..module_utils.model.meant import spelled
from ..module_utils.model.propstring import natural
from ..plugin_utils.action import Action
from ..plugin_utils.inventory_shell import InventoryShell


class ActionModule(Action):
    """Works on the controller, and only connects to hosts where their names leave a doubt."""

    _requires_connection = False
    _supports_async = False

    def act(self) -> dict[str, Any]:
        with self._environment(), closing(InventoryShell(self)) as inventory:
            options = self.options()
            session = Session(from_options(options))
            rows = sorted(session.get("/nodes"), key=lambda row: (row["status"] != "online", natural(row["node"])))
            nodes = [str(row["node"]) for row in rows]
            if options["any_except"] is not None:
                others = {spelled(name, nodes) for name in options["any_except"]}
                return {"changed": False, "host": inventory.any_name(session, nodes, others)}
            given = options["given"]
            wanted = [name for name in options["nodes"] or nodes if name not in given]
            hosts = {name: inventory.name(session, spelled(name, nodes)) for name in wanted}
            return {"changed": False, "hosts": hosts | given}
