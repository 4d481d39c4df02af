# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A sample can be repeated, and no row is left out for good."""

from tools import sample as sampling
from tools.sample import sample

ROWS = range(20)


def test_without_the_variable_all_rows_run(monkeypatch):
    monkeypatch.delenv("SAMPLE", raising=False)
    assert sample(ROWS, 3) == list(ROWS)


def test_a_sample_is_repeated_and_keeps_the_rows_that_found_a_fault(monkeypatch):
    seen = set()
    for commit in range(60):
        monkeypatch.setenv("SAMPLE", f"commit {commit}")
        chosen = sample(ROWS, 3, always=[7])
        assert len(chosen) == 4
        assert 7 in chosen
        assert chosen == sorted(sample(reversed(ROWS), 3, always=[7]))
        seen.update(chosen)
    assert seen == set(ROWS)


def test_without_git_the_plugins_choose(monkeypatch, tmp_path):
    monkeypatch.setattr(sampling, "CHECKOUT", tmp_path)
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/one.py").write_text("1")
    first = sampling.seed_of_checkout()
    assert sampling.seed_of_checkout() == first
    (tmp_path / "plugins/one.py").write_text("2")
    assert sampling.seed_of_checkout() != first
