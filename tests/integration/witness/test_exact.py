# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The exact comparison is silent on equal runs, and shows each planted change as one kind."""

import shutil
import subprocess
import sys

import pytest

from tests.integration.witness.changes import changes, summary
from tests.integration.witness.events import PRINTED, REQUEST, RESULT, SSH, TASK, Event
from tools.area import CHECKOUT
from tools.sample import sample

RUN = [
    Event(0, "migrate", TASK, "{}"),
    Event(1, "migrate", SSH, "pve1: zfs list"),
    Event(2, "migrate", REQUEST, "POST /nodes/pve1/qemu/100/migrate target=pve2 bwlimit=10"),
    Event(3, "migrate", PRINTED, "100 web pve1 → pve2 done in 9 s"),
    Event(3, "migrate", RESULT, "changed: true"),
]


def edited(number, **values):
    return [event._replace(**values) if place == number else event for place, event in enumerate(RUN)]


def kinds(ours):
    return [change.kind for change in changes(ours, RUN) if not change.cause]


def test_equal_runs_have_no_change():
    assert changes(list(RUN), RUN) == []


@pytest.mark.parametrize(
    ("ours", "kind"),
    [
        (edited(1, text="pve1: zfs list -H"), "changed: SSH command pveN: zfs list"),
        (edited(2, time=2.5), "the same step at another time"),
        (edited(3, text="100 web pve1 → pve2 done in 8 s"), "changed: printed line N web pveN → …"),
        (edited(4, text="changed: false"), "changed: result changed"),
        (edited(4, command="drain"), "the same lines in another task"),
        (RUN[:1] + RUN[2:], "gone: SSH command pveN: zfs list"),
        ([*RUN, Event(3, "migrate", RESULT, "lost: []")], "new: result lost"),
    ],
)
def test_each_difference_is_a_change(ours, kind):
    assert kinds(ours) == [kind]


def test_the_list_counts_the_runs_of_a_kind_and_marks_the_words():
    ours = edited(2, text="POST /nodes/pve1/qemu/100/migrate target=pve2")
    title, example = summary({name: changes(ours, RUN) for name in ("1/call", "2/call")})
    assert title.split() == ["2", "changed:", "request", "POST", "/nodes/pveN/qemu/N/migrate"]
    assert example.strip().startswith("1/call, migrate: POST") and example.endswith("target=pve2[- bwlimit=10-]")


def test_what_differs_after_the_runs_have_parted_is_still_named():
    ours = [*RUN[:2], *edited(4, text="changed: false")[3:]]
    assert list(summary({"1/call": changes(ours, RUN)}))[2].strip() == "Then differ: result changed (1)"


@pytest.mark.parametrize("delay", [0, 0.5])
@pytest.mark.parametrize(
    ("kind", "read"), [(REQUEST, "GET /version"), (REQUEST, "POST /nodes/pve1/qemu/100/monitor"), (SSH, "pve1: uname")]
)
def test_a_new_read_hides_no_write_and_no_result(kind, read, delay):
    rest = [RUN[1], RUN[2]._replace(text="POST /nodes/pve1/qemu/100/migrate target=pve3"), RUN[3]]
    later = [event._replace(time=event.time + delay) for event in rest]
    listed = kinds([RUN[0], Event(0, "migrate", kind, read), *later])
    assert listed[-2:] == ["changed: request POST /nodes/pveN/qemu/N/migrate", "gone: result changed"]


def test_a_new_read_stands_for_later_reads():
    reads = [Event(0, "migrate", REQUEST, f"GET {path}") for path in ("/version", "/nodes")]
    assert kinds([RUN[0], *reads, *RUN[1:]]) == ["new: request GET /version"]


OF_DRAINS = "1003/drain 7/throttled 4/upgrade"
OF_FEATURES = "calm/layouts due+fails/apply 4/drain_storage 4/remote_migrate 1/import_wave 2/offsite"
PLANTED = {
    "nothing": (f"{OF_DRAINS} {OF_FEATURES}", "execution/drain/drain.py", "", "", ""),
    "a changed message": (OF_DRAINS, "execution/drain/result.py", '} migrated"', '} sent"', "[- migrated-]{+ sent+}"),
    "a lost warning": (
        OF_DRAINS,
        "execution/drain/drain.py",
        "+= describe_borrowed(work.record)",
        "+= []",
        "gone: result warn",
    ),
    "a wait that ignores a failed job": (
        "due+fails/replication_policy",
        "execution/replication/runs.py",
        "return RunOutcome.FAILED",
        "pass",
        "1 of 1 runs differ",
    ),
    "another command on a node": (
        "2/offsite",
        "execution/offsite/restore_guest.py",
        '"name", row["pool"]',
        '"name,used", row["pool"]',
        "changed: SSH command",
    ),
    "a dropped parameter": (
        OF_DRAINS,
        "execution/move/start.py",
        'params["bwlimit"] = working_limit(request.bwlimit)',
        "pass",
        "[- bwlimit=",
    ),
}
"""The runs to play, a file, a text in it, its replacement, and what the comparison has to show."""


@pytest.mark.long
@pytest.mark.always
@pytest.mark.parametrize("name", sample(PLANTED, 1))
def test_a_planted_change_is_shown(tmp_path, name):
    runs, file, old, new, shown = PLANTED[name]
    for part in ("meta", "playbooks", "plugins", "roles", "tests/helpers"):
        shutil.copytree(CHECKOUT / part, tmp_path / part)
    shutil.copy(CHECKOUT / "galaxy.yml", tmp_path)
    source = tmp_path / "plugins/module_utils" / file
    text = source.read_text(encoding="utf-8")
    assert old in text
    source.write_text(text.replace(old, new), encoding="utf-8")
    command = [sys.executable, "-m", "tests.integration.witness", "--exact", f"--checkout={tmp_path}", "--beside=."]
    command += ["--runs", *runs.split()]
    done = subprocess.run(command, cwd=CHECKOUT, capture_output=True, text=True, check=False)
    assert (done.returncode, shown in done.stdout) == (int(bool(shown)), True), done.stdout + done.stderr
