# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A sample can be repeated, and no row is left out for good."""

import re
from types import SimpleNamespace

import pytest

from tests.helpers.sampling import FOLDER_OF, OUTSIDE_THE_CORE, left_out, quick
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


@pytest.mark.parametrize("name", ["plugins/one.py", "roles/one/tasks/main.yml", "playbooks/one.yml"])
def test_without_git_the_product_chooses(monkeypatch, tmp_path, name):
    monkeypatch.setattr(sampling, "CHECKOUT", tmp_path)
    (tmp_path / name).parent.mkdir(parents=True)
    (tmp_path / name).write_text("1")
    first = sampling.seed_of_checkout()
    assert sampling.seed_of_checkout() == first
    (tmp_path / name).write_text("2")
    assert sampling.seed_of_checkout() != first


class Item:
    """What the sample reads of a test."""

    def __init__(self, nodeid, *markers):
        self.nodeid, self.name = nodeid, nodeid.partition("::")[2]
        self.get_closest_marker = markers.__contains__
        self.function = lambda: None
        self._fixtureinfo = SimpleNamespace(name2fixturedefs={})


def test_each_sample_has_the_marked_tests_and_one_of_each_real_program(monkeypatch):
    sweep = [Item(f"tests/integration/drain/test_a.py::test_seeds[{seed}]") for seed in range(8)]
    long = Item("tests/system/zfs/test_b.py::test_slow", "long")
    certain = [
        Item("tests/integration/drain/test_a.py::test_seeds[77]", "always", "long"),
        Item("tests/integration/drain/test_a.py::test_seeds[78]", "main_path"),
        Item("tests/system/programs/test_c.py::test_the_only_one"),
        *(Item(f"tests/unit/test_d.py::test_seeds[{seed}]") for seed in range(30)),
    ]
    for commit in range(10):
        monkeypatch.setenv("SAMPLE", str(commit))
        dropped = left_out([*sweep, long, *certain])
        assert dropped - set(sweep) == {long}
        assert len(dropped.intersection(sweep)) == 6


def test_tests_that_share_a_lab_are_left_out_together(monkeypatch):
    lab = {"lab": [SimpleNamespace(scope="module", func=lambda: None)]}
    files = [[Item(f"tests/integration/drain/test_{file}.py::test_{name}") for name in "abc"] for file in range(8)]
    items = [item for tests in files for item in tests]
    for item in items:
        item._fixtureinfo.name2fixturedefs = lab
    monkeypatch.setenv("SAMPLE", "commit")
    dropped = left_out(items)
    assert sorted(len(dropped.intersection(tests)) for tests in files) == [0, 0, 3, 3, 3, 3, 3, 3]


def test_a_feature_outside_the_core_has_a_smaller_sample(monkeypatch):
    monkeypatch.setenv("SAMPLE", "commit")
    core = [Item(f"tests/integration/drain/test_a.py::test_{number}") for number in range(16)]
    outside = [Item(f"tests/integration/drift/test_a.py::test_{number}") for number in range(16)]
    dropped = left_out([*core, *outside])
    assert (len(dropped), dropped.intersection(core)) == (14, set())
    assert [path for path in OUTSIDE_THE_CORE if not (sampling.CHECKOUT / path).exists()] == []


def test_make_test_runs_the_tests_of_the_upgrade_that_start_no_server():
    chosen = [Item("tests/unit/test_a.py::test_one"), Item("tests/integration/upgrade/test_b.py::test_one")]
    with_server = Item("tests/integration/upgrade/test_b.py::test_playbook")
    with_server.function = lambda lab: lab.play()
    others = [
        with_server,
        Item("tests/unit/compat/test_c.py::test_one"),
        Item("tests/integration/upgrade/test_b.py::test_slow", "long"),
        Item("tests/integration/offsite/test_d.py::test_one"),
    ]
    assert quick([*chosen, *others]) == chosen


def test_make_test_runs_the_folder_of_each_module_and_role_that_the_manual_calls_core():
    contents = (sampling.CHECKOUT / "docs/contents.md").read_text(encoding="utf-8")
    (row,) = re.findall(r"^\| Core modules and roles \|.*", contents, re.MULTILINE)
    assert set(re.findall(r"\[(\w+)", row)) == FOLDER_OF.keys()
    for folder in FOLDER_OF.values():
        item = Item(f"tests/integration/{folder}/test_a.py::test_one")
        assert (sampling.CHECKOUT / "tests/integration" / folder).is_dir()
        assert quick([item]) == [item]
