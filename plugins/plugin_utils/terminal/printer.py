# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Progress on the terminal: a line when there is something new, at most every few seconds for each guest.

After Ctrl-C, the last line says which moves continue in the cluster.
"""

from __future__ import annotations

import io
import os
import signal
import sys
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from types import FrameType
from typing import Any

from ansible.errors import AnsiblePromptInterrupt, AnsiblePromptNoninteractive
from ansible.utils.display import Display

from ...module_utils.api.clock import Clock
from ...module_utils.checks.restarts import HA_LIMIT
from ...module_utils.checks.zfs import SNAPSHOTS_UNKNOWN
from ...module_utils.common.failures import cause
from ...module_utils.common.grouped import group_by_key
from ...module_utils.common.ignoring import log_ignored
from ...module_utils.common.quantity import and_more, format_short_list, singular_or_plural
from ...module_utils.work.report import Report, Row, format_warning, label_of
from ..run_marks import is_first_time
from .columns import WIDTH, fit
from .plan import drain_lines
from .progress import line
from .stream import is_stdout_json, print_line

EVERY = 4.0
"""Seconds before and between the lines about a running move, as the person at the terminal counts them."""

MANY = 3
"""From this number on, warnings with the same ID and remedy share a line."""

_COLOURS = {"failed": "red", "missed": "yellow"}

# Ansible's main process loads this file with the first action. It prints for its workers and never flushes, so a pipe,
# such as that of tee or of a CI job, would get the progress of an hour in one block.
if isinstance(sys.stdout, io.TextIOWrapper):
    sys.stdout.reconfigure(line_buffering=True)


class Terminal(Report):
    """Prints the plan, the warnings and the progress of one task.

    :ivar moving: the rows that were running when they were shown last.
    :ivar speaking: whether a line is being handed to Ansible.
    :ivar afterwards: the function to call when that is done.
    """

    def __init__(self, cluster: str | None = None, complete: Callable[[str], str] = str) -> None:
        """Create the report of one task.

        :param cluster: with it, a warning that another task of the run has printed for it is not repeated.
        :param complete: the function that completes the commands in a line.
        """
        self._complete = complete
        self._cluster = cluster
        self.moving: list[Row] = []
        self.off: Mapping[str, tuple[int, ...]] = {}
        self.speaking = False
        self.afterwards: Callable[[], None] | None = None
        self._clock = Clock(1.0)
        self._warned: set[str] = set()
        self._told_ha_limit = False
        self._said: dict[Any, tuple[str, float]] = {}
        self._errors: dict[str, Row] = {}

    def say(self, text: str, colour: str | None = None) -> None:
        self.speaking = True
        print_line("\n".join(fit(self._complete(text), WIDTH)), colour)
        self.speaking = False
        if self.afterwards is not None:
            self.afterwards()

    def watch_stopped_guests(self, off: Mapping[str, tuple[int, ...]]) -> None:
        self.off = off

    def plan(self, plan: Mapping[str, Any], step: int | None = None) -> None:
        self._told_ha_limit = True
        for text, colour in drain_lines(plan, step):
            self.say(text, colour)

    def findings(self, findings: Iterable[Mapping[str, Any]]) -> None:
        findings = list(findings)
        limit = next((row for row in findings if row["id"] == HA_LIMIT.id), None)
        if limit is not None and not self._told_ha_limit:
            self._told_ha_limit = True
            self.say(f"  {limit['message']}; {limit['remedy']}.")
        # What may destroy data unseen is printed too, although it counts against no migration.
        notable = (row for row in findings if row["severity"] != "info" or row["id"] == SNAPSHOTS_UNKNOWN.id)
        new = [row for row in notable if self._is_new(row["message"])]
        for alike in group_by_key(((row["id"], row["remedy"]), row) for row in new).values():
            if len(alike) >= MANY:
                # The result of the task has each of them.
                alike = [{**alike[0], "message": alike[0]["message"] + and_more(len(alike) - 1)}]
            for row in alike:
                self.say(f"  Warning: {format_warning(row)}", "yellow")

    def _is_new(self, message: str) -> bool:
        """Return whether a warning has not been printed yet, and note that it is now."""
        if message in self._warned:
            return False
        self._warned.add(message)
        return self._cluster is None or is_first_time(f"warning {self._cluster} {message}")

    def show(self, rows: Iterable[Row]) -> None:
        rows = list(rows)
        self.moving = [row for row in rows if row["state"] in ("running", "booting")]
        now = self._clock.monotonic()
        for row in rows:
            self.findings(row.get("findings", ()))
            if (
                row["state"] == "total"
                and not row["held_by"]
                and row["guests"] <= row["done"] + row["moving"] + row["failed"]
            ):
                # Each guest that is left has a line of its own.
                continue
            key = (row["vmid"], row.get("disk"))
            text, said_at = self._said.setdefault(key, ("", now))
            new = line(self._with_error_once(row))
            if row["state"] == "planned" and not self._is_new(new):
                continue
            step = row["state"] not in ("running", "total") or row.get("doing")
            if new != text and (step or now - said_at >= EVERY):
                self._said[key] = (new, now)
                self.say(new, _COLOURS.get(row["state"]))

    def _with_error_once(self, row: Row) -> Row:
        """Return the row with a reference in place of a task's error that an earlier line has."""
        message = row.get("msg", "")
        if row["state"] != "missed" and cause(message) == message.rstrip("."):
            return row
        without_guest = cause(message).replace(label_of(row), "").replace(str(row["vmid"]), "")
        first = self._errors.setdefault(without_guest, row)
        if first == row:
            return row
        which = "before" if first["vmid"] == row["vmid"] else f"for {label_of(first)}"
        return {**row, "msg": message.replace(cause(message), f"the same error as {which}")}


