# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The action of the module ``migrate``."""

from __future__ import annotations

from typing import Any

from ..module_utils.execution.move.left_off import as_environment, left_off_in
from ..plugin_utils.actions import ApiAction
from ..plugin_utils.run_marks import read_note, write_note


class ActionModule(ApiAction):
    """It only connects to nodes for checks that need a shell."""

    _remembers_failed_logins = True

    def act(self) -> dict[str, Any]:
        """Run the module with what earlier items of this task have left off."""
        key = f"left off {self._task_key}"
        if earlier := read_note(key).get("guests"):
            self._task.environment = [*(self._task.environment or ()), as_environment(earlier)]
        result = super().act()
        if left_off := left_off_in(result):
            write_note(key, {"guests": [*read_note(key).get("guests", ()), *left_off]})
        return result
