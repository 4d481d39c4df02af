# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the README's upgrade costs the clients of full clusters: against the best choice, other ways, and its plan.

Each cluster is upgraded twice: as it is, and after a run in which each guest has rebooted with its node.

``python -m tests.bench.downtime NAME...`` explains clusters, such as ``tofu`` or ``office-3``.
"""

from __future__ import annotations

import argparse
import copy
import json
import sys
from dataclasses import dataclass, field
from pathlib import Path
from statistics import median
from typing import Any

import yaml

from tests.bench import least_outage as judge
from tests.helpers.client import Lab
from tests.helpers.upgrade_job import Job, outdated
from tests.helpers.wire import connected, scratch
from tests.integration.chaos.full import KINDS, draw

MUST_BE_ZERO = (
    "downtime_refused",
    "downtime_unfinished",
    "downtime_overfilled",
    "downtime_more_than_reboots",
    "downtime_guests_worse_than_reboot",
    "downtime_homes_down_together",
    "downtime_guests_left_away",
    "downtime_too_far_from_1_6_0",
    "downtime_too_slow",
)
MAX_RATIO = 1.15
"""Of all downtime to that in 1.6.0, and of the median upgrade's duration to that in 1.5.0."""
AS_REBOOTS = 1.01
"""Where nearly every guest has to stay, an upgrade is as good as plain reboots, give or take some seconds."""
CLUSTERS = 8
"""Of each kind. All can be upgraded, so each refusal is untrue."""
LABS = Path(__file__).with_name("labs")
FILES = ["tofu", "duo", "k3s", "nas", "closet", "gate", "mesh"]
NAMES = [*FILES, *(f"{kind}-{seed}" for seed in range(CLUSTERS) for kind in KINDS)]
DURATIONS = Path(__file__).with_name("durations-1.5.0.json")
"""The seconds in which release 1.5.0 upgrades each cluster without a history; null if it does not finish."""
DOWNTIMES = Path(__file__).with_name("downtimes-1.6.0.json")
"""The seconds of downtime with release 1.6.0, without a history and with one; null if it does not finish."""


@dataclass
class Run:
    """Times are in seconds, and memory is in percent of a node."""

    refused: bool = False
    unfinished: bool = False
    text: str = ""
    began: float = 0.0
    duration: float = 0.0
    downtimes: dict[int, float] = field(default_factory=dict)
    spans: list[judge.Span] = field(default_factory=list)
    together: list[tuple[judge.Span, judge.Span]] = field(default_factory=list)
    away: list[int] = field(default_factory=list)
    peak: float = 0.0
    planned_peak: float = 0.0
    errors: list[float] = field(default_factory=list)
    """For each guest whose own times the plan knew, by what share it missed its downtime."""

    @property
    def finished(self) -> bool:
        return not (self.refused or self.unfinished)

    @property
    def downtime(self) -> float:
        return sum(self.downtimes.values())


@dataclass
class Row:
    """One cluster.

    :ivar runs: the upgrade without a history, and that with one.
    :ivar others: the downtime of each way that they are compared with, in seconds.
    :ivar worse: the guests that had a history, and were worse off than in a plain reboot.
    """

    name: str
    runs: list[Run]
    others: dict[str, float]
    worse: list[int]


def describe(name: str) -> dict[str, Any]:
    """Return the cluster of a file in ``labs``, or the random one that a name like ``office-3`` stands for."""
    kind, _dash, seed = name.partition("-")
    if seed:
        return draw(kind, int(seed))
    cluster = yaml.safe_load((LABS / f"{name}.yml").read_text("utf-8"))
    if len(cluster["nodes"]) == 2:
        # Without one, a reboot costs the quorum, and the upgrade is rightly refused.
        cluster["qdevice"] = True
    return cluster


def run(lab: Lab) -> Run:
    found, homes = Run(began=lab.cluster.engine.now), judge.places(lab)
    used = {vmid: judge.needed_memory(lab, vmid) for vmid in homes}

    def watch_memory() -> None:
        for node in lab.cluster.nodes.values():
            found.peak = max(found.peak, 100 * (node.own_memory + sum(map(used.get, node.running))) / node.memory)

    with connected(lab, watch_memory):
        job = Job(lab, pinned="auto", homing="end").run()
    found.duration = lab.cluster.engine.now - found.began
    found.text = job.text
    lab.advance(300)
    found.refused = job.planned is None or bool(job.planned.problems)
    found.unfinished = not found.refused and bool(job.error or outdated(lab) or homes.keys() - judge.places(lab))
    if job.error:
        print(f"    {job.error}")
        return found
    real = found.downtimes = judge.downtimes(lab, found.began)
    found.spans = judge.spans(lab, found.began)
    found.away = sorted(vmid for vmid, _node in homes.items() - judge.places(lab).items())
    found.together = judge.down_together(found.spans, homes)
    rooms = [room for room in job.planned.proof.rooms if not room.storage]
    found.planned_peak = max((100 * room.peak / room.limit for room in rooms), default=found.peak)
    rows = [row for row in (*job.planned.moves, *job.planned.stays) if row.downtime]
    for vmid in {row.guest for row in rows} - {row.guest for row in rows if row.assumed}:
        planned = sum(row.downtime for row in rows if row.guest == vmid)
        found.errors.append(abs(planned - real.get(vmid, 0)) / max(1, real.get(vmid, 0)))
    return found


