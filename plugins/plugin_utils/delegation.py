# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Connects to an inventory host as Ansible would for a task that is delegated to it."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any

from ansible import context
from ansible.errors import AnsibleError, AnsibleValueOmittedError
from ansible.module_utils.parsing.convert_bool import boolean
from ansible.playbook.play_context import PlayContext
from ansible.plugins.loader import become_loader, connection_loader

from ..module_utils.api.errors import NotFound
from ..module_utils.common.ignoring import ignoring, log_ignored
from .action import Action

Login = dict[str, Any]
"""The variables that say how to reach a host."""

_LOGIN_VARIABLE = re.compile(
    r"ansible_(host|host_key_checking|user|port|password|connection|timeout|pipelining|executable|python_interpreter"
    r"|(ssh|private_key|become|sudo|su|doas|shell|scp|sftp|paramiko|libssh)(_\w+)?)"
)
_ADDRESSES = ("ansible_ssh_host", "ansible_host")
"""If both are set, SSH takes the first."""
_DESTINATION = frozenset(
    {*_ADDRESSES, "ansible_connection", "ansible_port", "ansible_ssh_port", "ansible_ssh_common_args"}
)
"""The variables without which a connection may reach another machine."""
_SSH_PASSWORDS = frozenset({"ansible_password", "ansible_ssh_pass", "ansible_ssh_password"})
_BECOME_PASSWORDS = frozenset({"ansible_become_pass", "ansible_become_password"})


def logins_of(action: Action, host: str) -> list[Login]:
    """Return the ways to log in, best first: that of a delegated task, and that of the inventory alone.

    The variables of a play may be meant for its own hosts, such as guests or the controller.
    """
    known = _inventory_variables(action, host)
    templar = action._templar.copy_with_new_env(available_variables=known)
    of_inventory, failures = _resolved(known, lambda name: name.startswith("ansible_"), templar)
    of_play = {name: value for name, value in _of_delegated_task(action, host).items() if not _is_local(name, value)}
    of_inventory = {"ansible_host": host} | of_inventory
    combined = of_inventory | of_play
    # Without the play's variables, the inventory's login would lead elsewhere.
    is_complete = _DESTINATION.isdisjoint(failures)
    return [combined, of_inventory] if is_complete and combined != of_inventory else [combined]


def address_of(action: Action, host: str) -> str:
    """Return the name or address to which Ansible connects for a host of the inventory."""
    known = _inventory_variables(action, host)
    templar = action._templar.copy_with_new_env(available_variables=known)
    found, failures = _resolved(known, _ADDRESSES.__contains__, templar)
    if failures:
        with ignoring(AnsibleError):
            found = _of_delegated_task(action, host)
    return str(next((found[name] for name in _ADDRESSES if name in found), host))


def _inventory_variables(action: Action, host: str) -> dict[str, Any]:
    """Return the variables of a host. Ansible also delegates to a name that the inventory lacks."""
    hosts = action._vars["hostvars"]
    return hosts.raw_get(host) if host in hosts else {}


def _resolved(
    variables: Mapping[str, Any], is_wanted: Callable[[str], object], templar: Any
) -> tuple[Login, dict[str, AnsibleError]]:
    """Return the values of the wanted variables, and the errors of those that have none. An omitted one is not set."""
    found, failures = {}, {}
    for name in filter(is_wanted, variables):
        try:
            found[name] = templar.template(variables[name])
        except AnsibleValueOmittedError as omitted:
            log_ignored(omitted)
        except AnsibleError as problem:
            failures[name] = problem
    return found, failures


def _is_local(name: str, value: Any) -> bool:
    """Return whether a variable asks for a local connection. In a play, that is about its own host."""
    return name == "ansible_connection" and str(value).rpartition(".")[2] == "local"


def _of_delegated_task(action: Action, host: str) -> Login:
    """Return the login variables with those of the play, the role and the task."""
    manager = action._task.get_variable_manager()
    if manager is None:
        return {}
    task = action._task.copy()
    task.delegate_to = host
    found, name = manager.get_delegated_vars_and_hostname(action._templar, task, {"inventory_hostname": host})
    variables = found["ansible_delegated_vars"][name]
    templar = action._templar.copy_with_new_env(available_variables=variables)
    login, failures = _resolved(variables, _LOGIN_VARIABLE.fullmatch, templar)
    # A delegated task does not read all variables either, such as the password of a sudo that it does not use.
    for name in _DESTINATION.intersection(failures):
        raise failures[name]
    return login


def connect(parent: Action, host: str, login: Mapping[str, Any]) -> Action:
    """Return an action on the host, with its connection and privilege escalation. Nothing is contacted yet.

    :raises NotFound: Ansible has no such kind of connection.
    """
    variables = {**login, "inventory_hostname": host, "ansible_facts": dict(login.get("ansible_facts", {}))}
    task = parent._task.copy()
    task.delegate_to = None
    task.environment = []
    play_context = PlayContext()
    play_context.no_log = task.no_log
    play_context.remote_addr = variables.get("ansible_ssh_host", variables["ansible_host"])
    transport = variables.get("ansible_connection", context.CLIARGS.get("connection") or "ssh")
    connection: Any = connection_loader.get(transport, play_context)
    if connection is None:
        raise NotFound(f"{host} has the unknown connection {transport}")
    keywords = _keywords(parent)
    connection.set_options(task_keys=keywords, var_options=variables)
    connection._shell.set_options(var_options=variables)
    if boolean(variables.get("ansible_become", task.become or False)):
        become: Any = become_loader.get(variables.get("ansible_become_method", task.become_method))
        become.set_options(task_keys=keywords, var_options=variables)
        connection.set_become_plugin(become)
    templar = parent._templar.copy_with_new_env(available_variables=variables)
    action = Action(task, connection, play_context, loader=parent._loader, templar=templar)
    action._vars = variables
    return action


def _keywords(action: Action) -> dict[str, Any]:
    """Return the keywords of the task that are about a login, and the passwords that were typed at the start."""
    names = ("remote_user", "port", "become_user", "become_exe", "become_flags")
    keywords = {name: getattr(action._task, name) for name in names}
    # Otherwise the context has the password of the task's own host, which no other host may get.
    own = action._vars.keys()
    if own.isdisjoint(_SSH_PASSWORDS):
        keywords["password"] = action._play_context.password
    if own.isdisjoint(_BECOME_PASSWORDS):
        keywords["become_pass"] = action._play_context.become_pass
    return {name: value for name, value in keywords.items() if value is not None}
