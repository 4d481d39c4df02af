# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Who may work with a journal: a run that has ended holds up nobody, however it ended; one that lives does."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Conflict
from ansible_collections.pve.mobility.plugins.module_utils.execution.drain import journal

HOLD = f"""
import sys
from pathlib import Path
from {journal.__name__} import locked
with locked(Path(sys.argv[1])):
    print("locked", flush=True)
    sys.stdin.read()
"""


def test_a_run_that_lives_is_left_alone_and_one_that_was_killed_holds_up_nobody(tmp_path: Path) -> None:
    path = tmp_path / "drain.jsonl"
    other = subprocess.Popen(
        [sys.executable, "-c", HOLD, str(path)],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)},
    )
    with other:
        assert other.stdout and other.stdout.readline() == "locked\n"
        with pytest.raises(Conflict, match="Another run is using the journal"), journal.locked(path):
            pytest.fail("two runs at once")
        other.kill()
        other.wait()
        with journal.locked(path):
            pass
    with journal.locked(path):
        pass
