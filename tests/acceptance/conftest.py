# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Set up the cluster, remove what the suite has made, and print the table."""

from __future__ import annotations

from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.acceptance.judge import Guest, differences
from tests.acceptance.site import collections_to_test, open_site
from tests.acceptance.stage import IDS, NAME, Stage, Unsuitable
from tests.acceptance.table import Table
from tests.acceptance.user import User
from tests.acceptance.usual_guests import APART, CONTROL, USUAL, UsualGuests

TABLE = Table()


def pytest_configure(config):
    config.addinivalue_line("markers", "covers(*names): the playbooks and roles in whose rows the result counts")


def pytest_collection_modifyitems(items):
    """The upgrade leaves the usual guests on other nodes. Last of all, it spares their second creation."""
    items.sort(key=lambda item: item.path == Path(__file__).with_name("test_upgrade.py"))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    report = yield
    user = item.funcargs.get("user")
    if report.when == "setup" and user:
        user.has_begun = False
    if report.when == "call" or not report.passed:
        result, reason = report.outcome, item.name if report.failed else ""
        if report.skipped:
            reason = report.longrepr[2].removeprefix("Skipped: ")
        elif report.failed and (report.when == "setup" or (report.when == "call" and user and not user.has_begun)):
            problem = str(call.excinfo.value).strip().partition("\n")[0]
            result, reason = "untested", f"the suite's own preparation has failed: {problem}"
        for marker in item.iter_markers("covers"):
            for subject in marker.args:
                TABLE.add(subject, result, reason)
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
    if not empty_stage.has_local_storage:
        pytest.skip("no ZFS pool, and no volume group with free space, has the same name on all nodes")
    empty_stage.add_storage(NAME, "usual")
    empty_stage.add_files()
    empty_stage.add_pool(NAME)


@pytest.fixture(scope="session")
def zfs(empty_stage):
    if empty_stage.dataset is None:
        pytest.skip("no ZFS pool of the same name is on all nodes")


@pytest.fixture
def stage(empty_stage, storages):
    """Guests that a test adds are removed after it, and so are its storages and backup jobs ``acceptance-test*``."""
    yield empty_stage
    empty_stage.remove_guests(*(vmid for vmid in IDS if vmid not in USUAL))
    empty_stage.remove_storages(f"{NAME}-test")
    empty_stage.thin_pools.remove("test")
    empty_stage.remove_backup_jobs(f"{NAME}-test")


@pytest.fixture(scope="session")
def usual_guests(empty_stage, storages):
    return UsualGuests(empty_stage)


@pytest.fixture
def guests(usual_guests):
    """The usual guests as they are before the test."""
    return usual_guests.provide()


@pytest.fixture
def scattered(usual_guests):
    """The same, but on whichever nodes earlier tests have left them."""
    return usual_guests.provide(anywhere=True)


@pytest.fixture
def relax(cluster, scattered, user):
    """The options without which no node can be drained while each has a guest that HA keeps apart: none or one.

    For a copy of the collection without that option, the rule is disabled during the test.
    """
    if CONTROL[0] not in scattered or len(cluster.nodes) > len(CONTROL):
        yield []
    elif user.manual.has_option("evacuate_node", "relax_ha_rules"):
        yield ["relax_ha_rules"]
    else:
        cluster.change("PUT", f"/cluster/ha/rules/{APART}", type="resource-affinity", disable=1)
        yield []
        cluster.change("PUT", f"/cluster/ha/rules/{APART}", type="resource-affinity", delete="disable")


@pytest.fixture
def doomed(cluster, stage):
    """The node that loses its power. It is on again before the guests of the test are removed."""
    node = cluster.nodes[0]
    if not cluster.has_power_switch(node):
        pytest.skip(f"the inventory has no acceptance_power_off and acceptance_power_on for {node}")
    yield node
    if not cluster.is_online(node):
        cluster.restore_power(node)


@pytest.fixture(scope="session")
def judge(empty_stage):
    return empty_stage.judge


@pytest.fixture(scope="session")
def user(site, empty_stage, tmp_path_factory):
    user = User(site.cluster, site.inventory, tmp_path_factory.mktemp("user"), collections_to_test())
    with user.account():
        yield user
