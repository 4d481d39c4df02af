# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each section runs at a tiny size, and the command fails when one does."""

import json
import os
from pathlib import Path
from types import SimpleNamespace

import pytest

from tests.bench import __main__ as bench

pytestmark = pytest.mark.own_lab


@pytest.mark.long
@pytest.mark.parametrize("name", bench.SECTIONS)
def test_a_section_runs(name):
    assert bench.main(["--tiny", name]) == 0


def test_a_failed_section_does_not_stop_the_others(monkeypatch, capfd):
    monkeypatch.setattr(bench, "SECTIONS", ["missing", "requests"])
    assert bench.main(["--tiny"]) == 1
    said = capfd.readouterr().out
    assert "drain_storage_requests_per_disk" in said
    assert said.endswith("These sections failed: missing\n")


def test_a_loss_fails_and_old_figures_are_dropped(monkeypatch, tmp_path):
    runs = iter([{"lost": 0, "peer_s": 3}, {"lost": 1}])
    section = SimpleNamespace(measure=lambda tiny: next(runs), MUST_BE_ZERO=("lost",))
    monkeypatch.setattr(bench, "import_module", lambda name: section)
    monkeypatch.setattr(bench, "RESULT", tmp_path / "bench.json")
    assert [bench.main(["chaos"]), bench.main(["chaos"])] == [0, 1]
    assert json.loads(bench.RESULT.read_text()) == {"lost": 1}


def test_a_section_finds_no_note_of_an_earlier_one(monkeypatch):
    def measure(_tiny):
        note = Path(os.environ["XDG_STATE_HOME"], "note")
        found = note.exists()
        note.mkdir(parents=True, exist_ok=True)
        return {"found": found}

    monkeypatch.setattr(bench, "import_module", lambda name: SimpleNamespace(measure=measure, MUST_BE_ZERO=("found",)))
    assert [bench.main(["--tiny", "chaos"]), bench.main(["--tiny", "chaos"])] == [0, 0]
