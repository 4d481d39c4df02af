# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each drawn wish is fulfilled, or refused with nothing changed, and check mode says which."""

import pytest

from tests.helpers.inprocess import Killed
from tests.helpers.wire import scratch
from tests.integration.layout.wishes import ZFS, Case, after_each_write, draw, judge, place_of, rule_nodes, unfulfilled

FOUND = (9, 113, 164, 188, 190, 732, 1425, 20204)
"""The seeds that have found a fault."""


@pytest.mark.parametrize("seeds", [FOUND, range(25), range(25, 50)], ids=str)
def test_drawn_wishes(seeds):
    for seed in seeds:
        _end, wrong = judge(case := draw(seed), tries_failover=seed % 5 == 0)
        assert not wrong, f"seed {seed}\n{case.text()}"


def test_a_wish_that_is_not_fulfilled_is_noticed():
    case = draw(164)
    lab = case.start()
    assert list(unfulfilled(case, lab, place_of(lab)))


def test_the_loss_of_a_failover_is_noticed():
    guests = {100: {"node": "pve1", "memory": "1G", "disk": "ceph:1G", "ha": True}}
    cluster = {
        "nodes": ["pve1", "pve2", "pve3"],
        "storages": {"ceph": {"type": "rbd", "pool": "vms"}, "tank": ZFS | {"pool": "tank"}},
        "guests": guests,
    }
    case = Case(cluster, {"storage": "tank", "accept": ["ha-failover-lost"]}, {})
    assert "it has lost its failover" in judge(case)[1]


def run_until_write(case, lab, number):
    """Return whether the run was killed after that write."""
    writes = []

    def count():
        writes.append(None)
        if len(writes) == number:
            raise Killed

    try:
        with after_each_write(lab, count):
            case.run(lab)
    except Killed:
        return True
    return False


@pytest.mark.parametrize(
    "seed", [1, 2, *(pytest.param(seed, marks=pytest.mark.long) for seed in (*range(3, 20), 27, 34, 44))]
)
def test_after_a_kill_at_any_write_the_next_run_finishes(seed):
    case, whole = draw(seed), draw(seed).start()
    with scratch():
        is_refused = case.run(whole).get("failed")
    for number in range(1, 1 if is_refused else 50):
        lab = case.start()
        before = place_of(lab)
        with scratch():
            if not run_until_write(case, lab, number):
                break
            lab.advance([0, 3, 200][number % 3])
            result = case.run(lab)
        assert not result.get("failed"), f"write {number}: {result['msg']}\n{case.text()}"
        assert not list(unfulfilled(case, lab, before)), f"write {number}\n{case.text()}"
        assert rule_nodes(lab) == rule_nodes(whole), f"write {number}\n{case.text()}"


def test_a_rule_for_a_node_that_lacks_something_is_noticed():
    guests = {100: {"node": "pve1", "memory": "1G", "scsi0": "tank:1G", "ha": True}}
    cluster = {"nodes": ["pve1", "pve2", "pve3"], "storages": {"tank": ZFS | {"pool": "tank"}}, "guests": guests}
    case = Case(cluster, {"replicas": ["pve2", "pve3"]}, {}, able=("pve1", "pve2"))
    assert judge(case, tries_failover=False)[1] == ["its rule now names pve3, where it cannot start"]
