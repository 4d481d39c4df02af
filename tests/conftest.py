# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""For every test: no guest of a lab in its process runs on two nodes at once. ``running_lab`` asks the served ones."""

from __future__ import annotations

from collections.abc import Generator

import pytest

from pve_lab.pve.twice import LISTENERS

_noticed: list[str] = []
LISTENERS.append(_noticed.append)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, None, None]:
    """What has happened while the fixtures of a test were made counts too."""
    try:
        yield
        assert not _noticed or item.get_closest_marker("runs_twice"), " ".join(_noticed)
    finally:
        _noticed.clear()
