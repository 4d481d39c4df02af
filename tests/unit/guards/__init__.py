# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each objection of a guard on its own, with the least that it needs around it."""

import re

from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output

OK, FAILS = Output(0, ""), Output(1, "no")


def finish(steps):
    """Run a generator of steps without waiting, and return its result."""
    try:
        while True:
            next(steps)
    except StopIteration as end:
        return end.value


def ask(function, *arguments):
    yield 0.0
    return function(*arguments)


def refuses(kind, guard, *arguments, saying=""):
    """Return whether the guard raises such an error. Its message must match ``saying``."""
    try:
        guard(*arguments)
    except kind as error:
        message = error.message
    else:
        return False
    assert re.search(saying, message), message
    return True
