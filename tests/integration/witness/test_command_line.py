# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options that choose what the witness prints for drawn runs."""

import sys

import pytest

from tests.integration.witness import __main__ as witness
from tests.integration.witness import runs
from tests.integration.witness.outcome import RIGHT, WRONG, Outcome

pytestmark = pytest.mark.main_path


def test_list_names_the_drawn_runs_and_plays_none(monkeypatch, capsys):
    monkeypatch.setattr(runs, "play", lambda name, *_how: pytest.fail(f"{name} was played"))
    monkeypatch.setattr(sys, "argv", ["witness", "--drawn=1", "--calls=1", "--seed=1", "--list"])
    assert witness.main() == 0
    assert capsys.readouterr().out.split() == ["1/migrate", "1/drain", "1/call"]


def test_quiet_only_names_the_wrong_runs(monkeypatch, capsys):
    verdicts = {"0/call": RIGHT, "1/call": WRONG}
    monkeypatch.setattr(runs, "play", lambda name, *_how: Outcome(name, verdicts[name], True, []))
    monkeypatch.setattr(sys, "argv", ["witness", "--calls=2", "--quiet"])
    assert witness.run_and_compare(witness.parse_options(), None) == 1
    printed = capsys.readouterr().out
    assert "WRONG 1/call" in printed
    assert "0/call" not in printed
