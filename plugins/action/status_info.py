# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""``status_info``: asks the nodes that the inventory has whether kept datasets still exist."""

from __future__ import annotations

from contextlib import closing
from functools import partial
from types import ModuleType
from typing import Any

from ..module_utils.surface import Work
from ..plugin_utils.action import Action
from ..plugin_utils.inventory_shell import InventoryShell


class ActionModule(Action):
    """It only connects to a node on which a recovery has kept a dataset."""

    _shell: InventoryShell

    def act(self) -> dict[str, Any]:
        with closing(InventoryShell(self)) as self._shell:
            return super().act()

    def work_of(self, module: ModuleType) -> Work:
        return partial(module.work, host_of=self._shell.host)
