# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""In an upgrade, a VM migrates live or reboots with its node, and with ``homing`` it only leaves if it gets home."""

from __future__ import annotations

import copy
import socket

import pytest

from tests.bench.downtime import describe
from tests.bench.least_outage import downtimes, places
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.upgrade_job import Job, outdated
from tests.helpers.wire import connected, scratch
from tests.integration.drain.ways_case import OTHER_VENDOR, start, tasks

NEW_CPU, OLD_CPU = {"cpu": "xeon-gold-6148"}, {"cpu": "xeon-e5-2680v4"}
ONE_WAY = {100: {"disk": "nas:1G", "cpu": "host", "onboot": 1}}


def upgrade(lab, at_request=None, **variables):
    with scratch(), connected(lab, at_request or (lambda: None)):
        return Job(lab, **{"pinned": "auto", "homing": "end"} | variables).run()


@pytest.mark.many_cases
def test_a_vm_that_cannot_migrate_live_reboots_with_its_node():
    lab = start({100: OTHER_VENDOR | {"onboot": 1}, 200: {"type": "ct", "disk": "nas:1G"}}, {"boot": "10m"})
    assert not upgrade(lab, nodes=["pve1"]).error
    assert not tasks(lab, "qmigrate", 100) and tasks(lab, "vzmigrate", 200)
    assert places(lab) == {100: "pve1", 200: "pve1"}


@pytest.mark.many_cases
@pytest.mark.parametrize(("limit", "leaving"), [(1, 1), (2, 0)])
def test_only_max_down_asks_for_a_restart_migration(limit, leaving):
    member = OTHER_VENDOR | {"tags": "db", "onboot": 1}
    lab = start({100: member, 101: member}, {"boot": "10m"})
    assert not upgrade(lab, nodes=["pve1"], max_down={"db": limit}).error
    assert sum(bool(tasks(lab, "qmigrate", vmid)) for vmid in (100, 101)) == leaving
    assert places(lab) == {100: "pve1", 101: "pve1"}


@pytest.mark.many_cases
def test_a_vm_that_could_not_return_stays_and_the_plan_names_the_way_out():
    lab = start(ONE_WAY, nodes={"pve1": OLD_CPU, "pve2": NEW_CPU, "pve3": NEW_CPU})
    job = upgrade(lab, nodes=["pve1"])
    assert not job.error and "without homing, it would migrate to pve" in job.planned.stays[0].why
    assert places(lab) == {100: "pve1"} and not tasks(lab, "qmigrate", 100)


@pytest.mark.many_cases
def test_without_homing_it_migrates_live():
    lab = start(ONE_WAY, nodes={"pve1": OLD_CPU, "pve2": NEW_CPU, "pve3": NEW_CPU})
    assert not upgrade(lab, nodes=["pve1"], homing="never").error
    assert places(lab)[100] != "pve1" and not tasks(lab, "qmshutdown", 100)


def test_a_resumed_drain_keeps_the_guests_that_the_plan_has_kept():
    lab = start(ONE_WAY | {101: {"disk": "nas:1G"}}, nodes={"pve1": OLD_CPU, "pve2": NEW_CPU, "pve3": NEW_CPU})

    def die():
        if places(lab).get(101) != "pve1":
            raise Killed

    with pytest.raises(Killed):
        upgrade(lab, die, nodes=["pve1"])
    lab.advance(900)
    assert not upgrade(lab, nodes=["pve1"], take_over=True).error
    assert places(lab) == {100: "pve1", 101: "pve1"} and not tasks(lab, "qmigrate", 100)


@pytest.mark.many_cases
def test_guests_do_not_end_on_each_others_node():
    sizes = {100: "8G", 110: "12G"}
    guests = {
        first + number: {"node": f"pve{number}", "memory": size, "memory_used": size, "disk": "nas:1G", "onboot": 1}
        for first, size in sizes.items()
        for number in (1, 2, 3)
    }
    lab = start(guests, {"memory": "32G"}, nodes=["pve1", "pve2", "pve3"])
    homes = places(lab)
    assert not upgrade(lab).error
    assert places(lab) == homes


@pytest.fixture
def closet(monkeypatch):
    """The controller runs in VM 100, and the firewalls 122 and 123 are kept apart."""
    monkeypatch.setattr(socket, "gethostname", lambda: "docker")
    lab = Lab.from_dict(copy.deepcopy(describe("closet")))
    lab.advance(240)
    return lab


@pytest.mark.many_cases
def test_the_controller_gets_room_first(closet):
    assert not upgrade(closet).error and not outdated(closet)
    assert downtimes(closet)[100] < 5


@pytest.mark.many_cases
def test_a_resumed_plan_brings_home_whom_the_first_did(closet):
    homes, options = places(closet), {"stay": ["100"], "accept": ["controller-stops"]}

    def die():
        if 100 not in places(closet):
            raise Killed

    with pytest.raises(Killed):
        upgrade(closet, die, **options)
    closet.advance(900)
    job = upgrade(closet, take_over=True, **options)
    assert not job.error and "Not migrated back" not in job.text
    assert places(closet) == homes
