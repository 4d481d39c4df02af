# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws calls of the four core modules: for one guest, for a list, and in a loop."""

import random
from dataclasses import dataclass

from tests.integration.predictions import draw as twisted
from tests.integration.predictions import draw_calls
from tests.integration.witness import additions
from tests.integration.witness.limits import CHOICES, max_down_for
from tests.integration.witness.logins import FIREWALLED, LOGINS, WITH_HA, Login
from tests.integration.witness.scenes import STORAGES

SHUT_DOWN = "shutdown"
"""Stands among the tasks for the user's own shutdown of a guest."""
_EXTRAS = {
    "migrate": (
        *({"mode": "restart"}, {"mode": "online"}, {"eject": True}, {"with_local_disks": False}, {"bwlimit": "100M"}),
        *({"sync_first": True}, {"trim": True}, {"stop_timeout": "1m"}, {"link_mbit": 1000}, {"check": True}),
    ),
    "preflight": ({"mode": "restart"}, {"mode": "online"}, {"mode": "offline"}, {"fail_on": "warn"}),
    "move_disk": ({"delete": True}, {"allow_stop": False}, {"bwlimit": "100M"}, {"format": "raw"}, {"check": True}),
    "replication_job": (
        *({"rate": "10"}, {"rate": "50"}, {"schedule": "*/5"}, {"comment": "drawn"}, {"enabled": False}),
        *({"wait_for_sync": True}, {"sync_now": True}, {"timeout": "20m"}, {"check": True}),
    ),
}


@dataclass(frozen=True)
class Call:
    """:ivar tasks: the module and the options of each. :ivar made_sparse: storages that become sparse at the start.

    :ivar loses_snapshots: the node whose ZFS snapshots are destroyed at the start, which breaks its replicas.
    """

    layout: dict
    tasks: list
    login: Login
    made_sparse: tuple = ()
    loses_snapshots: str = ""


def draw_call(seed):
    dice = random.Random(f"call {seed}")
    login = dice.choice([LOGINS["root"], FIREWALLED, *LOGINS.values(), *WITH_HA.values()])
    kind = dice.choices((_of_predictions, _of_twists, _with_ha, _on_a_fleet), (3, 2, 3, 2))[0]
    # A share of its own would change the calls that have found a fault.
    if seed % 25 == 24:
        kind = _of_repair
    return kind(dice, seed, login)


def _of_repair(dice, _seed, login):
    """Replicas that may be broken, of guests that may have a second disk on any storage."""
    guests = {}
    for vmid in range(100, 100 + dice.randint(1, 3)):
        kind, first, second = dice.choice((("vm", "scsi0", "scsi1"), ("ct", "rootfs", "mp0")))
        disks = {first: "tank:2G"} | dice.choice(({}, {second: "tank:1G"}, {second: "nas:1G"}))
        guests[vmid] = {"node": "pve1", "memory": "1G", "type": kind, "disks": disks, "replicate": ["pve2"]}
    layout = {"nodes": ["pve1", "pve2", "pve3"], "storages": STORAGES, "guests": guests}
    tasks = _loop(dice, "replication_job", map(str, guests), target="pve2", repair=True)
    return Call(layout, tasks, dice.choice((login, LOGINS["root"])), loses_snapshots=dice.choice(("", "pve2", "pve2")))


def _of_predictions(dice, seed, login):
    """Replicas, pending changes, uneven nodes and thick storages."""
    call = dice.choice((draw_calls.draw_call, draw_calls.draw_call_with_defaults))(seed)
    return Call(call.cluster, [(call.module, call.options)], login, call.made_sparse)


def _of_twists(dice, seed, login):
    """One guest, and up to four things that may stand in its way."""
    case = twisted.draw(seed)
    options = {"guest": str(case.guest), "target": case.target, "mode": case.mode}
    options |= {"target_storage": case.storage_map} if case.storage_map else {}
    options |= {} if case.with_local_disks else {"with_local_disks": False}
    return Call(case.cluster, [(dice.choice(("migrate", "preflight")), options)], login)


