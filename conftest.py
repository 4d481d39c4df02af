# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""For every test: ``ansible_collections.pve.mobility`` is this checkout as it is now, wherever it lies."""

from __future__ import annotations

import os
import sys
from uuid import uuid4

import hypothesis
import pytest

from tools.area import COLLECTIONS, QUICK
from tools.tree import sync

sync()
sys.path.insert(0, str(COLLECTIONS))
os.environ["ANSIBLE_COLLECTIONS_PATH"] = str(COLLECTIONS)
os.environ |= QUICK

# A deadline would fail on a busy machine, and CI must judge the same examples each time.
hypothesis.settings.register_profile("house", deadline=None, derandomize="CI" in os.environ)
hypothesis.settings.load_profile("house")


@pytest.fixture(autouse=True)
def _own_state_folder(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    """Journals and notes of a test reach neither the next one nor the user's home."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path_factory.getbasetemp() / "state" / uuid4().hex))


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        file = item.nodeid.partition("::")[0]
        is_unit_test = file.startswith(("tests/unit/", "tests/lab/", "tests/conformance/"))
        if is_unit_test and not item.get_closest_marker("many_cases"):
            item.add_marker("main_path")
        # The tests of a file share a lab, so one worker runs them.
        if not item.get_closest_marker("own_lab"):
            item.add_marker(pytest.mark.xdist_group(file))
    # Upgrades take longest. Started last, one of them would keep the other workers waiting.
    items.sort(key=lambda item: "upgrade" not in item.path.name)
