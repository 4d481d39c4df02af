# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The comparison lists each kind of difference, and an intended one covers no more than it says."""

import re
from dataclasses import replace
from unittest import mock

import pytest

from tests.integration.witness import comparison, releases
from tests.integration.witness.comparison import KINDS, MEASURED, compare, differences, intended
from tests.integration.witness.outcome import RIGHT, Outcome, Task, keys_of
from tools.area import CHECKOUT

KEYS = ["moves", "moves[]", "moves[].lost"]
RATE = "Warning: 100-0 has no rate limit (replica-no-rate); set one."
TASK = Task("migrate", {"mode": "auto"}, seconds=100, logins=["pve1"], keys=KEYS, sure_keys=KEYS, warnings=[RATE])
END = {"places": {"100": "pve2", "101": "anywhere"}, "settings": {"HA failback of 100": "1"}}
RUN = Outcome("1/call", RIGHT, True, [100], migrations=[100], traits=["ha"], tasks=[TASK], **END)
FAILED = replace(RUN, is_finished=False, tasks=[replace(TASK, error="no (ha-rule)")])
ENTRY = {"from": "1.8.0", "kinds": ["fails"], "commands": ["migrate"], "shows": "ha-rule"}


def with_task(**values):
    return replace(RUN, tasks=[replace(TASK, **values)])


def with_end(kind, values):
    return replace(RUN, **{kind: END[kind] | values})


WORSE = [
    ("fails", FAILED),
    ("fails", replace(RUN, is_finished=False)),
    ("off", with_task(off=[101])),
    ("slower", with_task(seconds=186)),
    ("logins", with_task(logins=["pve1", "pve2"])),
    ("key", with_task(keys=["moves", "moves[]"])),
    ("key", with_task(keys=[])),
    ("warnings", with_task(warnings=[RATE, "Warning: 100 is slow (no-backup); wait."])),
    ("warnings", with_task(warnings=[RATE, RATE])),
    ("warnings", with_task(warnings=["Warning: The failback of 100 is off."])),
    ("migrations", replace(RUN, migrations=[100, 100])),
    ("shutdowns", replace(RUN, shutdowns=[101])),
    ("places", with_end("places", {"100": "pve3"})),
    ("places", with_end("places", {"101": "pve1, off"})),
    ("settings", with_end("settings", {"HA failback of 100": "0"})),
    ("settings", with_end("settings", {"crs of balancer": "ha=static"})),
]


@pytest.mark.parametrize(("kind", "ours"), WORSE)
def test_a_difference_is_listed(kind, ours):
    assert [found.kind for found in differences(ours, RUN)] == [kind]


@pytest.mark.parametrize(
    ("ours", "theirs"),
    [
        (RUN, RUN),
        (with_task(seconds=185), RUN),
        (with_task(warnings=[]), RUN),
        (with_task(warnings=["Warning replica-no-rate for 100: It has no limit."]), RUN),
        (with_task(keys=["moves"]), RUN),
        (with_end("places", {"101": "pve1"}), RUN),
        (replace(RUN, migrations=[100, 101]), RUN),
        (replace(RUN, shutdowns=[], migrations=[]), RUN),
        (RUN, replace(FAILED, shutdowns=[], migrations=[])),
    ],
)
def test_a_run_that_is_as_good_is_not_listed(ours, theirs):
    assert list(differences(ours, theirs)) == []


@pytest.mark.parametrize(("kind", "listed"), [("blocked", ["key"]), ("task_failed", [])])
def test_only_failures_of_the_same_kind_must_have_the_same_details(kind, listed):
    ours = with_task(error="no", kinds=["blocked"], keys=["failure"])
    theirs = with_task(error="no", kinds=[kind], sure_keys=["failure", "failure.plan"])
    assert [found.kind for found in differences(ours, theirs)] == listed


def test_a_run_that_the_release_has_not_played_is_listed():
    assert compare(RUN, None, "1.9.0")[0] == ["1/call: 1.9.0 has not played it"]


def test_keys_that_are_data_are_left_out():
    result = {"failure": {"plan": {}}, "names": {"100": "web"}, "moves": [{"lost": []}], "invocation": {}}
    assert keys_of(result) == {"failure", "failure.plan", "names", "moves", "moves[]", "moves[].lost"}
    assert keys_of({"moves": [{"lost": []}, {}]}, set.intersection) == {"moves", "moves[]"}


@pytest.mark.parametrize(
    ("change", "release", "is_covered"),
    [
        ({}, "1.8.0", True),
        ({}, "1.7.0", True),
        ({}, "1.9.0", False),
        ({"kinds": ["slower"]}, "1.8.0", False),
        ({"commands": ["drain"]}, "1.8.0", False),
        ({"shows": "space"}, "1.8.0", False),
        ({"along_with": "space"}, "1.8.0", False),
        ({"options": {"mode": "offline"}}, "1.8.0", False),
        ({"traits": ["ha", "balancer"]}, "1.8.0", False),
        ({"release_was": "off"}, "1.8.0", False),
    ],
)
def test_an_entry_only_covers_what_meets_each_of_its_conditions(change, release, is_covered):
    with mock.patch.multiple(comparison, intended=lambda: {"it": ENTRY | change}, commit_of=str):
        lines, used = compare(FAILED, RUN, release)
    assert (bool(lines), used) == (not is_covered, {"it"} if is_covered else set())


@pytest.mark.parametrize(("seconds", "is_covered"), [(220, True), (221, False)])
def test_an_entry_covers_nothing_beyond_its_bound(seconds, is_covered):
    entry = {"from": "1.9.0", "kinds": ["slower"], "commands": ["migrate"], "at_most": 120}
    with mock.patch.multiple(comparison, intended=lambda: {"it": entry}, commit_of=str):
        lines, _used = compare(with_task(seconds=seconds), RUN, "1.9.0")
    assert bool(lines) != is_covered


@pytest.mark.parametrize("name", intended())
def test_an_intended_difference_is_narrow_and_bounded(name):
    entry = intended()[name]
    optional = {"along_with", "options", "traits", "release_was", "at_most", "page"}
    assert entry.keys() - optional == {"from", "kinds", "commands", "harm", "shows"}
    assert set(entry["kinds"]) <= set(KINDS)
    assert ("at_most" in entry) == any(kind in MEASURED for kind in entry["kinds"])


@pytest.mark.parametrize("name", [name for name, entry in intended().items() if entry["kinds"] != ["warnings"]])
def test_an_intended_difference_is_on_the_page(name):
    entry = intended()[name]
    page = (CHECKOUT / "docs/docsite/rst/updating.rst").read_text(encoding="utf-8")
    section = re.search(rf"^From {entry['from']}\n(.*?)^From ", page, re.S | re.M)[1]
    assert entry["page"] in " ".join(section.replace("``", "").split())


def test_what_a_commit_has_done_is_kept_until_the_lab_or_the_witness_changes(monkeypatch, tmp_path):
    monkeypatch.setattr(releases, "KEPT", tmp_path)
    releases.Kept("1.9.0").put(RUN)
    assert releases.Kept("1.9.0").get(RUN.name) == RUN
    assert releases.Kept("1.9.0", "root").get(RUN.name) is None
    monkeypatch.setattr(releases, "_checksum_of_stage", lambda: "another")
    assert releases.Kept("1.9.0").get(RUN.name) is None
