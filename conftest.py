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
LONGEST = ("upgrade", "_examples.py", "tests/integration/")
"""Parts of paths, in the order in which they start, so that no worker is left alone with a long test at the end."""
OWN_LABS = ("/test_docs_examples.py", "/test_reference_examples.py", "/test_sections.py")
"""Files in which each test has a lab of its own."""


@pytest.fixture(autouse=True)
def _own_state_folder(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    """Journals and notes of a test reach neither the next one nor the user's home."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path_factory.getbasetemp() / "state" / uuid4().hex))


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if item.nodeid.startswith(UNIT):
            item.add_marker("main_path")
    items.sort(key=lambda item: [part not in item.nodeid.partition("::")[0] for part in LONGEST])


class ByLab(LoadFileScheduling):
    """Tests of a file share a lab, so that one worker runs them; pages of the documentation have one each."""

    def _split_scope(self, nodeid: str) -> str:
        file: str = super()._split_scope(nodeid)
        return nodeid if file.endswith(OWN_LABS) else file


def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> ByLab | None:
    return ByLab(config, log) if config.getvalue("dist") == "loadfile" else None
