# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sends one request to start or stop a guest."""

from __future__ import annotations

from ...api.errors import PermissionDenied
from ...api.session import Session
from ...model.cluster.resources import Guest
from ..rights import recent_rights


def may_configure_ha(session: Session) -> bool:
    return recent_rights(session).may("/", "Sys.Console")


def request_power(session: Session, guest: Guest, path: str, **options: int) -> str | None:
    """Send the request for a start, a shutdown or a stop, and return the task; None if it is over already.

    The privilege to configure HA is enough for an HA resource. While HA ignores it, its node's shell is used for that.
    """
    try:
        return str(session.post(path, options))
    except PermissionDenied:
        if guest.hastate != "ignored" or session.host_of is None or not may_configure_ha(session):
            raise
    arguments = [word for key, value in options.items() for word in (f"--{key}", str(value))]
    # A failure shows in the guest's tasks.
    session.host_of(session, guest.node).run(["pvesh", "create", path, *arguments])
    return None
