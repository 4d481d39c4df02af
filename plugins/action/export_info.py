# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""``export_info``: only reads, unless it gets the deprecated option ``dest``."""

from __future__ import annotations

from typing import Any

from ansible.utils.display import Display

from ..plugin_utils.export_file import ExportAction


class ActionModule(ExportAction):
    """With ``dest``, it does what ``export`` does."""

    def act(self) -> dict[str, Any]:
        if self._task.args.get("dest"):
            message = "The option dest of pve.mobility.export_info is deprecated. Use the module pve.mobility.export."
            Display().deprecated(message, version="2.0.0", collection_name="pve.mobility")
        return super().act()
