# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Random guests move to another cluster while things fail on either side.

``python -m tests.integration.chaos.remote 0 200``.
"""

from __future__ import annotations

import contextlib
import random
import re
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Any

from pve_lab.errors import ApiFault
from pve_lab.guests.drives import drives
from pve_lab.guests.replication.jobs import of_guest
from pve_lab.pve.tasks import Signal, Task
from pve_lab.sim.engine import Sim
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.two_clusters import TwoClusters, running, shipped

_DISKS = {"content": "images,rootdir", "size": "2T"}
STORAGES = {
    "tank": {"type": "zfspool", "pool": "tank", "sparse": True, **_DISKS},
    "ceph": {"type": "rbd", "pool": "vms", **_DISKS},
    "thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", **_DISKS},
    "nas": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", **_DISKS, "content": "images,rootdir,iso,backup"},
}
TWISTS: dict[str, list[dict[str, Any]]] = {
    "vm": [
        *({key: "tank"} for key in ("cloudinit", "efidisk", "tpm")),
        *({"snapshots": ["old"]}, {"iso": "nas:iso/a.iso"}, {"args": "-no-reboot"}, {"affinity": "0-1"}),
        *({"serial0": "/dev/ttyS0"}, {"serial0": "socket"}, {"pending": {"cores": 4}}, {"protection": 1}),
        *({"startup": "order=1"}, {"cpu": "host"}, {"cipassword": "hidden-word"}),
    ],
    "ct": [
        *({"features": "nesting=1"}, {"features": "keyctl=1"}, {"unprivileged": 0}, {"snapshots": ["old"]}),
        *({"mp0": "/srv,mp=/srv,shared=1,replicate=0"}, {"dev0": "/dev/net/tun"}, {"protection": 1}),
    ],
}
_BY_FAULT = re.compile(
    "fault injected|broken pipe|failed to decode tunnel|interrupt|connection lost|Input/output error|- aborting$"
    "|not running|quorum|Permission denied"
)
"""First errors of tasks that a fault explains. Any other is a refusal."""


def draw(dice: random.Random) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return a cluster file and options of the module."""
    guests: dict[int, dict[str, Any]] = {}
    for vmid in range(100, 100 + dice.randint(1, 4)):
        kind, storage = dice.choice(["vm", "vm", "ct"]), dice.choice(["tank", "tank", *STORAGES])
        node, other = dice.sample(["pve1", "pve2", "pve3"], 2)
        guest = {"node": node, "type": kind, "name": f"guest{vmid}", "memory": "1G", "running": dice.random() < 0.75}
        guest |= {"disk": {"storage": storage, "size": "2G", "used": "1G"}}
        guest |= dice.choice(TWISTS[kind]) if dice.random() < 0.4 else {}
        guest |= {"replicate": [other]} if storage == "tank" and dice.random() < 0.7 else {}
        guest |= {"ha": {"state": "started" if guest["running"] else "stopped"}} if dice.random() < 0.5 else {}
        guests[vmid] = guest
    old, new = dice.choice(
        [("9.2", "9.2")] * 6 + [("8.4", "9.2"), ("9.2", "9.3"), ("9.3", "9.3")] * 2 + [("9.3", "9.2")]
    )
    names = dice.choice([["new1", "new2", "new3"], ["new1", "new2", "new3"], ["pve1", "pve2", "pve3"], ["new1"]])
    file = shipped(
        {"nodes": names, "storages": STORAGES, "guests": {103: {"node": names[0]}, 200: {"node": names[0]}}},
        guests=guests,
        storages=STORAGES,
        node_defaults={"release": old},
        pools={"shop": {"guests": list(guests)[:2]}},
        backup_jobs={
            dice.choice(["nightly", "own"]): {"storage": "nas", **dice.choice([{"all": True}, {"vmid": [100]}])}
        },
    )
    file["remote"]["node_defaults"]["release"] = new
    options = {
        "guests": list(guests),
        "target_storage": dice.choice([None, None, None, dice.choice(list(STORAGES))]),
        "target_vmid": {vmid: vmid + 1000 for vmid in guests if dice.random() < 0.5},
        "delete": dice.random() < 0.5,
        "shell": dice.random() < 0.7,
        "bwlimit": "100M",
    }
    return file, options


def inject(dice: random.Random, lab: TwoClusters, source_dies: bool = False) -> tuple[str, Callable[[], None]]:
    """Arrange a fault. Return its name, and what is to be called at each request."""
    side = dice.choice([lab, lab.target]).cluster
    kind = dice.choice(["phase", "phase", "cancel", "kill", "power", "http", "controller", "controller"])
    if source_dies:
        side, kind = lab.cluster, "power"
    types = ("qmtunnel", "vzmtunnel") if side.second else ("qmigrate", "vzmigrate")
    requests, delay = dice.randint(1, 120), dice.uniform(0, 30)

    def strike(task: Task) -> Sim:
        yield lab.engine.sleep(delay)
        if kind == "power":
            side.power_off(side.nodes[task.node])
            side.power_on(side.nodes[task.node], dice.choice([30, 30, 400]))
        else:
            side.tasks.signal(task, Signal.KILL if kind == "kill" else Signal.TERM)

    def on_start(task: Task) -> None:
        if task.type in types:
            side.tasks.on_start.remove(on_start)
            lab.engine.spawn(strike(task))

    def step() -> None:
        nonlocal requests
        requests -= kind == "controller" and bool(lab.writes)
        if requests <= 0:
            raise Killed

    if kind == "phase":
        phases = ["disks", "switchover", "cleanup", *(["start"] if side.second else ["prepare", "memory"])]
        for task in types:
            side.faults.add(
                {"task": task, "phase": dice.choice(phases), "effect": dice.choice(["fail", "kill"]), "count": 1}
            )
    elif kind == "http":
        effect = dice.choice([{"cut": "before"}, {"cut": "after"}, {"status": 503}, "hang"])
        path = dice.choice(
            ["remote_migrate|/backup", "/cluster/ha/res", "/cluster/replication", "/pools", "/tasks|/config"]
        )
        side.faults.add({"match": {"path": path}, "effect": effect, "nth": dice.randint(1, 5)})
    elif kind != "controller":
        side.tasks.on_start.append(on_start)
    return f"{kind} in {side.name}", step


