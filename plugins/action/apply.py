# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""``apply``: has the shells of the nodes in the inventory, for the snapshots of a storage that changes its ID."""

from __future__ import annotations

from contextlib import closing
from functools import partial
from types import ModuleType
from typing import Any

from ..module_utils.surface import Work
from ..plugin_utils.inventory_shell import InventoryShell
from ..plugin_utils.wanted import WantedAction


class ActionModule(WantedAction):
    """It only connects to a node whose guests need that."""

    _guards_changes = True
    _shell: InventoryShell

    def act(self) -> dict[str, Any]:
        with closing(InventoryShell(self)) as self._shell:
            # The rules of the variable pve_placement are among the wanted ones, unless a file replaces them.
            return self.module(self.name, {"placement": None} | self.arguments())

    def work_of(self, module: ModuleType) -> Work:
        return partial(module.work, host_of=self._shell.host)
