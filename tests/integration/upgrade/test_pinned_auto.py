# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``pinned=auto`` in upgrades: a guest restarts elsewhere if that is shorter, or else runs until the reboot."""

from __future__ import annotations

import itertools

import pytest

from tests.bench.least_outage import outages
from tests.helpers.inprocess import Killed
from tests.helpers.upgrade_job import Job, killed_when_the_node_takes_over, operator_state, outdated, records
from tests.helpers.wire import connected, scratch
from tests.integration.drain.ways_case import DISC, EACH_WAY, ON_POOL, WITH_DISC, WITH_DONGLE, hardware, start, tasks
from tests.integration.upgrade.pinned_auto import AUTO, upgrade

SLOW = {"link_speed": "1Gbit"}


def fates(job):
    """Return how the plan takes each guest down."""
    found = {move.guest: "restart" for move in job.planned.moves if move.outage}
    return found | {stay.guest: "stay" for stay in job.planned.stays if stay.outage}


@pytest.mark.many_cases
def test_guests_are_off_for_as_long_as_planned_and_end_as_they_were():
    lab = start(EACH_WAY | {200: {"type": "ct", "disk": "local-lvm:2G"}})
    before = hardware(lab), operator_state(lab)
    done = upgrade(lab)
    assert (hardware(lab), operator_state(lab)) == before
    assert (outdated(lab), records(lab)) == ([], {})
    assert fates(done) == {103: "stay", 104: "stay", 105: "stay", 200: "restart"}
    real = outages(lab)
    assert real.keys() == fates(done).keys()
    planned = sum(item.outage for item in (*done.planned.moves, *done.planned.stays))
    assert planned == pytest.approx(sum(real.values()), rel=1 / 3)
    assert done.report["totals"]["outage_s"] == pytest.approx(sum(real.values()), rel=0.1)


@pytest.mark.many_cases
def test_the_downtime_of_a_guest_begins_with_its_own_shutdown():
    first = {"disk": "local-lvm:1G", "startup": "order=2", "shutdown": "120s"}
    last = {"disk": "local-lvm:1G", "startup": "order=1"}
    lab = start({103: first, 104: last})
    done = upgrade(lab, stay=[103, 104])
    reported = {row["vmid"]: row["outage_s"] for node in done.report["nodes"] for row in node["stopped"]}
    assert reported == pytest.approx(outages(lab), abs=10)


@pytest.mark.many_cases
@pytest.mark.parametrize(("size", "fate"), [("1G", "restart"), ("32G", "stay")])
def test_the_shorter_outage_of_a_container_wins(size, fate):
    lab = start({103: {"disk": f"local-lvm:{size}", "type": "ct"}}, SLOW)
    assert fates(upgrade(lab)) == {103: fate}


@pytest.mark.many_cases
@pytest.mark.parametrize(("homing", "fate"), [("never", "restart"), ("end", "stay")])
@pytest.mark.plain_cluster("versions")
def test_the_way_home_counts(homing, fate):
    lab = start({103: {"disk": "local-lvm:14G", "type": "ct"}}, SLOW)
    assert fates(upgrade(lab, homing=homing, last=["pve1"])) == {103: fate}


@pytest.mark.many_cases
def test_a_container_moves_if_max_down_does_not_let_it_stay():
    large = {"type": "ct", "disk": "local-lvm:32G", "tags": ["dns"]}
    lab = start({200: large, 201: large}, SLOW)
    assert sorted(fates(upgrade(lab, max_down={"dns": 1})).values()) == ["restart", "stay"]


@pytest.mark.many_cases
@pytest.mark.parametrize("settings", [{}, {"onboot": 1}, {"ha": True}])
def test_a_guest_that_stays_runs_during_the_installation(settings):
    lab = start({105: WITH_DONGLE | settings, 110: {"disk": "nas:1G", "ha": True}})
    before, ran_at = operator_state(lab), set()

    def look(step, node):
        if node == "pve1" and hardware(lab)[105][:2] == ("pve1", True):
            ran_at.add(step)

    upgrade(lab, before_step=look)
    assert {"start_installation", "finish_installation", "restart"} <= ran_at
    assert operator_state(lab) == before
    assert not tasks(lab, "qmigrate", 105)
    assert outages(lab)[105] < 240