def upgrade(cluster: dict[str, Any], with_history: bool) -> Run:
    lab = Lab.from_dict(copy.deepcopy(cluster))
    lab.advance(240)
    with scratch():
        if with_history:
            with connected(lab):
                earlier = Job(lab, restart_only=True, stay="all").run()
            if earlier.error:
                print(f"    The reboots that make the history failed: {earlier.error}")
                return Run(unfinished=True, text=earlier.text)
            lab.advance(300)
            # Weeks lie between two upgrades, in which the guests fill their memory again.
            for vmid, node in judge.places(lab).items():
                lab.cluster.nodes[node].running[vmid].growing_since = None
        return run(lab)


def measure_cluster(name: str, explain: bool = False) -> Row:
    cluster = describe(name)
    runs = [upgrade(cluster, with_history) for with_history in (False, True)]
    plain = judge.rebooting_each_node(cluster)
    choices = judge.Choices(cluster, plain)
    best, staying = choices.best()
    others = {"best": best, "administrator": choices.administrator(), "reboots": sum(plain.values())}
    worse = judge.worse_than_reboot(runs[1].downtimes, plain)
    if explain:
        for title, item in zip(("without", "with"), runs, strict=True):
            print(f"=== {name} {title} a history\n{item.text}")
            print_guests(item, choices, plain, staying)
    ours = ", ".join(f"{item.downtime:.0f} s ({item.peak:.0f} %, planned {item.planned_peak:.0f})" for item in runs)
    print(f"  {name}: {ours}; " + ", ".join(f"{way} {value:.0f} s" for way, value in others.items()))
    for vmid in worse:
        print(f"    {vmid} is down for {runs[1].downtimes[vmid]:.0f} s, and {plain[vmid]:.0f} s in a plain reboot")
    pairs = {f"{one.vmid}+{other.vmid}" for item in runs for one, other in item.together}
    if pairs:
        print("    down together:", *sorted(pairs))
    if away := {vmid for item in runs for vmid in item.away}:
        print("    not at home:", *sorted(away))
    sys.stdout.flush()
    return Row(name, runs, others, worse)


def print_guests(item: Run, choices: judge.Choices, plain: dict[int, float], staying: list[int]) -> None:
    """Print the seconds that each guest was down and could have been, and when in the run it was down."""
    print("  guest home  HA   down  plain  limit  alone   trip  best    when")
    for home, guests in choices.guests.items():
        for ways in sorted(guests, key=lambda ways: ways.vmid):
            vmid = ways.vmid
            trip = min(ways.trips.values(), default=float("inf"))
            seconds = (item.downtimes.get(vmid, 0), plain[vmid], judge.allowed_s(plain[vmid]), ways.stay, trip)
            cells = "".join(f"{value:7.0f}" for value in seconds)
            own = [span for span in item.spans if span.vmid == vmid]
            when = [f"{span.began - item.began:.0f}-{span.ended - item.began:.0f}" for span in own]
            print(f"  {vmid:5} {home:5} {'HA' if ways.ha else '':2}{cells} ", end=" ")
            print("stays  " if vmid in staying else "leaves ", *when)


def ratio(rows: list[Row], other: str, number: int = 0) -> float:
    """Return the downtime of the runs that have finished, over that of another way on the same clusters."""
    rows = [row for row in rows if row.runs[number].finished]
    return round(sum(row.runs[number].downtime for row in rows) / max(1, sum(row.others[other] for row in rows)), 3)


def duration_ratio(rows: list[Row]) -> float:
    """Return the median of an upgrade's duration over that in 1.5.0; NaN if no cluster has both."""
    before = json.loads(DURATIONS.read_bytes())
    ratios = [row.runs[0].duration / before[row.name] for row in rows if row.runs[0].finished and before.get(row.name)]
    return round(median(ratios or [float("nan")]), 3)


