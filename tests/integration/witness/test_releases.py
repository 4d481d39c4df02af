# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The checkout only differs from the last release as intended, and the witness finds what releases did wrong."""

import subprocess
import sys
from fnmatch import fnmatchcase

import pytest

from tests.integration.witness.found import CASES, CHANGED, DRAWN
from tests.integration.witness.releases import LAST, has_history, witness
from tests.integration.witness.runs import CALLS, CLUSTERS, is_compared, names_of
from tools.area import CHECKOUT
from tools.sample import sample, seed

pytestmark = pytest.mark.long

SAMPLED = {"call": 60, "migrate": 6, "drain": 5, "maintenance": 3, "upgrade": 2, "recovery": 3}


@pytest.fixture(autouse=True)
def _history():
    if not has_history():
        pytest.skip("this checkout lacks the history")


def test_the_table_shows_the_faults_of_release_1_6():
    output = witness("1.6.0", *CASES)
    wrong = [line.split(" ", 2)[1:] for line in output.splitlines() if line.startswith("WRONG ")]
    for pattern, kind in CASES.items():
        assert any(fnmatchcase(name, f"{pattern}:") and f"{kind}: " in why for name, why in wrong), output


@pytest.mark.plain_cluster
def test_drawn_clusters_show_the_faults_of_release_1_7():
    for (number, work), kind in DRAWN.items():
        if kind:
            output = witness("1.7.0", "--drawn=1", "--login=root", f"--seed={number}", f"--command={work}")
            assert output.startswith("WRONG") and f"{kind}: " in output, output


def test_the_logins_show_the_faults_of_release_1_8():
    with_inventory, with_ssh, _count = witness("1.8.0", "--logins", "9.1/token+*/drain").splitlines()
    assert with_inventory.startswith("WRONG") and "stays in maintenance mode" in with_inventory
    assert with_ssh.startswith("WRONG")


@pytest.mark.parametrize(("commit", "release"), CHANGED)
def test_the_comparison_shows_what_a_commit_has_changed(commit, release):
    changes = CHANGED[commit, release]
    lines = witness(commit, f"--beside={release}", "--runs", *(name for name, _text in changes)).splitlines()
    for name, text in changes:
        assert any(fnmatchcase(line, f"DIFFERS {name} beside {release}: {text}") for line in lines), (name, lines)


@pytest.mark.always
@pytest.mark.parametrize(("work", "count"), SAMPLED.items())
def test_each_difference_from_the_last_release_is_intended(work, count):
    """A sample only has runs of the full comparison. Without a sample, the first tenth of these is played.

    So is each run that has shown a change.
    """
    names = [name for name in names_of(CLUSTERS, CALLS) if name.endswith(f"/{work}") and is_compared(name)]
    chosen = sample(names, count) if seed() else names[: len(names) // 10]
    found = [name for changes in CHANGED.values() for name, _text in changes if name.endswith(f"/{work}")]
    chosen = dict.fromkeys([*chosen, *found])
    command = [sys.executable, "-m", "tests.integration.witness", f"--beside={LAST}", "--runs", *chosen]
    done = subprocess.run(command, cwd=CHECKOUT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
