# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Logs a task without credentials in to the API as root@pam, through the hosts that :func:`choose` has named.

The first task of a run verifies that they are of one cluster, and notes its hosts. Later tasks ask one of these for a
new ticket.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from contextvars import copy_context
from functools import partial
from multiprocessing import parent_process
from typing import Any

from ...module_utils.api.connection import URL_VARIABLE, Connection, RootLogin, RootTicket, with_port
from ...module_utils.api.errors import Conflict, Invalid, MobilityError, PermissionDenied
from ...module_utils.execution.node.login import NodeLogin
from ..action import Action
from ..run_marks import is_first_time, read_note, write_note
from ..terminal.stream import print_line
from .advice import run_with, tunnel_advice, work_through
from .choice import CONTROLLER, Said
from .hosts import LOOPBACK, Hosts, resolve, short_name
from .said import guest_node
from .shells import Shells

_HOW_TO_CHOOSE = "Choose the cluster by one of its hosts, with api_host or -e pve_api_host="


class InventoryLogin:
    """The login of one task.

    :ivar earlier_hosts: the hosts that an earlier task with the same names has found to be of its cluster.
    """

    def __init__(self, action: Action, options: Mapping[str, Any], said: Said, hosts: Hosts, shells: Shells) -> None:
        self._action = action
        self._options = options
        self._said = said
        self._hosts = hosts
        self._shells = shells
        # PROXMOX_URL is set for an inventory. It may name a node, but also a proxy that only a token can use.
        self._api_hosts = () if said.shell_variable == URL_VARIABLE else said.api_hosts
        # Runs that one program forks share Ansible's temporary folder.
        run = parent_process()
        names = [said.api_hosts, said.shell_variable, said.api_host_is_empty, said.asks_for_root]
        names += [said.own_hosts, guest_node(action), said.group, "pve_hosts" in action._vars]
        self._key = json.dumps(["login", run and run.pid, *names])
        self._note = read_note(self._key)
        self._cluster_id: str | None = self._note.get("cluster")
        self._nodes: dict[str, str] = self._note.get("nodes", {})
        """The node of each host of the cluster. The host that has answered last comes first."""
        self.earlier_hosts = tuple(self._nodes)

    def connection(self, chosen: Sequence[str]) -> Connection:
        """:raises MobilityError: none of the chosen hosts gives a login, or they are not of one cluster."""
        if self._cluster_id is None:
            return self._accept(*self._verify_cluster(chosen))
        try:
            host, login = self._ask_known_cluster()
        except MobilityError as error:
            # The only node reboots, or the router is off. The task waits for the API as it would with a token.
            certificates = frozenset(map(bytes.fromhex, self._note["certificates"]))
            return self._connection(self._note["addresses"], RootTicket("", certificates), error.message)
        return self._accept(host, login)

    def _accept(self, host: str, login: NodeLogin) -> Connection:
        """Return the connection for the answer of a host, and note all but its ticket for later tasks."""
        self._nodes = {host: login.node} | self._nodes
        self._cluster_id = login.cluster_id
        addresses = self._addresses(host, login)
        certificates = [certificate.hex() for certificate in login.ticket.certificates]
        note = {"cluster": self._cluster_id, "nodes": self._nodes, "addresses": addresses, "certificates": certificates}
        write_note(self._key, note)
        if is_first_time(f"login {login.cluster_id}"):
            print_line(f"No API token is set: working on {login.cluster_name} as root@pam, through {host}.")
        return self._connection(addresses, login.ticket, self._advice(host, login))

    def _advice(self, host: str, login: NodeLogin) -> str:
        """Return what to do if no API host answers."""
        if self._has_unknown_api_host:
            name = self._said.shell_variable or "api_host"
            return f"{name} has to lead to a node of {login.cluster_name}. Another cluster or a proxy needs a token."
        if host == CONTROLLER:
            return "Check that pveproxy runs on this node."
        # The address of the tunnel takes the place of the host that has named the cluster.
        is_named_otherwise = not self._said.hosts_at_api or host in (*self._said.own_hosts, *self._said.guest_nodes)
        words = [] if is_named_otherwise else ["-e", f"pve_hosts={host}"]
        return tunnel_advice(host, self._shells.connections[host], words)

    def _connection(self, addresses: Sequence[str], ticket: RootTicket, advice: str) -> Connection:
        # Any thread may need a new ticket, and Ansible keeps the state of the task in context variables.
        root = RootLogin(ticket, partial(copy_context().run, self._new_ticket), advice)
        return Connection(tuple(addresses), "root@pam", timeout=self._options["api_timeout"], root=root)

    def _new_ticket(self) -> RootTicket:
        self._shells.forget()
        _host, login = self._ask_known_cluster()
        return login.ticket

    # ------------------------------------------------ one cluster

    def _ask_known_cluster(self) -> tuple[str, NodeLogin]:
        """Return the first host that answers for the cluster of the earlier tasks, with its answer."""
        for host in [*self._shells.answers, *self._nodes, *self._said.group]:
            login = self._shells.ask(host)
            if login and login.cluster_id == self._cluster_id:
                return host, login
        raise self._error_of(list(self._nodes))

    def _verify_cluster(self, chosen: Sequence[str]) -> tuple[str, NodeLogin]:
        """Return a host of the chosen cluster, with its answer, and find the other hosts of that cluster."""
        said, ask = self._said, self._shells.ask
        # While the chosen node is down, a host of the group may show that it is of the same cluster.
        candidates = chosen if any(map(ask, chosen)) else said.group
        host = next(filter(ask, candidates), "")
        login = self._shells.answers.get(host)
        if login:
            self._nodes = {host: login.node} | self._hosts_of_other_nodes(host, login)
        if login is None or self._nodes.keys().isdisjoint(chosen):
            host, login = self._find_by_address(chosen)
        else:
            self._require_one_cluster(host, login, candidates)
        is_named = chosen in (said.hosts_at_api, said.guest_nodes, *((host,) for host in said.own_hosts))
        if not is_named and not self._api_hosts:
            self._require_no_other_name(host, login)
        if said.asks_for_root:
            # The user may have typed root@pam as the owner of that token.
            with_token = [name for name in self._nodes if "pve_api_token_id" in self._hosts.credentials(name)]
            self._require_no_credentials(with_token)
        else:
            self._require_no_credentials(list(self._nodes) if is_named or host == CONTROLLER else self._hosts.everybody)
        return host, login

    def _find_by_address(self, chosen: Sequence[str]) -> tuple[str, NodeLogin]:
        """Return another node whose cluster has the addresses of the chosen hosts, which have given no login."""
        said = self._said
        peers = [*said.group, *said.hosts_at_api]
        if said.is_local:
            peers.append(CONTROLLER)
        remedy = ""
        for peer in peers:
            login = self._shells.ask(peer)
            if login is None:
                continue
            self._nodes = {peer: login.node} | self._hosts_of_other_nodes(peer, login)
            found = {host: self._node_at_address(host, peer, login) for host in chosen}
            if all(found.values()):
                self._nodes |= found
                return peer, login
            remedy = remedy or f"To work on {login.cluster_name} without it, add -e pve_api_host={peer}."
        error = self._error_of(chosen)
        other = self._hosts.next_to_try(chosen, self._shells.answers)
        if other and not remedy:
            remedy = f"To work on the cluster of {other} without it, add -e pve_api_host={other}."
        elif not remedy and not self._shells.answers.keys() >= set(self._hosts.likely_nodes):
            remedy = "If SSH reaches another node of its cluster, name that one in pve_api_host."
        # The other errors end with their own remedy, which may be a command to paste.
        if remedy and error in self._shells.errors.values():
            error.message += f" {remedy}"
        raise error

    def _node_at_address(self, host: str, peer: str, login: NodeLogin) -> str:
        """Return the node of the peer's cluster that has the address of a silent host. Empty if in doubt."""
        hosts = self._hosts
        if host not in self._shells.errors:
            return ""
        for other, node in self._nodes.items():
            # Several machines can be behind one public address, so the name has to agree too.
            if other != host and short_name(host) == node.lower() and hosts.is_same_machine(host, other):
                return node
        # Two clusters can use the same addresses in networks that the controller does not see.
        sees_network = peer == CONTROLLER or not hosts.resolve(peer).isdisjoint(login.addresses)
        if sees_network and hosts.route(host) == hosts.route(peer):
            addresses = hosts.resolve(host)
            for node, member in login.members.items():
                if member.get("ip") in addresses:
                    return node
        return ""

    def _require_no_other_name(self, host: str, login: NodeLogin) -> None:
        """Refuse a cluster that only stands in for one that the user has tried to name."""
        name = self._action._vars["inventory_hostname"]
        if "pve_hosts" in self._action._vars and name not in (*LOOPBACK, login.cluster_name):
            raise Invalid(f"{name} of pve_hosts is not a node, and has no pve_api_host. Set that in the inventory.")
        node = guest_node(self._action)
        if node and node not in login.members:
            raise Conflict(
                f"{name} is a guest of {node}, which is not a node of {login.cluster_name}, the cluster of {host}. Add"
                f" {node} to the inventory."
            )

    def _require_no_credentials(self, hosts: Sequence[str]) -> None:
        """Refuse to work as root if one of these hosts has a credential, which may be meant for this task."""
        for host in hosts:
            if given := self._hosts.credentials(host):
                is_token = "pve_api_token_id" in given or "pve_api_token_secret" in given
                meant = host if host in self._nodes or is_token else next(iter(self._nodes))
                # A user from the command line is set for every host and task.
                name = "pve_api_token_id" if self._said.asks_for_root else given[0]
                advice = work_through(meant, self._hosts)
                raise Invalid(
                    f"{name} is set for {host}, but not for this task, which would work as root@pam. If it is"
                    f" meant for all tasks, move it to group_vars/all.yml. The following is for the cluster of {meant}."
                    f" {advice}"
                )

    def _hosts_of_other_nodes(self, host: str, login: NodeLogin) -> dict[str, str]:
        """Return the nodes of hosts that have their name or address, and whose domain and address raise no doubt."""
        if host == CONTROLLER:
            # It has neither the domain nor the address by which another host could be judged.
            return {}
        hosts = self._hosts
        nodes = {node.lower(): node for node in login.members if node != login.node}
        has_cluster_address = login.members[login.node].get("ip") in hosts.resolve(host)
        found = {}
        for other in hosts.everybody:
            node = nodes.get(short_name(other))
            if node is None or other.lower().partition(".")[2] != host.lower().partition(".")[2]:
                continue
            if not has_cluster_address or login.members[node].get("ip") in (None, *hosts.resolve(other)):
                found[other] = node
        missing = {login.members[node].get("ip"): node for node in nodes.values() if node not in found.values()}
        if missing and has_cluster_address and not self._said.group:
            for other in hosts.machines:
                if node := missing.get(hosts.address(other)):
                    found[other] = node
        return found

    def _require_one_cluster(self, host: str, login: NodeLogin, candidates: Sequence[str]) -> None:
        """Ask the candidates that are in doubt.

        :raises Conflict: one is of another cluster, or more are silent than nodes are offline.
        """
        for other in candidates:
            if other not in self._nodes and (answer := self._shells.ask(other)):
                if answer.cluster_id != login.cluster_id:
                    raise Conflict(f"{host} and {other} are nodes of different clusters. {_HOW_TO_CHOOSE}{host}.")
                self._nodes[other] = answer.node
        silent = [other for other in candidates if other in self._shells.errors and other not in self._nodes]
        offline = {node for node, member in login.members.items() if not member["online"]}
        if len(silent) > len(offline.difference(self._nodes.values())):
            raise Conflict(
                f"{silent[0]} gives no login, and may be of another cluster than {host}. {_HOW_TO_CHOOSE}{host}."
            )

    def _error_of(self, hosts: Sequence[str]) -> MobilityError:
        """Return why none of these hosts has given a login."""
        for host in hosts:
            if error := self._shells.errors.get(host):
                if isinstance(error, PermissionDenied) and (words := self._hosts.words_to_become_root(host)):
                    return PermissionDenied(f"{error.message} {run_with(words)}")
                return error
        problem = f"{hosts[0]} is not a node of the Proxmox VE cluster"
        if other := self._hosts.next_to_try(hosts, self._shells.answers):
            return Invalid(f"{problem}. If {other} is one, name that. {work_through(other, self._hosts)}")
        return Invalid(f"{problem}: name a node in pve_api_host, or put the nodes into the group pve_nodes.")

    # ------------------------------------------------ addresses

    @property
    def _has_unknown_api_host(self) -> bool:
        return not all(map(self._hosts.at, self._api_hosts))

    def _addresses(self, host: str, login: NodeLogin) -> tuple[str, ...]:
        """Return the API hosts: those of the task, and one for each node. Nodes that are offline come last."""
        if self._has_unknown_api_host:
            # A tunnel, or another cluster. Only its certificate can show which.
            return self._api_hosts
        # Of two hosts for one node, the one that has answered counts.
        hosts = {node: name for name, node in reversed(self._nodes.items())}
        # A cluster behind forwarded ports has addresses that mean other machines here.
        is_forwarded = host not in LOOPBACK and self._hosts.address(host) in LOOPBACK
        # The shell may name a node of another cluster than the play does.
        own = [entry for entry in self._api_hosts if not self._nodes.keys().isdisjoint(self._hosts.at(entry))]
        found = list(filter(resolve, own))
        for node in sorted(login.members, key=lambda node: (not login.members[node]["online"], node)):
            if node in hosts and self._hosts.resolve(hosts[node]):
                found.append(self._hosts.api_host(hosts[node]))
            elif "ip" in login.members[node] and not is_forwarded:
                found.append(with_port(login.members[node]["ip"], self._options["api_port"]))
        return tuple(dict.fromkeys(found)) or (self._hosts.api_host(host),)
