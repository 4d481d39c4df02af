# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the witness on an earlier release. What a commit has done in a run is kept, so that it is played only once."""

import hashlib
import os
import subprocess
import sys
from functools import cache
from pathlib import Path

from tests.helpers.uneven import VARIABLE
from tests.integration.witness.outcome import Outcome
from tools.area import CHECKOUT

COMMITS = {
    "1.6.0": "749789f4",
    "1.7.0": "94640fb6",
    "1.8.0": "530ca277",
    "1.9.0": "451dd139",
    "1.10.0": "232e6dbf",
    "1.11.0": "1c78b20b",
    "1.12.0": "6a8ef909",
    "2.0.0": "1f95064b",
    "2.1.0": "dc07c396",
    "2.2.0": "042d2cfb",
}
LAST = list(COMMITS)[-1]
KEPT = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "pve.mobility/witness")
_HELPERS = (
    *("as_user", "by_token", "client", "inprocess", "lab_host", "offsite_site"),
    *("session", "two_clusters", "uneven", "wire", "worker"),
)
_STAGE = (
    "lab/pve_lab/**/*.py",
    "lab/pve_lab/clusters/*.yml",
    "tests/integration/witness/*.py",
    "tests/integration/chaos/remote.py",
    "tests/integration/imports/esxi.py",
    *(f"tests/integration/layout/{name}.py" for name in ("draw_crowds", "events", "marks", "past", "wishes")),
    "tests/integration/predictions/draw*.py",
    "tests/integration/predictions/twists*.py",
    *(f"tests/helpers/{name}.py" for name in _HELPERS),
)
"""All that decides a run besides the collection, unless it is in ``_OFF_STAGE``."""
_OFF_STAGE = (
    "test_*",
    *(f"witness/{name}.py" for name in ("__main__", "changes", "comparison", "found", "releases")),
)


@cache
def commit_of(release):
    """Return the commit that a release or any other name stands for; an empty text if the history lacks it."""
    command = ["git", "rev-parse", "--verify", "--quiet", f"{COMMITS.get(release, release)}^{{commit}}"]
    return subprocess.run(command, cwd=CHECKOUT, capture_output=True, text=True, check=False).stdout.strip()


def has_history():
    return bool(commit_of("1.6.0"))


def check_out(release, folder):
    """Unpack the collection of a release, or of any commit."""
    parts = ("galaxy.yml", "meta", "playbooks", "plugins", "roles", "tests/helpers")
    archive = subprocess.run(
        ["git", "archive", commit_of(release), *parts], cwd=CHECKOUT, capture_output=True, check=True
    )
    folder.mkdir()
    subprocess.run(["tar", "-x"], input=archive.stdout, cwd=folder, check=True)


def witness(release, *arguments):
    """Return what the witness prints for a release."""
    return _start(release, arguments, subprocess.PIPE).stdout


def _start(release, arguments, output):
    command = [sys.executable, "-m", "tests.integration.witness", f"--checkout={release}", *arguments]
    return subprocess.run(command, cwd=CHECKOUT, stdout=output, text=True, check=False)


@cache
def _checksum_of_stage():
    files = sorted(file for pattern in _STAGE for file in CHECKOUT.glob(pattern))
    sources = (file.read_bytes() for file in files if not any(map(file.match, _OFF_STAGE)))
    plain = str(os.environ.get(VARIABLE, "all").split()).encode()
    return hashlib.sha256(plain + b"".join(sources)).hexdigest()[:12]


def _file_of(folder, name):
    return folder / f"{name.replace('/', '-')}.json"


def save_outcome(folder, outcome):
    folder.mkdir(parents=True, exist_ok=True)
    draft = folder / f"draft-{os.getpid()}"
    draft.write_text(outcome.as_json(), encoding="utf-8")
    draft.replace(_file_of(folder, outcome.name))


class Kept:
    """The outcomes of one commit, on the lab and the witness as they are now."""

    def __init__(self, release, login=None):
        self.release, self.login = release, login
        self.folder = KEPT / _checksum_of_stage() / commit_of(release)[:12] / (login or "drawn")

    def get(self, name):
        """Return the outcome of a run, or None if it has not been played."""
        file = _file_of(self.folder, name)
        return Outcome.from_json(file.read_text(encoding="utf-8")) if file.exists() else None

    def put(self, outcome):
        save_outcome(self.folder, outcome)

    def complete(self, names):
        """Let another process play the runs that are not kept yet."""
        if missing := [name for name in names if not _file_of(self.folder, name).exists()]:
            print(f"{self.release} has to play {len(missing)} runs", flush=True)
            login = [f"--login={self.login}"] if self.login else []
            _start(self.release, ["--runs", "--quiet", *login, *missing], None)
