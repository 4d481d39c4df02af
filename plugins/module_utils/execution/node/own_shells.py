# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The shells of the nodes for a module that runs on one of them. Nodes know each other's keys."""

from __future__ import annotations

import os
from functools import cache, partial

from ...api.local import RunProgram
from ...api.session import Session
from .host import Host, HostOf, Output, ScriptHost
from .shell import ssh_command_to_node

_OWN_FOLDER = "/etc/pve/local"
"""A link to the folder that has the name of this node."""


def is_root_on_node() -> bool:
    """Return whether this process may use the shell of a node, and its keys."""
    return os.geteuid() == 0 and os.path.islink(_OWN_FOLDER)


def own_hosts(run: RunProgram) -> HostOf:
    """Return the function that gives each node of the cluster as a host.

    :param run: a function that runs a command on the node of this process.
    """

    @cache
    def host_of(session: Session, node: str) -> Host:
        host = ScriptHost(node, partial(_send, run, session, node))
        host.prove(session, node)
        return host

    return host_of


def _send(run: RunProgram, session: Session, node: str, script: str) -> Output:
    """Run a script on a node, locally or through SSH, and return its output."""
    is_this_node = os.path.basename(os.path.realpath(_OWN_FOLDER)) == node
    command = ["/bin/sh", "-c", script] if is_this_node else ssh_command_to_node(session, node, script)
    status, output, errors = run(command)
    return Output(status, output or errors)
