# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds variables that a role would ignore, because only its playbook or its policy has an option of that name."""

from __future__ import annotations

from collections.abc import Container, Mapping
from typing import Any

from ansible.module_utils.common.yaml import yaml_load

from ..module_utils.execution.move.policy import POLICY
from .action import ROLES

_PLAYBOOK_OF_ROLE = {"drain_node": "evacuate_node"}
"""The other playbooks have the name of their role."""


def renamed_options(role: str) -> dict[str, str]:
    """Return the options of a role's playbook that have another name in the role, with that name."""
    playbook = ROLES.with_name("playbooks") / f"{_PLAYBOOK_OF_ROLE.get(role, role)}.yml"
    if not playbook.is_file():
        return {}
    tasks = (task for play in yaml_load(playbook.read_bytes()) for task in play.get("tasks", ()))
    options: dict[str, Any] = next(
        (task["pve.mobility.variables"] for task in tasks if "pve.mobility.variables" in task), {}
    )
    return dict(options.get("role_names", {}))


def ignored_variable_warnings(
    role: str, known: Container[str], renamed: Mapping[str, str], given: Container[str], policy: Any
) -> list[str]:
    """Return a warning for each variable that has no effect, with the one to set instead.

    :param known: the variables of the role.
    :param given: the variables that are set.
    :param policy: the value of the role's variable ``policy``. A variable that the user hands on there has its effect.
    """
    instead = {option: f"{role}_{name}" for option, name in renamed.items()}
    if f"{role}_policy" in known:
        handed_on = policy if isinstance(policy, Mapping) else ()
        instead |= {option: f"`{role}_policy: {{{option}: …}}`" for option in POLICY if option not in handed_on}
    return [
        f"The role {role} has no variable {role}_{option}, and ignores it. Set {right} instead."
        for option, right in instead.items()
        if f"{role}_{option}" in given and f"{role}_{option}" not in known
    ]
