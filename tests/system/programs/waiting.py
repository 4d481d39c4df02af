# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Real programs need ports, and real time."""

from __future__ import annotations

import secrets
import socket
import time
from contextlib import suppress
from itertools import count

TIED = ("setpriv", "--pdeathsig", "KILL")
"""Starts a program that ends with the test, even if that is killed."""
_PORTS = count(10000 + secrets.randbelow(20000))


def free_port():
    """Return a port below those that Linux gives to connections, which could take it while its daemon is stopped."""
    while True:
        with socket.socket() as probe, suppress(OSError):
            probe.bind(("127.0.0.1", next(_PORTS)))
            return probe.getsockname()[1]


def until(condition, what):
    """Wait for something. The limit only ends a test that hangs. :param what: text, or a function that returns it."""
    end = time.monotonic() + 600
    while not condition():
        assert time.monotonic() < end, f"waited in vain: {what() if callable(what) else what}"
        time.sleep(0.5)
