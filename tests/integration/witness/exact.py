# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The exact comparison: the checkout and a commit play the same runs, and any difference fails."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.integration.witness.changes import changes, summary
from tests.integration.witness.events import file_of, load_events
from tests.integration.witness.releases import Kept
from tools.area import CHECKOUT

CLUSTERS, CALLS, FEATURES = 40, 150, 10
"""The size of the comparison, unless the command names another."""
_ENVIRONMENT = {"PYTHONHASHSEED": "0", "COLUMNS": "100", "TZ": "UTC"}
"""The order of a set, the width of the terminal and the time zone show in the output."""


def compare_exactly(names, options):
    """Print the kinds of difference from each commit of ``--beside``, and return the exit status."""
    status = 0
    with tempfile.TemporaryDirectory() as folder:
        ours = _transcripts(names, options.checkout, options.login, Path(folder, "ours"))
        for commit in options.beside:
            theirs = _transcripts(names, commit, options.login, Path(tempfile.mkdtemp(dir=folder)))
            found = {name: changes(load_events(ours, name), load_events(theirs, name)) for name in names}
            found = {name: listed for name, listed in found.items() if listed}
            for line in _each_change(found) if options.show else summary(found):
                print(line)
            print(f"{len(found)} of {len(names)} runs differ from {commit}")
            status |= bool(found)
    return int(status)


def _each_change(found):
    for name, listed in found.items():
        yield from (f"{name}, {change.example}" for change in listed)


def _transcripts(names, checkout, login, folder):
    """Return the folder with the transcripts of a checkout. Those of a commit are kept."""
    if checkout and not Path(checkout).is_dir():
        folder = Kept(checkout, login).folder
    missing = [name for name in names if not file_of(folder, name).exists()]
    if missing:
        print(f"{checkout or 'The checkout'} plays {len(missing)} runs", flush=True)
        command = [sys.executable, "-m", "tests.integration.witness", f"--record={folder}", "--runs", *missing]
        command += [f"--{name}={value}" for name, value in (("checkout", checkout), ("login", login)) if value]
        if subprocess.run(command, cwd=CHECKOUT, env=os.environ | _ENVIRONMENT, check=False).returncode:
            sys.exit(f"{checkout or 'The checkout'} could not play all runs: see the error above.")
    return folder
