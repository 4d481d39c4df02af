# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Limits and rules hold when many tasks move guests at once. A judge watches the lab the whole time."""

import random
from collections import Counter
from functools import partial

import pytest

from pve_lab.pve.pvestatd import guest_memory
from tests.helpers.client import Lab
from tests.helpers.inprocess import together
from tests.helpers.wire import ACCESS, connected, scratch
from tests.helpers.worker import run_task

GIB = 2**30
SOURCES, TARGETS = ["pve1", "pve2", "pve3", "pve4"], ["pve5", "pve6", "pve7", "pve8"]
STORAGES = {
    "ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "10T"},
    "big": {"type": "zfspool", "pool": "big", "content": "images,rootdir", "size": "10T", "sparse": True},
    "tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "200G", "sparse": True},
}


def start(guests, target_memory="256G", storages=STORAGES):
    nodes = {name: {"memory": "256G"} for name in SOURCES} | {name: {"memory": target_memory} for name in TARGETS}
    cluster = {"node_defaults": {"link_speed": "10Gbit"}, "nodes": nodes, "storages": storages, "guests": guests}
    lab = Lab.from_dict(cluster | {"ha": {"settled": True}})
    lab.advance(30)
    return lab


def play(lab, tasks, forks):
    """Run the tasks as Ansible does: each fork takes the next one. Return their results."""
    waiting, results = list(tasks), []

    def fork():
        while waiting:
            name, options = waiting.pop(0)
            results.append(run_task(name, {**ACCESS, "api_host": ["pve1"], **options}))
        return results

    with scratch(), connected(lab):
        assert together(lab, *[fork] * forks) == [results] * forks
    assert not [result["exception"] for result in results if "exception" in result]
    return results


class Watch:
    """Looks at the lab twice a second. It shares nothing with the collection."""

    def __init__(self, lab, budget=(), apart=()):
        self.cluster, self.budget, self.apart, self.broken = lab.cluster, set(budget), set(apart), set()
        lab.engine.spawn(self._watch())

    def _watch(self):
        while True:
            self._look()
            yield self.cluster.engine.sleep(0.5)

    def _look(self):
        cluster, guests = self.cluster, self.cluster.fs.vmlist
        if len([vmid for vmid in self.budget if not any(vmid in node.running for node in cluster.nodes.values())]) > 1:
            self.broken.add("max_down")
        if max(Counter(guests[vmid].node for vmid in self.apart).values(), default=0) > 1:
            self.broken.add("apart")
        for node in (cluster.nodes[name] for name in TARGETS):
            used = sum(guest_memory(cluster.config(guests[vmid]), guests[vmid].type) for vmid in node.running)
            if used > node.memory:
                self.broken.add("memory")
        for task in (task for node in cluster.nodes for task in cluster.tasks.of_node(node)[-3:]):
            if task.exitstatus not in (None, "OK") and any("space" in line for line in task.lines):
                self.broken.add("space")


def random_guests(dice):
    guests = {}
    for number in range(20):
        guest = {"node": SOURCES[number % 4], "name": f"g{number}", "memory": "8G", "memory_used": "8G"}
        if dice.random() < 0.4:
            guest["disks"] = {"rootfs" if number < 6 else "scsi0": {"storage": "tank", "size": "60G", "used": "58G"}}
        else:
            guest |= {"disk": "ceph:8G", "ha": dice.random() < 0.4}
        guests[100 + number] = guest | ({"type": "ct", "tags": ["dns"]} if number < 6 else {})
    return guests


@pytest.mark.parametrize("seed", range(4))
def test_ten_forks_keep_budgets_rules_memory_and_space(seed):
    dice = random.Random(seed)
    guests = random_guests(dice)
    big = STORAGES | {
        "tank": STORAGES["tank"] | {"size": "1T", "per_node": {name: {"size": "130G"} for name in TARGETS}}
    }
    lab = start(guests, target_memory="36G", storages=big)
    apart = [108, 109, 110, 111]
    watch = Watch(lab, budget=range(100, 106), apart=apart)
    rule = {"name": "apart", "guests": apart, "keep": "apart", "strict": True}
    order = dice.sample(sorted(guests), len(guests))
    options = {"max_down": {"dns": 1}, "placement": [rule]}
    tasks = [("migrate", {"guest": str(vmid), "target": dice.choice(TARGETS[:3]), **options}) for vmid in order]
    results = play(lab, tasks, forks=10)
    assert watch.broken == set()
    refusals = [result for result in results if result.get("failed")]
    assert {result["failure"]["kind"] for result in refusals} == {"blocked"}, [result["msg"] for result in refusals]
    assert not [result["msg"] for result in refusals if "max_down" in result["msg"]], "a budget is waited for"
    assert len(results) - len(refusals) >= 8


