# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""VMs die at the switch of their live move, and moves of HA keep failing. The judge only looks at the lab."""

from __future__ import annotations

import random
from dataclasses import replace

from tests.integration.chaos.draw import Event, World

NOTICE_S = 30.0
"""After a death, a run may take so long to notice it."""
MOST_ATTEMPTS = 12
"""Of HA to move one guest while one task waits: three for each cause, and those until it has read the switch."""
ONE_RUN = ("drain", "migrate")


def with_harm(case):
    """Most cases get work that moves many guests, because the others have none to spare."""
    dice = random.Random(f"harm {case.seed}")
    guests = {vmid: dict(guest) for vmid, guest in case.cluster["guests"].items()}
    if dice.random() < 0.7:
        world = World(case.seed)
        work = dice.choice((World.drain, World.restart_node))
        tasks = tuple(work(world))
        rival = case.rival if work is World.drain else None
        case = replace(case, work=work.__name__, tasks=tasks, rival=rival)
        for vmid in range(110, dice.randint(111, 115)):
            disks = {"scsi0": {"storage": "ceph", "size": "8G", "used": vmid * 2**20}}
            guests[vmid] = {"node": tasks[0][1]["node"], "memory": "1G", "disks": disks, "ha": dice.random() < 0.5}
    cluster = case.cluster | {"guests": guests}
    managed = [vmid for vmid, guest in guests.items() if guest.get("ha")]
    if case.work == "restart_node" and managed and dice.random() < 0.6:
        # A rule that prefers its node leaves the move to maintenance mode.
        vmid = dice.choice(managed)
        container = guests[vmid].get("type") == "ct"
        home = {"resources": [f"{'ct' if container else 'vm'}:{vmid}"], "nodes": [guests[vmid]["node"]]}
        cluster["ha"] = cluster["ha"] | {"rules": {"home": {"type": "node-affinity", **home}}}
        fault = {"task": "vzmigrate" if container else "qmigrate", "vmid": vmid, "effect": {"fail": "no key"}}
    else:
        fault = {"task": "qmigrate", "effect": "crash"} | dice.choice(({}, {}, {"count": 1}, {"nth": 2}))
    return replace(case, cluster=cluster, events=(Event(0.0, "/lab/fault", fault), *case.events))


class Harm:
    """Judges one task by the tasks of the lab."""

    def __init__(self, cluster):
        self.cluster = cluster

    def _tasks(self, since):
        tasks = (task for node in self.cluster.nodes for task in self.cluster.tasks.of_node(node))
        return [task for task in tasks if task.starttime >= since]

    def deaths(self, since):
        """Return the migrations that have killed their VM."""
        moves = (task for task in self._tasks(since) if task.type == "qmigrate" and not task.running)
        return [task for task in moves if any("resume failed - VM" in line for line in task.lines)]

    def unguarded(self, name, result, since, asked):
        """Yield what the task should have prevented, or said.

        :param asked: the time and the guest of each of its requests for a live move.
        """
        requested = {vmid for _time, vmid in asked}
        dead = [task for task in self.deaths(since) if int(task.id) in requested]
        ends = sorted(task.endtime for task in dead)
        if name in ONE_RUN and dead and not result.get("failed"):
            yield f"{dead[0].id} has died of its move, and the result is ok."
        # What could not be read cannot be reacted to.
        if name in ONE_RUN and len(ends) > 1 and not self._was_blind():
            late = [vmid for time, vmid in asked if time > ends[1] + NOTICE_S]
            yield from (f"{vmid} was moved live after the second death." for vmid in late)
        if name == "node_maintenance" and not self._was_blind():
            failed = [task.id for task in self._tasks(since) if task.type in ("qmigrate", "vzmigrate")]
            for vmid in sorted({vmid for vmid in failed if failed.count(vmid) > MOST_ATTEMPTS}):
                yield f"HA has tried {failed.count(vmid)} times to move {vmid} while the task waited."

    def _was_blind(self):
        nodes = self.cluster.nodes.values()
        restarted = any(node.daemon_starts > 1 or not node.up or not node.linked for node in nodes)
        return restarted or any(fault.domain == "http" and fault.fired for fault in self.cluster.faults)
