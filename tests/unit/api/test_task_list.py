# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The one reader of task lists."""

from types import SimpleNamespace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import STARTS, guest_history, parse_tasks


def row(status=None, start=10, **more):
    ended = {} if status is None else {"status": status, "endtime": start + 1}
    return {"upid": f"UPID:{start}", "type": "qmstart", "id": "100", "starttime": start, **ended, **more}


@pytest.mark.parametrize(
    ("listed", "running", "succeeded", "not_failed"),
    [
        (row(), True, False, True),
        (row() | {"status": "RUNNING"}, True, False, True),
        (row("OK"), False, True, True),
        (row("WARNINGS: 2"), False, True, True),
        (row("unexpected status"), False, False, False),
        (row("WARNINGS: in the text of an error"), False, False, False),
    ],
)
def test_a_task_with_warnings_has_succeeded(listed, running, succeeded, not_failed):
    tasks = parse_tasks([listed])
    assert (bool(tasks.running()), bool(tasks.succeeded()), bool(tasks.not_failed())) == (
        running,
        succeeded,
        not_failed,
    )


def test_since_includes_its_second_and_after_does_not():
    tasks = parse_tasks([row("OK", start) for start in (9, 10, 11)])
    assert [task.start for task in tasks.since(10)] == [10, 11]
    assert [task.start for task in tasks.after(10)] == [11]


def test_a_task_of_a_storage_or_of_several_guests_belongs_to_no_guest():
    tasks = parse_tasks([row(id=""), row(id="100@tank"), row(id="1000"), row(id="100")])
    assert [task.id for task in tasks.of_guest(100)] == ["100"]


def test_many_consoles_do_not_hide_that_a_guest_was_started():
    rows = [*(row("OK", 100 + number, type="vncproxy") for number in range(1500)), row("OK")]
    session = SimpleNamespace(get=lambda _path, params: rows[: params["limit"]])
    assert [task.start for task in guest_history(session, 100, "pve1").of_type(*STARTS)] == [10]
