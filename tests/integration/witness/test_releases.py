# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The witness finds what earlier releases did wrong."""

import subprocess
import sys
from fnmatch import fnmatchcase

import pytest

from tests.integration.witness.found import CASES, DRAWN
from tools.area import CHECKOUT

pytestmark = pytest.mark.long

RELEASE_1_6 = "749789f4"
RELEASE_1_7 = "94640fb6"


def check_out(commit, folder):
    command = ["git", "archive", commit, "plugins", "roles", "tests/helpers"]
    archive = subprocess.run(command, cwd=CHECKOUT, capture_output=True, check=False)
    if archive.returncode:
        pytest.skip("this checkout lacks the history")
    subprocess.run(["tar", "-x"], input=archive.stdout, cwd=folder, check=True)


def witness(folder, *arguments):
    command = [sys.executable, "-m", "tests.integration.witness", f"--checkout={folder}", *arguments]
    return subprocess.run(command, cwd=CHECKOUT, capture_output=True, text=True, check=False).stdout


def test_the_table_shows_the_faults_of_release_1_6(tmp_path):
    check_out(RELEASE_1_6, tmp_path)
    output = witness(tmp_path, *CASES)
    wrong = [line.split(" ", 2)[1:] for line in output.splitlines() if line.startswith("WRONG ")]
    for pattern, kind in CASES.items():
        assert any(fnmatchcase(name, f"{pattern}:") and f"{kind}: " in why for name, why in wrong), output


def test_drawn_clusters_show_the_faults_of_release_1_7(tmp_path):
    check_out(RELEASE_1_7, tmp_path)
    for (seed, work), kind in DRAWN.items():
        if kind:
            output = witness(tmp_path, "--drawn=1", f"--seed={seed}", f"--command={work}")
            assert output.startswith("WRONG") and f"{kind}: " in output, output
