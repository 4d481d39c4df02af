# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""``drift_info``: shows the comparison, and writes its reports whatever it came to."""

from __future__ import annotations

from typing import Any

from ..module_utils.common.errors import Invalid
from ..module_utils.execution.drift.compare import verdict
from ..module_utils.planning.drift.found import UNKNOWN, Item
from ..plugin_utils.action import failed
from ..plugin_utils.reports import drift as report
from ..plugin_utils.terminal.drift import lines
from ..plugin_utils.terminal.stream import print_line
from ..plugin_utils.wanted import WantedAction, report_paths


class ActionModule(WantedAction):
    """A report that says "in order" must not outlast a night in which the cluster could not be read."""

    def act(self) -> dict[str, Any]:
        paths = report_paths(self._task.args.get("report"), self._vars, report.TYPES)
        try:
            result: dict[str, Any] = self.with_commands(self.module(self.name, self.arguments() | {"report": []}))
        except Invalid as wrong:
            result = failed(wrong)
        host = self._vars["inventory_hostname"]
        if result.get("failed"):
            result |= verdict([Item("cluster", host, UNKNOWN, wanted="a comparison", found=result["msg"])])
            result["summary"] = f"The cluster could not be compared. {result['msg']}"
        elif not self._task.no_log:
            for text, colour in lines(result):
                print_line(text, colour)
        for path in paths:
            report.write(path, result, host)
        return result | {"report": paths}
