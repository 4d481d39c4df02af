# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the hosts of nodes in the inventory, and gives their shells to a task that is not delegated to one."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence

from ansible.errors import AnsibleError

from ..module_utils.api.errors import Conflict, MobilityError, NodeUnreachable, NotFound, PermissionDenied
from ..module_utils.api.session import Session
from ..module_utils.common.ignoring import ignoring, log_ignored
from ..module_utils.common.quantity import format_short_list
from ..module_utils.execution.node.host import Host
from .action import Action
from .delegation import address_of, connect, logins_of
from .node_host import host_of


class InventoryShell:
    """The hosts of nodes. A host is tried if it has the node's name, with any domain, or its address.

    If there is no such host, those of the group ``pve_nodes`` and of ``api_host`` are.
    """

    def __init__(self, action: Action) -> None:
        self._action = action
        self._proven: dict[tuple[Session, str | None], Host] = {}
        self._nodes: dict[tuple[Session, str], str | None] = {}
        self._connected: list[Action] = []

    def host(self, session: Session, node: str | None) -> Host:
        """:raises MobilityError: no host of the inventory answers as that node."""
        try:
            if (session, node) not in self._proven:
                self._proven[session, node] = self._find(session, str(node))
        except AnsibleError as problem:
            raise NodeUnreachable(f"The shell of {node} cannot be used: {problem.message}") from None
        return self._proven[session, node]

    def name(self, session: Session, node: str) -> str:
        """Return the host to delegate to. One that alone fits is not asked: each command proves its host anyway."""
        fitting = self._fitting(session, node)
        if len(fitting) != 1:
            with ignoring(MobilityError):
                return self.host(session, node).name
        return next(iter(fitting), node)

    def hosts_among(self, session: Session, node: str, hosts: Collection[str], main_host: str) -> list[str]:
        """Return those of the hosts that stand for a node. Two inventories can list it under different names.

        :param main_host: the host to which tasks for the node are delegated.
        """
        if main_host in hosts:
            return [main_host]
        found = [host for host in dict.fromkeys(self._candidates(session, node)) if host in hosts]
        return [host for host in found if not self._is_of_other_cluster(session, host)]

    def _is_of_other_cluster(self, session: Session, host: str) -> bool:
        try:
            self.log_in(session, host)
        except (AnsibleError, MobilityError) as error:
            log_ignored(error)
            return isinstance(error, Conflict)
        return False

    def usable(self, session: Session, nodes: Iterable[str], offline: Collection[str]) -> tuple[list[str], list[str]]:
        """Return the hosts to ask about these nodes, and a sentence for each node whose host does not answer.

        A host of ``pve_nodes`` is not tried first. The user has called it a node, so its failure is for the caller.
        """
        hosts, problems, absent = [], [], []
        for node in nodes:
            fitting = self._fitting(session, node)
            declared = [host for host in fitting if host in self._group]
            if declared and (len(fitting) == 1 or node in offline):
                hosts.append(declared[0])
            elif node not in offline:
                try:
                    hosts.append(self.host(session, node).name)
                except NotFound as error:
                    log_ignored(error)
                    absent.append(node)
                except MobilityError as error:
                    if declared:
                        hosts.append(declared[0])
                    else:
                        problems.append(left_out_warning(node, error))
        if hosts and absent:
            problems.append(
                f"The inventory has no host for {format_short_list(absent)}, so checks that need a shell leave it out."
            )
        return hosts, problems

    def hosts_of(self, session: Session, nodes: Iterable[str]) -> list[str]:
        """Return the hosts that have the name or the address of one of the nodes. None of them is tried."""
        return [host for node in nodes for host in self._fitting(session, node)]

    def any_name(self, session: Session, nodes: Sequence[str], others: Collection[str]) -> str:
        """Return a host that answers as one of the nodes, but not as one of ``others``."""
        avoided = {host for node in others for host in self._fitting(session, node)}
        fitting = (host for node in nodes if node not in others for host in self._fitting(session, node))
        hosts = [host for host in dict.fromkeys([*fitting, *self._group]) if host not in avoided]
        answering = (host for host in hosts if self.node_of(session, host) not in (None, *others))
        return next(answering, next(iter(hosts), "localhost"))

    def node_of(self, session: Session, host: str) -> str | None:
        """Return the node of this cluster that a host is, None if it is none or does not answer."""
        if (session, host) not in self._nodes:
            self._nodes[session, host] = None
            with ignoring(AnsibleError, MobilityError):
                self._nodes[session, host] = self.log_in(session, host).prove(session, None)
        return self._nodes[session, host]

    @property
    def _group(self) -> list[str]:
        return list(self._action._vars["groups"].get("pve_nodes", ()))

    @property
    def _api_hosts(self) -> list[str]:
        """The hosts that the user has called nodes by naming them in ``api_host``."""
        named = self._action._connection_options.get("api_host") or ()
        return [host for host in named if host in self._action._vars["groups"]["all"]]

    def _fitting(self, session: Session, node: str) -> list[str]:
        """Return the hosts with the node's name, or if there is none, those with its address."""
        return self._by_name(node) or self._by_address(session, node)

    def hosts_like(self, node: str, address: str) -> list[str]:
        """Return the hosts to try for a node without asking the API, the likeliest first."""
        return list(dict.fromkeys([*self._by_name(node), *self._with_address(node, address), *self._group])) or [node]

    def _by_name(self, node: str) -> list[str]:
        everybody = self._action._vars["groups"]["all"]
        return [host for host in everybody if host.partition(".")[0].lower() == node.lower()]

    def _by_address(self, session: Session, node: str) -> list[str]:
        variables, rows = self._action._vars, []
        if not variables["groups"]["all"]:
            return []
        with ignoring(PermissionDenied):
            rows = session.get("/cluster/status", fresh=60.0)
        address = next((row.get("ip") for row in rows if row.get("id") == f"node/{node}"), node)
        return self._with_address(node, address)

    def _with_address(self, node: str, address: str) -> list[str]:
        found = []
        for host in self._action._vars["groups"]["all"]:
            own = address_of(self._action, host)
            if own == address or own.partition(".")[0] == node:
                found.append(host)
        return found

    def _candidates(self, session: Session, node: str) -> Iterator[str]:
        yield from self._fitting(session, node)
        yield from self._by_address(session, node)

    def _find(self, session: Session, node: str) -> Host:
        """Both clusters may have a node of this name; its certificate tells them apart."""
        problem: MobilityError = NotFound(f"the inventory has no host for {node}")
        tried = set()
        for host in self._candidates(session, node):
            if host not in tried:
                tried.add(host)
                try:
                    found = self.log_in(session, host)
                    found.prove(session, node)
                except MobilityError as error:
                    problem = error
                else:
                    return found
        if not tried:
            for host in [*self._group, *self._api_hosts]:
                if self.node_of(session, host) == node:
                    return self.log_in(session, host)
        raise problem

    def log_in(self, session: Session, host: str) -> Host:
        """Return the shell of a host that has answered as a node of the cluster.

        :raises MobilityError: of the first way to log in, if none works.
        """
        errors: list[MobilityError] = []
        for shell in self.unproven_shells(host):
            try:
                shell.prove(session, None)
            except MobilityError as error:
                errors.append(error)
            else:
                return shell
        raise errors[0]

    def unproven_shells(self, host: str) -> Iterator[Host]:
        """Yield the shell of a host for each way to log in. The caller has to prove what machine that is."""
        for login in logins_of(self._action, host):
            action = connect(self._action, host, login)
            self._connected.append(action)
            yield host_of(action)

    def close(self) -> None:
        for action in self._connected:
            with ignoring(AnsibleError):
                action.cleanup()
                action._connection.close()


def left_out_warning(node: str, error: MobilityError) -> str:
    """Return the warning for a node that the inventory has, but whose shell cannot be used."""
    return f"Checks that need the shell of {node} were left out. {error.message}"
