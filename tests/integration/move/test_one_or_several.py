# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A migration is admitted in one way, whether its guest is named, selected, or one of several."""

import pytest

from tests.helpers.by_token import task
from tests.helpers.client import Lab
from tests.helpers.inprocess import together
from tests.helpers.wire import ACCESS, connected, scratch
from tests.helpers.worker import run_task

SPELLINGS = pytest.mark.parametrize("guests", ["101", "101-102", "101,103"])
LARGE = {"memory": "24G", "memory_used": "24G", "disk": "shared:8G"}
REPLICATED = {"disk": "local-zfs:4G", "replicate": {"pve3": {"last_sync": "2h", "schedule": "23:00"}}}


@pytest.fixture(autouse=True)
def own_folder():
    with scratch():
        yield


def start(subject, others=None):
    guests = {101: {"node": "pve1", **subject}, 103: {"node": "pve3", "memory": "512M", "disk": "shared:1G"}}
    nodes = {"pve1": {}, "pve2": {}, "pve3": {"memory": "36G"}}
    defaults = {"link_speed": "10Gbit", "memory": "256G"}
    lab = Lab.from_dict({"node_defaults": defaults, "nodes": nodes, "guests": guests | (others or {})})
    lab.advance(120)
    lab.gateway.log.clear()
    return lab


def migrate(lab, guests, **options):
    """Return the result of 101."""
    result = task(lab, "migrate", guest=guests, target="pve3", **options)
    return result.get("guests", [result])[0]


def in_three_forks(lab, **options):
    def fork():
        return run_task("migrate", {**ACCESS, "api_host": ["pve1"], "target": "pve3", **options})

    with connected(lab):
        return together(lab, fork, fork, fork)


def after(lab, seconds, deed):
    def wait_and_act():
        yield lab.engine.sleep(seconds)
        deed()

    lab.engine.spawn(wait_and_act())


@SPELLINGS
@pytest.mark.parametrize("has_switched", [False, True])
def test_it_waits_for_the_memory_of_a_vm_that_leaves(guests, has_switched):
    lab = start(LARGE, {100: {"node": "pve3", **LARGE}})
    lab.post("/nodes/pve3/qemu/100/migrate", {"target": "pve2", "online": 1})
    while has_switched and lab.cluster.guest(100).node == "pve3":
        lab.advance(0.1)
    assert migrate(lab, guests)["moved"]
    assert 101 in lab.cluster.nodes["pve3"].running


@SPELLINGS
def test_a_refused_migration_runs_no_replication(guests):
    lab = start(REPLICATED | {"memory": "64G"})
    assert migrate(lab, guests)["failure"]["kind"] == "blocked"
    assert lab.gateway.log.writes == 0


@SPELLINGS
def test_the_time_limit_ends_the_wait_for_a_replica(guests):
    lab = start(REPLICATED)
    failure = migrate(lab, guests, timeout="1")["failure"]
    assert (failure["kind"], failure["job"], failure["node"]) == ("timeout", "101-0", "pve1")


@SPELLINGS
def test_it_waits_for_a_replication_run_to_another_node(guests):
    lab = start(REPLICATED)
    lab.post("/cluster/replication", {"id": "101-1", "type": "local", "target": "pve2", "rate": 5})
    lab.advance(70)
    assert lab.get("/nodes/pve1/replication/101-1/status")["pid"]
    assert migrate(lab, guests, sync_first=False)["moved"]
    assert len([item for item in lab.cluster.tasks.of_node("pve1") if item.type == "qmigrate"]) == 1


@pytest.mark.many_cases
@SPELLINGS
@pytest.mark.parametrize("mode", ["auto", "restart"])
@pytest.mark.parametrize("more", [{}, {"ha": True}, {"type": "ct"}], ids=["vm", "ha", "ct"])
def test_forks_that_ask_for_the_same_migration_all_succeed(guests, mode, more):
    lab = start({"memory": "1G", "disk": "shared:4G", **more})
    results = in_three_forks(lab, guest=guests, mode=mode)
    assert [result["msg"] for result in results if result.get("failed")] == []
    assert sorted(result["changed"] for result in results) == [False, False, True]
    assert 101 in lab.cluster.nodes["pve3"].running


def test_forks_that_do_not_wait_all_succeed():
    results = in_three_forks(start({"disk": "shared:4G", "ha": True}), guest="101", wait=False)
    assert [result["msg"] for result in results if result.get("failed")] == []


@pytest.mark.parametrize("effect", ["crash", {"fail": "no luck"}])
def test_forks_share_the_failure_of_their_migration(effect):
    lab = start({"disk": "shared:4G"})
    lab.cluster.faults.add({"task": "qmigrate", "effect": effect, "count": 1})
    assert [result["failure"]["kind"] for result in in_three_forks(lab, guest="101")] == ["task_failed"] * 3
    assert len([item for item in lab.cluster.tasks.of_node("pve1") if item.type == "qmigrate"]) == 1


@SPELLINGS
def test_a_vm_that_dies_while_it_waits_is_a_failure(guests):
    lab = start(REPLICATED)
    after(lab, 10, lambda: lab.cluster.nodes["pve1"].running.pop(101))
    failure = migrate(lab, guests)["failure"]
    assert (failure["kind"], failure["status"]) == ("task_failed", "stopped")


@SPELLINGS
def test_an_api_host_that_dies_ends_the_wait_for_a_replica(guests):
    lab = start(REPLICATED)
    after(lab, 10, lambda: lab.cluster.power_off(lab.cluster.nodes["pve1"]))
    assert migrate(lab, guests)["failure"]["kind"] == "node_unreachable"


def test_a_selected_guest_is_tried_on_the_next_target():
    lab = start({"disk": "shared:4G"})
    lab.cluster.faults.add({"task": "qmigrate", "effect": {"fail": "no luck"}, "count": 1})
    (row,) = task(lab, "migrate", guest="101-102", target=["pve3", "pve2"])["guests"]
    assert (row["moved"], row["node"]) == (True, "pve2")
