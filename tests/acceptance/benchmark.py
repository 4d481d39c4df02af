# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``make acceptance-bench INVENTORY=FILE``: compare the duration of a drain with that of Proxmox VE's own tools.

Both move the same VMs with the same parallelism, in turns. Our time is that of the whole ``ansible-playbook``.
"""

from __future__ import annotations

import argparse
import os
import re
import statistics
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from contextlib import redirect_stdout
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.acceptance.cluster import ClusterError
from tests.acceptance.site import collections_to_test, open_site
from tests.acceptance.stage import IDS, NAME, Stage, Unsuitable
from tests.acceptance.user import User
from tools.area import BUILD

LOG = BUILD / "acceptance-bench.log"
HA_WORKERS = 4
"""How many guests an LRM moves at a time, unless ``max_workers`` is set."""
_UNITS_S = {"h": 3600, "min": 60, "s": 1}


@dataclass(frozen=True, slots=True, kw_only=True)
class Timing:
    """:ivar before_s: until the first migration started. :ivar after_s: since the last one ended."""

    seconds: float
    before_s: float
    after_s: float
    estimate_s: int | None

    def __str__(self) -> str:
        idle = f"{self.before_s:.0f} s before the first move, {self.after_s:.0f} s after the last"
        if self.estimate_s is None:
            return f"{self.seconds:5.1f} s ({idle})"
        error = self.estimate_s / self.seconds - 1
        return f"{self.seconds:5.1f} s ({idle}), estimated {self.estimate_s} s ({error:+.0%})"


Round = tuple[dict[str, Timing], Timing]
"""Our drains by name, and the tool of Proxmox VE."""


def estimate_in(output: str) -> int | None:
    """Return the seconds that the first line of a drain announces."""
    announced = re.search(r"Draining .*, about (.*)", output)
    if announced is None:
        return None
    return sum(int(count) * _UNITS_S[unit] for count, unit in re.findall(r"(\d+) (h|min|s)\b", announced[1]))


class Benchmark:
    def __init__(self, stage: Stage, user: User, guests: int) -> None:
        self.stage, self.cluster, self.user = stage, stage.cluster, user
        self.vmids = IDS[:guests]

    def create_guests(self) -> None:
        storage = self.stage.shared
        if storage is None:
            storage = NAME
            self.stage.add_storage(NAME, "usual")
        self.stage.start(*(self.stage.create_vm(vmid, f"vm{vmid}", storage) for vmid in self.vmids))

    def play(self, command: str) -> str:
        with LOG.open("a", encoding="utf-8") as log, redirect_stdout(log):
            return self.user.run_unjudged(command)

    def guests_on(self, node: str) -> int:
        return sum(place.split("/")[2] == node for place in self.stage.judge.places().values())

    def measure(self, node: str, drain: Callable[[], str]) -> Timing:
        """:raises ClusterError: not every guest has left with one successful migration."""
        self.stage.judge.wait_for_names()
        cluster_start, start = self.cluster.get(f"/nodes/{node}/time")["time"], time.monotonic()
        output = drain()
        seconds = time.monotonic() - start
        tasks = self.cluster.get(f"/nodes/{node}/tasks", typefilter="qmigrate", since=cluster_start, limit=1000)
        if self.guests_on(node) or [task["status"] for task in tasks] != ["OK"] * len(self.vmids):
            raise ClusterError(f"Not all guests have left {node} with one successful migration. See its tasks.")
        return Timing(
            seconds=seconds,
            before_s=min(task["starttime"] for task in tasks) - cluster_start,
            after_s=max(0, cluster_start + seconds - max(task["endtime"] for task in tasks)),
            estimate_s=estimate_in(output),
        )

    def drain(self, source: str, target: str, parallel: int, *, maintenance: bool = False) -> Timing:
        command = f"evacuate_node -e node={source} -e maintenance={maintenance}"
        timing = self.measure(source, lambda: self.play(f"{command} -e targets={target} -e parallel={parallel}"))
        self.play(f"{command} -e state=abandoned")
        return timing

    def migrateall(self, source: str, target: str, parallel: int) -> Timing:
        words = ("pvenode", "migrateall", target, "--maxworkers", str(parallel), "--with-local-disks", "1")
        return self.measure(source, lambda: self.cluster.run(source, *words).decode())

    def plain_round(self, number: int, parallel: int) -> Round:
        """One tool moves the guests away, and the other one back. They swap these parts in each round."""
        first, second = self.cluster.nodes[:2]
        if number % 2:
            ours = self.drain(first, second, parallel)
            theirs = self.migrateall(second, first, parallel)
        else:
            theirs = self.migrateall(first, second, parallel)
            ours = self.drain(second, first, parallel)
        return {"evacuate_node": ours}, theirs

    def maintenance(self, node: str, action: str, guests: int) -> str:
        """Switch the mode, and wait until the node has so many guests and all of them run."""
        self.cluster.run(node, "ha-manager", "crm-command", "node-maintenance", action, node)
        self.wait_for_guests(node, guests)
        return ""

    def wait_for_guests(self, node: str, guests: int) -> None:
        def settled() -> bool:
            services = self.cluster.get("/cluster/ha/status/manager_status")["manager_status"]["service_status"]
            started = [service["node"] for service in services.values() if service["state"] == "started"]
            return len(started) == len(self.vmids) and started.count(node) == guests

        self.cluster.wait(f"{guests} guests on {node}", settled)

    def ha_round(self) -> Round:
        """The HA manager brings back what its maintenance mode has moved, so the guests end where they began."""
        first, second = self.cluster.nodes[:2]
        with_mode = self.drain(first, second, HA_WORKERS, maintenance=True)
        theirs = self.measure(second, lambda: self.maintenance(second, "enable", 0))
        self.maintenance(second, "disable", len(self.vmids))
        without_mode = self.drain(second, first, HA_WORKERS)
        return {"evacuate_node": without_mode, "with maintenance=true": with_mode}, theirs

    def prefer_first_node(self, guests: int) -> None:
        """Add an HA rule that prefers the first node for so many guests, which all are on."""
        first = self.cluster.nodes[0]
        resources = ",".join(f"vm:{vmid}" for vmid in self.vmids[:guests])
        self.cluster.change(
            "POST", "/cluster/ha/rules", rule=NAME, type="node-affinity", resources=resources, nodes=first
        )
        self.wait_for_guests(first, len(self.vmids))

    def preferred_round(self) -> Round:
        """Both empty the first node, and may use all others. HA would ignore a list of targets."""
        first = self.cluster.nodes[0]
        command = f"evacuate_node -e node={first} -e maintenance=true"
        ours = self.measure(first, lambda: self.play(f"{command} -e parallel={HA_WORKERS}"))
        self.play(f"{command} -e state=returned")
        self.wait_for_guests(first, len(self.vmids))
        theirs = self.measure(first, lambda: self.maintenance(first, "enable", 0))
        self.maintenance(first, "disable", len(self.vmids))
        return {"with a preferred node": ours}, theirs


def compare(rival: str, rounds: int, one_round: Callable[[int], Round]) -> None:
    ratios = defaultdict(list)
    for number in range(1, rounds + 1):
        ours, theirs = one_round(number)
        for name, timing in ours.items():
            ratios[name].append(timing.seconds / theirs.seconds)
        for name, timing in (ours | {rival: theirs}).items():
            print(f"{number}  {name:21} {timing}", flush=True)
    for name, values in ratios.items():
        print(f"Median ratio of {name} to {rival}: {statistics.median(values):.2f}", flush=True)


def compare_with_ha(benchmark: Benchmark, options: argparse.Namespace) -> None:
    stage = benchmark.stage
    if not (stage.shared and stage.survives_a_node):
        print("Skipped HA: it needs a shared storage with files, and three votes.")
        return
    stage.add_to_ha(*benchmark.vmids)
    if options.only in (None, "ha"):
        compare("maintenance mode", options.rounds, lambda _number: benchmark.ha_round())
    if options.only in (None, "preferred"):
        benchmark.prefer_first_node(options.preferring or max(1, options.guests // 2))
        compare("maintenance mode", options.rounds, lambda _number: benchmark.preferred_round())


def run(options: argparse.Namespace, folder: Path) -> None:
    with open_site(folder) as site:
        stage, user = Stage(site.cluster), User(site.cluster, site.inventory, folder, collections_to_test())
        benchmark = Benchmark(stage, user, options.guests)
        print(f"{site.cluster.version}, {options.guests} VMs on {stage.shared or NAME}. Log: {LOG}", flush=True)
        stage.clear()
        try:
            with user.account():
                benchmark.create_guests()
                if options.only in (None, "plain"):
                    compare("pvenode migrateall", options.rounds, lambda n: benchmark.plain_round(n, options.parallel))
                if options.only != "plain":
                    compare_with_ha(benchmark, options)
        finally:
            stage.clear()


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.acceptance.benchmark", description=__doc__)
    parser.add_argument("--guests", type=int, default=10, choices=range(1, len(IDS) + 1), metavar="N")
    parser.add_argument("--rounds", type=int, default=3, choices=range(1, 100), metavar="N")
    parser.add_argument("--parallel", type=int, default=2, help="moves at a time, without HA")
    parser.add_argument("--only", choices=("plain", "ha", "preferred"))
    parser.add_argument("--preferring", type=int, metavar="N", help="VMs whose HA rule prefers their node (half)")
    options = parser.parse_args()
    if not os.environ.get("ACCEPTANCE_INVENTORY"):
        sys.exit("The benchmark needs a genuine cluster: set INVENTORY.")
    LOG.write_text("", encoding="utf-8")
    with tempfile.TemporaryDirectory() as folder:
        try:
            run(options, Path(folder))
        except (Unsuitable, ClusterError, pytest.fail.Exception) as problem:
            sys.exit(str(problem))


if __name__ == "__main__":
    main()
