# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The journal of a drain: a line of JSON before and after each action, written to disk before it counts.

It holds the plan and the timings, so that the same controller resumes the same plan. What has to be undone is in
the record of work.
"""

from __future__ import annotations

import contextlib
import json
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ...api.errors import Invalid
from ...compat.drain_journal import current_events
from ...inputs.files import writing
from ...work.owner import NotOwner

VERSION = 3
"""Version 3 has the shutdowns of HA-managed guests in the handles of their moves."""
ADVICE = "Set journal to another file, or give that drain up with state=abandoned."


@dataclass(slots=True)
class Journal:
    """A file of events, one line of JSON each.

    :ivar events: the events in the file, oldest first.
    :ivar whole: the number of bytes in the file that belong to complete lines.
    """

    path: Path
    events: list[dict[str, Any]]
    whole: int = 0

    @classmethod
    def open(cls, path: Path) -> Journal:
        """Read a journal from its file; it is empty if the file does not exist.

        :raises Invalid: the file cannot be read, or is not a journal.
        """
        return cls(path, *_read_events(path))

    @property
    def unfinished(self) -> bool:
        """Return whether the journal has a beginning and no end. Events for guests started afterwards do not count."""
        events = [row.get("event") for row in self.events if row.get("event") != "started"]
        return bool(events) and events[-1] != "end"

    def renew(self) -> None:
        """Start an empty journal, and keep the old file beside it as ``….old``."""
        if self.path.exists():
            with writing(self.path, "journal"):
                self.path.replace(self.path.with_name(f"{self.path.name}.old"))
        self.events, self.whole = [], 0

    def note(self, event: str, **values: Any) -> None:
        """Append an event; it is on the disk when this returns."""
        row = {"event": event, **values}
        with writing(self.path, "journal"):
            self.path.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
            with open(self.path, "a+b", opener=private_opener) as file:
                file.seek(max(0, self.whole - 1))
                if file.read().rfind(b"\n") != (0 if self.whole else -1):
                    raise NotOwner(f"Another run has taken over the journal {self.path}. This run starts nothing more.")
                # Drop the incomplete line that a crash may have left.
                file.truncate(self.whole)
                line = json.dumps(row, ensure_ascii=False, separators=(",", ":")) + "\n"
                self.whole += file.write(line.encode())
                file.flush()
                os.fsync(file.fileno())
        self.events.append(row)


class UnsavedJournal(Journal):
    """A journal in memory only, for work that is resumed by looking at the cluster alone."""

    def __init__(self) -> None:
        super().__init__(Path(), [])

    def note(self, event: str, **values: Any) -> None:
        self.events.append({"event": event, **values})


def private_opener(path: str, flags: int) -> int:
    """Open a file that nobody but its owner may read, for ``opener`` of :func:`open`."""
    return os.open(path, flags, 0o600)


def _read_events(path: Path) -> tuple[list[dict[str, Any]], int]:
    """Return the events and their size in bytes. Text after the last end of line is ignored."""
    try:
        content = path.read_bytes()
    except FileNotFoundError:
        return [], 0
    except OSError as problem:
        raise Invalid(f"The journal {path} cannot be read ({problem.strerror}). Choose another file.") from None
    whole = content.rfind(b"\n") + 1
    events = []
    for number, line in enumerate(content[:whole].splitlines(), start=1):
        try:
            events.append(json.loads(line))
        except (ValueError, RecursionError):
            raise Invalid(f"Line {number} of the journal {path} is not valid JSON. {ADVICE}") from None
    with contextlib.suppress(KeyError, TypeError):
        if not events or (events[0]["event"] == "begin" and events[0]["version"] in range(1, VERSION + 1)):
            return current_events(events), whole
    raise Invalid(f"{path} is not a journal of this version of pve.mobility. {ADVICE}")
