# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest whose home is taken returns when the other has left. Guests on each other's home pass by a third node."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.records.notes import NoteKind
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import REMINDER
from tests.helpers.upgrade_job import Job
from tests.integration.upgrade import steps
from tests.integration.upgrade.steps import VM, places, refuse

start = steps.start
APART = {"type": "resource-affinity", "resources": ["vm:100", "vm:101"], "affinity": "negative"}
HA = {"settled": True, "rules": {"apart": APART}}
STRICT = {"placement": [{"name": "pair", "guests": {"vmids": [100, 101]}, "keep": "apart", "strict": True}]}


def left_by_an_upgrade(start, *guests, ha=None, kind="vm"):
    """Return an upgraded lab with nodes of 32 GiB, and the homes. Each guest is its node, its home and its GiB."""
    rows, homes, note = {}, {}, {}
    for vmid, (node, home, size) in enumerate(guests, 100):
        rows[vmid] = VM | {"node": node, "type": kind, "memory": f"{size}G", "memory_used": f"{size}G", "ha": bool(ha)}
        homes[vmid] = home
        if node != home:
            note.setdefault(home, {}).setdefault(node, []).append(vmid)
    defaults = {"release": "9.2", "memory": "32G", "link_speed": "10Gbit"}
    lab = start(node_defaults=defaults, nodes=["pve1", "pve2", "pve3"], guests=rows, ceph=None, ha=ha)
    with Job(lab).task().records.acquire(REMINDER, NoteKind.UPGRADE_HOMES.subject()) as lease:
        lease.save(step="homing=end can bring guests home", data={"homes": note})
    return lab, homes


def planned(job):
    """Return the guests of each planned step that only moves guests."""
    return [[move.guest for move in job.planned.moves_of(step)] for step in job.planned.steps if not step.node]


def migrated(lab):
    tasks = [task for node in lab.cluster.nodes for task in lab.get(f"/nodes/{node}/tasks")]
    return sorted(int(task["id"]) for task in tasks if task["type"] in ("qmigrate", "vzmigrate"))


@pytest.mark.many_cases
def test_an_upgrade_brings_both_of_a_pair_home(start):
    lab = start(guests={100: VM | {"ha": True}, 101: VM | {"node": "pve2", "ha": True}}, ha=HA, ceph=None)
    homes = places(lab)
    done = Job(lab, homing="end").succeed()
    assert [len(guests) for guests in planned(done)] == [2]
    assert places(lab) == homes


SWAP = [("pve2", "pve1", 1), ("pve1", "pve2", 1)]
FULL_SWAP = [("pve2", "pve1", 18), ("pve1", "pve2", 17)]
CASES = {
    "chain by an HA rule": ([("pve2", "pve1", 1), ("pve1", "pve3", 1)], {"ha": HA}, [[101, 100]]),
    "chain by memory": ([("pve2", "pve1", 20), ("pve1", "pve3", 20), ("pve3", "pve2", 4)], {}, [[101, 102, 100]]),
    "home is above the headroom": ([("pve2", "pve1", 15), ("pve1", "pve1", 15)], {}, [[100]]),
    "swap by an HA rule": (SWAP, {"ha": HA}, [[101], [100, 101]]),
    "swap by memory": (FULL_SWAP, {}, [[101], [100, 101]]),
    "swap of containers": (FULL_SWAP, {"kind": "ct"}, [[101], [100, 101]]),
    "only a guest at home can step aside": (
        [("pve2", "pve1", 12), ("pve1", "pve2", 12), ("pve1", "pve1", 9), ("pve2", "pve2", 9), ("pve3", "pve3", 20)],
        {},
        [[102], [100, 101, 102]],
    ),
}


@pytest.mark.many_cases
@pytest.mark.parametrize(("guests", "more", "expected"), CASES.values(), ids=CASES)
@pytest.mark.plain_cluster("versions")
def test_all_return_with_the_planned_moves(start, guests, more, expected):
    lab, homes = left_by_an_upgrade(start, *guests, **more)
    done = Job(lab, homing="end").succeed()
    assert list(map(sorted, planned(done))) == list(map(sorted, expected))
    assert places(lab) == homes
    assert migrated(lab) == sorted(vmid for step in expected for vmid in step)


@pytest.mark.many_cases
@pytest.mark.plain_cluster("versions")
def test_a_strict_placement_rule_holds_during_a_swap_with_hooks(start):
    lab, homes = left_by_an_upgrade(start, *SWAP)
    seen = []
    Job(lab, homing="end", policy=STRICT, after_drain=lambda *_step: seen.append(places(lab))).succeed()
    assert [len(set(where.values())) for where in seen] == [2, 2, 2]
    assert places(lab) == homes


def test_nobody_steps_aside_in_vain(start):
    lab, _homes = left_by_an_upgrade(start, *FULL_SWAP, ("pve3", "pve3", 20))
    done = Job(lab, homing="end").succeed()
    assert {stay.guest for stay in done.planned.stays} == {100, 101}
    assert migrated(lab) == []


@pytest.mark.plain_cluster("versions")
def test_a_guest_that_has_stepped_aside_is_remembered(start):
    lab, homes = left_by_an_upgrade(start, *CASES["only a guest at home can step aside"][0])
    assert Job(lab, homing="end", after_drain=lambda node, *_guests: refuse(node)).run().error
    assert places(lab)[102] != homes[102]
    Job(lab, homing="end", after_drain=lambda *_step: None).succeed()
    assert places(lab) == homes
