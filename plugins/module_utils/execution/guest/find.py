# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds a guest again: the HA manager may move it at any time, also instead of starting it where it is."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from ...api.errors import MobilityError, NotFound, TransientError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.cluster.condition import guest_status
from ...model.cluster.resources import Guest
from ..locate import read_resources


def locate_with_status(session: Session, path: str) -> tuple[str, Mapping[str, Any]]:
    """Return the current API path of a guest and its ``status/current``, also if it has moved.

    :param path: the API path under which the guest was last seen.
    :raises NotFound: the guest no longer exists.
    """
    try:
        return path, session.get(f"{path}/status/current")
    except NotFound:
        guest = read_resources(session).guest(int(path.rpartition("/")[2]))
        if guest is None:
            raise
    try:
        return guest.path, session.get(f"{guest.path}/status/current")
    except NotFound:
        raise TransientError(f"{guest.label} is changing its node.") from None


def read_guest_now(session: Session, vmid: int) -> Guest | None:
    """Return the guest with its current node, status and lock; None if nobody says where it is.

    Its status is unknown unless its node tells it: the list of guests takes minutes to notice that a node is gone.
    """
    guest = None
    with ignoring(MobilityError):
        if (guest := read_resources(session).guest(vmid)) is not None:
            path, current = locate_with_status(session, guest.path)
            node = path.split("/")[2]
            return replace(guest, node=node, status=guest_status(current), lock=current.get("lock") or None)
    return replace(guest, status="unknown") if guest is not None else None
