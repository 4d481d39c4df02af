# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A run of an upgrade only ends well if the guests that ran before still run, and none was recovered elsewhere."""

import re

import pytest

from tests.helpers.client import Lab
from tests.helpers.ha_rules import places, tasks
from tests.helpers.inprocess import Killed
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch

OLD = {"release": "9.1", "upgrade": "9.2"}
TWO = {"nodes": ["pve1", "pve2"], "order": ["pve2", "pve1"], "to": ["pve3"]}
SLOW, WEB = 100, 101


@pytest.fixture
def lab(request):
    """The return of the large VM to pve1 takes a quarter of an hour, and is the last migration."""
    guests = {
        SLOW: {"node": "pve1", "name": "db", "memory": "8G", "dirty_rate": 0, "disk": "shared:2G"},
        WEB: {"node": "pve2", "name": "web", "memory": 512, "dirty_rate": 0, "disk": "shared:2G"},
    }
    guests[WEB] |= getattr(request, "param", {})
    nodes = {"pve1": OLD, "pve2": OLD, "pve3": {"release": "9.2"}}
    lab = Lab.from_dict({"nodes": nodes, "guests": guests, "datacenter": {"bwlimit": "migration=8000"}})
    lab.advance(240)
    with scratch(), connected(lab):
        yield lab


with_ha = pytest.mark.parametrize("lab", [{"ha": True}], indirect=True, ids=["ha"])


def migrations(lab, vmid):
    return [task for task in tasks(lab, "qmigrate") if task.id == str(vmid)]


def during_last_migration(lab, event):
    """Let something happen once the small VM is back, while the large one returns."""

    def wait():
        while len(migrations(lab, SLOW)) < 2 or sum(bool(task.endtime) for task in migrations(lab, WEB)) < 2:
            yield lab.engine.sleep(5)
        yield lab.engine.sleep(30)
        yield from event(lab)

    lab.engine.spawn(wait())


def power_failure(lab):
    lab.cluster.power_off(lab.cluster.nodes["pve2"])
    yield lab.engine.sleep(240)
    lab.cluster.power_on(lab.cluster.nodes["pve2"], 45)


def before_step(name, act, nth=1):
    steps = []

    def hook(step, _node):
        steps.append(step)
        if step == name and steps.count(name) == nth:
            act()

    return hook


def ask(lab, action, **params):
    lab.wait_task(lab.post(f"/nodes/{lab.cluster.guest(WEB).node}/qemu/{WEB}/{action}", params))
    lab.advance(300)


def crash(lab):
    """Let the node of the small VM lose its power, and boot again."""
    node = lab.cluster.nodes[lab.cluster.guest(WEB).node]
    lab.cluster.power_off(node)
    lab.advance(5)
    lab.cluster.power_on(node, 45)
    lab.advance(90)


@pytest.mark.parametrize("homing", ["each", "end"])
@pytest.mark.many_cases
def test_a_guest_whose_node_fails_during_the_last_migration_is_named_and_left_off(lab, homing):
    during_last_migration(lab, power_failure)
    for _controller in range(2):
        assert re.match(r"101 web .*ran before", Job(lab, homing=homing, **TWO).run().error)
        assert places(lab) == {SLOW: "pve1"}
    ask(lab, "status/start")
    assert Job(lab, homing=homing, **TWO).succeed().result["finished"]


@with_ha
@pytest.mark.parametrize("way_out", ["migrate", "accept"])
@pytest.mark.many_cases
def test_a_guest_that_ha_has_recovered_elsewhere_is_named_and_left_there(lab, way_out):
    during_last_migration(lab, power_failure)
    for _controller in range(2):
        error = Job(lab, homing="end", **TWO).run().error
        assert f"HA has recovered 101 web of pve2 on {places(lab)[WEB]}" in error and len(migrations(lab, WEB)) == 2
    if way_out == "migrate":
        ask(lab, "migrate", target="pve2", online=1)
    Job(lab, homing="end", accept_checks=["guests"] if way_out == "accept" else [], **TWO).succeed()
    assert (places(lab)[WEB] == "pve2") == (way_out == "migrate")


