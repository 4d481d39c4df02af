# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""One task with ``layouts`` gives each guest its wish or leaves it alone, and costs none of them anything.

``python -m tests.integration.layout.crowds --cases 500`` is the long run.
"""

import sys
from functools import cache

from yaml import safe_load

from tests.helpers.by_token import task
from tests.helpers.wire import scratch
from tests.integration.layout import events
from tests.integration.layout.draw_crowds import draw
from tests.integration.layout.losses import (
    Handover,
    broken_jobs,
    futures,
    lost_data,
    lost_replicas,
    stock_of,
    without_task,
)
from tests.integration.layout.sweep import options_of, sweep
from tests.integration.layout.wishes import after_each_write, place_of, rule_nodes


def export_faults(crowd, lab):
    """Yield what a task with the exported file would do. It should find nothing to change."""
    exported = task(lab, "export_info", layouts=True)
    if exported.get("failed"):
        yield f"the export fails: {exported['msg']}"
    elif layouts := safe_load(exported["text"])["pve_layouts"]:
        result = task(lab, "guest_layout", layouts=layouts, allow_stop=True, check=True, **crowd.login)
        if result["changed"]:
            yield f"the exported file changes {[name for name, row in result['guests'].items() if row['changed']]}"


def broken_placement(crowd, lab):
    """Return the names of the placement rules that do not hold."""
    found = set()
    for rule in crowd.options.get("placement", ()):
        nodes = {lab.cluster.guest(vmid).node for vmid in rule["guests"]}
        holds = {"apart": len(nodes) > 1, "together": len(nodes) == 1, None: nodes <= {*rule.get("nodes", ())}}
        found |= set() if holds[rule.get("keep")] else {rule["name"]}
    return found


def rows_of(crowd, result):
    """Return the result for each guest. A task that is refused as a whole has none of its own for them."""
    return {vmid: result.get("guests", {}).get(str(vmid), result) for vmid in crowd.layouts}


def state_of(lab, vmid):
    return place_of(lab, vmid), rule_nodes(lab, vmid)


def unfulfilled(lab, vmid, wish, ran):
    node, disks, targets, runs_on = place_of(lab, vmid)
    storages = {volid.partition(":")[0] for key, volid in disks.items() if not key.startswith("unused")}
    if (node, storages, targets) != (wish["node"], {wish["storage"]}, wish["replicas"]):
        yield f"it is on {node} and {sorted(storages)}, with jobs to {targets}"
    if ran and runs_on != (node,):
        yield f"it runs on {runs_on}"


def bad_failover(lab, vmid, wish):
    """Yield why HA might start a replicated guest where its disks are not, or nowhere else."""
    if not wish["replicas"] or f": {vmid}" not in (lab.cluster.fs.read("ha/resources.cfg") or ""):
        return
    named = sorted(rule_nodes(lab, vmid) or lab.cluster.nodes)
    if named != sorted([wish["node"], *wish["replicas"]]):
        yield f"HA may choose {named}"
    volumes = stock_of(lab, vmid).volumes
    lacking = (name for name in named if not all(lab.cluster.storages.find(volid, name) for volid in volumes))
    yield from (f"HA may choose {name}, which lacks a disk" for name in lacking)


def faults_of_result(crowd, lab, vmid, row, before):
    """:param row: the guest's result; None if it is not listed. :param before: its state before all runs."""
    if row is None or (row.get("failed") and not row["changed"] and not crowd.kill):
        (node, disks, *_rest), _rule = before
        # HA recovers the guests of a dead node by itself, with their disks as they are.
        is_recovered = not lab.cluster.nodes[node].up and place_of(lab, vmid)[1] == disks
        if state_of(lab, vmid) != before and not is_recovered:
            yield f"it was {'refused' if row else 'not listed'}, but has changed"
    elif not row.get("failed"):
        (*_place, ran), _rule = before
        yield from unfulfilled(lab, vmid, crowd.layouts[vmid], ran)
        if row["changed"]:
            yield from bad_failover(lab, vmid, crowd.layouts[vmid])


def costs(crowd, handover, future, control):
    vmid, before = handover.vmid, handover.before
    yield from lost_data(before, future, control, accepted=())
    yield from broken_jobs(handover.kept, before, future.later, control)
    if replicas := crowd.layouts.get(vmid, {}).get("replicas"):
        yield from lost_replicas(replicas if vmid in crowd.nightly else (), before, future.later, control)
        yield from ["a working replica has gone before its successor had its data"] * handover.is_early


def disagreements(foreseen, rows):
    """Yield the guests that only one of check mode and the run has refused."""
    for vmid, row in rows.items():
        if foreseen[vmid].get("failed") and not row.get("failed"):
            yield f"only --check refuses {vmid}: {foreseen[vmid]['msg']}"
        if row.get("failed") and not row["changed"] and not foreseen[vmid].get("failed"):
            yield f"only the run refuses {vmid}: {row['msg']}"


def judge(crowd, tell=lambda _text: None):
    """Return how the task has ended, and what is wrong with that."""
    with scratch():
        lab = crowd.start()
        wrong = list(export_faults(crowd, lab))
        states, broken = {vmid: state_of(lab, vmid) for vmid in crowd.vmids}, broken_placement(crowd, lab)
        handovers = {vmid: Handover(lab, stock_of(lab, vmid), vmid) for vmid in crowd.vmids}
        with after_each_write(lab, lambda: [handover.look() for handover in handovers.values()]):
            if crowd.kill:
                events.run_is_killed(lab, crowd.run, *crowd.kill)
            foreseen = None if crowd.kill else crowd.run(lab, check=True)
            result = crowd.run(lab)
    rows = rows_of(crowd, result)
    for vmid, row in rows.items():
        tell(f"{vmid} was {states[vmid]}\n    {row.get('msg') or [step['what'] for step in row['steps']]}")
    wrong += disagreements(rows_of(crowd, foreseen), rows) if foreseen else ()
    wrong += [f"the placement rule {name} is broken" for name in sorted(broken_placement(crowd, lab) - broken)]
    faults = {vmid: list(faults_of_result(crowd, lab, vmid, rows.get(vmid), states[vmid])) for vmid in crowd.vmids}
    controls = cache(lambda: without_task(crowd, crowd.vmids))
    for vmid, future in futures(lab, crowd.vmids).items():
        faults[vmid] += costs(crowd, handovers[vmid], future, lambda vmid=vmid: controls()[vmid])
    wrong += [f"{vmid}: {fault}" for vmid, own in faults.items() for fault in own]
    return _end(rows), wrong


def _end(rows):
    failures = [row for row in rows.values() if row.get("failed")]
    if halfway := [row for row in failures if row["changed"]]:
        return f"a guest has stopped halfway: {halfway[0]['msg']}"
    return "fulfilled" if not failures else "all are refused" if len(failures) == len(rows) else "some are refused"


if __name__ == "__main__":
    sys.exit(sweep(options_of(__doc__).parse_args(), draw, judge))
