# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runs of features do their work. Two sides that crash or are refused alike would show no difference."""

import pytest

from tests.integration.witness import runs
from tests.integration.witness.outcome import RIGHT, WRONG
from tools.sample import sample

CAN_FAIL = [feature for feature in runs.WAITING_FEATURES if feature != "apply-new-id"]
"""A new storage ID only waits until no job runs."""


@pytest.mark.parametrize("name", ["2/remote_migrate", "9/import_vm", "1/import_wave", "2/offsite", "calm/apply-new-id"])
def test_a_run_does_its_work(name):
    outcome = runs.play(name)
    assert outcome.verdict == RIGHT, outcome.why
    assert max(task.seconds for task in outcome.tasks) > 5


@pytest.mark.parametrize("feature", sample(CAN_FAIL, 2))
def test_a_task_only_fails_if_the_job_that_it_waits_for_does(feature):
    calm, troubled = runs.play(f"calm/{feature}"), runs.play(f"due+fails/{feature}")
    assert [task.error for task in calm.tasks if task.error] == []
    assert troubled.verdict != WRONG, troubled.why
    assert any(task.error for task in troubled.tasks)
