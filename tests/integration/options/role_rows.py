# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a row of a role's table is, and what both tables look at."""

from collections.abc import Callable
from dataclasses import dataclass

from tests.integration.options.role_plays import Play


@dataclass(frozen=True)
class Row:
    """The effect of one value in a play.

    :ivar name: the variable without the name of its role, followed by keys, such as ``standard.tank.sparse``.
    :ivar look: takes a ``Played``, and returns ``expected``. With another value, it must return something else.
    """

    name: str
    play: Play
    look: Callable
    expected: object

    @property
    def value(self):
        """What the play gives the variable or the key."""
        value = self.play.variables
        for key in self.name.split("."):
            value = value[key]
        return value


def finds(finding):
    return lambda run: finding in run.findings


def count_of(finding):
    return lambda run: len(run.findings.get(finding, ()))


def is_refused(run):
    return bool(run.refused_by)


def migration_task(ago, *log):
    """Return a finished migration of guest 100, for the cluster file."""
    texts = ("starting migration of VM 100 to node 'pve2' (10.0.0.12)", *log)
    lines = [f"2026-11-22 06:00:{5 * number:02} {text}" for number, text in enumerate(texts)]
    task = {"node": "pve1", "type": "qmigrate", "id": 100, "ago": ago, "duration": "20s", "status": "OK"}
    return task | {"log": [*lines, "TASK OK"]}
