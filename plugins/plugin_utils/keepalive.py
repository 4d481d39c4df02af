# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets SSH notice a node that has lost its power. TCP alone would wait for more than two hours."""

from __future__ import annotations

import hashlib
import re
import shlex
import subprocess
from functools import cache
from typing import Any

from ..module_utils.api.rehearsal import is_rehearsal
from ..module_utils.common.ignoring import ignoring

_INTERVAL_S = 15
"""By default, SSH gives up after three such intervals without an answer."""


def keep_alive(connection: Any) -> None:
    """Set ``ServerAliveInterval`` for a connection of Ansible, unless the user has set it."""
    # A rehearsal would report each call of the real ssh as refused.
    if connection.transport != "ssh" or is_rehearsal():
        return
    arguments = " ".join(
        connection.get_option(name) or "" for name in ("ssh_args", "ssh_common_args", "ssh_extra_args")
    )
    words = []
    for flag, name in (("-p", "port"), ("-l", "remote_user")):
        if value := connection.get_option(name):
            words += [flag, str(value)]
    destination = shlex.join([*words, "--", str(connection.get_option("host") or connection.host)])
    if "serveraliveinterval" in arguments.lower() or _is_configured(f"{arguments} {destination}"):
        return
    common = connection.get_option("ssh_common_args") or ""
    connection.set_option("ssh_common_args", f"{common} -o ServerAliveInterval={_INTERVAL_S}")
    if not connection.get_option("control_path"):
        # The option has no effect on a shared connection that another task has opened without it.
        name = hashlib.sha256(f"{arguments} {destination}".encode()).hexdigest()[:10]
        connection.set_option("control_path", f"%(directory)s/{name}")


@cache
def _is_configured(arguments: str) -> bool:
    """Return whether the configuration files of SSH set an interval. ``-G`` only prints the settings."""
    with ignoring(OSError, ValueError, subprocess.TimeoutExpired):
        # In batch mode, Debian's SSH has a default of five minutes, which the user has not chosen.
        command = ["ssh", "-G", "-o", "BatchMode=no", *shlex.split(arguments)]
        shown = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, timeout=30, check=False)
        return re.search(rb"^serveraliveinterval [1-9]", shown.stdout, re.MULTILINE) is not None
    return False
