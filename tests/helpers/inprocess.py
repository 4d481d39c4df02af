# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The execution layer on a lab in the same process: virtual time costs nothing, and it can be broken off anywhere."""

from __future__ import annotations

import json
import threading
from collections.abc import Callable, Mapping
from typing import Any
from unittest import mock

from ansible_collections.pve.mobility.plugins.module_utils.api.clock import Clock
from ansible_collections.pve.mobility.plugins.module_utils.api.connection import Connection
from ansible_collections.pve.mobility.plugins.module_utils.api.errors import (
    ApiError,
    MaybeSent,
    MobilityError,
    NodeUnreachable,
    error_from_answer,
)
from ansible_collections.pve.mobility.plugins.module_utils.api.session import Session
from ansible_collections.pve.mobility.plugins.module_utils.common.answer import response_data
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Host
from pve_lab.errors import ApiFault
from pve_lab.remote_shell import run_line
from tests.helpers.client import Cut, Fate, Lab

USER, TOKEN = "root@pam", "lab"


class LabClock(Clock):
    """The clock of the lab: waiting lets its time pass."""

    def __init__(self, lab: Lab) -> None:
        super().__init__(1.0)
        self._lab = lab

    def monotonic(self) -> float:
        return self._lab.now

    def sleep(self, seconds: float) -> None:
        if seconds > 0:
            self._lab.advance(seconds)


class Killed(BaseException):
    """The process of the module is gone; nothing of the project may catch this."""


def together(lab: Lab, *runs: Callable[[], Any], apart: float = 0.0) -> list[Any]:
    """Runs at the same time: while one waits, the others work.

    :param apart: seconds between their starts.
    :return: what each returned, or how it failed.
    """
    turn = threading.Condition()
    ended: dict[threading.Thread, Any] = {}

    def wait_until(time: float) -> None:
        me = threading.current_thread()
        with turn:
            wakes[me] = time
            turn.notify_all()
            turn.wait_for(lambda: min(wakes, key=lambda one: wakes[one]) is me)
        lab.advance(max(0.0, time - lab.now))

    def work(run: Callable[[], Any], begin: float) -> None:
        me = threading.current_thread()
        wait_until(begin)
        try:
            ended[me] = run()
        except (MobilityError, Killed) as error:
            ended[me] = error
        finally:
            with turn:
                del wakes[me]
                turn.notify_all()

    def sleep(_clock: LabClock, seconds: float) -> None:
        wait_until(lab.now + max(0.0, seconds))

    begins = [lab.now + number * apart for number in range(len(runs))]
    threads = [threading.Thread(target=work, args=both) for both in zip(runs, begins, strict=True)]
    wakes = dict(zip(threads, begins, strict=True))
    with mock.patch.object(LabClock, "sleep", sleep):
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    return [ended[thread] for thread in threads]


class LineHost(Host):
    """A node of a lab that only takes lines to run. :param step: called before and after each."""

    def __init__(self, lab: Lab, node: str = "pve1", step: Callable[[], None] = lambda: None) -> None:
        super().__init__(node)
        self.lab, self.step = lab, step
        self.typed: list[str] = []

    def prove(self, _session: Session, _node: str | None) -> str:
        return self.shell(_session, _node, "")

    def shell(self, _session: Session, _node: str | None, line: str) -> str:
        self.step()
        self.typed += [line] if line else []
        try:
            run_line(self.lab.cluster, self.lab.cluster.nodes[self.name], line)
        except ApiFault as problem:
            raise MobilityError(f"{line} failed on {self.name}: {problem.reason}.") from None
        self.step()
        return self.name

    def run(self, *_commands: Any) -> Any:
        raise AssertionError("use LabHost for commands whose output counts")

    run_line = run


class LabSession(Session):
    """A session whose requests go to a lab in the same process.

    :param before, after: called with the number of the request, from 1, before it is sent and after its answer.
    :param auth, node: as whom, and which API host is asked; see ``tests.helpers.client``.
    """

    def __init__(
        self,
        lab: Lab,
        before: Callable[[int], None] | None = None,
        after: Callable[[int], None] | None = None,
        *,
        auth: str = "root-token",
        node: str | None = None,
    ) -> None:
        super().__init__(Connection(("lab",), USER, token_name=TOKEN, token_secret="-"), LabClock(lab))
        self._how: dict[str, Any] = {"auth": auth, "node": node}
        self._lab = lab
        self._before = before
        self._after = after
        self._turn = threading.Lock()

    @property
    def last(self) -> str:
        return " ".join(self.requests[-1]) if self.requests else ""

    def _send_to_any_host(self, method: str, path: str, params: dict[str, Any]) -> Any:
        with self._turn:
            self.requests.append((method, path))
            if self._before is not None:
                self._before(self.sent)
            given = {name: plain(value) for name, value in params.items() if value is not None}
            data = self._ask(method, path, given)
            if self._after is not None:
                self._after(self.sent)
            return data

    def _ask(self, method: str, path: str, params: Mapping[str, Any]) -> Any:
        try:
            answer = self._lab.request(method, path, params, **self._how)
        except Cut as cut:
            if cut.fate is Fate.REFUSED or method == "GET":
                raise NodeUnreachable(f"no answer to {method} {path}") from None
            raise MaybeSent(f"no answer to {method} {path}") from None
        if answer.status < 400:
            return response_data(answer.body)
        body = answer.body or {}
        raise _error(answer.status, answer.reason, body, method, path)


def _error(status: int, reason: str, body: Mapping[str, Any], method: str, path: str) -> ApiError:
    errors = body.get("errors")
    parameters = {str(key): str(text) for key, text in errors.items()} if isinstance(errors, dict) else None
    return error_from_answer(status, reason, parameters, method, path, "lab")


def plain(value: Any) -> Any:
    """As a form sends it."""
    return str(int(value)) if isinstance(value, bool) else value if isinstance(value, str) else json.dumps(value)
