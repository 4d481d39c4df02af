# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the witness on an earlier release, and compares its runs with ours."""

import json
import subprocess
import sys
from dataclasses import dataclass

from tools.area import CHECKOUT

COMMITS = {"1.6.0": "749789f4", "1.7.0": "94640fb6", "1.8.0": "530ca277"}
RIGHT, REFUSED, WRONG = "right", "refused", "WRONG"


@dataclass(frozen=True)
class Outcome:
    """How one run has ended. It is printed as one line.

    :ivar is_finished: whether all its commands have exited with 0, even if they did harm.
    :ivar shutdowns: the VMID of each shutdown.
    """

    name: str
    verdict: str
    is_finished: bool
    shutdowns: list
    why: str = ""

    def __str__(self):
        end = "finished" if self.is_finished else "failed"
        return f"{self.verdict} {self.name}: {end}, shutdowns {sorted(self.shutdowns)} {' '.join(self.why.split())}"

    @classmethod
    def parse(cls, line):
        verdict, name, end, _word, rest = line.split(" ", 4)
        shutdowns, _bracket, why = rest.partition("]")
        return cls(name.rstrip(":"), verdict, end == "finished,", json.loads(f"{shutdowns}]"), why.strip())


def has_history():
    command = ["git", "cat-file", "-e", COMMITS["1.6.0"]]
    return subprocess.run(command, cwd=CHECKOUT, capture_output=True, check=False).returncode == 0


def check_out(release, folder):
    """Unpack the collection of a release, or of any commit."""
    parts = ("galaxy.yml", "meta", "playbooks", "plugins", "roles", "tests/helpers")
    command = ["git", "archive", COMMITS.get(release, release), *parts]
    archive = subprocess.run(command, cwd=CHECKOUT, capture_output=True, check=False)
    if archive.returncode:
        sys.exit(f"{release} is neither a folder, nor a release or commit in the history of this checkout.")
    folder.mkdir()
    subprocess.run(["tar", "-x"], input=archive.stdout, cwd=folder, check=True)


def witness(release, *arguments):
    """Return what the witness prints for a release."""
    command = [sys.executable, "-m", "tests.integration.witness", f"--checkout={release}", *arguments]
    return subprocess.run(command, cwd=CHECKOUT, stdout=subprocess.PIPE, text=True, check=False).stdout


def outcomes_in(output):
    lines = (line for line in output.splitlines() if line.startswith((RIGHT, REFUSED, WRONG)))
    return {outcome.name: outcome for outcome in map(Outcome.parse, lines)}


def setbacks(ours, theirs):
    """Yield a line for each run that the release has finished and we have not, or in which we stop more guests."""
    for outcome in ours:
        earlier = theirs.get(outcome.name)
        if earlier is None:
            yield f"{outcome.name}: the release has not played it"
        elif earlier.is_finished and not outcome.is_finished:
            yield f"{outcome.name}: {outcome.why} The release has finished it: {earlier.why or earlier.verdict}"
        elif earlier.is_finished and len(set(outcome.shutdowns)) > len(set(earlier.shutdowns)):
            yield f"{outcome.name}: stops {sorted(set(outcome.shutdowns))}, not {sorted(set(earlier.shutdowns))}"
