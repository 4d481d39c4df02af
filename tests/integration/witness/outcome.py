# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a user sees of one run. It is plain data, so that the runs of a release can be kept."""

import json
from dataclasses import asdict, dataclass, field

RIGHT, REFUSED, WRONG = "right", "refused", "WRONG"
_OF_ANSIBLE = ("invocation", "warnings", "deprecations")


@dataclass(frozen=True)
class Task:
    """One task, or one item of a loop.

    :ivar error: its message if it has failed. :ivar said: its warnings, its findings and all that it has printed.
    :ivar logins: the nodes to which it has tried to log in. :ivar keys: those of its result, such as ``failure.plan``.
    :ivar sure_keys: those of them that each row of their list has. :ivar kinds: those of its failures.
    :ivar off: the guests that are off when it ends. :ivar warnings: each that it has printed.
    """

    command: str
    options: dict = field(default_factory=dict)
    error: str = ""
    said: str = ""
    seconds: float = 0.0
    logins: list = field(default_factory=list)
    keys: list = field(default_factory=list)
    sure_keys: list = field(default_factory=list)
    kinds: list = field(default_factory=list)
    off: list = field(default_factory=list)
    warnings: list = field(default_factory=list)


@dataclass(frozen=True)
class Outcome:
    """:ivar is_finished: whether the last try of each command has exited with 0, even if it did harm.

    :ivar shutdowns, migrations: the VMID of each. :ivar traits: words for what is special about cluster and login.
    :ivar places, settings: as they are when the play has ended and the cluster is at rest.
    """

    name: str
    verdict: str
    is_finished: bool
    shutdowns: list
    why: str = ""
    migrations: list = field(default_factory=list)
    traits: list = field(default_factory=list)
    tasks: list = field(default_factory=list)
    places: dict = field(default_factory=dict)
    settings: dict = field(default_factory=dict)

    def __str__(self):
        end = "finished" if self.is_finished else "failed"
        return f"{self.verdict} {self.name}: {end}, shutdowns {sorted(self.shutdowns)} {' '.join(self.why.split())}"

    def as_json(self):
        return json.dumps(asdict(self))

    @classmethod
    def from_json(cls, text):
        values = json.loads(text)
        return cls(**values | {"tasks": [Task(**task) for task in values["tasks"]]})


def keys_of(value, of_rows=set.union, path="", depth=3):
    """Return the keys of a result. ``guests[]`` stands for the rows of a list that has any.

    :param of_rows: combines the keys of the rows of a list.
    """
    if isinstance(value, list):
        rows = [{f"{path}[]", *keys_of(row, of_rows, f"{path}[]", depth)} for row in value if isinstance(row, dict)]
        return of_rows(*rows) if rows else set()
    if not isinstance(value, dict) or not depth:
        return set()
    found = set()
    for name, inner in value.items():
        # A key with a digit or a blank is data, such as a VMID, a node or a disk.
        if str(name).replace("_", "").isalpha() and name not in _OF_ANSIBLE:
            key = f"{path}.{name}" if path else name
            found |= {key, *keys_of(inner, of_rows, key, depth - 1)}
    return found
