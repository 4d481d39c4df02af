# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The collection's own sessions, with a lab in this process at the other end of the line."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, chdir, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from unittest import mock

from ansible_collections.pve.mobility.plugins.module_utils.api.clock import Clock
from ansible_collections.pve.mobility.plugins.module_utils.api.transport import Answer, NoHttpAnswer, Transport
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot import reader
from tests.helpers.client import Cut, Fate, Lab
from tests.helpers.inprocess import LabClock, plain
from tests.helpers.session import AtOnce

ACCESS = {"api_user": "root@pam", "api_token_id": "lab", "api_token_secret": "11111111-2222-3333-4444-555555555555"}


@contextmanager
def scratch() -> Iterator[Path]:
    """Return a folder for all that is written: reports, journals, and what else has a place in somebody's home."""
    with (
        TemporaryDirectory() as folder,
        chdir(folder),
        mock.patch.dict(os.environ, HOME=folder, XDG_STATE_HOME=folder),
        # What the tasks of one run of Ansible remember is there.
        mock.patch("ansible.constants.DEFAULT_LOCAL_TMP", folder),
    ):
        yield Path(folder)


@contextmanager
def connected(lab: Lab, step: Callable[[], None] = lambda: None) -> Iterator[None]:
    """Lead all requests of the collection to this lab, whose time passes at once.

    Only sending is replaced: what fails, and what happens then, is as on a network.

    :param step: called before each request, and after its answer.
    """
    clock = LabClock(lab)

    def send(transport: Transport, method: str, path: str, params: dict[str, Any]) -> Any:
        step()
        began, given = lab.now, {name: plain(value) for name, value in params.items()}
        try:
            answer = lab.request(method, path, given, node=transport.host.partition(":")[0])
        except Cut as cut:
            if cut.fate in (Fate.HANG, Fate.DRIP):
                clock.sleep(transport.connection.timeout)
                raise NoHttpAnswer("no complete answer in time", sent=True) from None
            sent = cut.fate is not Fate.REFUSED
            raise NoHttpAnswer("connection lost" if sent else "connection refused", sent) from None
        if lab.now - began > transport.connection.timeout:
            raise NoHttpAnswer("no complete answer in time", sent=True)
        step()
        return Answer(answer.status, answer.reason, answer.body if isinstance(answer.body, dict) else {})

    with ExitStack() as stack:
        stack.enter_context(mock.patch.object(Transport, "request", send))
        stack.enter_context(mock.patch.object(Clock, "monotonic", lambda _clock: lab.now))
        stack.enter_context(mock.patch.object(Clock, "sleep", lambda _clock, seconds: clock.sleep(seconds)))
        stack.enter_context(mock.patch.object(reader, "ThreadPoolExecutor", AtOnce))
        yield
