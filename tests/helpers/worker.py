# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tasks as the Ansible worker runs them, through their action plugins, in this process: a thousand take seconds."""

from __future__ import annotations

import functools
import sys
from collections.abc import Mapping
from importlib import import_module
from typing import Any

from ansible.errors import AnsibleActionFail
from ansible.parsing.dataloader import DataLoader
from ansible.playbook.block import Block
from ansible.playbook.play import Play
from ansible.playbook.play_context import PlayContext
from ansible.playbook.task import Task
from ansible.plugins.loader import action_loader, connection_loader, init_plugin_loader, module_loader
from ansible.template import Templar

from tools.area import BUILD

_VARIABLES = {
    "inventory_hostname": "localhost",
    "groups": {"all": []},
    "ansible_python_interpreter": sys.executable,
    "ansible_facts": {},
    "hostvars": {},
}


@functools.cache
def load_ansible() -> dict[str, Any]:
    """Let Ansible find the collection, and return what all tasks on this machine share."""
    imported = {name: module for name, module in sys.modules.items() if name.startswith("ansible_collections")}
    for name, module in imported.items():
        if getattr(module, "__file__", None) is None:
            # Python itself has imported this package, so that it lacks what Ansible knows of a collection.
            del sys.modules[name]
    init_plugin_loader()
    # Later tests of this process may look for a module as an attribute of one of the replaced packages.
    for name in imported.keys() & sys.modules.keys() - {"ansible_collections"}:
        package, _dot, child = name.rpartition(".")
        setattr(import_module(package), child, sys.modules[name])
    loader, context = DataLoader(), PlayContext()
    # Local commands start there, and the current folder may be gone by the next task.
    loader.set_basedir(str(BUILD))
    return {
        "connection": connection_loader.get("ansible.builtin.local", context),
        "play_context": context,
        "loader": loader,
        "templar": Templar(loader=loader, variables={}),
        "shared_loader_obj": None,
    }


def run_task(
    name: str, arguments: Mapping[str, Any], *, check: bool = False, variables: Mapping[str, Any] | None = None
) -> dict[str, Any]:
    """Return the result of a module, which prints no progress. What Ansible would print as a traceback is raised."""
    place = load_ansible()
    task = Task.load({f"pve.mobility.{name}": {}, "no_log": True, "check_mode": check}, block=Block(play=Play()))
    task.args = dict(arguments)
    # Ansible finds it out while it evaluates templates.
    task._resolved_action = module_loader.find_plugin_with_context(task.action).resolved_fqcn
    action = action_loader.get(task.action, task=task, **place)
    try:
        return dict(action.run(task_vars={**_VARIABLES, **(variables or {})}))
    except AnsibleActionFail as failure:
        return {**failure.result, "failed": True, "msg": failure.message}
