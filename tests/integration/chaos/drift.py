# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Export, drift and apply on random clusters: ``python -m tests.integration.chaos.drift --runs 500 --seed 0``.

The lab's own files say what has changed, and whether all is as before. Some runs also give a storage another ID. In
every second one, requests and moves fail, and apply is killed. Each seed is also one of :mod:`drift_operator`.
"""

from __future__ import annotations

import argparse
import contextlib
import itertools
import random
import sys
import traceback

from tests.helpers.drift_case import EVERYTHING, exported, not_in_order, run
from tests.helpers.inprocess import Killed
from tests.helpers.wire import scratch
from tests.integration.chaos import drift_operator
from tests.integration.chaos import drift_world as world
from tests.integration.chaos.judge import contents, running

FAULTS = (
    {"match": {"method": "PUT"}, "effect": {"cut": "after"}},
    {"match": {"method": "PUT"}, "effect": {"cut": "before"}},
    {"match": {"method": "POST"}, "effect": {"cut": "after"}},
    {"match": {"method": "DELETE"}, "effect": {"cut": "after"}},
    {"match": {"method": "PUT"}, "effect": {"status": 500, "reason": "cfs-lock error: no luck"}},
    {"match": {"path": "/config$"}, "effect": {"status": 500, "reason": "got no answer"}},
    {"match": {"path": "/status/start$"}, "effect": {"status": 500, "reason": "start failed"}},
    {"task": "qmigrate", "phase": "memory", "effect": {"fail": "migration status error: failed"}},
    {"shell": "sed", "effect": {"fail": "sed: couldn't open temporary file"}},
)


def one(seed):
    """:raises AssertionError: something went wrong."""
    dice = random.Random(seed)
    lab = world.grown(dice)
    wanted, before = exported(lab), world.settings(lab)
    assert exported(lab) == wanted
    assert not_in_order(lab, wanted) == {}, "drift in a fresh export"
    for _move in range(dice.randint(1, 5)):
        world.legal_move(lab, dice)
    assert not_in_order(lab, wanted) == {}, "drift after legal moves"

    changed = {item for change in dice.sample(world.CHANGES, dice.randint(1, 4)) for item in change(lab, dice)}
    # Two changes may cancel out: a job is removed and added as it was, or a storage added and removed.
    now = world.settings(lab)
    changed -= {world.replicas_of(vmid) for vmid in lab.cluster.fs.vmlist if now.get(vmid) == before.get(vmid)}
    changed -= {("storages", name) for _area, name in changed if now.get(name) == before.get(name)}
    pair = _break_placement(lab, dice, wanted)
    changed |= {("placement", "pair")} if pair else set()
    assert not_in_order(lab, wanted) == dict.fromkeys(changed, "drifted"), changed

    renamed = dice.random() < 0.5 and ("storages", "tank") not in changed
    if renamed:
        wanted["zfs_storage_standard"]["vmdata"] = wanted["zfs_storage_standard"].pop("tank")
        before["vmdata"] = before.pop("tank")
    data = {vmid: contents(lab.cluster, vmid) for vmid in lab.cluster.fs.vmlist}
    runs, deleted = running(lab.cluster), world.note_deletions(lab)
    writes = lab.gateway.log.writes
    checked = run(lab, "apply", wanted=wanted, allow=EVERYTHING, check=True)
    assert checked["changed"] == bool(changed or renamed)
    assert lab.gateway.log.writes == writes, "--check has written"

    if seed % 2:
        _apply_in_trouble(lab, dice, wanted)
        checked = run(lab, "apply", wanted=wanted, allow=EVERYTHING, take_over=True, check=True)
    result = run(lab, "apply", wanted=wanted, allow=EVERYTHING, take_over=True, plan=checked["plan_id"])
    assert result.get("done"), result.get("exception") or result["msg"]
    assert [step["what"] for step in result["steps"]] == [step["what"] for step in checked["steps"]]
    writes = lab.gateway.log.writes
    assert not run(lab, "apply", wanted=wanted, allow=EVERYTHING)["changed"]
    assert lab.gateway.log.writes == writes, "a second run has written"

    lab.advance(2000)
    assert world.settings(lab) == before
    assert not pair or world.node_of(lab, pair[0]) != world.node_of(lab, pair[1])
    assert {vmid: contents(lab.cluster, vmid) for vmid in data} == data, "a disk is lost"
    assert running(lab.cluster) == runs, "a guest is off"
    assert not renamed or not world.on(lab, "tank")
    assert not [vmid for vmid, node in deleted if node in before.get(vmid, [()])[0]], "a replica was deleted"
    assert run(lab, "status_info")["work"] == []


def _break_placement(lab, dice, wanted):
    """Return two guests that a new rule keeps apart, and that share a node."""
    shared = world.on_shared_storage(lab)
    if len(shared) < 2 or dice.random() < 0.4:
        return None
    first, second = dice.sample(shared, 2)
    if world.node_of(lab, first) != world.node_of(lab, second):
        world.move(lab, first, world.node_of(lab, second))
    rule = {"name": "pair", "guests": [first, second], "keep": "apart", "strict": dice.random() < 0.5}
    wanted.setdefault("pve_placement", []).append(rule)
    return first, second


def _apply_in_trouble(lab, dice, wanted):
    for fault in dice.sample(FAULTS, 2):
        lab.cluster.faults.add(fault | {"nth": dice.randint(1, 6)})
    for _kill in range(3):
        steps, last = itertools.count(), dice.randint(150, 1200)

        def step(steps=steps, last=last):
            if next(steps) >= last:
                raise Killed

        with contextlib.suppress(Killed):
            result = run(lab, "apply", wanted=wanted, allow=EVERYTHING, take_over=True, step=step)
            assert "exception" not in result, result["exception"]
        lab.advance(dice.choice((0, 5, 1000)))
    lab.cluster.faults.clear(None)
    lab.advance(400)


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.integration.chaos.drift", description=__doc__)
    parser.add_argument("--runs", type=int, default=1000)
    parser.add_argument("--seed", type=int, default=0, help="the first seed")
    parser.add_argument("--operator", action="store_true", help="only the runs with bad files")
    options = parser.parse_args()
    wrong = 0
    for seed in range(options.seed, options.seed + options.runs):
        try:
            with scratch():
                drift_operator.one(random.Random(seed))
                if not options.operator:
                    one(seed)
        except AssertionError:
            wrong += 1
            print(f"seed {seed}: {traceback.format_exc(limit=-1)}", flush=True)
    print(f"{wrong} of {options.runs} runs from seed {options.seed} on went wrong")
    return int(wrong > 0)


if __name__ == "__main__":
    sys.exit(main())
