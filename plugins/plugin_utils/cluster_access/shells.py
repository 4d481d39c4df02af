# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Asks the shells of inventory hosts for a ticket of root."""

from __future__ import annotations

import shlex
from contextlib import closing
from typing import Any

from ansible.errors import AnsibleError

from ...module_utils.api.connection import CREDENTIALS
from ...module_utils.api.errors import Invalid, MobilityError
from ...module_utils.common.ignoring import log_ignored
from ...module_utils.execution.node.login import LOGIN_LINES, NodeLogin, parse_login
from ..action import Action
from ..delegation import connect, logins_of
from ..node_host import host_of
from .choice import CONTROLLER, Said
from .hosts import LOOPBACK, Hosts, short_name


def probe_lines(python: str, *, or_api_host: bool) -> list[str]:
    """Return two lines that test whether a host's environment has a credential, and whether it has its own API."""
    names = [*CREDENTIALS.values(), *(("PVE_MOBILITY_HOSTS", "PROXMOX_HOST") if or_api_host else ())]
    imports = shlex.join([*shlex.split(python or "python3"), "-c", "import proxmoxer, requests"])
    return [
        'test -n "' + "".join(f"${{{name}+set}}" for name in names) + '"',
        f"test -r /etc/pve/priv/authkey.key && {imports}",
    ]


class Shells:
    """The answers that one task has got.

    :ivar probes: whether the task's own host has passed each of :func:`probe_lines`, once it has been asked.
    :ivar connections: the connection plugin over which a host has answered.
    """

    def __init__(self, action: Action, said: Said, hosts: Hosts) -> None:
        self._action = action
        self._said = said
        self._hosts = hosts
        self.answers: dict[str, NodeLogin | None] = {}
        self.errors: dict[str, MobilityError] = {}
        self.connections: dict[str, Any] = {}
        self.probes = (False, False)

    def forget(self) -> None:
        self.answers.clear()
        self.errors.clear()

    def ask(self, host: str) -> NodeLogin | None:
        """Return the answer of a host, which is asked only once. None if it is not a node, or has an error."""
        if host not in self.answers:
            self.answers[host] = None
            try:
                self.answers[host] = self._try_logins(host)
            except AnsibleError as problem:
                self.errors[host] = Invalid(f"The shell of {host} cannot be used: {problem.message}")
            except MobilityError as error:
                log_ignored(error)
                self.errors[host] = error
        return self.answers[host]

    def _try_logins(self, host: str) -> NodeLogin | None:
        """Ask a host over the task's own connection if that leads there, and otherwise as a delegated task would."""
        said = self._said
        if host == said.place or (host == CONTROLLER and said.is_local):
            login = self._run(host, self._action)
            if not said.is_local or host in LOOPBACK or (login and self.is_this_machine(host, login)):
                return login
        if host in LOOPBACK and host not in said.group:
            return None
        errors = []
        for variables in logins_of(self._action, host):
            action = connect(self._action, host, variables)
            try:
                with closing(action._connection):
                    login = self._run(host, action)
            except MobilityError as error:
                errors.append(error)
                continue
            is_elsewhere = action._connection.transport != "local" or host in LOOPBACK
            return login if login is None or is_elsewhere or self.is_this_machine(host, login) else None
        raise errors[0]

    def is_this_machine(self, host: str, login: NodeLogin) -> bool:
        """Return whether a host with a local connection stands for the node that has answered over it."""
        if str(self._hosts.variables(host).get("ansible_connection")).rpartition(".")[2] == "local":
            return host in self._said.group or short_name(host) == login.node.lower()
        # The play or the command line has made the connection local, whatever the host is.
        addresses = self._hosts.resolve(host)
        if addresses:
            return login.members[login.node].get("ip") in addresses
        return self._hosts.address(host).lower() == login.node.lower()

    def _run(self, host: str, action: Action) -> NodeLogin | None:
        """Send the one command. The task's own host also shows whether the module could log in there."""
        is_place = action is self._action and self._said.runs_on_hosts
        probes = probe_lines(action.python, or_api_host=False) if is_place else []
        of_ticket, of_files, *of_probes = host_of(action).run_lines([*LOGIN_LINES, *probes])
        if is_place:
            self.probes = (of_probes[0].rc == 0, of_probes[1].rc == 0)
        self.connections[host] = action._connection
        return parse_login(host, of_ticket, of_files)
