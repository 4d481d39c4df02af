# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds and loads the user's hooks early. Ansible would only do that when they are due, with guests already moved."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError, AnsibleUndefinedVariable
from ansible.parsing.mod_args import ModuleArgsParser
from ansible.playbook.helpers import load_list_of_blocks
from ansible.playbook.task_include import TaskInclude

from ..module_utils.common.errors import Invalid
from ..module_utils.common.ignoring import ignoring
from .action import ROLES, Action

_FOR_HOOKS = ("install.yml", "restart.yml", "find_needs.yml")
"""The files of a role that a user may name."""
_SHARED_TASKS = ROLES.with_name("playbooks") / "tasks"
_ENDINGS = ("end_host", "end_batch", "end_role", "end_play")
"""With these, ``meta`` skips the rest of our role too, even its ``always``, and Ansible reports no failure."""


def find_hook(action: Action, role: str, name: str, replaces: str = "") -> str:
    """Return the path of the user's file, checked as ``--syntax-check`` would. Ansible would prefer a file of the role.

    Without such a file, a name that the role offers to hooks is returned as it is. So is an empty name.
    The task warns of each ``meta`` in the hook that would end the role's work.

    :param replaces: the role's file for the step that this hook replaces. The hook may include it.
    :raises Invalid: the file is missing, or is not a valid list of tasks.
    """
    if not name:
        return ""
    path = _find_in(_folders_of_user(action), name)
    if path is not None:
        _load(action, role, path, replaces, set())
        _warn_of_endings(action, role, path, set())
        return path
    if os.path.basename(name) in _FOR_HOOKS and _find_in([ROLES / role], name):
        return name
    raise Invalid(f"The file of tasks {name} does not exist. Correct its path.")


def _folders_of_user(action: Action) -> list[Path]:
    """Return the folder of the playbook, then those of the user's roles and files that have led to this task."""
    folders = [action._loader.get_basedir(), *action._task.get_search_path()]
    include = action._task.get_first_parent_include()
    while include is not None:
        folders.append(os.path.dirname(include.get_path()))
        include = include.get_first_parent_include()
    found = []
    for folder in map(Path, folders):
        if folder.resolve() == ROLES.with_name("playbooks"):
            found.append(Path.cwd())
        elif not folder.resolve().is_relative_to(ROLES) and folder.resolve() != _SHARED_TASKS:
            found.append(folder)
    return found


def _find_in(folders: Iterable[Path], name: str) -> str | None:
    name = os.path.expanduser(os.path.expandvars(name))
    for folder in folders:
        for path in map(os.path.abspath, (folder / "tasks" / name, folder / name)):
            if os.path.isfile(path):
                return path
    return None


def _require_not_hidden(action: Action, role: str, hook: str, name: str) -> None:
    """Refuse a hook that would not run the user's own files.

    :raises Invalid: the hook includes a file of the user, and Ansible would run the role's file of that name.
    """
    if os.path.isabs(name) or not _find_in([ROLES / role], name):
        return
    if own := _find_in([Path(hook).parent, *_folders_of_user(action)], name):
        raise Invalid(
            f"The file of tasks {hook} includes {name}, but Ansible would run the file of the role {role} that has"
            f" this name. Rename {own}, or include it by its full path."
        )


def _load(action: Action, role: str, path: str, replaces: str, loaded: set[str]) -> None:
    loaded.add(os.path.realpath(path))
    loader, task = action._loader, action._task
    context = {"role": task._role, "variable_manager": task.get_variable_manager(), "loader": loader}
    try:
        tasks = loader.load_from_file(path, trusted_as_template=True) or []
        if not isinstance(tasks, list) or not all(isinstance(item, Mapping) for item in tasks):
            raise Invalid(f"The file of tasks {path} is not a list of tasks. Begin each task with '- '.")
        include = TaskInclude.load({"include_tasks": path}, block=task._parent, **context)
        load_list_of_blocks(tasks, task.get_play(), include.build_parent_block(), **context)
    except RecursionError:
        raise Invalid(
            f"The file of tasks {path} imports itself. For the role's file of that name, use include_tasks."
        ) from None
    except AnsibleError as problem:
        if isinstance(problem.__cause__, AnsibleUndefinedVariable):
            # It imports a file whose name is only known when it is due.
            return
        raise Invalid(f"The file of tasks {path} cannot be loaded: {_reason(problem)}") from None
    for name in _included(tasks):
        if os.path.basename(name) != replaces:
            _require_not_hidden(action, role, path, name)
        beside = os.path.join(os.path.dirname(path), name)
        if os.path.isfile(beside) and os.path.realpath(beside) not in loaded:
            _load(action, role, beside, replaces, loaded)


def _reason(problem: AnsibleError) -> str:
    reason = " ".join(str(problem).split())[:300].rstrip(".")
    line = getattr(problem.obj, "line_num", None)
    return f"{reason}. Correct line {line}." if line else f"{reason}. Correct it."


def _included(tasks: Iterable[Mapping[str, Any]]) -> Iterator[str]:
    """Yield the names of the files that Ansible only loads when their task runs."""
    for task in _flattened(tasks):
        target = task.get("include_tasks") or task.get("ansible.builtin.include_tasks")
        if target:
            yield str(target.get("file", "") if isinstance(target, Mapping) else target)


def _flattened(tasks: object) -> Iterator[Mapping[str, Any]]:
    """Yield the tasks of a list, with those of each block in its place."""
    if not isinstance(tasks, list):
        return
    for task in tasks:
        if not isinstance(task, Mapping):
            continue
        sections = [task[name] for name in ("block", "rescue", "always") if name in task]
        for section in sections:
            yield from _flattened(section)
        if not sections:
            yield task


def _warn_of_endings(action: Action, role: str, path: str, read: set[str]) -> None:
    """Warn of each ``meta`` that would end the role's work, in this file and in those that it includes or imports.

    A file that cannot be found or loaded yet is skipped, because its task may never run.
    """
    read.add(os.path.realpath(path))
    for task in _flattened(action._loader.load_from_file(path, trusted_as_template=True)):
        with ignoring(AnsibleError):
            module, arguments, _delegate = ModuleArgsParser(task).parse(skip_action_validation=True)
            module = module.removeprefix("ansible.builtin.").removeprefix("ansible.legacy.")
            argument = arguments.get("_raw_params") or arguments.get("file")
            if module == "meta" and argument in _ENDINGS:
                action.warn(
                    f"The file of tasks {path} has meta: {argument}. In a hook, that ends the role {role} halfway and"
                    " without an error, so a node can stay out of service and guests off. To skip a step, use when."
                )
            elif module in ("include_tasks", "import_tasks"):
                name = str(action._templar.template(argument))
                included = _find_in([Path(path).parent, *_folders_of_user(action)], name)
                if included is not None and os.path.realpath(included) not in read:
                    _warn_of_endings(action, role, included, read)
