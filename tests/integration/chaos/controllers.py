# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Drains by several controllers that share no files.

``python -m tests.integration.chaos.controllers RUNS [FIRST_SEED]``.

Each job has a machine and a folder of its own. Afterwards, the operator only does what ``status`` advises.
"""

from __future__ import annotations

import random
import re
import sys
import threading
from collections import defaultdict
from contextlib import suppress
from functools import partial
from itertools import count
from unittest import mock

from ansible_collections.pve.mobility.plugins.module_utils.work import owner
from tests.helpers.client import Lab
from tests.helpers.drain_case import CLUSTER, where
from tests.helpers.inprocess import Killed, LabClock, together
from tests.helpers.wire import ACCESS, connected, scratch
from tests.helpers.worker import run_task
from tests.integration.chaos.judge import running

TROUBLES = ("files_lost", "same_node", "other_node", "paused", "answer_lost", "record_changed")
VERDICTS = ("left_off", "forgotten", "wrongly_empty", "unfinished")
LIMIT_S = 6000.0


def cluster(dice):
    nodes = [f"pve{number}" for number in range(1, dice.randint(3, 4) + 1)]
    guests = {
        vmid: {
            "node": dice.choice(("pve1", "pve1", "pve2")),
            "memory": dice.choice(("1G", "4G", "16G")),
            "disk": "ceph:8G",
            **dice.choice(({}, {}, {"ha": True}, {"type": "ct"}, {"type": "ct", "ha": True}, {"running": False})),
        }
        for vmid in range(100, dice.randint(103, 106))
    }
    guests[120] = {
        "node": "pve1",
        "disk": "ceph:8G",
        "hostpci0": "0000:41:00.0",
        "shutdown": dice.choice(("3s", "40s")),
    }
    return {**CLUSTER, "nodes": {name: {"memory": "256G", "pci": ["0000:41:00.0"]} for name in nodes}, "guests": guests}


class Controllers:
    """One run. ``bad`` has sentences by verdict; ``story`` says what happened."""

    def __init__(self, seed):
        self.seed, self.dice = seed, random.Random(seed)
        self.lab = Lab.from_dict(cluster(self.dice))
        self.lab.advance(30.0)
        self.bad, self.story = defaultdict(list), []
        self.current, self.numbers = threading.local(), count()
        self.homes, self.ran = where(self.lab), running(self.lab.cluster)
        self.sleep = lambda seconds: LabClock(self.lab).sleep(seconds)

    def task(self, name, event=None, **options):
        """Run a job. ``event`` is called at a random request, before it is sent or after its answer."""
        job = self.current
        job.machine, job.event, job.left = f"machine{next(self.numbers)}", event, self.dice.randint(60, 320)
        if name == "drain":
            options |= {"journal": f"{job.machine}/drain.jsonl"}
        return run_task(name, {**ACCESS, "api_host": list(self.lab.cluster.nodes), **options})

    def step(self):
        assert self.lab.now < LIMIT_S, self.story
        self.current.left -= 1
        if not self.current.left and self.current.event:
            self.current.event()

    def drain(self, state, node="pve1", event=None, take_over=False):
        policy = {"pinned": "stop", "parallel": self.dice.choice((1, 4))}
        result = self.task("drain", event, node=node, state=state, policy=policy, take_over=take_over)
        self.story.append(f"{self.lab.now:6.0f} s {node} {state} {take_over=}: {result.get('msg', 'ok')}")
        assert "Internal error" not in result.get("msg", ""), self.story
        if state == "drained" and result.get("empty"):
            # A VM on its way has a process there too.
            self.require_empty(node)
        return result

    def require_empty(self, node):
        for vmid in self.lab.cluster.nodes[node].running:
            self.bad["wrongly_empty"].append(f"{vmid} runs on {node} at {self.lab.now:.0f} s.")

    def both(self, first, second):
        ends = together(self.lab, first, second, apart=self.dice.choice((0, 1, 5, 20, 45)))
        assert all(isinstance(end, dict) for end in ends), ends
        return ends

    # ------------------------------------------------------------ troubles

    def files_lost(self, state):
        if self.dice.random() < 0.3:
            self.lab.cluster.faults.add({"task": "qmigrate", "effect": {"fail": "no luck"}, "count": 1})
        for _attempt in range(self.dice.randint(1, 3)):
            with suppress(Killed):
                self.drain(state, event=mock.Mock(side_effect=Killed), take_over=True)
            self.sleep(self.dice.choice((0, 5, 40, 400)))

    def same_node(self, state):
        self.both(partial(self.drain, state, event=partial(self.sleep, 2)), partial(self.drain, state))

    def other_node(self, state):
        ends = self.both(partial(self.drain, state), partial(self.drain, "drained", "pve2"))
        if ends[1].get("empty"):
            self.sleep(60)
            self.require_empty("pve2")

    def paused(self, state):
        def second():
            self.sleep(self.dice.choice((20, 60)))
            return self.drain(state, take_over=True)

        self.both(partial(self.drain, state, event=partial(self.sleep, self.dice.choice((40, 100, 600)))), second)

    def answer_lost(self, state):
        for method in ("POST", "PUT", "DELETE"):
            fault = {"effect": {"cut": self.dice.choice(("before", "after"))}, "nth": self.dice.randint(1, 4)}
            self.lab.cluster.faults.add({"match": {"method": method, "path": "/pools"}, **fault})
        if self.drain(state).get("failed"):
            self.bad["unfinished"].append("A lost answer has ended the run.")

    def record_changed(self, state):
        edits = (
            lambda text: text[:-9],
            lambda text: "do not touch",
            lambda text: "Ask the night shift. " + text.replace("\n", ""),
            lambda text: text.replace("[format 11]", "[format 12]"),
        )

        def edit():
            for row in self.lab.get("/pools"):
                self.lab.put("/pools", {"poolid": row["poolid"], "comment": self.dice.choice(edits)(row["comment"])})

        if self.dice.random() < 0.5:
            edit()
        self.drain(state, event=edit)

    # ------------------------------------------------------------ afterwards

    def follow_status(self):
        for _attempt in range(8):
            status = self.task("status_info")
            if any("replaced the comment" in line for line in status["lines"]):
                self.abandon("pve1")
                status = self.task("status_info")
            if not (work := status["work"]):
                return
            row = self.dice.choice(work)
            if row["state"] == "unreadable":
                self.abandon(row["subject"])
            else:
                variables = dict(re.findall(r"-e (\w+)=(\S+)", row["command"]))
                self.drain(variables.get("state", "drained"), variables["node"], take_over="take_over" in variables)
            self.sleep(15)
        self.bad["unfinished"].append(str(work))

    def abandon(self, node):
        """What a destroyed record held is lost. Its guests count as forgotten unless the result names them."""
        if not self.drain("returned", node).get("failed"):
            self.bad["forgotten"].append("Guests are said to have returned, although the record cannot be read.")
        self.sleep(60)
        said = " ".join(self.drain("abandoned", node, take_over=True)["warnings"])
        for vmid in set(map(int, re.findall(r"\b1\d\d\b", said))):
            self.homes[vmid] = where(self.lab)[vmid]
            if vmid in self.ran - running(self.lab.cluster):
                self.lab.post(f"/nodes/{self.homes[vmid]}/qemu/{vmid}/status/start")

    def run(self):
        trouble, state = TROUBLES[self.seed % len(TROUBLES)], self.dice.choice(("drained", "drained", "returned"))
        self.story.append(f"seed {self.seed}: {trouble} while {state}")
        with (
            scratch(),
            connected(self.lab, self.step),
            mock.patch.object(owner, "_machine_id", lambda: self.current.machine),
        ):
            if state == "returned":
                self.drain("drained")
            getattr(self, trouble)(state)
            self.follow_status()
        self.sleep(90)
        for vmid in self.ran - running(self.lab.cluster):
            self.bad["left_off"].append(f"{vmid} is off.")
        for vmid, node in where(self.lab).items() - self.homes.items():
            self.bad["forgotten"].append(f"{vmid} is on {node}, not on {self.homes[vmid]}.")
        return self


def main(runs=1000, first=0):
    failed = 0
    for seed in range(first, first + runs):
        if (run := Controllers(seed).run()).bad:
            failed += 1
            print(*run.story, dict(run.bad), "", sep="\n", flush=True)
    print(f"{failed} of {runs} runs went wrong")
    return int(bool(failed))


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
