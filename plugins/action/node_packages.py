# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""``node_packages``, ``node_restart``, ``recover_node``: the controller decides, and the node runs plain commands."""

from __future__ import annotations

from functools import partial
from types import ModuleType

from ..module_utils.surface import Work
from ..plugin_utils.action import Action
from ..plugin_utils.node_host import host_of


class ActionModule(Action):
    """A host that cannot be reached is a failure like any other: ``rescue`` sees it."""

    _supports_async = False

    def work_of(self, module: ModuleType) -> Work:
        return partial(module.work, host=host_of(self))

    def _is_here(self) -> bool:
        return True
