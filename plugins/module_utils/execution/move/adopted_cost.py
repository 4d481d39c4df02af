# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a migration in progress has to copy, and under which limit, as far as its log says."""

from __future__ import annotations

import math
import re

from ...api import read
from ...api.session import Session
from ...api.tasks import TaskLog
from ...api.upid import Upid
from ...planning.placement.cost import Cost
from .handle import MoveHandle

_LIMIT = re.compile(
    r"(?:bandwidth limit of|with bandwidth limit:|migration speed limit:) (\d+(?:\.\d+)?) (bytes|[KMG]iB)"
)
_COPIED = re.compile(r"found local (?:disk|volume) '([^']+)'")
_UNITS = {"bytes": 1, "KiB": 2**10, "MiB": 2**20, "GiB": 2**30}


def read_cost(session: Session, moving: MoveHandle) -> Cost:
    """Return the cost of a migration that this run has not planned."""
    if moving.task is None:
        return Cost(moving.memory)
    log = TaskLog(Upid.parse(moving.task))
    log.read_on(session)
    text = "\n".join(log.lines)
    rates = (float(amount) * _UNITS[unit] for amount, unit in _LIMIT.findall(text))
    copied = set(_COPIED.findall(text))
    disks = [disk for disk in read.config(session, moving.guest).all_disks if disk.volid in copied]
    size = moving.memory + sum(disk.size or 0 for disk in disks)
    return Cost(size, size / min(filter(None, rates), default=math.inf))
