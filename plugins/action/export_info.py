# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""``export_info``: saves the text on the controller."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ..module_utils.inputs.files import absolute
from ..module_utils.model.errors import Invalid
from ..plugin_utils.action import Action
from ..plugin_utils.wanted import for_host


class ActionModule(Action):
    """A file that differs may have been edited, so it is only replaced on request."""

    _supports_async = False

    def act(self) -> dict[str, Any]:
        options = self.options()
        result = self.module(self.name, self._task.args | {"dest": None})
        if result.get("failed") or not options["dest"]:
            return result
        path = absolute(options["dest"])
        if path.is_dir():
            path /= f"{self._vars['inventory_hostname']}.yml"
        path = for_host(path, self._vars)
        try:
            return result | self._save(path, result["text"], options["overwrite"])
        except OSError as problem:
            raise Invalid(
                f"{path} cannot be written: {problem.strerror}. Create the folder, or choose another path."
            ) from None

    def _save(self, path: Path, text: str, overwrite: bool) -> dict[str, Any]:
        before = path.read_text("utf-8-sig", "replace") if path.exists() else None
        if before not in (None, text) and not overwrite and not self._task.check_mode:
            raise Invalid(
                f"{path} exists and differs from the cluster, and was left as it is. See how with --check --diff."
                " Choose another dest, or replace it with overwrite=true."
            )
        if before != text and not self._task.check_mode:
            with path.open("w" if overwrite else "x", encoding="utf-8") as file:
                file.write(text)
        return {"changed": before != text, "dest": str(path), "diff": {"before": before or "", "after": text}}