@pytest.mark.many_cases
def test_without_limits_the_moves_run_side_by_side():
    def seconds(forks):
        guests = {100 + n: {"node": SOURCES[n % 4], "memory": "8G", "disk": "ceph:8G", "ha": n < 8} for n in range(20)}
        lab = start(guests)
        began = lab.now
        tasks = [("migrate", {"guest": str(vmid), "target": TARGETS[vmid % 4]}) for vmid in guests]
        assert all(result["moved"] for result in play(lab, tasks, forks))
        return lab.now - began

    assert seconds(forks=10) <= seconds(forks=1) / 2


DNS = {
    vmid: {"node": node, "type": "ct", "tags": ["dns"], "disk": "tank:40G", "shutdown": "20s"}
    for vmid, node in ((200, "pve1"), (201, "pve2"))
}
ONE_DOWN = {"max_down": {"dns": 1}}


@pytest.mark.parametrize(
    "task",
    [
        ("migrate", {"guest": "201", "target": "pve6", **ONE_DOWN}),
        ("migrate", {"guest": ["201", "300"], "target": "pve6", **ONE_DOWN}),
        ("drain", {"node": "pve2", **ONE_DOWN}),
    ],
)
@pytest.mark.parametrize("later_s", [1, 30])
def test_the_move_of_a_person_is_waited_for(task, later_s):
    lab = start(DNS | {300: {"node": "pve2", "disk": "ceph:2G"}})
    watch = Watch(lab, budget=DNS)
    lab.post("/nodes/pve1/lxc/200/migrate", {"target": "pve5", "restart": 1})
    lab.advance(later_s)
    (result,) = play(lab, [task], forks=1)
    assert not result.get("failed"), result["msg"]
    assert watch.broken == set() and lab.cluster.fs.vmlist[201].node != "pve2"


def test_two_drains_share_a_budget():
    lab = start(DNS)
    watch = Watch(lab, budget=DNS)
    results = play(lab, [("drain", {"node": node, "to": TARGETS, **ONE_DOWN}) for node in ("pve1", "pve2")], forks=2)
    assert [result.get("empty") for result in results] == [True, True] and watch.broken == set()


def test_a_guest_waits_for_the_memory_of_one_that_is_leaving():
    big = {"memory": "24G", "memory_used": "24G", "disk": "ceph:8G"}
    lab = start({100: big | {"node": "pve5"}, 101: big | {"node": "pve1"}}, target_memory="36G")
    watch = Watch(lab)
    lab.post("/nodes/pve5/qemu/100/migrate", {"target": "pve2", "online": 1})
    (result,) = play(lab, [("migrate", {"guest": "101", "target": "pve5"})], forks=1)
    assert result["moved"] and watch.broken == set()


@pytest.mark.parametrize("first", [("move_disk", {"guest": "100", "disk": "all", "storage": "tank"}), None])
@pytest.mark.parametrize(
    "second",
    [
        ("move_disk", {"guest": "101", "disk": "all", "storage": "tank"}),
        ("migrate", {"guest": "102", "target": "pve1"}),
    ],
)
def test_a_disk_on_its_way_counts_for_space(first, second):
    def guest(node, storage):
        return {"node": node, "disks": {"scsi0": {"storage": storage, "size": "120G", "used": "118G"}}}

    lab = start({100: guest("pve1", "big"), 101: guest("pve1", "big"), 102: guest("pve2", "tank")})
    if first is None:
        lab.post("/nodes/pve1/qemu/100/move_disk", {"disk": "scsi0", "storage": "tank"})
    results = play(lab, list(filter(None, [first, second])), forks=2)
    lab.advance(600)
    tasks = [
        task for node in SOURCES for task in lab.cluster.tasks.of_node(node) if task.type in ("qmmove", "qmigrate")
    ]
    earlier, *later = sorted(tasks, key=lambda task: task.starttime)
    assert earlier.exitstatus == "OK" and all(task.starttime >= int(earlier.endtime) for task in later)
    assert sum(bool(result.get("failed")) for result in results) == 1


def test_without_a_state_folder_a_move_still_works(monkeypatch):
    lab = start(DNS)
    move = partial(run_task, "migrate", {**ACCESS, "api_host": ["pve1"], "guest": "200", "target": "pve5", **ONE_DOWN})
    with scratch(), connected(lab):
        monkeypatch.setenv("XDG_STATE_HOME", __file__)
        assert move()["moved"]
