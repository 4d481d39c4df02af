# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""For every test: ``ansible_collections.pve.mobility`` is this checkout as it is now, wherever it lies."""

from __future__ import annotations

import os
import sys
from typing import Any
from uuid import uuid4

import hypothesis
import pytest
from xdist.scheduler import LoadFileScheduling

from tools.area import COLLECTIONS, QUICK
from tools.tree import sync

sync()
sys.path.insert(0, str(COLLECTIONS))
os.environ["ANSIBLE_COLLECTIONS_PATH"] = str(COLLECTIONS)
os.environ |= QUICK

# A deadline would fail on a busy machine, and CI must judge the same examples each time.
hypothesis.settings.register_profile("house", deadline=None, derandomize="CI" in os.environ)
hypothesis.settings.load_profile("house")


UNIT = ("tests/unit/", "tests/lab/", "tests/conformance/")
"""Folders of which ``make test`` runs all tests. Of the others, it runs those that are marked ``main_path``."""
RANDOM = (
    "placement/test_properties.py::",
    "test_rounds.py::test_random_clusters",
    "test_moves.py::test_random_faults_lose_nothing",
    "test_operator.py::test_an_operator_loses_nothing_through_us",
    "test_parsers.py::test_json_keeps_its_value_in_any_encoding",
    "test_repair.py::test_rules_that_can_hold_are_repaired",
)
"""Parts of the names of the unit tests that try many random cases. ``make test-rest`` runs them."""
LONGEST = ("upgrade", "_examples.py", "tests/integration/")
"""Parts of paths, in the order in which they start, so that no worker is left alone with a long test at the end."""
LONG = (
    "test_sections.py::test_a_section_runs",
    "test_chaos.py::test_results_stay_true_while_others_act_too",
    "test_examples_run_and_print_what_the_page_says[rehearsal]",
    "test_examples_run_and_print_what_the_page_says[rolling_upgrade]",
    "test_drain_interrupted.py::test_killed_at_random_moments",
    "test_major_upgrade.py::test_an_upgrade_that_was_interrupted_after_the_switch",
    "test_offsite_copies.py::test_a_selection_changes_only_the_jobs",
    "test_offsite_copies.py::test_a_container_comes_back_with_its_limit",
    "test_offsite_copies.py::test_a_node_of_a_cluster_keeps_copies_too",
    "test_offsite_copies.py::test_guests_without_a_complete_copy",
    "test_offsite_copies.py::test_the_server_can_have_an_ipv6_address",
    "test_other_machine.py::test_an_upgrade_stays_on_its_nodes",
    "test_own_tasks.py::test_an_upgrade_reports_a_lost_connection",
    "test_reference_examples.py::test_examples_of_roles",
    "test_rolling_upgrade.py::test_the_role_takes_nodes_together",
    "test_routes.py::test_both_ways_return_the_same",
    "test_two_upgrades.py::",
    "test_upgrade_cancelled.py::test_a_later_job_can_forbid",
    "test_upgrade_over_ssh.py::",
    "test_upgrade_steps.py::test_killed_after_each_change",
)
"""Parts of the names of the slowest tests. ``.ci/run`` leaves them to ``make test-all``."""
OWN_LABS = ("/test_docs_examples.py", "/test_reference_examples.py", "/test_sections.py")
"""Files in which each test has a lab of its own."""


@pytest.fixture(autouse=True)
def _own_state_folder(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    """Journals and notes of a test reach neither the next one nor the user's home."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path_factory.getbasetemp() / "state" / uuid4().hex))


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if item.nodeid.startswith(UNIT) and not any(part in item.nodeid for part in RANDOM):
            item.add_marker("main_path")
        elif any(part in item.nodeid for part in LONG):
            item.add_marker("long")
    items.sort(key=lambda item: [part not in item.nodeid.partition("::")[0] for part in LONGEST])


class ByLab(LoadFileScheduling):
    """Tests of a file share a lab, so that one worker runs them; pages of the documentation have one each."""

    def _split_scope(self, nodeid: str) -> str:
        file: str = super()._split_scope(nodeid)
        return nodeid if file.endswith(OWN_LABS) else file


def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> ByLab | None:
    return ByLab(config, log) if config.getvalue("dist") == "loadfile" else None
