# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest gets the same node, replicas and HA choices from ``guest_layout``, ``replication_policy`` and ``apply``.

``python -m tests.integration.layout.ways --cases 1000`` is the long run.
"""

import random
import sys
from dataclasses import replace
from itertools import count, pairwise

from tests.helpers.by_token import task
from tests.helpers.wire import scratch
from tests.integration.layout import events, wishes
from tests.integration.layout.sweep import options_of, sweep
from tests.integration.layout.wishes import GUEST, place_of, rule_nodes

NIGHTS = 4
"""A policy waits neither for first copies nor for removals, so it gets so many runs."""


def draw(seed):
    """Return a drawn cluster whose guest is on ZFS, with the wish for a node and replicas that have its pool."""
    rng = random.Random(f"ways {seed}")
    cases = (wishes.draw(f"ways {seed} {number}") for number in count())
    case = next(item for item in cases if len(_able_nodes(item)) > 1)
    node, *others = rng.sample(able := _able_nodes(case), rng.randint(2, len(able)))
    login = rng.choice([{}, {"features": ["everyday", "ha", "replication"], "shells": False}]) if case.login else {}
    return replace(case, wish={"node": node, "replicas": sorted(others)}, login=login, offline="")


def _able_nodes(case):
    guest = case.cluster["guests"][GUEST]
    storage = case.cluster["storages"][guest.get("rootfs", guest.get("scsi0")).partition(":")[0]]
    return storage.get("nodes", case.cluster["nodes"]) if storage["type"] == "zfspool" else []


def _nodes(case):
    return sorted([case.wish["node"], *case.wish["replicas"]])


def by_layout(case, lab):
    return case.run(lab)


def by_policy(case, lab):
    """A policy must name the guest's node. So it keeps that until the guest has migrated."""
    home = events.home_of(lab).name
    if home != case.wish["node"]:
        result = _nights(case, lab, sorted({home, *_nodes(case)}))
        if not result.get("failed"):
            result = task(lab, "migrate", guest=[str(GUEST)], target=[case.wish["node"]], **case.login)
        if result.get("failed"):
            return result
    return _nights(case, lab, _nodes(case))


def _nights(case, lab, nodes):
    rules = [{"guests": {"vmids": [GUEST]}, "replicas": nodes}]
    for _night in range(NIGHTS):
        result = task(lab, "replication_policy", rules=rules, ha="create", **case.login)
        if result.get("failed") or not (result["changed"] or result["waiting"]):
            break
        events.run_jobs(lab)
    return result


def by_apply(case, lab):
    wanted = {
        "replication_rules": [{"guests": [GUEST], "replicas": _nodes(case)}],
        "replication_ha": "create",
        "pve_placement": [{"name": "home", "guests": [GUEST], "nodes": [case.wish["node"]]}],
    }
    return task(lab, "apply", wanted=wanted, allow=["moves", "stops", "removals"], **case.login)


WAYS = {"guest_layout": by_layout, "replication_policy": by_policy, "apply": by_apply}


def choices(lab, vmid):
    """Return the nodes on which HA may recover a guest, in groups, the best first. No rule allows all alike."""
    priorities = rule_nodes(lab, vmid) or dict.fromkeys(lab.cluster.nodes, 0)
    levels = sorted(set(priorities.values()), reverse=True)
    return [sorted(node for node, priority in priorities.items() if priority == level) for level in levels]


def outcome(case, way):
    """Return the message of a failure, and the place that the guest has when removals are over."""
    lab = case.start()
    with scratch():
        result = way(case, lab)
    lab.advance(70)
    node, _disks, targets, runs_on = place_of(lab)
    place = {"node": (node, runs_on), "replicas": targets, "HA choices": choices(lab, GUEST)}
    return result.get("failed") and result["msg"], place | {"HA choices of the other guest": choices(lab, 101)}


def contradicts_users_rule(case):
    """Return whether a rule that no task may change allows a node without a copy, or does not want the guest's."""
    ha = case.cluster["ha"]
    if "own" not in ha.get("rules", ha.get("groups", ())):
        return False
    groups = choices(case.start(), GUEST)
    return case.wish["node"] not in groups[0] or not {node for group in groups for node in group} <= {*_nodes(case)}


def judge(case, tell=lambda _text: None, ways=WAYS):
    """Return how the first way has ended, and in what the others differ from it.

    Against a rule of the user, ``guest_layout`` refuses, a policy lists the rule, and ``apply`` does what it can.
    Then only the ways that succeed are compared.
    """
    outcomes = {name: outcome(case, way) for name, way in ways.items()}
    for name, (message, place) in outcomes.items():
        tell(f"{name}: {message or 'ok'}\n    {place}")
    failures = {name: " ".join(message.split()) for name, (message, _place) in outcomes.items() if message}
    places = {name: place for name, (message, place) in outcomes.items() if not message}
    wrong = [fault for pair in pairwise(places.items()) for fault in _differences(*pair)]
    if failures and contradicts_users_rule(case):
        return "a rule of the user contradicts the wish", wrong
    wrong += [f"{name} fails, but not {next(iter(places))}: {text}" for name, text in failures.items() if places]
    return next(iter(failures.values()), "fulfilled"), wrong


def _differences(one, other):
    (name, place), (other_name, other_place) = one, other
    for what, value in place.items():
        if value != other_place[what]:
            yield f"{what}: {name} ends with {value}, and {other_name} with {other_place[what]}"


if __name__ == "__main__":
    sys.exit(sweep(options_of(__doc__).parse_args(), draw, judge))
