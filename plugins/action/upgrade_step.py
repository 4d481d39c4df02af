# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
"""``upgrade_step``: gives a step the variables of the role, the shell of its host, the terminal and the reports."""

from __future__ import annotations

import os
from functools import partial
from types import ModuleType
from typing import Any

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible.utils.vars import load_extra_vars

from ..module_utils.argument_spec import normalize_options, with_policy
from ..module_utils.common.errors import Invalid
from ..module_utils.common.spelling import match_ignoring_case
from ..module_utils.execution.guest.identity import with_recognized_guests
from ..module_utils.execution.move.policy import POLICY, WHOLE
from ..module_utils.execution.upgrade.request import NEWEST, from_variables
from ..module_utils.execution.upgrade.run import UpgradeTask
from ..module_utils.execution.upgrade.steps import run_step
from ..module_utils.surface import Call, Work
from ..module_utils.work.owner import playbook_owner
from ..plugin_utils.action import ROLES
from ..plugin_utils.commands import homing_command
from ..plugin_utils.inventory_action import InventoryAction
from ..plugin_utils.node_host import host_of
from ..plugin_utils.reports import page
from ..plugin_utils.task_files import require_loadable
from ..plugin_utils.upgrade_output import UpgradeTerminal
from ..plugin_utils.versions_file import read_versions_file, write_versions_file
from .upgrade_report import without_secrets

PREFIX = "rolling_upgrade_"
_TASK_FILES = ("before", "install", "restart", "after", "before_drain", "after_drain", "find_needs")
_NODE_LISTS = ("nodes", "to", "order", "last")


class ActionModule(InventoryAction):
    """Always works on the controller, and connects to its host only to run a command."""

    _supports_async = False
    _runs_on_hosts = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        result = super().run(tmp, task_vars)
        if "answer" not in result:
            result.pop("ansible_stats", None)
        return result

    def work_of(self, module: ModuleType) -> Work:
        return partial(self._step, variables=self._variables())

    def _step(self, call: Call, variables: dict[str, Any]) -> dict[str, Any]:
        terminal = UpgradeTerminal(
            variables,
            call.report,
            call.check,
            with_commands=self.with_commands,
            homing_command=partial(homing_command, self._loader),
        )
        step = call.params["step"]
        if step == "look":
            self._require_files(variables)
            terminal.require_somebody_to_ask()
        variables = variables | {"versions": _versions(variables["versions"].strip(), step)}
        task = UpgradeTask(
            session=call.session,
            request=from_variables(with_recognized_guests(call.session, variables), self._explicit()),
            owner=playbook_owner(),
            host=host_of(self),
            report=call.report,
            check=call.check,
        )
        result = run_step(task, terminal, {**call.params, "why": without_secrets(call.params["why"] or "")})
        if step == "close" and result:
            result |= terminal.show_report(result.pop("journal"))
        return {"changed": False, **result}

    def _variables(self) -> dict[str, Any]:
        """Return the variables of the role without its prefix. Ansible has checked their types, but converts none."""
        specs = self._loader.load_from_file(str(ROLES / "rolling_upgrade/meta/argument_specs.yml"))
        spec = specs["argument_specs"]["main"]["options"]
        given = self._templar.template({name: self._vars[name] for name in spec if name in self._vars})
        checked = ArgumentSpecValidator(spec).validate({name: given[name] for name in given if given[name] is not None})
        if checked.error_messages:
            raise Invalid(checked.error_messages[0])
        found = {
            name.removeprefix(PREFIX): value
            for name, value in normalize_options(checked.validated_parameters, spec).items()
        }
        policy = {**dict.fromkeys(POLICY), **self.with_placement(POLICY, {})}
        found = with_policy(WHOLE, policy | found)
        nodes = [node["name"] for node in self._vars.get(f"{PREFIX}cluster", {}).get("nodes", ())]
        return found | {
            name: [match_ignoring_case(node.strip(), nodes) for node in found[name] if node] for name in _NODE_LISTS
        }

    def _explicit(self) -> set[str]:
        """Return the extra variables that are set. Only the collection's playbook takes them without the prefix."""
        ours = self.playbook == ROLES.with_name("playbooks") / "rolling_upgrade.yml"
        given = (name for name, value in load_extra_vars(self._loader).items() if value not in (None, ""))
        return {name.removeprefix(PREFIX) for name in given if ours or name.startswith(PREFIX)}

    def _require_files(self, variables: dict[str, Any]) -> None:
        require_loadable(self, "rolling_upgrade", [variables[name] for name in _TASK_FILES])
        if variables["save_versions"] and os.environ.get("PVE_MOBILITY_REHEARSAL"):
            raise Invalid("A rehearsal tests no packages, so it has no versions to save. Leave out save_versions.")
        if variables["save_versions"]:
            write_versions_file(variables["save_versions"], None)
        for path in filter(None, (variables["plan_report"], *variables["reports"])):
            page.ready(path)


def _versions(given: str, step: str) -> str | dict[str, str]:
    """Only the steps up to the plan need the file. From then on, its content is in the record."""
    if given.lower() in ("", NEWEST):
        return given.lower()
    return read_versions_file(given) if step in ("look", "resume", "check", "plan") else ""