@contextmanager
def interruptible(terminal: Report) -> Iterator[None]:
    """Report what continues when Ansible is interrupted meanwhile, unless nothing is to be shown."""
    if not isinstance(terminal, Terminal):
        yield
        return

    def interrupt(number: int, _frame: FrameType | None = None) -> None:
        if terminal.speaking:
            # Ansible hangs when a worker dies that is just showing something.
            terminal.afterwards = lambda: interrupt(number)
            return
        # Ansible sends SIGTERM right after SIGINT.
        for other in before:
            signal.signal(other, lambda *_: None)
        _say(sentence(terminal.moving, {vmid for vmids in terminal.off.values() for vmid in vmids}))
        restore()
        os.kill(os.getpid(), number)

    def restore() -> None:
        for number, handler in before.items():
            signal.signal(number, handler)

    before = {number: signal.signal(number, interrupt) for number in (signal.SIGINT, signal.SIGTERM)}
    try:
        yield
    finally:
        restore()


def sentence(rows: list[Mapping[str, Any]], off: Collection[int] = ()) -> str:
    """``2 moves continue in the cluster: 102 mail, 104 billing-db. Run the same command again to resume.``"""
    if any(row["state"] == "booting" for row in rows):
        return "Temporary guests stay in the cluster. The next failover drill removes them."
    names = [label_of(row) for row in rows]
    kind = rows[0].get("kind", "disk move" if rows[0].get("disk") else "migration") if rows else ""
    what = f"1 {kind} continues" if len(names) == 1 else f"{len(names)} {kind}s continue"
    continues = (
        f"{what} in the cluster: {format_short_list(names)}." if names else "No migration or disk move is running."
    )
    if off:
        guests = [str(vmid) for vmid in sorted(off)]
        continues += (
            f" {singular_or_plural(guests, 'The guest', 'The guests')} {format_short_list(guests, 20)}"
            f" {singular_or_plural(guests, 'stays', 'stay')} shut down."
        )
    return f"{continues} Run the same command again to resume."


def _say(text: str) -> None:
    """Write to the terminal directly. After an interrupt, Ansible no longer displays messages of its workers."""
    stream = 2 if is_stdout_json() else 1
    try:
        terminal = os.open(f"/proc/{os.getppid()}/fd/{stream}", os.O_WRONLY | os.O_APPEND | os.O_NOCTTY)
        os.write(terminal, f" {text}\n".encode())
    except OSError as error:
        log_ignored(error)
        print_line(text)


def ask_for_yes(question: str) -> bool | None:
    """Return whether the answer is yes; None if nobody can answer. Without a question, only find that out."""
    # ansible-runner, and so AWX, gives the playbook a terminal at which nobody sits.
    if "AWX_ISOLATED_DATA_DIR" in os.environ:
        return None
    prompt = f"\n{question} Type yes to start:" if question else ""
    if prompt and is_stdout_json():
        print_line(prompt)
        prompt = ""
    try:
        answer = Display().prompt_until(prompt, seconds=None if question else 0)
    except AnsiblePromptNoninteractive:
        return None
    except AnsiblePromptInterrupt:
        return False
    return bytes(answer).strip().lower() == b"yes"
