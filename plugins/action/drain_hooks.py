# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The action of the module ``drain_hooks``."""

from __future__ import annotations

from typing import Any

from ..module_utils.inputs.files import absolute_path
from ..plugin_utils.actions import ApiAction
from ..plugin_utils.reports import page
from ..plugin_utils.task_files import require_loadable


class ActionModule(ApiAction):
    """The files of tasks and the report are on the controller. Everything else only needs the API."""

    def act(self) -> dict[str, Any]:
        if self._task.args.get("step") != "load":
            return super().act()
        require_loadable(self, "drain_node", self.options()["files"])
        if report := self._templar.template(self._vars.get("drain_node_report", "")):
            page.ready(str(absolute_path(str(report))))
        return {"changed": False}
