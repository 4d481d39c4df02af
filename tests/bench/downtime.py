# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What upgrades of ordinary clusters cost with ``pinned=auto``: against the least possible, ``stop``, and the plan."""

from __future__ import annotations

import copy
from statistics import median

from tests.bench.least_outage import least_outages, outages
from tests.chaos.ordinary import draw
from tests.chaos.wire import connected, scratch
from tests.conformance.client import Lab
from tests.integration.upgrade_job import Job, operator_state, outdated

MUST_BE_ZERO = ("downtime_more_than_stop",)
CLUSTERS = 50


def upgrade(cluster, pinned):
    """Return the real and the planned seconds without service, by VMID."""
    lab = Lab.from_dict(copy.deepcopy(cluster))
    lab.advance(240)
    before = operator_state(lab)
    with scratch(), connected(lab):
        plan = Job(lab, pinned=pinned, homing="end").succeed().planned
    assert (operator_state(lab), outdated(lab)) == (before, [])
    planned = {}
    for item in (*plan.moves, *plan.stays):
        planned[item.guest] = planned.get(item.guest, 0) + item.outage
    return outages(lab), planned


def measure(tiny: bool = False) -> dict[str, float]:
    rows = []
    for seed in range(1 if tiny else CLUSTERS):
        cluster = draw(seed)
        real, planned = (sum(seconds.values()) for seconds in upgrade(cluster, "auto"))
        least, stop = sum(least_outages(cluster).values()), sum(upgrade(cluster, "stop")[0].values())
        print(f"  {seed:2}: least {least:5.0f} s, auto {real:5.0f} s, planned {planned:5.0f} s, stop {stop:5.0f} s")
        rows.append({"least": least, "auto": real, "planned": planned, "stop": stop})
    total = {key: sum(row[key] for row in rows) for key in rows[0]}
    ratios = [row["auto"] / row["least"] for row in rows]
    errors = [abs(row["planned"] - row["auto"]) / row["auto"] for row in rows]
    return {
        "downtime_clusters": len(rows),
        "downtime_ratio_to_least": round(total["auto"] / total["least"], 3),
        "downtime_ratio_to_least_worst": round(max(ratios), 3),
        "downtime_ratio_to_stop": round(total["auto"] / total["stop"], 3),
        "downtime_more_than_stop": sum(row["auto"] > row["stop"] for row in rows),
        "downtime_plan_error": round(median(errors), 3),
        "downtime_plan_error_worst": round(max(errors), 3),
    }
