# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Gives a task its access to the cluster: collects what is said, lets :func:`choose` decide, and logs in."""

from __future__ import annotations

import logging
from collections.abc import Hashable
from contextlib import nullcontext
from dataclasses import replace

from ...module_utils.api.errors import MobilityError
from ..action import Action, ClusterAccess
from .advice import advice_for
from .choice import Said, choose
from .hosts import Hosts
from .observations import Observations
from .said import collect

log = logging.getLogger(__name__)
_OPENED: dict[Hashable, ClusterAccess] = {}
"""A process serves one task, so only the items of its loop share a login. The ticket stays in this memory."""


def enter(action: Action) -> ClusterAccess:
    """Return how a task reaches its cluster, or why it does not."""
    options = action._connection_options
    if not options:
        # The validation of the module's options reports which one is wrong.
        return ClusterAccess()
    hosts = Hosts(action, options["api_port"])
    try:
        said = collect(action, options, hosts)
        key = (action._task._uuid, repr(options), *_what_matters(action, said))
        if key not in _OPENED:
            _OPENED[key] = _open(action, said, hosts)
        return _OPENED[key]
    except MobilityError as error:
        return ClusterAccess(login=error)


def _what_matters(action: Action, said: Said) -> tuple[Hashable, ...]:
    """Return what two items of a loop must have in common to share their way."""
    if not said.credentials and not said.is_local and said.place not in said.own_hosts:
        # The collection has delegated the item, or it is for a guest. Its host does not choose the cluster.
        return (replace(said, place=""),)
    # An item can give the same host another address or another user.
    login = action._play_context
    return said, login.remote_addr, login.port, login.remote_user


def _open(action: Action, said: Said, hosts: Hosts) -> ClusterAccess:
    seen = Observations(action, action._connection_options, said, hosts=hosts)
    try:
        with action._environment() if said.credentials else nullcontext():
            way = choose(said, seen)
    except MobilityError as error:
        error.message = f"{error.message} {advice_for(error, said, hosts)}".rstrip()
        raise
    if way.root_through:
        return ClusterAccess(login=seen.login.connection(way.root_through))
    if seen.api_error and not (said.play_has_credentials or said.can_use_pvesh or seen.place_has_connection()):
        # The credentials of the shell do not reach the host.
        return ClusterAccess(login=seen.api_error)
    if way.reason_to_use_host is not None:
        log.info("the task runs on its host, because %s", way.reason_to_use_host)
    return ClusterAccess(
        reason_to_use_host=way.reason_to_use_host,
        stays_on_host=said.stays_on_host,
        credentials=said.credentials,
        api_error=seen.api_error,
    )