def _with_ha(dice, seed, login):
    layout = additions.draw(1000 + seed)
    # The balancer would move guests between the items of a loop.
    layout = layout | {"datacenter": {"ha": layout["datacenter"]["ha"]}}
    return _on(dice, layout, login, weights=(6, 2, 1, 2, 1))


def _on_a_fleet(dice, _seed, login):
    """Similar guests on pve1, often with large thin disks that have snapshots."""
    pool = {"sparse": True, "size": "8T", "per_node": {"pve2": {"size": dice.choice(("10G", "1T", "1T", "1T"))}}}
    thin = {"storage": "tank", "size": dice.choice(("500G", "900G")), "used": dice.choice(("2G", "4G"))}
    disks = ({"disk": "nas:4G"}, {"disk": "tank:4G"}, {"disk": thin}, *[{"disk": thin, "snapshots": ["before"]}] * 3)
    guest = {"node": "pve1", "memory": "1G", "type": dice.choice(("vm", "ct")), **dice.choice(disks)}
    guests = dict.fromkeys(range(100, 100 + dice.randint(3, 5)), guest)
    if dice.random() < 0.4:
        guests[110] = {"node": "pve3", "memory": "1G", "disk": "nas:1G", "ha": True}
    layout = {
        "node_defaults": {"release": dice.choice((8.4, 9.1, 9.2, 9.3))},
        "nodes": ["pve1", "pve2", "pve3"],
        "storages": STORAGES | {"tank": STORAGES["tank"] | pool},
        "guests": guests,
    }
    return _on(dice, layout, login, weights=(2, 1, 2, 5, 1))


def _on(dice, layout, login, weights):
    """Return a call for some guests of one node. Now and then, no container can start again."""
    homes = {vmid: guest["node"] for vmid, guest in layout["guests"].items()}
    kind = dice.choices((_migrate, _preflight, _move_disk, _replication_job, _offline), weights)[0]
    if kind is _replication_job:
        homes = {vmid: node for vmid, node in homes.items() if "tank" in str(layout["guests"][vmid])} or homes
    home = dice.choice(list(homes.values()))
    there = [str(vmid) for vmid, node in homes.items() if node == home]
    guests = dice.sample(there, dice.choice((1, dice.randint(1, len(there)), len(there))))
    others = [node for node in layout["nodes"] if node != home]
    target = dice.choice((others[0], dice.choice(others)))
    if kind in (_migrate, _move_disk) and dice.random() < 0.2:
        layout = layout | {"faults": [{"task": "vzstart", "effect": {"fail": "startup for container failed"}}]}
    limits = max_down_for(layout) if kind is _migrate else {}
    return Call(layout, [(module, options | limits) for module, options in kind(dice, guests, target)], login)


def _loop(dice, module, items, **options):
    for extra in dice.sample(_EXTRAS[module], dice.choice((0, 1, 1, 2))):
        options |= extra
    return [(module, {"guest": item, **options}) for item in items]


def _migrate(dice, guests, target):
    if dice.random() < 0.5:
        return _loop(dice, "migrate", guests, target=target)
    return _loop(dice, "migrate", [guests], target=target, **dice.choice(CHOICES))


def _preflight(dice, guests, target):
    return _loop(dice, "preflight", dice.choice((guests, guests, [guests])), target=target)


def _move_disk(dice, guests, _target):
    return _loop(dice, "move_disk", guests, disk="all", storage=dice.choice(("san", "tank")), allow_stop=True)


def _replication_job(dice, guests, target):
    wanted = ({"target": target}, {"target": target, "rate": "10"}, {"replicas": [target]}, {"state": "absent"})
    return _loop(dice, "replication_job", guests, **dice.choices(wanted, (2, 3, 2, 1))[0])


def _offline(_dice, guests, target):
    """Ask before the outage, shut the guest down, and migrate it."""
    options = {"guest": guests[0], "target": target, "mode": "offline"}
    return [("preflight", options), (SHUT_DOWN, {"guest": guests[0]}), ("migrate", options)]
