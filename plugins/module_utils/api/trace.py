# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The trace of a task: what the collection writes to Python's log while the task runs, without secrets."""

from __future__ import annotations

import logging
import re
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from itertools import count
from typing import Any

LONGEST_LINE = 1000
KEPT_READS = 1000
"""The most lines about successful reads (level DEBUG) that a trace keeps.

A long wait has thousands, which must not displace the other lines.
"""
KEPT_OTHERS = 1000

_SHOWN_PARAMETERS = frozenset(
    "bwlimit delete disable disk format id node online poolid rate restart schedule sid state storage target"
    " target-storage targetstorage type vmid volume with-conntrack-state with-local-disks".split()
)
"""The parameters of a write that are logged with their values. The values of others may be secret."""
_CREDENTIALS = re.compile(r"(?<=://)[^/\s@]+(?=@)|(?<=PVEAPIToken=)\S+|PVE:[^\s:]+@[^\s:]+:[0-9A-F]{8}::\S+")
"""The login in a URL, an API token, and a ticket."""
_MASK = "********"

_secrets: set[str] = set()
_collection_log = logging.getLogger(__name__.partition(".module_utils.")[0])
# Ansible's own log file would get every line, also of a task with no_log.
_collection_log.propagate = False


class Trace(logging.Handler):
    """Keeps the newest lines of the log.

    :param show: a function that gets each line as it is written.
    """

    def __init__(self, show: Callable[[str], None] | None = None) -> None:
        super().__init__()
        self.setFormatter(logging.Formatter("%(asctime)s.%(msecs)03d %(place)s  %(message)s", "%H:%M:%S"))
        self._show = show
        self._numbers = count(1)
        self._reads: deque[tuple[int, str]] = deque(maxlen=KEPT_READS)
        self._others: deque[tuple[int, str]] = deque(maxlen=KEPT_OTHERS)

    def emit(self, record: logging.LogRecord) -> None:
        record.place = f"{record.module}:{record.lineno}"
        # Masked before it is cut, so that no half of a secret is left.
        line = " ".join(without_secrets(self.format(record)).splitlines())[:LONGEST_LINE]
        kept = self._reads if record.levelno <= logging.DEBUG else self._others
        kept.append((next(self._numbers), line))
        if self._show is not None:
            self._show(line)

    def lines(self) -> list[str]:
        """Return the kept lines in their order, with a note wherever some are missing."""
        found = []
        expected = 1
        for number, line in sorted([*self._reads, *self._others]):
            if number != expected:
                found.append(f"({number - expected} lines left out)")
            # A secret may have become known after the line was written.
            found.append(without_secrets(line))
            expected = number + 1
        return found


@contextmanager
def tracing(show: Callable[[str], None] | None = None) -> Iterator[Trace]:
    """Record the log of the collection during a ``with`` block."""
    trace = Trace(show)
    _collection_log.addHandler(trace)
    _collection_log.setLevel(logging.DEBUG)
    try:
        yield trace
    finally:
        _collection_log.setLevel(logging.WARNING)
        _collection_log.removeHandler(trace)


def is_tracing() -> bool:
    """Return whether the log is being recorded."""
    return any(isinstance(handler, Trace) for handler in _collection_log.handlers)


def register_secrets(*values: str | None) -> None:
    """Mask these values in every line of the trace from now on."""
    _secrets.update(value.strip() for value in values if value and value.strip())


def without_secrets(text: str) -> str:
    """Return the text with a mask for each known secret, and for what looks like one."""
    for secret in sorted(_secrets, key=len, reverse=True):
        text = text.replace(secret, _MASK)
    return _CREDENTIALS.sub(_MASK, text)


def describe_parameters(method: str, parameters: Mapping[str, Any]) -> str:
    """Return the parameters of a request for the log, such as `` target=pve2 comment=…``."""
    shown = parameters.keys() if method == "GET" else _SHOWN_PARAMETERS
    words = [f" {name}={value}" if name in shown else f" {name}=…" for name, value in parameters.items()]
    return "".join(words)
