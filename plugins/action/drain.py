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

from ..module_utils.api.errors import MobilityError
from ..module_utils.api.session import Session
from ..module_utils.api.transport import HAS_PROXMOXER
from ..module_utils.argument_spec import normalize_options
from ..module_utils.common.ignoring import ignoring
from ..module_utils.execution.drain.request import ModeOptions
from ..module_utils.execution.node.host import Host
from ..module_utils.execution.node.identity import cluster_and_account
from ..module_utils.surface import Work
from ..plugin_utils.action import MODULES
from ..plugin_utils.actions import ApiAction

_ROLE_VARIABLE = "drain_node_switch"
"""Only the role's own tasks have this variable. With it, the module also switches HA maintenance mode."""


class ActionModule(ApiAction):
    """It only connects to nodes for checks that need a shell, and to switch maintenance mode where the API cannot."""

    @cached_property
    def _mode(self) -> ModeOptions | None:
        if _ROLE_VARIABLE not in self._task.vars:
            return None
        given = self._templar.template(self._task.vars[_ROLE_VARIABLE])
        spec = {"timeout": import_module(f"{MODULES}.node_maintenance").SPEC["timeout"]}
        return ModeOptions(
            wanted=None if given["maintenance"] is None else boolean(given["maintenance"], strict=False),
            timeout=normalize_options({"timeout": str(given["timeout"])}, spec)["timeout"],
            log_in=partial(self._log_in, str(given["host"] or "")),
        )

    def _log_in(self, host: str, session: Session, node: str) -> Host:
        if host.lower() in ("", node.lower()):
            host = self._shell.name(session, node)
        return self._shell.log_in(session, host)

    def work_of(self, module: ModuleType) -> Work:
        """Give the module the role's wishes. Reports also need ``cluster_info``, which has no use for them."""
        return partial(module.work, mode=self._mode) if module.__name__.endswith(self.name) else module.work

    def ordinary(self, name: str, arguments: dict[str, Any]) -> dict[str, Any]:
        """A host without root's shell on the nodes leaves the work to the controller, if the switch needs one."""
        if self._mode is None:
            return super().ordinary(name, arguments)
        self._task.environment = [*(self._task.environment or ()), self._mode.as_environment()]
        # Ansible adds its own arguments to the ones that it gets.
        result = super().ordinary(name, dict(arguments))
        of_host = (result.get("failure") or {}).get("needs_shell_for")
        if not of_host or result.get("changed") or of_host != self._own_cluster_and_account():
            return result
        self.warn("The controller does this work and keeps its files: the task's host cannot switch maintenance mode.")
        return self._inside(self.name, arguments)

    def _own_cluster_and_account(self) -> str | None:
        """Return what the controller reaches. The same names and variables may mean something else on the host."""
        options = self._connection_options
        if not HAS_PROXMOXER or not options.get("api_host") or self._access.api_error:
            return None
        is_meant_for_host = self._access.stays_on_host and self._connection.transport != "local"
        if is_meant_for_host and not options["validate_certs"]:
            # The credential could reach a stranger with the same name.
            return None
        with self._environment(), ignoring(MobilityError):
            return cluster_and_account(Session(self.api_connection(options)))
        return None
