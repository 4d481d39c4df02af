# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Set up the cluster, remove what the suite has made, and print the table."""

from __future__ import annotations

from contextlib import ExitStack

import pytest

from tests.acceptance.judge import Guest, differences
from tests.acceptance.site import collections_to_test, open_site
from tests.acceptance.stage import IDS, NAME, Stage, Unsuitable
from tests.acceptance.table import Table
from tests.acceptance.user import User
from tests.acceptance.usual_guests import USUAL, UsualGuests

TABLE = Table()


def pytest_configure(config):
    config.addinivalue_line("markers", "covers(*names): the playbooks and roles in whose rows the result counts")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    report = yield
    if report.when == "call" or not report.passed:
        reasons = {"passed": "", "failed": item.name}
        reason = report.longrepr[2].removeprefix("Skipped: ") if report.skipped else reasons[report.outcome]
        for marker in item.iter_markers("covers"):
            for subject in marker.args:
                TABLE.add(subject, report.outcome, reason)
    return report


def pytest_assertrepr_compare(op, left, right):
    if op == "==" and isinstance(left, dict | Guest):
        return ["the cluster is not as expected", *differences(left, right)]
    return None


def pytest_terminal_summary(terminalreporter):
    if TABLE.version:
        terminalreporter.section(TABLE.version)
        terminalreporter.write_line("\n".join(TABLE.lines()))


@pytest.fixture(scope="session")
def site(tmp_path_factory):
    with ExitStack() as stack:
        try:
            collections_to_test()
            site = stack.enter_context(open_site(tmp_path_factory.mktemp("site")))
        except Unsuitable as refusal:
            pytest.exit(f"{refusal} Nothing was changed.", returncode=2)
        TABLE.version = f"{site.cluster.version}, {len(site.cluster.nodes)} nodes"
        yield site


@pytest.fixture(scope="session")
def cluster(site):
    return site.cluster


@pytest.fixture(scope="session")
def empty_stage(cluster):
    stage = Stage(cluster)
    stage.clear()
    yield stage
    stage.clear()


@pytest.fixture(scope="session")
def storages(empty_stage):
    if empty_stage.dataset is None:
        pytest.skip("no ZFS pool of the same name is on all nodes")
    empty_stage.add_storage(NAME, "usual")
    empty_stage.add_files()


@pytest.fixture
def stage(empty_stage, storages):
    """A test may add guests, and storages whose IDs start with ``acceptance-test``. They are removed after it."""
    yield empty_stage
    empty_stage.remove_guests(*(vmid for vmid in IDS if vmid not in USUAL))
    empty_stage.remove_storages(f"{NAME}-test")


@pytest.fixture(scope="session")
def usual_guests(empty_stage, storages):
    return UsualGuests(empty_stage)


@pytest.fixture
def guests(usual_guests):
    """The usual guests as they are before the test."""
    return usual_guests.provide()


@pytest.fixture(scope="session")
def judge(empty_stage):
    return empty_stage.judge


@pytest.fixture(scope="session")
def user(site, empty_stage, tmp_path_factory):
    user = User(site.cluster, site.inventory, tmp_path_factory.mktemp("user"), collections_to_test())
    with user.account():
        yield user
