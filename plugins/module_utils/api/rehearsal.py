# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The simulated copy of a cluster, which is all that a rehearsal may reach.

``pve-lab`` names a file that describes it. Connections are replaced by the copy's, and any other host is refused.
"""

from __future__ import annotations

import json
import os
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .errors import Invalid

COPY_VARIABLE = "PVE_MOBILITY_REHEARSAL_COPY"
"""Path of a file with the line of ``pve-lab serve --json``."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SimulatedCluster:
    """A cluster that ``pve-lab`` serves.

    :ivar hosts: ``host:port`` of each node's API.
    :ivar addresses: the address that each node has in the cluster, by its name.
    :ivar password: the password of root@pam.
    :ivar other_secrets: the secrets of the other tokens in the file that describes the cluster.
    :ivar second: the cluster to which guests can move, if one is simulated.
    """

    name: str
    hosts: tuple[str, ...]
    addresses: Mapping[str, str]
    ca_path: str
    token_id: str
    token_secret: str
    password: str | None
    other_secrets: tuple[str, ...]
    second: SimulatedCluster | None

    def options(self, given: Mapping[str, Any]) -> dict[str, Any]:
        """Return the connection options that replace those given.

        A token that the copy knows is kept, with its privileges. A password of root@pam stays a password, because some
        parameters are not allowed with a token.
        """
        user, _mark, token_name = self.token_id.partition("!")
        options = {"api_host": list(self.hosts), "ca_path": self.ca_path, "validate_certs": True}
        if given.get("api_token_secret") in self.other_secrets:
            return options
        options["api_user"] = user
        # The copy's own token is in the environment, so it is among the options of each task that names none.
        names_token = given.get("api_token_secret") not in (None, "", self.token_secret)
        if self.password and given.get("api_user") == "root@pam" and given.get("api_password") and not names_token:
            return options | {"api_password": self.password, "api_token_id": None, "api_token_secret": None}
        return options | {"api_password": None, "api_token_id": token_name, "api_token_secret": self.token_secret}


def is_rehearsal() -> bool:
    """Return whether this process belongs to a rehearsal that has described its copy."""
    return bool(os.environ.get(COPY_VARIABLE))


def read_simulated_cluster() -> SimulatedCluster | None:
    """Return the simulated cluster of this rehearsal, or None outside of one.

    :raises Invalid: the description of the simulated cluster cannot be read. Nothing may be contacted then.
    """
    if not is_rehearsal():
        return None
    path = os.environ[COPY_VARIABLE]
    try:
        return _parse_cluster(json.loads(Path(path).read_bytes()))
    except (OSError, ValueError, LookupError, TypeError):
        raise Invalid(
            f"This is a rehearsal, but its copy of the cluster cannot be read from {path}, so nothing is contacted."
            f" Start the copy and run the task as the same user, or unset {COPY_VARIABLE} to use a real cluster."
        ) from None


def _parse_cluster(info: Mapping[str, Any]) -> SimulatedCluster:
    return SimulatedCluster(
        hosts=tuple(info["hosts"]),
        name=info.get("name", ""),
        addresses=dict(info["addresses"]),
        ca_path=info["ca"],
        token_id=info["token_id"] or "",
        token_secret=info["token_secret"] or "",
        password=info["password"],
        other_secrets=tuple(info.get("other_secrets", ())),
        second=_parse_cluster(info["remote"]) if "remote" in info else None,
    )


def with_simulated_connection(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options of a module. In a rehearsal, their connections are those of the simulated clusters.

    :raises Invalid: this is a rehearsal, and the description of its simulated cluster cannot be read.
    """
    copy = read_simulated_cluster()
    if copy is None:
        return dict(options)
    cluster = copy.second if copy.second and _names_host_of(options, copy.second) else copy
    replaced = {**options, **cluster.options(options)}
    target = options.get("target_cluster")
    if copy.second and isinstance(target, Mapping) and not _names_host_of(target, copy.second):
        # The addresses are those of the real target's nodes.
        replaced |= {"target_cluster": {**target, **copy.second.options({})}, "target_address": None}
    return replaced


def _names_host_of(options: Mapping[str, Any], cluster: SimulatedCluster) -> bool:
    """Return whether ``api_host`` in the options names a host of the simulated cluster."""
    return any(host in cluster.hosts for host in options.get("api_host") or ())


def require_simulated(host: str) -> None:
    """Refuse to contact an API host during a rehearsal, unless it is a simulated one.

    :raises Invalid: this is a rehearsal, and the host is a real one.
    """
    copy = read_simulated_cluster()
    if copy is None:
        # pve-lab 1.2.0 describes no copy, and listens only on this address.
        is_old_rehearsal = "PVE_MOBILITY_REHEARSAL_TARGET" in os.environ
        if is_old_rehearsal and not host.startswith("127.0.0.1:"):
            raise Invalid(f"{host} is not simulated, so a rehearsal does not contact it. Update pve-lab to replace it.")
    elif host not in copy.hosts and not (copy.second and host in copy.second.hosts):
        raise Invalid(f"{host} is not simulated, so a rehearsal does not contact it. Use a host of the copy.")


def not_simulated_error(host: str) -> Invalid:
    """Return the error for commands that would run on the controller, which may be a real node or backup server."""
    return Invalid(f"{host} is this machine, on which a rehearsal runs no commands. Use a host of the copy.")
