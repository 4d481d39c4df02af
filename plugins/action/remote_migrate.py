# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""``remote_migrate``: runs on the controller, with the shells of the nodes that the inventory has."""

from __future__ import annotations

from functools import partial
from types import ModuleType
from typing import Any

from ..module_utils.argument_spec import CONNECTION_SPEC
from ..module_utils.common.errors import Invalid
from ..module_utils.common.spelling import suggest_name
from ..module_utils.surface import Work
from ..plugin_utils.inventory_action import InventoryAction


class ActionModule(InventoryAction):
    """Also takes the name of an inventory host for ``target_cluster``."""

    _prefers_controller = True

    def module(self, name: str, arguments: dict[str, Any]) -> dict[str, Any]:
        host, hosts = arguments.get("target_cluster"), self._vars["hostvars"]
        if isinstance(host, str):
            if host not in hosts:
                # Text of another form may hold a secret.
                shown = f" {host}" if set(host).isdisjoint("={") else " of that name"
                raise Invalid(f"target_cluster: the inventory has no host{shown}.{suggest_name(host, hosts)}")
            known, keys = hosts[host], CONNECTION_SPEC.keys() - {"api_password", "validate_certs"}
            arguments = arguments | {
                "target_cluster": {key: known[f"pve_{key}"] for key in keys if f"pve_{key}" in known}
            }
        return super().module(name, arguments)

    def work_of(self, module: ModuleType) -> Work:
        is_own = module.__name__.endswith(self.name)
        work: Work = partial(module.work, host_of=self._shell.host) if is_own else module.work
        return work
