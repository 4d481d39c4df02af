# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds a guest again: the HA manager may move it at any time, also instead of starting it where it is."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...api.errors import NotFound, TransientError
from ...api.session import Session
from ..locate import read_resources


def find_again(session: Session, path: str) -> tuple[str, Mapping[str, Any]]:
    """Return the path of a guest, and its ``status/current``. :param path: where it was last.

    :raises NotFound: it no longer exists.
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
