# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The events of a transcript, and the file that keeps them."""

import gzip
import json
import os
from typing import NamedTuple

TASK, REQUEST, SSH, PRINTED, RESULT, END = "task", "request", "SSH command", "printed line", "result", "end state"


class Event(NamedTuple):
    """:ivar time: the seconds since the lab's start. :ivar command: that of the task, such as ``migrate``."""

    time: float
    command: str
    kind: str
    text: str


def file_of(folder, name):
    return folder / f"{name.replace('/', '-')}.events.gz"


def save_events(folder, name, events):
    folder.mkdir(parents=True, exist_ok=True)
    draft = folder / f"draft-{os.getpid()}"
    draft.write_bytes(gzip.compress(json.dumps(events).encode(), compresslevel=1, mtime=0))
    draft.replace(file_of(folder, name))


def load_events(folder, name):
    return [Event(*values) for values in json.loads(gzip.decompress(file_of(folder, name).read_bytes()))]
