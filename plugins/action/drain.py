# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The action of the module ``drain``."""

from __future__ import annotations

from functools import cached_property, partial
from importlib import import_module
from types import ModuleType
from typing import Any

from ansible.module_utils.parsing.convert_bool import boolean

from ..module_utils.api.session import Session
from ..module_utils.argument_spec import normalize_options
from ..module_utils.execution.drain.request import ModeOptions
from ..module_utils.execution.node.host import Host
from ..module_utils.surface import Work
from ..plugin_utils.action import MODULES
from ..plugin_utils.actions import ApiAction
from ..plugin_utils.delegated_switch import DelegatedSwitch

_ROLE_VARIABLE = "drain_node_switch"
"""Only the role's own tasks have this variable. With it, the module also switches HA maintenance mode."""


class ActionModule(ApiAction):
    """It only connects to nodes for checks that need a shell, and to switch maintenance mode where the API cannot."""

    @cached_property
    def _given(self) -> dict[str, Any]:
        return dict(self._templar.template(self._task.vars.get(_ROLE_VARIABLE, {})))

    @cached_property
    def _mode(self) -> ModeOptions | None:
        given = self._given
        if not given:
            return None
        spec = {"timeout": import_module(f"{MODULES}.node_maintenance").SPEC["timeout"]}
        return ModeOptions(
            wanted=None if given["maintenance"] is None else boolean(given["maintenance"], strict=False),
            timeout=normalize_options({"timeout": str(given["timeout"])}, spec)["timeout"],
            log_in=self._log_in,
        )

    def _named_host(self, node: str) -> str:
        """Return the host that the user has named for the switch; empty if that is the node's name."""
        host = str(self._given["host"] or "")
        return "" if host.lower() == node.lower() else host

    def _log_in(self, session: Session, node: str) -> Host:
        return self._shell.log_in(session, self._named_host(node) or self._shell.name(session, node))

    def work_of(self, module: ModuleType) -> Work:
        """Give the module the role's wishes. Reports also need ``cluster_info``, which has no use for them."""
        return partial(module.work, mode=self._mode) if module.__name__.endswith(self.name) else module.work

    def ordinary(self, name: str, arguments: dict[str, Any]) -> dict[str, Any]:
        """A host without root's shell on the nodes leaves the switch to the controller, if it needs one."""
        on_host = partial(self._on_host, name, arguments)
        result = on_host(self._mode)
        wanted = (result.get("failure") or {}).get("needs_shell_for")
        if self._mode is None or not wanted:
            return result
        named = self._named_host(wanted["node"])
        hosts = [named] if named else self._shell.hosts_like(wanted["node"], wanted["address"])
        shells = (shell for host in hosts for shell in self._shell.unproven_shells(host))
        with self._environment():
            return DelegatedSwitch(self._mode, on_host, self._report()).take_on(result, shells)

    def _on_host(self, name: str, arguments: dict[str, Any], mode: ModeOptions | None) -> dict[str, Any]:
        environment = self._task.environment
        if mode is not None:
            self._task.environment = [*(environment or ()), mode.as_environment()]
        try:
            # Ansible adds its own arguments to the ones that it gets.
            return super().ordinary(name, dict(arguments))
        finally:
            self._task.environment = environment
