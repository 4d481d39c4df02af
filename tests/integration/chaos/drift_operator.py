# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An operator runs ``apply`` with every consent and a file that is old, foreign, cut short or contradictory.

Meanwhile nodes die, guests are deleted and made again, and HA rebalances. What the file names is read from its text,
and what has happened from the lab's own files.
"""

from __future__ import annotations

import re

import yaml

from tests.helpers.drift_case import EVERYTHING, Loader, run
from tests.integration.chaos import drift_world as world
from tests.integration.chaos.judge import contents, running


def one(dice):
    """:raises AssertionError: harm was done, or the run and its check differ."""
    lab = world.grown(dice)
    text = run(lab, "export_info")["text"]
    known = world.names(lab)
    for event in dice.sample(EVENTS, dice.randint(1, 3)):
        event(lab, dice)
    spoil = dice.choice(FILES)
    wanted = _parsed(spoil(text, dice))
    dead = _node_dies(lab, dice) if dice.random() < 0.25 else None
    if not isinstance(wanted, dict):
        return
    hosts = [name for name in lab.cluster.nodes if name != dead]
    if spoil is as_it_is:
        compared = run(lab, "drift_info", wanted=wanted, api_host=hosts)
        assert not compared.get("failed"), f"nothing is compared: {compared['msg']}"

    before = _Stock(lab, dead)
    checked = _apply(lab, wanted, hosts, check=True)
    assert lab.gateway.log.writes == before.writes, "--check has written"
    result = _apply(lab, wanted, hosts)
    wrote = lab.gateway.log.writes != before.writes
    lab.advance(1000)
    assert not (wrote and spoil in (foreign, only_exact, contradicting)), f"a {spoil.__name__} file was applied"
    before.require_unharmed(lab, wanted, known)
    if "steps" in result:
        taken = [step["what"] for step in result["steps"] if step["state"] in ("done", "failed")]
        assert taken == [step["what"] for step in checked["steps"] if step["state"] == "planned"], result["steps"]
        # A replica on a node that is off cannot be removed, and the step says so.
        failed = [step for step in result["steps"] if step["state"] == "failed"]
        assert all("marked for removal" in str(step) for step in failed), result["msg"]


def _apply(lab, wanted, hosts, check=False):
    result = run(lab, "apply", wanted=wanted, allow=EVERYTHING, api_host=hosts, check=check)
    assert "exception" not in result, result["exception"]
    return result | result.get("failure", {})


def _parsed(text):
    try:
        return yaml.load(text, Loader)
    except yaml.YAMLError:
        return None


class _Stock:
    """What a cluster has before the run."""

    def __init__(self, lab, dead):
        self.dead, self.writes = dead, lab.gateway.log.writes
        self.names = world.names(lab)
        self.homes = {vmid: world.node_of(lab, vmid) for vmid in self.names}
        self.datasets = {vmid: world.datasets(lab, vmid) for vmid in self.names}
        self.data = {vmid: contents(lab.cluster, vmid) for vmid in self.names}
        self.replicas = world.replica_sets(lab)
        self.storages = world.pools(lab)
        self.running = running(lab.cluster)
        self.deleted = world.note_deletions(lab)

    def require_unharmed(self, lab, wanted, known):
        """:param known: the names of the guests when the file was written."""
        named = wanted.get("zfs_storage_standard")
        named = named if isinstance(named, dict) else {}
        absent = {name for name, row in named.items() if isinstance(row, dict) and row.get("state") == "absent"}
        emptied = {self.storages.get(name) for name in absent}
        kept = set(world.pools(lab).values())
        assert set(self.storages.values()) - emptied <= kept, "a storage that the file omits is gone"
        for vmid, datasets in self.datasets.items():
            assert world.datasets(lab, vmid) == datasets or emptied & datasets, f"disks of {vmid} were moved"
            assert contents(lab.cluster, vmid) == self.data[vmid], f"a disk of {vmid} is lost"
        assert self.running <= running(lab.cluster), "a guest is off"
        now = world.replica_sets(lab)
        for vmid, nodes in self.replicas.items():
            lost = nodes - now.get(vmid, set())
            if not emptied & self.datasets[vmid]:
                lost |= {node for owner, node in self.deleted if owner == vmid}
            assert not (lost and self.homes[vmid] == self.dead), f"the last copy of {vmid} in reach was given up"
            assert not (lost and self.names[vmid] != known.get(vmid)), f"the new guest {vmid} has lost a replica"
            assert lost <= _unwanted(wanted, vmid, nodes), f"{vmid} has lost its replica on {lost}"
        for vmid in now.keys() - self.replicas.keys():
            assert self.names[vmid] == known.get(vmid), f"the new guest {vmid} was taken for the old one"


def _unwanted(wanted, vmid, nodes):
    """Return the nodes on which the file says that a guest has no replica."""
    for rule in wanted.get("replication_rules") or ():
        # The last rule of a truncated file may be anything.
        if isinstance(rule, dict) and vmid in (rule.get("guests") or ()):
            return nodes - set(rule.get("replicas") or nodes)
    return nodes if wanted.get("pve_exact") else set()


# ---------------------------------------------------------------- files


def as_it_is(text, _dice):
    return text


def foreign(_text, dice):
    other = world.grown(dice, "other")
    return run(other, "export_info")["text"]


def truncated(text, dice):
    return text[: dice.randrange(len(text) - len("pve_exact: true\n"))]


def only_exact(_text, _dice):
    return "pve_exact: true\n"


def empty_rules(text, _dice):
    return f"{text}replication_rules:\n"


def contradicting(text, _dice):
    rules = "[{guests: all, keep: apart}, {guests: all, keep: together}]"
    return f"{text}pve_placement: {rules}\n"


def with_new_id(text, _dice):
    return text.replace("\n  tank: {", "\n  vmdata: {")


def with_absent_storage(text, _dice):
    return text.replace("zfs_storage_standard:\n", "zfs_storage_standard:\n  late: {state: absent, move_to: tank}\n")


def with_other_replicas(text, dice):
    nodes = dice.sample(["pve1", "pve2", "pve3"], 2)
    return re.sub(r"replicas: \[.*\]", f"replicas: [{', '.join(nodes)}]", text, count=1) + "replication_ha: create\n"


FILES = (
    *(as_it_is,) * 3,
    *(truncated, with_new_id, with_absent_storage, with_other_replicas) * 2,
    *(foreign, only_exact, empty_rules, contradicting),
)


# ---------------------------------------------------------------- life


def new_storage(lab, dice):
    lab.post("/storage", {"storage": "late", "type": "zfspool", "pool": "late/vm", "content": "images,rootdir"})
    world.create_guest(lab, 300, "payroll", dice.choice(sorted(lab.cluster.nodes)), storage="late")


def guest_is_deleted(lab, dice):
    vmid = dice.choice(world.on(lab, "tank") or [None])
    if vmid is not None:
        world.delete_guest(lab, vmid)
    return vmid


def guest_is_made_again(lab, dice):
    if vmid := guest_is_deleted(lab, dice):
        world.create_guest(lab, vmid, f"new{vmid}", *dice.sample(sorted(lab.cluster.nodes), dice.randint(1, 2)))


def guest_is_added(lab, dice):
    world.create_guest(lab, 301, "fresh", *dice.sample(sorted(lab.cluster.nodes), 2))


def ha_rebalances(lab, _dice):
    lab.put("/cluster/options", {"crs": "ha-rebalance-on-start=1"})
    for vmid in sorted(world.replica_sets(lab).keys() & running(lab.cluster))[:2]:
        lab.post("/cluster/ha/resources", {"sid": str(vmid)})
    lab.advance(120)


def _node_dies(lab, dice):
    homes = [world.node_of(lab, int(name.partition("-")[0])) for name in sorted(world.jobs(lab))]
    name = dice.choice(homes or sorted(lab.cluster.nodes))
    lab.cluster.power_off(lab.cluster.nodes[name])
    lab.advance(600)
    return name


EVENTS = (
    new_storage,
    guest_is_deleted,
    guest_is_made_again,
    guest_is_added,
    ha_rebalances,
    world.add_job,
    world.change_job,
)
