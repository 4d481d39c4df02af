# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The time that a migration in progress adds to an unset ``timeout``."""

from __future__ import annotations

from collections.abc import Iterable

from ...api.errors import MobilityError
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ..time_limit import DEFAULT_TIMEOUT_S, TimeLimit
from .adopted_cost import read_cost
from .handle import MoveHandle


def time_for_adopted(session: Session, moving: MoveHandle, _guests: Iterable[Guest]) -> float:
    limit = TimeLimit(DEFAULT_TIMEOUT_S, grows=True)
    with ignoring(MobilityError):
        limit.add(moving.guest.vmid, read_cost(session, moving))
    return limit.seconds - limit.base_s
