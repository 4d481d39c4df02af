# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The kinds of actions that run the ``work`` of their module in Ansible's worker, where that is possible."""

from __future__ import annotations

from functools import partial
from importlib import import_module
from types import ModuleType

from ..module_utils.surface import Work
from .action import MODULES
from .inventory_action import InventoryAction
from .node_host import host_of

# Ansible loads actions before it forks, so each worker finds most of the collection imported.
import_module(f"{MODULES}.migrate")


class ApiAction(InventoryAction):
    """The module changes the cluster only through the API."""


class NodeAction(InventoryAction):
    """The controller decides, and the node runs plain commands.

    A host that cannot be reached is a failure like any other: ``rescue`` sees it.
    """

    _supports_async = False
    _runs_on_hosts = False

    def work_of(self, module: ModuleType) -> Work:
        """Give the module the shell of the host. Reports also need ``cluster_info``, which has no use for one."""
        return partial(module.work, host=host_of(self)) if module.__name__.endswith(self.name) else module.work
