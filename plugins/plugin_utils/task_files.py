# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Loads the user's files of tasks early. Ansible would only do that when they are due, with guests already moved."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from ansible.errors import AnsibleError, AnsibleUndefinedVariable
from ansible.playbook.helpers import load_list_of_blocks
from ansible.playbook.task_include import TaskInclude

from ..module_utils.common.errors import Invalid
from ..module_utils.common.ignoring import log_ignored
from .action import ROLES, Action


def require_loadable(action: Action, role: str, paths: Iterable[str]) -> None:
    """Check the files as ``--syntax-check`` would. :raises Invalid: one is missing, or is not a valid list of tasks."""
    for path in filter(None, paths):
        try:
            found = action._find_needle("tasks", path)
        except AnsibleError as error:
            log_ignored(error)
            found = str(ROLES / role / "tasks" / path)
        if not os.path.isfile(found):
            raise Invalid(f"The file of tasks {path} does not exist. Correct its path.")
        if not found.startswith(f"{ROLES}/"):
            _load(action, found, set())


def _load(action: Action, path: str, loaded: set[str]) -> None:
    loaded.add(os.path.realpath(path))
    loader, task = action._loader, action._task
    context = {"role": task._role, "variable_manager": task.get_variable_manager(), "loader": loader}
    try:
        tasks = loader.load_from_file(path, trusted_as_template=True) or []
        if not isinstance(tasks, list) or not all(isinstance(item, Mapping) for item in tasks):
            raise Invalid(f"The file of tasks {path} is not a list of tasks. Begin each task with '- '.")
        include = TaskInclude.load({"include_tasks": path}, block=task._parent, **context)
        load_list_of_blocks(tasks, task.get_play(), include.build_parent_block(), **context)
    except AnsibleError as problem:
        if isinstance(problem.__cause__, AnsibleUndefinedVariable):
            # It imports a file whose name is only known when it is due.
            return
        raise Invalid(f"The file of tasks {path} cannot be loaded: {_reason(problem)}") from None
    for name in _included(tasks):
        beside = os.path.join(os.path.dirname(path), name)
        if os.path.isfile(beside) and os.path.realpath(beside) not in loaded:
            _load(action, beside, loaded)


def _reason(problem: AnsibleError) -> str:
    reason = " ".join(str(problem).split())[:300].rstrip(".")
    line = getattr(problem.obj, "line_num", None)
    return f"{reason}. Correct line {line}." if line else f"{reason}. Correct it."


def _included(tasks: Iterable[Mapping[str, Any]]) -> Iterator[str]:
    """Yield the names of the files that Ansible only loads when their task runs."""
    for task in tasks:
        for section in ("block", "rescue", "always"):
            yield from _included(task.get(section) or ())
        target = task.get("include_tasks") or task.get("ansible.builtin.include_tasks")
        if target:
            yield str(target.get("file", "") if isinstance(target, Mapping) else target)
