# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""One cluster of real shells for each test, and what all of them were asked to run."""

from contextlib import ExitStack

import pytest

from tests.system.programs.shells.census import unquoted
from tests.system.programs.shells.cluster import shell_cluster


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    items.sort(key=lambda item: item.path.name == "test_census.py")


@pytest.fixture(scope="session")
def logged():
    return set()


@pytest.fixture
def start(tmp_path, logged):
    """Return a function that gives the hosts of a lab real shells."""
    with ExitStack() as stack:

        def with_shells(lab):
            made = stack.enter_context(shell_cluster(lab.cluster, tmp_path))
            stack.callback(lambda: logged.update(map(unquoted, made.commands())))
            return made

        yield with_shells
