# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Shells of any nodes in the inventory, for a task that works on two clusters and cannot be delegated to one host."""

from __future__ import annotations

import contextlib
from itertools import chain
from typing import Any

from ansible.context import CLIARGS
from ansible.errors import AnsibleError
from ansible.module_utils.parsing.convert_bool import boolean
from ansible.playbook.play_context import PlayContext
from ansible.plugins.loader import become_loader, connection_loader

from ..module_utils.api.errors import MobilityError, NodeUnreachable, NotFound
from ..module_utils.api.session import Session
from ..module_utils.execution.node.host import Host
from .action import Action
from .node_host import host_of


class InventoryShell:
    """A :data:`Shell`. A host is tried if it has the node's name, with any domain, or its address."""

    def __init__(self, action: Action) -> None:
        self._action = action
        self._proven: dict[tuple[Session, str | None], Host] = {}
        self._connected: list[Action] = []

    def __call__(self, session: Session, node: str | None, command: str) -> str:
        try:
            return self.host(session, node).shell(session, node, command)
        except AnsibleError as problem:
            raise _unusable(node, problem) from None

    def host(self, session: Session, node: str | None) -> Host:
        """:raises MobilityError: no host of the inventory answers as that node."""
        try:
            if (session, node) not in self._proven:
                self._proven[session, node] = self._find(session, str(node))
        except AnsibleError as problem:
            raise _unusable(node, problem) from None
        return self._proven[session, node]

    def _find(self, session: Session, node: str) -> Host:
        """Both clusters may have a node of this name; its certificate tells them apart."""
        variables = self._action._vars
        hosts = [host for host in variables["groups"]["all"] if host.partition(".")[0].lower() == node.lower()]
        address = next((row.get("ip") for row in session.get("/cluster/status") if row.get("id") == f"node/{node}"), "")
        by_address = (
            host
            for host in variables["groups"]["all"]
            if host not in hosts and variables["hostvars"][host].get("ansible_host", host) in (address, node)
        )
        problem: MobilityError = NotFound(f"the inventory has no host for {node}")
        for host in chain(hosts, by_address):
            found = self._connect(host)
            try:
                found.prove(session, node)
            except MobilityError as error:
                problem = error
            else:
                return found
        raise problem

    def _connect(self, host: str) -> Host:
        """Set up the host's connection and privilege escalation, as Ansible does for a delegated task."""
        parent = self._action
        known = parent._vars["hostvars"][host]
        variables = {name: known[name] for name in known if name.startswith("ansible_")}
        variables = {"ansible_host": host, **variables, "inventory_hostname": host}
        variables["ansible_facts"] = dict(variables.get("ansible_facts", {}))
        task = parent._task.copy()
        task.delegate_to, task.environment = None, []
        context = PlayContext()
        context.remote_addr = variables["ansible_host"]
        transport = variables.get("ansible_connection", CLIARGS.get("connection") or "ssh")
        connection: Any = connection_loader.get(transport, context)
        if connection is None:
            raise NotFound(f"{host} has the unknown connection {transport}")
        keywords = {"remote_user": task.remote_user, "password": parent._play_context.password}
        connection.set_options(task_keys=keywords, var_options=variables)
        connection._shell.set_options(var_options=variables)
        if boolean(variables.get("ansible_become", task.become or False)):
            become: Any = become_loader.get(variables.get("ansible_become_method", task.become_method))
            become.set_options(task_keys={"become_pass": parent._play_context.become_pass}, var_options=variables)
            connection.set_become_plugin(become)
        templar = parent._templar.copy_with_new_env(available_variables=variables)
        action = Action(task, connection, context, loader=parent._loader, templar=templar)
        action._vars = variables
        self._connected.append(action)
        return host_of(action)

    def close(self) -> None:
        for action in self._connected:
            with contextlib.suppress(AnsibleError):
                action.cleanup()
                action._connection.close()


def _unusable(node: str | None, problem: AnsibleError) -> NodeUnreachable:
    return NodeUnreachable(f"The shell of {node} cannot be used: {problem.message}")
