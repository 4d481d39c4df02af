# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws healthy clusters whose HA is set up in all the ways that Proxmox VE allows."""

import random

from pve_lab.ha.rules import all_rules, infeasible
from tests.integration.witness.goals import SOURCE, all_run
from tests.integration.witness.judge import guest_tasks
from tests.integration.witness.scenes import STORAGES
from tests.integration.witness.world import World

POLICIES = ("conditional", "freeze", "failover", "migrate")
SOFTWARE = (
    {"release": 8.4, "version": "8.4.14"},
    {"release": 9.1, "upgrade": 9.2},
    {"release": 9.2, "upgrade": 9.3},
    {"release": 9.3, "version": "9.3.1"},
)
"""Nodes that only reboot have one version of pve-manager, because an upgrade takes no guest back to an older one."""


def draw(seed):
    """Return the first cluster file of a seed whose rules Proxmox VE takes, and on which HA has nothing to do."""
    dice = random.Random(seed)
    frame = _frame(dice)
    while True:
        layout = frame | _guests_and_rules(dice, frame)
        if is_at_rest(layout):
            return layout


def is_at_rest(layout):
    cluster = World(layout).cluster
    if infeasible(all_rules(cluster), list(cluster.nodes)):
        return False
    return not guest_tasks(cluster, "qmigrate", "vzmigrate") and not any(all_run(cluster))


def has_groups(layout):
    return layout["node_defaults"]["release"] < 9


def has_balancer(layout):
    return "ha-auto-rebalance" in layout["datacenter"].get("crs", {})


def _frame(dice):
    """Return the nodes and the options of the datacenter."""
    nodes = [f"pve{number + 1}" for number in range(dice.choice((2, 3, 3, 3, 4)))]
    software = dice.choice(SOFTWARE)
    datacenter = {"ha": {"shutdown_policy": dice.choice(POLICIES)}}
    if software["release"] >= 9.2 and dice.random() < 0.4:
        datacenter["crs"] = {"ha": "static", "ha-auto-rebalance": 1}
    elif dice.random() < 0.15:
        datacenter["crs"] = {"ha-rebalance-on-start": 1}
    frame = {
        "node_defaults": {"boot": "1m", "memory": "64G", "usb": ["0529:0001"], **software},
        "nodes": nodes,
        "datacenter": datacenter,
        "storages": STORAGES,
        "guest_defaults": {"memory": "2G", "memory_used": "1G", "disk": "nas:2G", "shutdown": "10s"},
    }
    return frame | {"qdevice": True} if len(nodes) == 2 else frame


def _guests_and_rules(dice, frame):
    nodes = frame["nodes"]
    homes = [SOURCE, SOURCE, *dice.choices(nodes, k=dice.randint(1, 5))]
    guests = {100 + number: _guest(dice, home, frame) for number, home in enumerate(homes)}
    managed = [vmid for vmid, guest in guests.items() if "ha" in guest]
    ha = {"master": dice.choice(nodes)}
    if has_groups(frame):
        ha["groups"] = _groups(dice, guests, managed, nodes)
    else:
        ha["rules"] = _rules(dice, guests, managed, nodes)
    return {"guests": guests, "ha": ha}


def _guest(dice, home, frame):
    """A healthy cluster only gives the balancer VMs that run anywhere.

    It knows neither replicas nor devices, and restarts a VM whose partner is a container.
    """
    kind = dice.choices(({}, {"type": "ct"}, {"usb0": "host=0529:0001"}), (6, 1, 1))[0]
    guest = {"node": home} | kind
    is_managed = dice.random() < 0.85 and not (has_balancer(frame) and kind)
    guest |= {"ha": True} if is_managed else {"onboot": 1}
    if dice.random() < 0.45:
        others = [node for node in frame["nodes"] if node != home]
        count = len(others) if has_balancer(frame) else dice.randint(1, len(others))
        guest |= {"disk": "tank:1G", "replicate": dice.sample(others, count)}
    return guest


def _places(dice, home, nodes, may_rank=True):
    """Return the nodes of a rule or group. A guest without failback may be at home on one of low priority."""
    others = dice.sample([node for node in nodes if node != home], dice.randrange(len(nodes)))
    if may_rank and dice.random() < 0.6:
        return [f"{home}:3", *(f"{node}:{dice.choice((1, 1, 2, 4))}" for node in others)]
    return [home, *others]


def _groups(dice, guests, managed, nodes):
    groups = {}
    for vmid in managed:
        if dice.random() < 0.7:
            home = guests[vmid]["node"]
            name = f"{home}-{dice.randrange(2)}"
            settings = {"restricted": dice.random() < 0.3, "nofailback": dice.random() < 0.3}
            groups.setdefault(name, {"nodes": _places(dice, home, nodes), **settings})
            guests[vmid]["ha"] = {"group": name}
    return groups


def _rules(dice, guests, managed, nodes):
    sids = {vmid: f"{guests[vmid].get('type', 'vm')}:{vmid}" for vmid in managed}
    pairs = [(one, other) for one in managed for other in managed if one < other]
    rules, tied, inheriting = {}, set(), set()
    for pair in dice.sample(pairs, min(len(pairs), dice.randint(0, 3))):
        is_together = guests[pair[0]]["node"] == guests[pair[1]]["node"]
        rules[f"pair-{len(rules)}"] = {
            "type": "resource-affinity",
            "resources": [sids[vmid] for vmid in pair],
            "affinity": "positive" if is_together else "negative",
        }
        tied.update(pair)
        if is_together:
            inheriting.add(dice.choice(pair))
    for vmid in managed:
        if dice.random() < 0.15:
            guests[vmid]["ha"] = {"failback": 0}
        if vmid not in inheriting and dice.random() < 0.6:
            rules[f"place-{vmid}"] = {
                "type": "node-affinity",
                "resources": [sids[vmid]],
                "nodes": _places(dice, guests[vmid]["node"], nodes, may_rank=vmid not in tied),
                "strict": dice.random() < 0.3,
            }
    return rules