@pytest.mark.many_cases
@with_ha
def test_guests_that_their_owners_migrate_do_not_count(lab):
    def migrate_twice():
        for target in ("pve3", "pve1"):
            ask(lab, "migrate", target=target, online=1)

    Job(lab, homing="each", before_step=before_step("complete", migrate_twice), **TWO).succeed()
    assert places(lab)[WEB] == "pve1"


@pytest.mark.parametrize("lab", [{}, {"ha": True}], indirect=True, ids=["plain", "ha"])
@pytest.mark.many_cases
def test_a_guest_that_its_owner_has_stopped_on_another_node_does_not_count(lab):
    def stop_and_migrate():
        ask(lab, "status/shutdown")
        ask(lab, "migrate", target="pve3")

    Job(lab, homing="each", before_step=before_step("complete", stop_and_migrate), **TWO).succeed()
    assert places(lab) == {SLOW: "pve1"}


@pytest.mark.many_cases
def test_a_guest_that_fails_between_two_rounds_counts(lab):
    job = Job(lab, homing="each", before_step=before_step("begin_round", lambda: crash(lab), nth=2), **TWO)
    assert "101 web (stopped on pve2) ran before" in job.run().error


@pytest.mark.many_cases
def test_a_run_that_pauses_looks_too_and_forgets_its_guests_afterwards(lab):
    job = Job(lab, max_nodes=1, before_step=before_step("complete", lambda: crash(lab)), **TWO)
    assert "101 web (stopped on pve3) ran before" in job.run().error
    Job(lab, max_nodes=1, accept_checks=["guests"], **TWO).succeed()


@pytest.mark.many_cases
def test_what_fails_during_a_pause_does_not_count(lab):
    Job(lab, max_nodes=1, **TWO).succeed()
    crash(lab)
    lab.advance(3600)
    assert Job(lab, **TWO).succeed().result["finished"]


@pytest.mark.many_cases
def test_another_controller_knows_the_guests_of_a_killed_run(lab):
    def die():
        raise Killed

    with pytest.raises(Killed):
        Job(lab, homing="each", before_step=before_step("complete", die), **TWO).run()
    crash(lab)
    assert "101 web (stopped on pve2) ran before" in Job(lab, take_over=True, **TWO).run().error


@pytest.mark.many_cases
def test_a_run_that_only_brings_guests_home_looks_too(lab):
    Job(lab, **TWO).succeed()
    during_last_migration(lab, power_failure)
    assert "101 web" in Job(lab, homing="end", nodes=TWO["nodes"]).run().error


def test_a_migration_that_began_before_the_upgrade_is_no_recovery():
    nodes = {"pve1": OLD, "pve2": {"release": "9.2"}, "pve3": {"release": "9.2"}}
    large = {"node": "pve2", "memory": "8G", "dirty_rate": 0, "disk": "shared:2G", "ha": True}
    lab = Lab.from_dict({"nodes": nodes, "guests": {SLOW: large}, "datacenter": {"bwlimit": "migration=40000"}})
    lab.advance(240)

    def migrate_first(step, _node):
        if step == "begin_round" and not migrations(lab, SLOW):
            lab.post(f"/nodes/pve2/qemu/{SLOW}/migrate", {"target": "pve3", "online": 1})
            lab.advance(30)

    with scratch(), connected(lab):
        Job(lab, nodes=["pve1"], homing="end", before_step=migrate_first).succeed()
    assert places(lab) == {SLOW: "pve3"}


def test_a_guest_that_crashes_long_after_its_migration_fails_the_upgrade(lab):
    def kill_process(_node):
        lab.advance(600)
        lab.cluster.nodes["pve3"].running.pop(WEB)
        lab.advance(30)

    job = Job(lab, nodes=["pve2"], to=["pve3"], homing="end", after=kill_process).run()
    assert "101 web (stopped on pve3) ran before" in job.error
