# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a refused login tells the user to type next."""

from __future__ import annotations

import os
import re
import shlex
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from ansible import context

from ...module_utils.api.errors import MobilityError
from ...module_utils.common.quantity import format_short_list
from ..extra_vars import typed_names
from .choice import NoApiHost, NoCluster, PartialCredential, Said
from .hosts import Hosts

AS_ROOT = ("-e", "pve_api_user=root@pam")
_BY_TOKEN = (
    "give an inventory (-i) with the nodes in the group pve_nodes, or set api_host, api_user and an API token"
    " (PROXMOX_HOST, PROXMOX_USER, PROXMOX_TOKEN_ID, PROXMOX_TOKEN_SECRET)."
)
_PLAIN_OF_PLAYBOOKS = ("auto", "disk", "guest", "guests", "node", "nodes", "pinned", "report", "storage", "target")
_PLAIN = ("pve_api_host", "pve_api_user", "pve_hosts", "ansible_user", "ansible_become")
_WHOLE_TOKEN = re.compile(r"![^\s=]+=")
"""What shows that a user or a token ID was pasted with its secret."""
_PLAIN_SSH = re.compile(r"(\s*(-C|-o\s*(Control|ServerAlive)\w+=\S+))*\s*")


def advice_for(error: MobilityError, said: Said, hosts: Hosts) -> str:
    """Return the sentences that follow a refusal of :func:`choose`."""
    if isinstance(error, NoCluster):
        return choose_a_node(said, hosts)
    if isinstance(error, NoApiHost):
        return _name_an_api_host(said, hosts)
    if isinstance(error, PartialCredential) and said.credentials == ("pve_api_user",):
        host = "" if said.group or said.api_hosts or said.own_hosts else _suggested_host(said, hosts)
        words = [*AS_ROOT, *(_naming(host, hosts) if host else ())]
        return f"If that variable is for another role, work as root@pam through SSH. {run_with(words)}"
    return ""


def _suggested_host(said: Said, hosts: Hosts) -> str:
    return next(iter([*said.guest_nodes, *hosts.likely_nodes, *hosts.machines]), "")


def choose_a_node(said: Said, hosts: Hosts) -> str:
    host = _suggested_host(said, hosts)
    if not host:
        return f"To log in, {_BY_TOKEN}"
    named = hosts.with_neighbours(host)
    others = [other for other in hosts.likely_nodes if other not in named]
    choice = f" Otherwise name another host, such as {format_short_list(others)}." if others else ""
    return (
        f"Name one node of the cluster, or set PROXMOX_HOST, PROXMOX_USER, PROXMOX_TOKEN_ID and PROXMOX_TOKEN_SECRET."
        f" The following is for the cluster of {host}, if that is a node.{choice} {work_through(host, hosts)}"
    )


def work_through(host: str, hosts: Hosts) -> str:
    """Return the command that works on the cluster of a host: with its token if it has one, and otherwise as root."""
    variables = hosts.variables(host)
    credentials = hosts.credentials(host)
    if credentials and ("pve_api_token_id" in variables or "pve_ca_path" in variables):
        words = ["-e", f"pve_hosts={host}"]
        if "pve_api_host" not in variables:
            words += ["-e", f"pve_api_host={_without_default_port(hosts.api_host(host))}"]
        return run_with([*words, *hosts.words_to_become_root(host)])
    return run_with([*(AS_ROOT if credentials else ()), *_naming(host, hosts)])


def _naming(host: str, hosts: Hosts) -> list[str]:
    """Return the words that log in as root through a host."""
    return ["-e", f"pve_api_host={','.join(hosts.with_neighbours(host))}", *hosts.words_to_become_root(host)]


def _name_an_api_host(said: Said, hosts: Hosts) -> str:
    named = [host for host in said.own_hosts if host in hosts.likely_nodes]
    host = next(iter([*named, *said.guest_nodes, *hosts.likely_nodes]), "")
    if not host:
        return "Set it to a node of the cluster."
    words = ["-e", f"pve_api_host={_without_default_port(hosts.api_host(host))}"]
    return (
        "Unless the nodes have public certificates, pve_ca_path must also name a copy of /etc/pve/pve-root-ca.pem."
        f" The following is for the cluster of {host}. {run_with(words)}"
    )


def _without_default_port(api_host: str) -> str:
    return api_host.removesuffix(":8006")


def run_with(words: Sequence[str]) -> str:
    """Return the sentence that repeats this run's command with more words. It names only those if in doubt."""
    playbooks = list(context.CLIARGS.get("args", ()))
    typed = typed_names(context.CLIARGS.get("extra_vars", ())).difference(_PLAIN)
    is_ours = all(playbook.startswith("pve.mobility.") for playbook in playbooks)
    # Any variable of the user's own playbook or inventory may hold a secret.
    may_show_secret = any(not is_ours or name not in _PLAIN_OF_PLAYBOOKS for name in typed)
    may_show_secret |= any(map(_WHOLE_TOKEN.search, sys.argv))
    is_typed_command = Path(sys.argv[0]).name == "ansible-playbook" and "AWX_ISOLATED_DATA_DIR" not in os.environ
    if may_show_secret or not is_typed_command:
        return f"Add this to your command: {shlex.join(words)}"
    # Of two values of a variable, the last one counts.
    options = [word for word in sys.argv[1:] if word not in playbooks]
    return f"Run: {shlex.join(['ansible-playbook', *options, *words, *playbooks])}"


def tunnel_advice(host: str, connection: Any, words: Sequence[str]) -> str:
    """Return what to do if SSH works and the API does not answer.

    :param connection: the plugin over which the host has answered.
    :param words: what the command needs beside the address of the tunnel.
    """
    command = _tunnel_command(connection)
    forward = f"run '{command}'" if command else f"forward the local port 18006 to port 8006 of {host} with SSH"
    return (
        f"SSH works, but the controller also needs the API: open that port in the firewall, or {forward} and add"
        f" {shlex.join(['-e', 'pve_api_host=localhost:18006', *words])}."
    )


def _tunnel_command(connection: Any) -> str:
    """Return nothing if the connection has settings that the command would lack, such as a jump host."""
    if connection.transport != "ssh" or Path(connection.get_option("ssh_executable")).name != "ssh":
        return ""
    arguments = " ".join(
        connection.get_option(name) or "" for name in ("ssh_args", "ssh_common_args", "ssh_extra_args")
    )
    if not _PLAIN_SSH.fullmatch(arguments) or connection.get_option("private_key"):
        return ""
    words = ["ssh", "-fNL", "18006:localhost:8006"]
    for flag, name in (("-p", "port"), ("-i", "private_key_file"), ("-l", "remote_user")):
        if value := connection.get_option(name):
            words += [flag, str(value)]
    command = shlex.join([*words, str(connection.get_option("host"))])
    # The message puts it in quotes.
    return "" if "'" in command else command
