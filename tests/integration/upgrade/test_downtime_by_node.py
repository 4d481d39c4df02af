# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests of different nodes are never down together, and a guest goes down with its own node."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import Fate, Stay
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Policy
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.proof import verify_plan
from tests.helpers.by_token import succeeds, task
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch
from tests.integration.drain.ways_case import STORAGES, hardware, start, tasks

BOOT_S = 25
DNS = {"type": "ct", "disk": "nas:1G", "onboot": 1}
PAIR = {200: DNS, 201: DNS | {"node": "pve2"}}
TWO_NODES = {"nodes": {"pve1": {}, "pve2": {}}, "qdevice": True}


def upgrade(lab, **variables):
    with scratch(), connected(lab):
        return Job(lab, **{"pinned": "auto", "homing": "end", "order": ["pve1"]} | variables).run()


def times_down(lab, vmid):
    stops = sorted(row["starttime"] for kind in ("vzmigrate", "vzshutdown") for row in tasks(lab, kind, vmid))
    starts = [row["endtime"] for row in tasks(lab, "vzstart", vmid)]
    assert stops
    return [(at, min(started for started in starts if started >= at) + BOOT_S) for at in stops]


def were_down_together(lab):
    return any(max(a, c) < min(b, d) for a, b in times_down(lab, 200) for c, d in times_down(lab, 201))


@pytest.mark.parametrize(
    "variables", [{}, {"pinned": "fail", "homing": "each"}, {"stay": ["201"], "pinned": "stop"}, {"stay": ["200"]}]
)
@pytest.mark.many_cases
def test_an_upgrade_keeps_one_of_a_pair_up(variables):
    lab = start(PAIR, **TWO_NODES)
    before = hardware(lab)
    assert not upgrade(lab, **variables).error
    assert hardware(lab) == before and not were_down_together(lab)


@pytest.mark.parametrize("ha", [False, True])
def test_migrate_keeps_one_of_a_pair_up(ha):
    lab = start({vmid: guest | {"ha": ha} for vmid, guest in PAIR.items()})
    succeeds(lab, "migrate", guests=[200, 201], target="pve3")
    assert not were_down_together(lab)


def test_one_that_stays_off_keeps_the_other_from_restarting():
    lab = start(PAIR)
    lab.cluster.faults.add({"task": "vzstart", "effect": {"fail": "no such device"}, "count": 20})
    assert task(lab, "migrate", guests=[200, 201], target="pve3")["failed"]
    assert sum(runs for _node, runs, *_rest in hardware(lab).values()) == 1


@pytest.mark.many_cases
def test_a_vm_that_could_not_return_live_is_not_shut_down_elsewhere():
    # It migrates live to the newer CPU, but not back, and pinned=stop restarts no VM.
    nodes = {"pve1": {"cpu": "epyc-7302"}, "pve2": {"cpu": "epyc-7543"}}
    lab = start({100: {"disk": "nas:1G", "cpu": "host"}}, nodes=nodes, qdevice=True)
    assert not upgrade(lab, pinned="stop").error
    assert all(row["node"] == "pve1" for row in tasks(lab, "qmshutdown", 100))
    assert hardware(lab)[100][:2] == ("pve1", True)


@pytest.mark.many_cases
def test_a_visitor_is_not_shut_down_where_it_cannot_start():
    vm = {"disk": "nas:1G", "cloudinit": "nas", "cicustom": "user=local:snippets/init.yaml"}
    lab = start(
        {100: vm},
        storages=STORAGES | {"local": STORAGES["local"] | {"content": "iso,snippets"}},
        volumes=[{"storage": "local", "node": "pve1", "volume": "snippets/init.yaml", "size": "1K"}],
        **TWO_NODES,
    )
    assert not upgrade(lab, max_nodes=1).error
    assert "(cannot-start)" in upgrade(lab, stay=["100"]).error
    assert hardware(lab)[100][:2] == ("pve2", True)


@pytest.mark.plain_cluster("versions")
def test_the_replay_finds_both_violations():
    job = upgrade(start(PAIR, **TWO_NODES), check=True, pinned="fail")
    plan, policy = job.planned, Policy().with_debts({200: "pve1", 201: "pve2"}, ())
    assert verify_plan(job.state, plan.moves, plan.steps, policy).holds
    slow = [replace(move, boot=move.boot + 60) for move in plan.moves]
    assert len(verify_plan(job.state, slow, plan.steps, policy).broken) == 1
    moves = [move for move in plan.moves if (move.guest, move.step) != (200, 2)]
    stay = Stay(2, 200, "", "pve2", Fate.STOP, "")
    assert len(verify_plan(job.state, moves, plan.steps, policy, [stay]).broken) == 1
