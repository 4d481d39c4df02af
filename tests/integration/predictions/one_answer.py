# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The action ``preflight``, check mode and the run give one answer, for migrations and for the plan of a drain.

``python -m tests.integration.predictions.one_answer [--cases N] [--first SEED] [--show]``
"""

import argparse
import os
import random
import sys
from collections import Counter
from unittest import mock

from tests.helpers.by_action import action
from tests.helpers.client import Lab
from tests.helpers.wire import scratch
from tests.integration.predictions.draw import draw
from tests.integration.predictions.run import BEFORE_WITH_HA
from tests.integration.witness import drawn
from tests.integration.witness.judge import guest_tasks

_TASKS_OF_A_MIGRATION = ("qmigrate", "vzmigrate", "hamigrate", "qmshutdown", "vzshutdown")


def draw_task(seed):
    """Return a lab, the options of ``migrate``, and the login. Every second cluster has many HA rules."""
    dice = random.Random(f"task {seed}")
    if seed % 2:
        case = draw(seed)
        layout, guest, target = case.cluster, case.guest, case.target
        options = {"mode": case.mode, "with_local_disks": case.with_local_disks, "target_storage": case.storage_map}
    else:
        layout = drawn.draw(seed)
        # The balancer would change the cluster between the three tasks.
        layout["datacenter"].get("crs", {}).pop("ha-auto-rebalance", None)
        guest = dice.choice(list(layout["guests"]))
        target = dice.choice([node for node in layout["nodes"] if node != layout["guests"][guest]["node"]])
        options = dice.choices(({}, {"target_storage": "nas"}, {"with_local_disks": False}), (10, 1, 1))[0]
        if dice.random() < 0.3:
            layout["guests"][guest] |= {"memory": "12G", "memory_used": "11G"}
            layout["node_defaults"] |= _slow_link()
    options |= {"guest": str(guest), "target": target}
    if dice.random() < 0.2:
        options["mode"] = dice.choice(("restart", "restart", "online", "offline"))
    if dice.random() < 0.15:
        options["eject"] = True
    if dice.random() < 0.4:
        others = [str(vmid) for vmid in layout["guests"] if vmid != guest and dice.random() < 0.6]
        options["guest"] = dice.choice(([str(guest), *others], [*others, str(guest)], "all"))
    if dice.random() < 0.3:
        options["target"] = list(dict.fromkeys([target, dice.choice(list(layout["nodes"]))]))
    login = {"features": dice.choice(((), ("migrate",), ("migrate", "drain"))), "shells": dice.random() < 0.6}
    lab = Lab.from_dict(layout)
    lab.advance(BEFORE_WITH_HA)
    return lab, options, login


def _slow_link():
    bridge = {"address": "10.0.0.1<n>/24", "ports": "eno1", "speed": "1Gbit"}
    return {"address": "10.0.0.1<n>", "network": {"eno1": {"speed": "1Gbit"}, "vmbr0": bridge}}


def compare(seed, say=lambda *_words: None):
    """Return how the migration of a case has ended, and each way in which the answers differ."""
    lab, options, login = draw_task(seed)
    say(options, login)

    def task(name, **given):
        result = action(lab, name, **login, **given)
        say(f"{name}{' --check' * given.get('check', False)}: {result.get('msg', 'ok')} {sorted(_warnings(result))}")
        return result

    with scratch(), mock.patch.object(os, "fsync", lambda _file: None):
        source = lab.cluster.guest(100).node
        differences = list(_compare_drain(task("preflight", node=source), task("drain", node=source, check=True)))
        foretold, checked = task("preflight", **options), task("migrate", check=True, **options)
        before = Counter(guest_tasks(lab.cluster, *_TASKS_OF_A_MIGRATION))
        done = task("migrate", **options)
    tried = Counter(guest_tasks(lab.cluster, *_TASKS_OF_A_MIGRATION)) - before
    failures = [row for row in done.get("guests", [done]) if row.get("failed")]
    is_refused = any(row["failure"].get("guest") not in tried for row in failures)
    # The one intended difference: a play may shut the guest down between preflight and its migration.
    is_early = options.get("mode") == "offline" and "option-refused" in _warnings(foretold)
    if bool(foretold.get("failed")) != bool(checked.get("failed")) and not (is_early and checked.get("failed")):
        differences.append("preflight and check mode differ")
    if (is_refused and not checked.get("failed")) or (checked.get("failed") and not failures):
        differences.append("check mode and the run differ")
    if any("the HA manager migrated it" in row["msg"] for row in failures):
        differences.append("HA has undone a migration")
    if failures and not foretold.get("failed") and not _warnings(foretold):
        differences.append("the run fails without any warning of preflight")
    for name in sorted((_warnings(done) | _warnings(checked)) - _ids(foretold)):
        differences.append(f"preflight lacks {name}")
    if is_refused:
        return "refused", differences
    return "failed" if failures else "migrated", differences


def _compare_drain(foretold, checked):
    # An account that may only read can check a drain for another one.
    if checked.get("failure", {}).get("kind") == "permission":
        return
    if bool(foretold.get("failed")) != bool(checked.get("failed")):
        yield "preflight and the drain differ"
    for name in sorted(_warnings(checked) - _ids(foretold)):
        yield f"preflight lacks {name} of the drain"
    if not checked.get("failed") and _schedule(foretold) != _schedule(checked):
        yield "the drain has another plan"


def _schedule(result):
    moves = result.get("plan", {}).get("moves", ())
    return {move["guest"]: (move["target"], move["mode"], round(move["seconds"])) for move in moves}


def _warnings(result):
    return {found["id"] for found in result.get("findings", ()) if found["severity"] == "warn"}


def _ids(result):
    return {found["id"] for found in result.get("findings", ()) if found["severity"] != "info"}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cases", type=int, default=1000)
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--show", action="store_true", help="print the answer of each task")
    arguments = parser.parse_args()
    ends, wrong = Counter(), 0
    for seed in range(arguments.first, arguments.first + arguments.cases):
        end, differences = compare(seed, print) if arguments.show else compare(seed)
        ends[end] += 1
        if differences:
            wrong += 1
            print(f"seed {seed}: {'; '.join(differences)}", flush=True)
    print(f"{wrong} of {arguments.cases} cases differ: {dict(ends)}")
    return int(bool(wrong))


if __name__ == "__main__":
    sys.exit(main())