def run(seed: int) -> tuple[Counter[str], list[str]]:
    """Move with a fault, repair the clusters, and run again. Return counts, and a line for each violation."""
    dice = random.Random(seed)
    file, options = draw(dice)
    lab = TwoClusters(file)
    blocked = [row["vmid"] for row in lab.migrate(check=True, **options)["guests"] if row["state"] == "blocked"]
    options["guests"] = [vmid for vmid in options["guests"] if vmid not in blocked]
    if not options["guests"]:
        return Counter(blocked=len(blocked)), []
    fault, step = inject(dice, lab)
    result: dict[str, Any] = {}
    with contextlib.suppress(Killed):
        result = lab.migrate(step=step, **options)
    sent = list(lab.sent)
    for side in (lab, lab.target):
        side.cluster.faults.clear()
    lab.advance(500 if "power" in fault else dice.choice([0, 40]))
    for _rerun in range(3):
        with contextlib.suppress(ApiFault):
            lab.obey(result)
        result = lab.migrate(take_over="controller" in fault, **options)
        sent += lab.sent
        if not result.get("failed"):
            break
    found = [("ran_twice", name) for name in lab.ran_twice] + [("lost", f"{name} went back") for name in lab.went_back]
    refusals = (400, 403) if "power" in fault else (400, 403, 500)
    found += [("late_refusals", path) for _verb, path, code in sent if "remote_migrate" in path and code in refusals]
    found += [("late_refusals", line) for line in _first_errors(lab) if not _BY_FAULT.search(line)]
    rows = {row["vmid"]: row for row in result.get("guests", ())}
    for vmid in options["guests"]:
        new = options["target_vmid"].get(vmid, vmid)
        found += _judge(lab, file["guests"][vmid], vmid, new, rows.get(vmid, {}), "power" in fault)
    found += [("unfinished", result["msg"])] if result.get("failed") else []
    counts = Counter(kind for kind, _text in found) + Counter(runs=1, blocked=len(blocked), guests=len(rows))
    return counts, [f"seed {seed} ({fault}): {kind}: {text}" for kind, text in found]


def _first_errors(lab: Lab) -> Iterator[str]:
    for task in (task for node in lab.cluster.nodes for task in lab.cluster.tasks.of_node(node)):
        if task.type in ("qmigrate", "vzmigrate") and task.tokenid:
            yield from [line for line in task.lines if "ERROR" in line][:1]


def _judge(
    lab: TwoClusters, before: dict[str, Any], vmid: int, new: int, row: dict[str, Any], power: bool
) -> Iterator[tuple[str, str]]:
    """Look where the result says that the current disks are. :param power: a node failed, which stops guests."""
    side, number = (lab.target, new) if row.get("current_disks") == "target" else (lab, vmid)
    cluster, entry, name = side.cluster, side.cluster.guest(number), before["name"]
    disks = [drive for drive in drives(cluster.config(entry).current, entry.type) if drive.storage] if entry else []
    if entry is None or not disks:
        yield "lost", f"{name} is gone"
        return
    if not all(any(cluster.storages.find(disk.volid, node) for node in cluster.nodes) for disk in disks):
        yield "lost", f"a disk of {name} is gone"
    if not power and not row.get("problems") and (name in running(side)) != before["running"]:
        yield "lost", f"{name} is not in the state that it had"
    if row.get("state") in ("moved", "there") and (row["runs_on"] == "target") != (name in running(side)) and not power:
        yield "untrue", f"{name} does not run on {row['runs_on']}"
    has = {"HA": cluster.ha.sid(entry) in cluster.ha.resources(), "replication": of_guest(cluster, number)}
    for what, key in (("HA", "ha"), ("replication", "replicate")):
        admitted = f"{name}  Not rebuilt: {what}" in lab.terminal or what in str(row.get("detached"))
        if key in before and not has[what] and not admitted:
            yield "unprotected", f"{name} has no {what}"


def campaign(
    first: int, runs: int, run: Callable[[int], tuple[Counter[str], list[str]]] = run
) -> tuple[Counter[str], list[str]]:
    """Try seeds until so many have moved guests; those whose guests are all blocked do not count."""
    total, lines, seed = Counter[str](), [], first
    while total["runs"] < runs:
        counts, found = run(seed)
        total, seed = total + counts, seed + 1
        lines += found
    return total, lines


if __name__ == "__main__":
    figures, violations = campaign(*map(int, sys.argv[1:3]))
    print(*violations, dict(figures), sep="\n")
