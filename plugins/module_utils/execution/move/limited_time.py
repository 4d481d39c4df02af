# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The time that a copy needs under our own limit. An unset ``timeout`` grows by it."""

from __future__ import annotations

import re
from collections.abc import Iterable

from ...api import read
from ...api.errors import MobilityError
from ...api.session import Session
from ...api.tasks import TaskLog
from ...api.upid import Upid
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from .handle import MoveHandle

_SLACK = 2
"""How many times its expected duration a copy may take. A busy VM sends much of its data again."""
_LEAST_RATE = 2**20
"""Bytes a second below which a limit is not ours."""
_LIMIT = re.compile(
    r"(?:bandwidth limit of|with bandwidth limit:|migration speed limit:) (\d+(?:\.\d+)?) (bytes|[KMG]iB)"
)
_COPIED = re.compile(r"found local (?:disk|volume) '([^']+)'")
_UNITS = {"bytes": 1, "KiB": 2**10, "MiB": 2**20, "GiB": 2**30}


def time_for_copy(size: int, rate: float) -> float:
    """Return the seconds that so many bytes may take at a limit in bytes a second."""
    return _SLACK * size / rate


def time_for_adopted(session: Session, moving: MoveHandle, guests: Iterable[Guest]) -> float:
    """Return the same for a migration that an earlier run may have limited, by its log; otherwise 0.

    :param guests: those of the cluster. Without HA, we set no limit.
    """
    if not moving.adopted or moving.ha or moving.task is None or not any(guest.managed for guest in guests):
        return 0.0
    with ignoring(MobilityError):
        log = TaskLog(Upid.parse(moving.task))
        log.read_on(session)
        text = "\n".join(log.lines)
        rate = min((float(amount) * _UNITS[unit] for amount, unit in _LIMIT.findall(text)), default=0)
        if rate >= _LEAST_RATE:
            copied = set(_COPIED.findall(text))
            disks = [disk for disk in read.config(session, moving.guest).all_disks if disk.volid in copied]
            return time_for_copy(moving.memory + sum(disk.size or 0 for disk in disks), rate)
    return 0.0
