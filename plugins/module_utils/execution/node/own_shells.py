# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The shells of the nodes for a module that runs on one of them. Nodes know each other's keys."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence

from ...api.session import Session
from .host import Host, Output, ScriptHost
from .shell import ssh_command_to_node

Runner = Callable[[Sequence[str]], tuple[int, str, str]]
"""Runs a command on this machine, and returns its exit status, its output and its errors."""

_OWN_FOLDER = "/etc/pve/local"
"""A link to the folder that has the name of this node."""


def is_root_on_node() -> bool:
    """Return whether this process may use the shell of a node, and its keys."""
    return os.geteuid() == 0 and os.path.islink(_OWN_FOLDER)


class NodeShells:
    """Gives the shell of each node of the cluster.

    :param run: a function that runs a command on the node of this process.
    """

    def __init__(self, run: Runner) -> None:
        self._run = run
        self._proven: dict[tuple[Session, str], Host] = {}

    def host(self, session: Session, node: str) -> Host:
        """Return the shell of a node.

        :raises MobilityError: the shell does not answer as that node of this cluster.
        """
        if (session, node) not in self._proven:
            host = ScriptHost(node, lambda script: self._send(session, node, script))
            host.prove(session, node)
            self._proven[session, node] = host
        return self._proven[session, node]

    def _send(self, session: Session, node: str, script: str) -> Output:
        """Run a script on a node, locally or through SSH, and return its output."""
        is_this_node = os.path.basename(os.path.realpath(_OWN_FOLDER)) == node
        status, output, errors = self._run(
            ["/bin/sh", "-c", script] if is_this_node else ssh_command_to_node(session, node, script)
        )
        return Output(status, output or errors)
