# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Starts a guest, and waits until it runs."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from ...api.errors import ApiError, MaybeSent, MobilityError, TaskFailed
from ...model.cluster.condition import guest_status
from ...work.steps import ClusterSteps, Steps
from .find import locate_with_status

POLL = 3.0
LOST_ANSWER_S = 10.0
"""Seconds to wait for a guest to run after the answer to its start was lost."""
QUEUED_S = 240.0
"""Seconds to wait for a guest to run after the HA manager has only queued its start."""


def start_guest(cluster: ClusterSteps, path: str, *, ask: Callable[[], Any] | None = None, ha: bool = False) -> Steps:
    """Start a guest unless it runs, and wait until it does, on any node. Return whether it was asked to start.

    :param ask: a function that sends the request to start, and returns its task if there is one.
    :raises MobilityError: the guest does not run afterwards.
    """
    session = cluster.session

    def runs() -> bool:
        nonlocal path
        path, current = locate_with_status(session, path)
        return guest_status(current) == "running"

    if (yield from cluster.ask(runs)):
        return False
    failure: MobilityError | None = None
    patience = QUEUED_S if ha else 0.0
    try:
        if task := (yield from cluster.ask(ask or partial(session.post, f"{path}/status/start"))):
            yield from cluster.follow(task)
    except MaybeSent as error:
        failure, patience = error, max(patience, LOST_ANSWER_S)
    except (ApiError, TaskFailed) as error:
        # An interrupted run may have asked for the start too.
        failure, patience = error, 0.0
    until = session.clock.monotonic() + patience
    while not (yield from cluster.ask(runs)):
        if session.clock.monotonic() >= until:
            raise failure or TaskFailed("It was started, but does not run.")
        yield POLL
    return True
