# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``beside.py COMMAND...``: run a command with a :mod:`ready_python` beside it, for the modules that it starts."""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def ready_python() -> Iterator[str]:
    """Return the value of ``READY_PYTHON`` for what is to use it."""
    with tempfile.TemporaryDirectory() as folder:
        place = f"{folder}/python"
        python = subprocess.Popen([sys.executable, Path(__file__).with_name("ready_python.py"), place])
        try:
            yield f"{sys.prefix}={place}"
        finally:
            python.terminate()
            python.wait()


if __name__ == "__main__":
    with ready_python() as ready:
        # Only modules that come from standard input are handed over.
        environment = os.environ | {"READY_PYTHON": ready, "ANSIBLE_PIPELINING": "1"}
        sys.exit(subprocess.call(sys.argv[1:], env=environment))
