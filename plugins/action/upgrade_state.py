# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""``upgrade_state`` (deprecated): keeps the user's own values in a JSON file."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

from ansible.utils.vars import merge_hash

from ..module_utils.common.errors import Invalid
from ..module_utils.execution.upgrade.journal import write_journal
from ..module_utils.execution.upgrade.journal_lock import lock_journal
from ..module_utils.inputs.files import read_json
from ..plugin_utils.action import Action


class ActionModule(Action):
    """Works on the controller alone."""

    _requires_connection = False
    _supports_async = False

    def act(self) -> dict[str, Any]:
        options = self.options()
        path = Path(options["path"])
        if options["hold"] and not self._task.check_mode:
            lock_journal(path)
        before = read_json(path, "state") if os.path.exists(path) else {}
        if not isinstance(before, dict):
            raise Invalid(f"The state {path} is not a JSON object. Choose another file.")
        state = merge_hash({} if options["begin"] else before, options["add"])
        if state != before and not self._task.check_mode:
            write_journal(path, state)
        return {"changed": False, "state": state}
