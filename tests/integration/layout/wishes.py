# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws an uneven cluster with a wish for one guest, and judges by the state of the lab what comes of it.

``python -m tests.integration.layout.wishes --cases 5000`` is the long run. It prints each kind of refusal.
"""

import copy
import random
import sys
from contextlib import contextmanager
from dataclasses import dataclass, replace
from itertools import count
from unittest import mock

import yaml

from pve_lab.ha import rules as ha_rules
from pve_lab.rehearsal.loss import take_stock
from tests.helpers.by_token import task
from tests.helpers.client import Lab
from tests.helpers.failover import survives
from tests.helpers.wire import scratch
from tests.integration.layout.sweep import options_of, sweep
from tests.integration.predictions.scarce import with_scarce

GUEST = 100
ZFS = {"type": "zfspool", "content": "images,rootdir", "sparse": True, "size": "100G"}
LOGINS = (
    *[{}] * 3,
    *[{"features": ["everyday", "ha"], "shells": False}] * 3,
    {"features": ["everyday"], "shells": False},
    {"features": ["migrate", "move_disk", "stop", "ha"], "shells": False},
)


@dataclass(frozen=True)
class Case:
    """:ivar able: the nodes on which the guest can start, if some lack what it needs."""

    cluster: dict
    wish: dict
    login: dict
    offline: str = ""
    disabled: bool = False
    able: tuple = ()

    def start(self):
        lab = Lab.from_dict(copy.deepcopy(self.cluster))
        lab.advance(90)
        if self.disabled:
            lab.put(f"/cluster/replication/{GUEST}-0", {"disable": 1})
        if self.offline:
            lab.cluster.power_off(lab.cluster.nodes[self.offline])
            lab.advance(240)
        return lab

    def run(self, lab, **options):
        return task(lab, "guest_layout", guest=str(GUEST), **self.wish, **self.login, **options)

    def text(self):
        head = f"# wish: {self.wish}; login: {self.login}; offline: {self.offline}; disabled: {self.disabled}\n"
        return head + yaml.safe_dump(self.cluster, default_flow_style=None, width=120)


def draw(seed):
    rng = random.Random(f"layout {seed}")
    names = [f"pve{number + 1}" for number in range(rng.choice([3, 4, 4]))]
    storages = {
        "tank": ZFS | {"pool": "tank"},
        "fast": ZFS | {"pool": "fast", "sparse": rng.random() < 0.7},
        "ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "1T"},
        "thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "content": "images,rootdir", "size": "100G"},
    }
    for name in ("fast", "thin"):
        if rng.random() < 0.4:
            storages[name]["nodes"] = sorted(rng.sample(names, rng.randint(1, len(names) - 1)))
    is_managed = rng.random() < 0.5
    now = draw_place(rng, names, storages, is_managed)
    guest = draw_guest(rng, now, is_managed)
    release = rng.choice(["8.4", "9.2", "9.2", "9.3"])
    ha = {"settled": True} | (_rule(rng, names, now, guest, release) if is_managed else {})
    other = {"node": now["node"], "memory": "512M", "disk": "ceph:1G", "ha": True}
    cluster = {"node_defaults": {"release": release}, "nodes": names, "storages": storages, "ha": ha}
    cluster["guests"] = {GUEST: guest, 101: other}

    wish = draw_place(rng, names, storages, is_managed)
    if wish["storage"] != now["storage"] and wish["storage"] != "ceph" and rng.random() < 0.15:
        storages[wish["storage"]]["per_node"] = {rng.choice([wish["node"], *wish["replicas"]]): {"used": "99G"}}
    if wish["replicas"] and rng.random() < 0.3:
        wish["replicas"].append(wish["node"])
    wish = {name: value for name, value in wish.items() if rng.random() < 0.88}
    wish |= {"allow_stop": rng.random() < 0.9} | rng.choice([{}, {}, {"schedule": "*/5", "rate": 100}])
    spare = [name for name in names[1:] if name != now["node"]]
    offline = rng.choice(spare) if len(names) == 4 and rng.random() < 0.15 else ""
    login = rng.choice(LOGINS) if release != "8.4" else {}
    return Case(cluster, wish, login, offline, disabled=bool(now["replicas"]) and rng.random() < 0.15)


def draw_scarce(seed):
    """Draw an HA-managed guest that needs something which only some nodes have."""
    cases = (draw(f"scarce {seed} {number}") for number in count())
    case = next(item for item in cases if item.cluster["guests"][GUEST]["ha"])
    cluster, able = with_scarce(random.Random(f"scarce {seed}"), case.cluster)
    return replace(case, cluster=cluster, able=tuple(able))


def draw_place(rng, names, storages, is_managed):
    storage = rng.choice(["tank", "tank", "fast", "fast", "ceph", "ceph", *["thin"] * (not is_managed)])
    able = storages[storage].get("nodes", names)
    node = rng.choice(able)
    others = [name for name in able if name != node]
    number = rng.choice([1, 1, 2, 3] if is_managed else [0, 1, 1, 2]) if storages[storage]["type"] == "zfspool" else 0
    return {"node": node, "storage": storage, "replicas": sorted(rng.sample(others, min(number, len(others))))}


def draw_guest(rng, place, is_managed):
    storage = place["storage"]
    guest = {"node": place["node"], "memory": "512M", "ha": is_managed, "running": rng.random() < 0.85}
    if is_managed:
        guest["ha"] = {"state": "started" if guest["running"] else "stopped"}
    second = rng.choice(["", "", f"{storage}:1G", "ceph:1G", f"{storage}:1G,replicate=0"])
    if rng.random() < 0.3:
        guest |= {"type": "ct", "rootfs": f"{storage}:2G"} | ({"mp0": f"{second},mp=/srv"} if second else {})
    else:
        guest |= {"scsi0": f"{storage}:2G"} | ({"scsi1": second} if second else {})
        guest |= {"efidisk": storage, "tpm": storage} if rng.random() < 0.15 else {}
    return guest | ({"replicate": place["replicas"]} if place["replicas"] else {})


def _rule(rng, names, place, guest, release):
    """Return no rule, one of the collection, or one of the user. It may be for another guest too."""
    holders = sorted({place["node"], *place["replicas"]})
    kind = rng.choice(["none", "ours", "ours", "user"])
    if kind == "none" or (kind == "ours" and len(holders) < 2):
        return {}
    name = "-".join(["replicas", *holders]) if kind == "ours" else "own"
    nodes = holders if kind == "ours" else sorted({*holders, *rng.sample(names, rng.randint(1, len(names)))})
    if release == "8.4":
        guest["ha"]["group"] = name
        return {"groups": {name: {"nodes": nodes, "restricted": True}}}
    sids = [f"{guest.get('type', 'vm')}:{GUEST}", *["vm:101"] * (rng.random() < 0.3)]
    rule = {"type": "node-affinity", "resources": sids, "nodes": nodes, "strict": kind == "ours" or rng.random() < 0.7}
    return {"rules": {name: rule}}


def place_of(lab, vmid=GUEST):
    """Return the node of the guest, its disks, the targets of its jobs, and where it runs."""
    stock = take_stock(lab.cluster)[vmid]
    jobs = (job for job in lab.get("/cluster/replication") if job["guest"] == vmid and not job.get("remove_job"))
    return stock.node, stock.disks, sorted(job["target"] for job in jobs), stock.runs_on


def rule_nodes(lab, vmid=GUEST):
    """Return the nodes of a guest's HA rule as the lab's HA reads it; None without one."""
    compiled, _dropped = ha_rules.compile_rules(ha_rules.all_rules(lab.cluster), list(lab.cluster.nodes))
    rule = compiled.places.get(f"vm:{vmid}") or compiled.places.get(f"ct:{vmid}")
    return rule and dict(rule)


@contextmanager
def after_each_write(lab, look):
    request = lab.request

    def watched(method, *given, **named):
        answer = request(method, *given, **named)
        if method != "GET":
            look()
        return answer

    with mock.patch.object(lab, "request", watched):
        yield


def unfulfilled(case, lab, before):
    """Yield what is not as the wish says, or as it was if the wish leaves it out."""
    old_node, old_disks, old_targets, ran = before
    node, disks, targets, runs_on = place_of(lab)
    wanted_node = case.wish.get("node", old_node)
    swapped = [old_node if name == wanted_node else name for name in old_targets]
    storages = {key: case.wish.get("storage", volid.partition(":")[0]) for key, volid in old_disks.items()}
    if (node, runs_on) != (wanted_node, (wanted_node,) * len(ran)):
        yield f"it is on {node}, and runs on {runs_on}"
    # An unused disk may be on any storage.
    storages |= {key: volid.partition(":")[0] for key, volid in disks.items() if key.startswith("unused")}
    if {key: volid.partition(":")[0] for key, volid in disks.items()} != storages:
        yield f"its disks are {disks}"
    if targets != sorted(set(case.wish.get("replicas", swapped)) - {wanted_node}):
        yield f"its jobs lead to {targets}"
    config = lab.cluster.config(lab.cluster.guest(GUEST)).current
    local = {volid for volid in disks.values() if not lab.cluster.storages.is_shared(volid.partition(":")[0])}
    copied = {volid for key, volid in disks.items() if volid in local and "replicate=0" not in config[key]}
    for name in sorted(lab.cluster.nodes.keys() - {node, case.offline}):
        has = set()
        for storage in ("tank", "fast", "thin"):
            if storage in case.cluster["storages"] and lab.cluster.storages.enabled(storage, name):
                has |= {row["volid"] for row in lab.get(f"/nodes/{name}/storage/{storage}/content", {"vmid": GUEST})}
        if has != (copied if name in targets else set()):
            yield f"{name} has {sorted(has)}"


def judge(case, tries_failover=True, tell=lambda _text: None):
    """Return how the wish has ended, and what is wrong with that."""
    lab = case.start()
    before, rule_of_other, had_rule = place_of(lab), rule_nodes(lab, 101), rule_nodes(lab)
    rules = []
    with scratch(), after_each_write(lab, lambda: rules.append(rule_nodes(lab))):
        predicted = case.run(lab, check=True)
        if rules:
            return "checked", ["check mode has written"]
        result = case.run(lab)
        tell(f"result: {result.get('msg') or result['steps']}")
        wrong = []
        if [predicted.get(key) for key in ("failed", "changed")] != [result.get(key) for key in ("failed", "changed")]:
            wrong.append(f"--check said {predicted.get('msg', predicted['changed'])}, not {result.get('msg', 'ok')}")
        if result.get("failed"):
            return result["msg"], [*wrong, *[f"it has written before: {result['msg']}"] * bool(rules)]
        if predicted.get("diff") != result["diff"]:
            wrong.append(f"--check showed {predicted.get('diff')}, not {result['diff']}")
        wrong += unfulfilled(case, lab, before)
        shares_rule = had_rule and rule_of_other
        if had_rule and rules[-1:] != [None] and rules.count(None) > bool(shares_rule):
            wrong.append("the guest was without its rule")
        if rule_nodes(lab, 101) != rule_of_other:
            wrong.append("the rule of another guest has changed")
        wrong += _named_in_vain(case, lab, had_rule, result["warnings"])
        again = case.run(lab)
        if again["changed"] or again.get("failed"):
            wrong.append(f"a second run is not ok: {again.get('msg', again.get('steps'))}")
    if tries_failover and case.cluster["guests"][GUEST]["ha"] and result["changed"] and _has_lost_failover(case):
        wrong.append("it has lost its failover")
    return "changed" if result["changed"] else "ok", wrong


def _named_in_vain(case, lab, had_rule, warnings):
    """Yield the nodes that the guest's rule has gained, although the guest cannot start there.

    If it can start on no replica, one has to be named for the sake of migrations, with a warning.
    """
    has_left_storage = "side" in case.cluster["storages"] and "storage" in case.wish
    if case.able and not has_left_storage:
        gained = (rule_nodes(lab) or {}).keys() - (had_rule or {}).keys()
        if {job["target"] for job in lab.get("/cluster/replication") if int(job["guest"]) == GUEST}.isdisjoint(
            case.able
        ):
            gained = {name for name in gained if not any(f"names {name} for lack of" in text for text in warnings)}
        yield from (f"its rule now names {name}, where it cannot start" for name in sorted(gained - {*case.able}))


def _has_lost_failover(case):
    def after():
        with scratch():
            case.run(lab := case.start())
        return lab

    # With four nodes, the loss of a second one costs the quorum.
    return not case.offline and not survives(after, GUEST) and survives(case.start, GUEST)


def main():
    parser = options_of(__doc__)
    parser.add_argument("--no-failovers", action="store_true", help="do not try the loss of the guest's node")
    parser.add_argument("--scarce", action="store_true", help="the guest needs what only some nodes have")
    options = parser.parse_args()
    chosen = draw_scarce if options.scarce else draw
    return sweep(options, chosen, lambda case, tell: judge(case, not options.no_failovers, tell))


if __name__ == "__main__":
    sys.exit(main())
