# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The action of a module that works through the API, and asks the shell of a node where the inventory has one."""

from __future__ import annotations

from contextlib import closing
from functools import partial
from types import ModuleType
from typing import Any

from ..module_utils.surface import Work
from .actions import ApiAction
from .inventory_shell import InventoryShell


class InventoryAction(ApiAction):
    """The ``work`` of its module gets ``host_of``. Nothing connects to a node before that is called."""

    _shell: InventoryShell

    def act(self) -> dict[str, Any]:
        with closing(InventoryShell(self)) as self._shell:
            return super().act()

    def work_of(self, module: ModuleType) -> Work:
        """Reports also need ``cluster_info``, which has no use for a shell."""
        if not module.__name__.endswith(f".{self.name}"):
            return super().work_of(module)
        return partial(module.work, host_of=self._shell.host)
