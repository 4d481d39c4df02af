# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The host of a task, reached through Ansible's connection."""

from __future__ import annotations

import shlex
from typing import Any

from ansible.errors import AnsibleConnectionFailure, AnsibleError

from ..module_utils.api.errors import MobilityError, NodeUnreachable
from ..module_utils.api.rehearsal import is_rehearsal, not_simulated_error
from ..module_utils.execution.node.host import Output, ScriptHost
from .hidden_output import output_hidden
from .keepalive import keep_alive

_HOST_VARIABLES = {"rolling_upgrade": "rolling_upgrade_hosts", "drain_node": "drain_node_host"}
"""The variable by which a role is told the host of a node."""


def host_of(action: Any) -> ScriptHost:
    """Return the host of an ``Action``. It connects when it is first used, and runs commands in check mode too."""
    name = str(action._task.delegate_to or action._vars.get("inventory_hostname"))

    def send(script: str) -> Output:
        if action._connection.transport == "local" and is_rehearsal():
            raise not_simulated_error(name)
        command = ["/bin/sh", "-c", script]
        if action._connection.transport == "local" and (python := action.python):
            # Hosts on this machine, such as the nodes of a lab, differ only by their Python.
            command = [
                *shlex.split(python),
                "-ESc",
                "import posix, sys; posix.execv(sys.argv[1], sys.argv[1:])",
                *command,
            ]
        keep_alive(action._connection)
        try:
            # A module would fail while Python is being upgraded, or when the disk is full.
            line = f"{_environment(action)} {shlex.join(command)}"
            with output_hidden():
                result = action._low_level_execute_command(line, encoding_errors="replace")
        except AnsibleConnectionFailure as problem:
            why = str(problem).strip().splitlines()[-1].rpartition("via ssh: ")[2].rstrip(".")
            raise NodeUnreachable(f"{name} cannot be reached by SSH ({why}): {_ssh_remedy(action, name)}.") from None
        except AnsibleError as problem:
            raise MobilityError(
                f"{name} does not run commands ({problem.message.rstrip('.')}): check its user and become settings in"
                " the inventory."
            ) from None
        return Output(result["rc"], str(result["stdout"] or result["stderr"]))

    return ScriptHost(name, send)


def _ssh_remedy(action: Any, name: str) -> str:
    """Return what to do about a failed login. A task for a node without a host is delegated to the node's name."""
    if not action._task.delegate_to or name in action._vars["groups"]["all"]:
        return "check its address, user and key in the inventory"
    remedy = f"no host of the inventory matches {name}, so only that name was tried. Add the node to the inventory"
    if variable := _HOST_VARIABLES.get(action._vars.get("role_name")):
        return f"{remedy}, or name its host in {variable}"
    return remedy


def _environment(action: Any) -> str:
    """Return the task's ``environment`` without the API's credentials: ps and the log of sudo would show them."""
    wanted: dict[str, object] = {}
    action._compute_environment_string(wanted)
    kept = {name: value for name, value in wanted.items() if not name.startswith("PROXMOX_")}
    return str(action._connection._shell.env_prefix(**kept))
