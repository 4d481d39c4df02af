# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draws a cluster of up to eight nodes with several guests, a past, placement rules, and ``layouts`` for them."""

import copy
import random
from dataclasses import dataclass

import yaml

from tests.helpers.by_token import task
from tests.helpers.client import Lab
from tests.integration.layout import events, marks
from tests.integration.layout.past import KILL, add_disks, draw_past
from tests.integration.layout.wishes import GUEST, ZFS, draw_guest, draw_place


@dataclass(frozen=True)
class Crowd:
    """:ivar past: each event with the guest that it happens to. :ivar nightly: the guests whose wish is unchanged.

    :ivar kill: the write after which a first run dies, and the seconds until the next.
    """

    cluster: dict
    layouts: dict
    options: dict
    login: dict
    past: tuple = ()
    nightly: tuple = ()
    kill: tuple = ()

    @property
    def vmids(self):
        return sorted(self.cluster["guests"])

    def start(self):
        lab = Lab.from_dict(copy.deepcopy(self.cluster))
        lab.advance(90)
        for vmid in self.vmids:
            marks.mark_disks(lab, vmid)
            marks.write(lab, 1, vmid)
        for number, (vmid, name, *given) in enumerate(self.past, 2):
            getattr(events, name)(lab, *given, **{} if name == "node_returns" else {"vmid": vmid})
            for other in self.vmids:
                if lab.cluster.is_running(lab.cluster.guest(other)) and not events.is_busy(lab, other):
                    marks.write(lab, number, other)
        return lab

    def run(self, lab, **more):
        layouts = {str(vmid): wish for vmid, wish in self.layouts.items()}
        return task(lab, "guest_layout", layouts=layouts, **self.options, **self.login, **more)

    def text(self):
        rows = [f"# past: {self.past}; kill: {self.kill}", f"# options: {self.options}; login: {self.login}"]
        rows += [f"# {vmid}: {wish}" for vmid, wish in self.layouts.items()]
        return "\n".join([*rows, yaml.safe_dump(self.cluster, default_flow_style=None, width=120)])


def draw(seed):
    rng = random.Random(f"crowd {seed}")
    names = [f"pve{number + 1}" for number in range(rng.randint(3, 8))]
    release = rng.choice(["8.4", "9.2", "9.2", "9.3"])
    storages = _storages(rng, names)
    cluster = {"node_defaults": {"release": release}, "nodes": names, "storages": storages, "guests": {}}
    cluster["ha"] = {"settled": True}
    places, layouts = {}, {}
    for vmid in range(GUEST, GUEST + rng.randint(3, 6)):
        is_managed = rng.random() < 0.6
        places[vmid] = draw_place(rng, names, storages, is_managed)
        cluster["guests"][vmid] = guest = draw_guest(rng, places[vmid], is_managed)
        add_disks(rng, guest, places[vmid]["storage"])
        if is_managed and places[vmid]["replicas"] and rng.random() < 0.7:
            _add_rule(cluster, vmid, places[vmid])
        if vmid == GUEST or rng.random() < 0.85:
            layouts[vmid] = places[vmid] if rng.random() < 0.3 else draw_place(rng, names, storages, is_managed)
    past, kill = _past(rng, cluster, places)
    options = {"allow_stop": True, "parallel": rng.choice([1, 4, 4, 0]), "placement": _placement(rng, names, places)}
    # A token cannot see the snapshots of a ZFS source, so few of its disk moves would start.
    login = {"features": ["everyday", "ha"], "shells": False} if release != "8.4" and rng.random() < 0.25 else {}
    nightly = tuple(vmid for vmid, wish in layouts.items() if wish == places[vmid])
    return Crowd(cluster, layouts, options, login, past, nightly, kill)


def _storages(rng, names):
    """The pool ``fast`` may be too small for all guests that want it."""
    fast = ZFS | {"pool": "fast", "size": rng.choice(["100G", "100G", "8G"])}
    if rng.random() < 0.3:
        fast["nodes"] = sorted(rng.sample(names, rng.randint(2, len(names))))
    return {
        "tank": ZFS | {"pool": "tank"},
        "fast": fast,
        "ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "1T"},
        "thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "content": "images,rootdir", "size": "100G"},
    }


def _add_rule(cluster, vmid, place):
    """Guests with the same nodes share a rule of the collection."""
    guest, nodes = cluster["guests"][vmid], sorted([place["node"], *place["replicas"]])
    name = "-".join(["replicas", *nodes])
    if cluster["node_defaults"]["release"] == "8.4":
        guest["ha"]["group"] = name
        cluster["ha"].setdefault("groups", {})[name] = {"nodes": nodes, "restricted": True}
        return
    rule = {"type": "node-affinity", "resources": [], "nodes": nodes, "strict": True}
    rule = cluster["ha"].setdefault("rules", {}).setdefault(name, rule)
    rule["resources"].append(f"{guest.get('type', 'vm')}:{vmid}")


def _past(rng, cluster, places):
    """Return the events of one guest's past, and a kill, which is left for the task itself."""
    vmid = rng.choice([vmid for vmid, place in places.items() if place["replicas"]] or [GUEST])
    boot = "rootfs" if "rootfs" in cluster["guests"][vmid] else "scsi0"
    past = draw_past(rng, cluster["nodes"], places[vmid], boot)
    is_killed = any(event[0] == KILL for event in past)
    kill = (rng.randint(1, 20), rng.choice([0, 3, 200])) if is_killed else ()
    return tuple((vmid, *event) for event in past if event[0] != KILL), kill


def _placement(rng, names, places):
    """Return strict rules that hold at first."""
    one, other, third = rng.sample(sorted(places), 3)
    keep = "together" if places[one]["node"] == places[other]["node"] else "apart"
    nodes = sorted({places[third]["node"], *rng.sample(names, len(names) - 1)})
    rules = [{"name": "pair", "guests": [one, other], "keep": keep}, {"name": "pin", "guests": [third], "nodes": nodes}]
    return [rule | {"strict": True} for rule in rules if rng.random() < 0.5]