def ratio_to_1_6_0(rows: list[Row]) -> float:
    """Return the sum of all downtime over that in 1.6.0, of the runs that both have finished."""
    before = json.loads(DOWNTIMES.read_bytes())
    runs = [pair for row in rows for pair in zip(row.runs, before.get(row.name, ()), strict=False)]
    both = [(item.downtime, seconds) for item, seconds in runs if item.finished and seconds is not None]
    return round(sum(ours for ours, _then in both) / max(1, sum(then for _ours, then in both)), 3)


def figures_of(rows: list[Row]) -> dict[str, float]:
    runs = [item for row in rows for item in row.runs]
    to_best = [ratio(rows, "best", number) for number in (0, 1)]
    duration = duration_ratio(rows)
    figures = {
        "downtime_clusters": len(rows),
        "downtime_refused": sum(item.refused for item in runs),
        "downtime_unfinished": sum(item.unfinished for item in runs),
        "downtime_overfilled": sum(item.peak > 100 for item in runs),
        "downtime_more_than_reboots": sum(
            item.downtime > AS_REBOOTS * row.others["reboots"] for row in rows for item in row.runs
        ),
        "downtime_guests_worse_than_reboot": sum(len(row.worse) for row in rows),
        "downtime_homes_down_together": sum(len(item.together) for item in runs),
        "downtime_ratio_to_best": to_best[0],
        "downtime_ratio_to_best_with_history": to_best[1],
        "downtime_guests_left_away": sum(len(item.away) for item in runs),
        "downtime_ratio_to_1_6_0": ratio_to_1_6_0(rows),
        "downtime_too_far_from_1_6_0": int(ratio_to_1_6_0(rows) > MAX_RATIO),
        "downtime_duration_ratio_to_1_5_0": duration,
        "downtime_too_slow": int(duration > MAX_RATIO),
        "downtime_peak_memory_error": round(
            max((abs(item.peak - item.planned_peak) for item in runs if item.finished), default=0), 1
        ),
        "downtime_plan_error": round(median([error for item in runs for error in item.errors] or [0]), 3),
    }
    kinds: dict[str, list[Row]] = {}
    for row in rows:
        kinds.setdefault(row.name.partition("-")[0], []).append(row)
    for kind, of_kind in kinds.items():
        figures[f"downtime_ratio_to_reboots_{kind}"] = ratio(of_kind, "reboots")
        figures[f"downtime_ratio_to_administrator_{kind}"] = ratio(of_kind, "administrator")
    return figures


def measure(tiny: bool = False) -> dict[str, float]:
    return figures_of([measure_cluster(name) for name in (["homelab-0"] if tiny else NAMES)])


def save_durations(names: list[str]) -> None:
    """Store how long the upgrades take. The checkout must have ``plugins`` and ``roles`` of release 1.5.0."""
    durations = json.loads(DURATIONS.read_bytes())
    for name in names:
        found = upgrade(describe(name), with_history=False)
        durations[name] = round(found.duration) if found.finished else None
        print(f"  {name}: {durations[name]}", flush=True)
        DURATIONS.write_text(json.dumps(durations, indent=2, sort_keys=True) + "\n", encoding="utf-8")


def save_downtimes(names: list[str]) -> None:
    """Store the downtime of the upgrades. The checkout must have ``plugins`` and ``roles`` of release 1.6.0."""
    downtimes = json.loads(DOWNTIMES.read_bytes())
    for name in names:
        runs = [upgrade(describe(name), with_history) for with_history in (False, True)]
        downtimes[name] = [round(item.downtime) if item.finished else None for item in runs]
        print(f"  {name}: {downtimes[name]}", flush=True)
        DOWNTIMES.write_text(json.dumps(downtimes, indent=2, sort_keys=True) + "\n", encoding="utf-8")


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.bench.downtime")
    parser.add_argument("names", nargs="*", default=NAMES, help="a file in labs, or KIND-SEED; default: all")
    parser.add_argument("--brief", action="store_true", help="print neither the runs nor each guest")
    parser.add_argument("--save-durations", action="store_true", help=save_durations.__doc__)
    parser.add_argument("--save-downtimes", action="store_true", help=save_downtimes.__doc__)
    options = parser.parse_args(arguments)
    if options.save_downtimes:
        save_downtimes(options.names)
        return 0
    if options.save_durations:
        save_durations(options.names)
        return 0
    figures = figures_of([measure_cluster(name, explain=not options.brief) for name in options.names])
    wrong = [key for key in MUST_BE_ZERO if figures[key]]
    for key, value in figures.items():
        print(f"  {key:44} {value:g}{'   FAILED: must be 0' if key in wrong else ''}")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
