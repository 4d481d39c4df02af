# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""``node_hosts_info``: finds the inventory hosts of nodes."""

from __future__ import annotations

from typing import Any

from ansible import context

from ..module_utils.api.session import Session
from ..module_utils.common.propstring import natural_sort_key
from ..module_utils.common.spelling import match_ignoring_case
from ..plugin_utils.inventory_action import InventoryAction
from ..plugin_utils.play_nodes import read_play_nodes

AUTO = "auto"
"""In a list of hosts, it stands for those of the nodes."""


class ActionModule(InventoryAction):
    """Works on the controller, and only connects to hosts where their names leave a doubt."""

    _requires_connection = False
    _supports_async = False
    _runs_on_hosts = False

    def act(self) -> dict[str, Any]:
        with self._environment():
            options = self.options()
            if options["named"] is not None and (options["named"] != [AUTO] or not self._vars["groups"]["all"]):
                return {"changed": False, "usable": _named_hosts(options["named"], options["nodes"])}
            session = Session(self.api_connection(options))
            rows = sorted(
                session.get("/nodes"), key=lambda row: (row["status"] != "online", natural_sort_key(row["node"]))
            )
            nodes = [str(row["node"]) for row in rows]
            if options["any_except"] is not None:
                others = {match_ignoring_case(name, nodes) for name in options["any_except"]}
                return {"changed": False, "host": self._shell.any_name(session, nodes, others)}
            if options["named"] is not None:
                offline = {row["node"] for row in rows if row["status"] != "online"}
                asked = sorted(nodes, key=natural_sort_key) if options["nodes"] is None else options["nodes"]
                hosts, problems = self._shell.usable(session, asked, offline)
                return {"changed": False, "usable": hosts, "warnings": problems} | self._limit(session, nodes)
            given = options["given"]
            wanted = [name for name in options["nodes"] or nodes if name not in given]
            found = {name: self._shell.name(session, match_ignoring_case(name, nodes)) for name in wanted}
            return {"changed": False, "hosts": found | given} | self._limit(session, wanted)

    def _limit(self, session: Session, nodes: list[str]) -> dict[str, Any]:
        """Return the part of the result that says what ``--limit`` means for the nodes."""
        hosts = {}
        if context.CLIARGS.get("subset"):
            hosts = {node: self._shell.name(session, node) for node in nodes}
        play = read_play_nodes(self, session, hosts)
        return {"outside_limit": dict(play.outside_limit), "batch": list(play.of_batch.values())}


def _named_hosts(named: list[str], nodes: list[str] | None) -> list[str]:
    """Return the hosts that the user has named, or those of them that have the name of one of the nodes."""
    return [host for host in named if host != AUTO and (nodes is None or host.partition(".")[0] in nodes)]