@pytest.mark.many_cases
def test_pinned_stop_keeps_its_meaning():
    lab = start({101: WITH_DISC, 105: WITH_DONGLE})
    running = []
    upgrade(
        lab,
        pinned="stop",
        before_step=lambda *at: at == ("start_installation", "pve1") and running.append(hardware(lab)),
    )
    assert [guest[:3] for guest in running[0].values()] == [("pve1", False, DISC), ("pve1", False, "")]


@pytest.mark.many_cases
def test_a_guest_that_does_not_shut_down_keeps_its_node_from_restarting():
    lab = start({105: WITH_DONGLE | {"shutdown": "never"}, 106: WITH_DONGLE})
    booted = lab.cluster.nodes["pve1"].boot_time
    with scratch(), connected(lab):
        assert Job(lab, **AUTO, stop_timeout="20").run().error
    assert lab.cluster.nodes["pve1"].boot_time == booted
    assert [runs for _node, runs, *_rest in hardware(lab).values()] == [True, True]


@pytest.mark.many_cases
def test_a_vm_that_maintenance_mode_moves_gets_its_disc_back():
    rules = {"home": {"type": "node-affinity", "resources": "vm:101", "nodes": "pve1"}}
    lab = start({101: WITH_DISC | {"ha": True}}, ha={"rules": rules})
    before = hardware(lab)
    upgrade(lab)
    assert hardware(lab) == before
    assert len(tasks(lab, "qmigrate", 101)) == 2 and not outages(lab)


@pytest.mark.many_cases
@pytest.mark.plain_cluster("versions")
def test_a_later_homing_undoes_what_the_upgrade_has_named():
    lab = start({101: WITH_DISC, 102: ON_POOL})
    before = hardware(lab)
    text = upgrade(lab, homing="never", last=["pve1"]).text
    assert f"lacks {DISC}" in text and "instead of tank" in text
    upgrade(lab, pinned="fail")
    assert hardware(lab) == before


@pytest.mark.many_cases
def test_the_hooks_are_told_what_happens_to_each_guest():
    lab, told = start(EACH_WAY), {}

    def before_drain(node, guests):
        if node == "pve1":
            told.update({guest["vmid"]: guest["action"] for guest in guests if guest["vmid"] not in told})

    upgrade(lab, before_drain=before_drain, last=["pve1"])
    assert told == {101: "live", 102: "live", 103: "shutdown", 104: "shutdown", 105: "shutdown"}


@pytest.mark.many_cases
@pytest.mark.parametrize("pause", [0, 8, 20])
def test_a_run_that_resumes_while_the_node_goes_down_restarts_it_once(pause):
    lab = start({101: WITH_DISC, 104: EACH_WAY[104], 105: WITH_DONGLE})
    before = hardware(lab)
    with pytest.raises(Killed), killed_when_the_node_takes_over():
        upgrade(lab, nodes=["pve1"])
    lab.advance(pause)
    upgrade(lab, nodes=["pve1"], take_over=True)
    assert hardware(lab) == before
    assert len(lab.get("/nodes/pve1/tasks", {"source": "all", "typefilter": "stopall"})) == 1


@pytest.mark.many_cases
@pytest.mark.parametrize("every", [pytest.param(1, marks=pytest.mark.long), 9])
def test_killed_after_a_write_another_controller_finishes(every):
    for number in itertools.count(every, every):
        lab = start({101: WITH_DISC, 104: EACH_WAY[104], 105: WITH_DONGLE})
        before, writes, send = hardware(lab), itertools.count(1), lab.request

        def dying(method, *more, writes=writes, number=number, send=send, **options):
            answer = send(method, *more, **options)
            if method != "GET" and next(writes) == number:
                raise Killed
            return answer

        lab.request = dying
        try:
            upgrade(lab, nodes=["pve1"])
            break
        except Killed:
            lab.advance(number % 3 * 6)
        upgrade(lab, nodes=["pve1"], take_over=True)
        assert hardware(lab) == before, number
    assert number > 20
