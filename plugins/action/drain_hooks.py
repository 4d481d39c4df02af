# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The action of the module ``drain_hooks``."""

from __future__ import annotations

from typing import Any

from ..module_utils.common.errors import Invalid
from ..module_utils.common.quantity import format_count
from ..module_utils.execution.drain.maintenance_mode import migrated_guests, with_moves_of_ha
from ..module_utils.inputs.files import absolute_path
from ..plugin_utils.actions import ApiAction
from ..plugin_utils.reports import page
from ..plugin_utils.task_files import find_hook


class ActionModule(ApiAction):
    """The files of tasks and the report are on the controller. Everything else only needs the API."""

    def act(self) -> dict[str, Any]:
        if self._task.args.get("step") == "total":
            return self._total()
        if self._task.args.get("step") != "load":
            return super().act()
        paths = {name: find_hook(self, "drain_node", name) for name in self.options()["files"] if name}
        if report := self._templar.template(self._vars.get("drain_node_report", "")):
            page.ready(str(absolute_path(str(report))))
        return {"changed": False, "paths": paths}

    def _total(self) -> dict[str, Any]:
        """Print how many guests the drain and HA have migrated, and write the drain's report again with all of them."""
        options = self.options()
        if not options["results"] or "state" not in options["results"][0]:
            raise Invalid("results must begin with the result of the module drain, with its state.")
        drain, *switches = options["results"]
        result = with_moves_of_ha(drain, switches, returning=drain["state"] != "drained")
        migrated = len(migrated_guests(result))
        if migrated:
            self._report().say(f"{options['node']}: {format_count(migrated, 'guest')} migrated in total")
        if drain.get("report"):
            path = str(absolute_path(str(drain["report"])))
            self.write_report("drain", path, result | {"node": options["node"], "state": drain["state"]})
        return {"changed": False, "migrated": migrated}
