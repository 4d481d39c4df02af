# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the README's upgrade costs the clients of full clusters: against the best choice, other ways, and its plan.

Each cluster is upgraded twice: as it is, and after a run in which each guest has rebooted with its node.
"""

from __future__ import annotations

import copy
from dataclasses import dataclass, field
from statistics import median

from tests.bench.least_outage import Choices, downtimes, rebooting_each_node
from tests.helpers.client import Lab
from tests.helpers.upgrade_job import Job, outdated
from tests.helpers.wire import connected, scratch
from tests.integration.chaos.full import KINDS, MIB, draw, used_mib

MUST_BE_ZERO = ("downtime_refused", "downtime_unfinished", "downtime_overfilled", "downtime_more_than_reboots")
CLUSTERS = 8
"""Of each kind. All can be upgraded, so each refusal is untrue."""


@dataclass
class Run:
    """Times are in seconds, and memory is in percent of a node."""

    refused: bool = False
    unfinished: bool = False
    downtime: float = 0.0
    peak: float = 0.0
    planned_peak: float = 0.0
    errors: list[float] = field(default_factory=list)
    """For each guest whose own times the plan knew, by what share it missed its downtime."""


def run(lab, cluster):
    found, began = Run(), lab.cluster.engine.now
    used = {vmid: used_mib(guest) * MIB for vmid, guest in cluster["guests"].items()}

    def watch_memory():
        for node in lab.cluster.nodes.values():
            found.peak = max(found.peak, 100 * (node.own_memory + sum(map(used.get, node.running))) / node.memory)

    with connected(lab, watch_memory):
        job = Job(lab, pinned="auto", homing="end").run()
    lab.advance(300)
    found.refused = job.planned is None or bool(job.planned.problems)
    found.unfinished = not found.refused and bool(job.error or outdated(lab))
    if job.error:
        print(f"    {job.error}")
        return found
    real = downtimes(lab, cluster, began)
    found.downtime = sum(real.values())
    rooms = [room for room in job.planned.proof.rooms if not room.storage]
    found.planned_peak = max((100 * room.peak / room.limit for room in rooms), default=found.peak)
    rows = [row for row in (*job.planned.moves, *job.planned.stays) if row.downtime]
    for vmid in {row.guest for row in rows} - {row.guest for row in rows if row.assumed}:
        planned = sum(row.downtime for row in rows if row.guest == vmid)
        found.errors.append(abs(planned - real.get(vmid, 0)) / max(1, real.get(vmid, 0)))
    return found


def upgrade(cluster, with_history):
    lab = Lab.from_dict(copy.deepcopy(cluster))
    lab.advance(240)
    with scratch():
        if with_history:
            with connected(lab):
                Job(lab, restart_only=True, stay="all").succeed()
        return run(lab, cluster)


def measure_cluster(kind, seed):
    cluster = draw(kind, seed)
    runs = [upgrade(cluster, with_history) for with_history in (False, True)]
    choices = Choices(cluster)
    row = {"best": choices.best(), "administrator": choices.administrator(), "reboots": rebooting_each_node(cluster)}
    ours = ", ".join(f"{item.downtime:.0f} s ({item.peak:.0f} %, planned {item.planned_peak:.0f})" for item in runs)
    print(f"  {kind} {seed}: {ours}; " + ", ".join(f"{name} {value:.0f} s" for name, value in row.items()), flush=True)
    return row | {"kind": kind, "runs": runs}


def ratio(rows, other, number=0):
    return round(sum(row["runs"][number].downtime for row in rows) / max(1, sum(row[other] for row in rows)), 3)


def measure(tiny: bool = False) -> dict[str, float]:
    kinds = ["homelab"] if tiny else KINDS
    rows = [measure_cluster(kind, seed) for kind in kinds for seed in range(1 if tiny else CLUSTERS)]
    runs = [item for row in rows for item in row["runs"]]
    figures = {
        "downtime_clusters": len(rows),
        "downtime_refused": sum(item.refused for item in runs),
        "downtime_unfinished": sum(item.unfinished for item in runs),
        "downtime_overfilled": sum(item.peak > 100 for item in runs),
        "downtime_more_than_reboots": sum(item.downtime > row["reboots"] for row in rows for item in row["runs"]),
        "downtime_ratio_to_best": ratio(rows, "best"),
        "downtime_ratio_to_best_with_history": ratio(rows, "best", 1),
        "downtime_peak_memory_error": round(max(abs(item.peak - item.planned_peak) for item in runs), 1),
        "downtime_plan_error": round(median([error for item in runs for error in item.errors] or [0]), 3),
    }
    for kind in kinds:
        of_kind = [row for row in rows if row["kind"] == kind]
        figures[f"downtime_ratio_to_reboots_{kind}"] = ratio(of_kind, "reboots")
        figures[f"downtime_ratio_to_administrator_{kind}"] = ratio(of_kind, "administrator")
    return figures
