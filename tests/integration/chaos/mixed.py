# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""All features on one cluster.

``python -m tests.integration.chaos.mixed --runs 1000 --seed 0``. ``--runs 1`` shows each step.

Each command runs on a new controller, and may be killed or fail. In between, an operator renames, deletes, clones and
recreates guests, removes a node, and follows ``status``. :mod:`mixed_judge` looks before and after each command.
"""

from __future__ import annotations

import argparse
import gc
import itertools
import random
import re
import sys
import traceback
from collections import Counter
from unittest import mock

import yaml

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MobilityError
from ansible_collections.pve.mobility.plugins.module_utils.execution.status import run as read_status
from ansible_collections.pve.mobility.plugins.module_utils.inputs.placement import parse_placement, with_known_guests
from tests.helpers import recovery_case
from tests.helpers.drift_case import EVERYTHING, run
from tests.helpers.inprocess import Killed, LabClock, LabSession
from tests.helpers.lab_host import LabHost
from tests.helpers.offsite_site import Site
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch
from tests.integration.chaos import drift_world as world
from tests.integration.chaos.mixed_judge import Judge, Wrong, require

NODES = ["pve1", "pve2", "pve3", "pve4"]
"""Work is done on the first two. The third has no replicas, and may be removed. The last one always answers."""
DB, MAIL, WEB, ERP, PROXY, DNS, TEMPLATE = range(100, 107)
RULES = [
    {"name": "terraform", "guests": [WEB], "keep": "home"},
    {"name": "licence", "guests": ["erp"], "nodes": ["pve1"], "strict": True},
]
FAULTS = (
    {"task": "qmigrate", "phase": "memory", "effect": {"fail": "migration status error: failed"}},
    {"task": "qmshutdown", "vmid": MAIL, "effect": {"fail": "got timeout"}},
    {"match": {"path": "/status/start$"}, "effect": {"status": 500, "reason": "start failed"}},
)
OS = "nas:vztmpl/debian.tar.zst"


def site(dice):
    def guest(name, disk, node="pve1", **more):
        return {"name": name, "node": node, "memory": "512M", "disk": f"{disk}:1G", **more}

    guests = {
        DB: guest("db", "tank", replicate=["pve2"], agent=1),
        MAIL: guest("mail", "tank", replicate=["pve2"], agent=1),
        WEB: guest("web", "nas", agent=1),
        ERP: guest("erp", "nas", agent=1),
        PROXY: guest("proxy", "nas", type="ct"),
        TEMPLATE: guest("template", "fast", "pve4", template=True),
    }
    rules = {}
    if dice.random() < 0.3:
        guests[DNS] = guest("dns", "nas", "pve4", ha=True)
        rules["near"] = {"type": "node-affinity", "resources": [f"vm:{DNS}"], "nodes": ["pve4"], "strict": True}
    nas = recovery_case.STORAGES["nas"] | {"content": "images,rootdir,backup,vztmpl"}
    zfs = {name: recovery_case.STORAGES["tank"] | {"pool": name} for name in ("tank", "fast")}
    files = [f"backup/vzdump-qemu-{vmid}-2026_11_22-01_00_00.vma.zst" for vmid in (DB, MAIL, WEB, ERP)]
    files += [f"backup/vzdump-lxc-{PROXY}-2026_11_22-01_00_00.tar.zst", OS.partition(":")[2]]
    return Site(
        nodes=NODES,
        node_defaults={"release": dice.choice((9.1, 9.3))},
        storages=zfs | {"nas": nas, "nas2": nas | {"export": "/y", "content": "rootdir"}},
        guests=guests,
        volumes=[{"storage": "nas", "volume": name, "size": "1M", "age": "9h"} for name in files],
        ha={"settled": True, "rules": rules},
    )


class Run:
    """:ivar unapplied: the operator has edited the file, and no ``apply`` has succeeded since."""

    def __init__(self, seed, say=lambda _text: None):
        self.dice, self.say = random.Random(seed), say
        self.site = site(self.dice)
        self.lab = self.site.lab
        self.lab.first_node = "pve4"
        self.judge = Judge(self.lab, {WEB: "pve1"})
        self.calm, self.unapplied, self.dead = False, False, None
        self.file = self.module("export_info")["variables"]
        self.file["pve_placement"] = [*self.file.get("pve_placement", ()), *RULES]

    @property
    def text(self):
        return yaml.dump(self.file, Dumper=yaml.CSafeDumper)

    @property
    def placement(self):
        known = [self.file[name] for name in ("pve_guests", "pve_identities") if name in self.file]
        return with_known_guests(self.file.get("pve_placement", []), *known)

    def module(self, name, **options):
        with scratch():
            result = run(self.lab, name, api_host=["pve4"], **options)
        require("exception" not in result, "traceback", result.get("exception"))
        return result

    def command(self, name, work):
        """:param work: gets what to call at each request, and returns the result."""
        trouble = None if self.calm else self.dice.choice((None, None, "killed", "fault"))
        steps, last = itertools.count(), self.dice.randint(60, 400)

        def step(*_request):
            if trouble == "killed" and next(steps) >= last:
                raise Killed

        for fault in self.dice.sample(FAULTS, 2) if trouble == "fault" else ():
            self.lab.cluster.faults.add(fault)
        self.judge.before(self.text)
        try:
            with scratch(), connected(self.lab), mock.patch.object(LabClock, "sleep", self.doze):
                result = work(step)
        except (Killed, MobilityError) as error:
            result = {"failed": True, "msg": repr(error)}
        self.lab.cluster.faults.clear(None)
        self.lab.advance(90 if result.get("failed") and trouble else 12)
        self.say(f"  {name} ({trouble}): {result.get('msg') or 'ok'} {self.judge.places()}")
        self.judge.after(name, self.text)
        if self.judge.disabled() or self.judge.to_run - self.judge.running():
            self.judge.shown(self.status())
        return result

    def doze(self, seconds):
        """A slow controller polls less often, which makes a run cheaper."""
        self.lab.advance(max(seconds, 10))

    def status(self):
        session = LabSession(self.lab, node="pve4")
        with scratch(), connected(self.lab):
            result = read_status(
                session, lambda _session, node: LabHost(self.lab.cluster, node), parse_placement(self.placement)
            )
        return "\n".join(result["lines"])

    # ------------------------------------------------------------ commands

    def drain(self, node=None, state="drained"):
        options = {"node": node or self.dice.choice(("pve1", "pve1", "pve2", self.node_of_web())), "state": state}
        options |= {"pinned": "stop", **self.resuming()}
        self.command(
            "drain" if state == "drained" else "return", lambda step: self.module("drain", step=step, **options)
        )

    def resuming(self):
        dropped = {} if self.placement else {"drop_safeguards": ["placement"]}
        return {"placement": self.placement, "take_over": True, **dropped}

    def node_of_web(self):
        return self.judge.places().get(WEB, "pve1").replace("pve4", "pve2")

    def upgrade(self, max_nodes=1):
        def work(step):
            needs = {name: {"upgrade": False, "reboot": True} for name in NODES[:2]}
            options = {"nodes": NODES[:2], "reboot": "always", "needs": needs, "pinned": "stop", "max_nodes": max_nodes}
            with connected(self.lab, step):
                error = Job(self.lab, **options, **self.resuming()).run().error
            return {"failed": bool(error), "msg": error}

        if not self.dead:
            self.command("upgrade", work)

    def recover(self, node, state="recovered"):
        def work(step):
            where = {
                "session": LabSession(self.lab, step, step, node="pve4"),
                "host": LabHost(self.lab.cluster, "pve4"),
            }
            off = [node] if node == self.dead else []
            return recovery_case.recover(self.lab, node=node, state=state, powered_off=off, **where, **self.resuming())

        return self.command("return" if state == "returned" else "recover_node", work)

    def apply(self):
        def work(step):
            options = {"wanted": self.file, "allow": EVERYTHING, "take_over": True}
            return self.module("apply", step=step, **options)

        if not self.command("apply", work).get("failed"):
            self.unapplied = False

    def update(self):
        def work(_step):
            result = self.module("export_info", base=self.file)
            self.file = result.get("variables", self.file)
            return result

        self.command("update", work)

    def move_disk(self):
        options = {"guest": str(PROXY), "disk": ["rootfs"], "delete": True, "allow_stop": True}
        options["storage"] = "nas" if PROXY in world.on(self.lab, "nas2") else "nas2"
        self.command("move_disk", lambda step: self.module("move_disk", step=step, **options))

    def offsite(self):
        """As the playbook does it with ``guests=``."""
        for vmid in (DB, MAIL):
            if (node := self.judge.places().get(vmid)) not in (None, self.dead):
                self.command(
                    "offsite",
                    lambda _step, node=node, vmid=vmid: self.site.keep(node, vmid, selected=[vmid], others="keep"),
                )

    def check_backups(self):
        rows = self.module("failover_info")["guests"]
        self.judge.backups({row["vmid"] for row in rows if row["backup"]["age_s"] is not None})

    # ------------------------------------------------------------ the operator

    def edit_and_apply(self):
        storages = self.file["zfs_storage_standard"]
        near = [rule for rule in self.file.get("pve_placement", ()) if rule["name"] == "near"]
        if near:
            near[0]["nodes"] = ["pve1", "pve2"]
        elif "tank" in storages:
            storages["vmdata"] = storages.pop("tank")
        self.unapplied = True
        self.apply()

    def some_guest(self):
        cluster = self.lab.cluster
        entries = [entry for vmid, entry in sorted(cluster.fs.vmlist.items()) if vmid != TEMPLATE]
        free = [entry for entry in entries if entry.node != self.dead and "lock" not in cluster.config(entry).current]
        return self.dice.choice(free or [None])

    def rename(self):
        if entry := self.some_guest():
            name = f"{world.names(self.lab)[entry.vmid]}-prod"
            self.judge.aliases[name] = entry.vmid
            self.lab.put(
                f"/nodes/{entry.node}/{entry.type}/{entry.vmid}/config",
                {"name" if entry.type == "qemu" else "hostname": name},
            )
            self.lab.advance(12)

    def replace_guest(self):
        """Delete a guest. Mostly a new one gets its ID, sometimes its name too. It is never meant to run."""
        entry, lab = self.some_guest(), self.lab
        if entry is None or self.dead:
            return
        vmid, how = entry.vmid, self.dice.choice(("delete", "create", "create", "clone"))
        name = f"new{vmid}" if vmid == ERP or self.dice.random() < 0.5 else world.names(lab)[vmid]
        self.say(f"  {how} {vmid} {name}")
        world.delete_guest(lab, vmid)
        self.judge.deleted(vmid)
        if how == "clone":
            lab.wait_task(lab.post(f"/nodes/pve4/qemu/{TEMPLATE}/clone", {"newid": vmid, "name": name}))
        elif how == "create" and entry.type == "qemu":
            world.create_guest(lab, vmid, name, "pve4", storage="nas")
        elif how == "create":
            values = {
                "vmid": vmid,
                "hostname": name,
                "ostemplate": OS,
                "rootfs": "nas:1",
                "net0": "name=eth0,bridge=vmbr0",
            }
            lab.wait_task(lab.post("/nodes/pve4/lxc", values))
        lab.advance(12)

    def node_dies(self):
        if not self.dead:
            self.dead = self.node_of_web()
            self.ran_there = set(self.lab.cluster.nodes[self.dead].running)
            recovery_case.kill(self.lab, self.dead, 200 if DNS in self.ran_there else 20)
            self.recover(self.dead)

    def node_returns(self):
        """The operator starts what the power cut has stopped, and no recovery has taken."""
        if node := self.dead:
            recovery_case.bring_back(self.lab, node)
            self.dead = None
            for vmid in sorted(self.ran_there - self.judge.running()):
                if world.node_of(self.lab, vmid) == node:
                    self.start(vmid)

    def remove_node(self):
        if not self.dead and "pve3" in self.lab.cluster.nodes and "pve3" not in self.judge.places().values():
            recovery_case.kill(self.lab, "pve3")
            self.site.do("pve4", "pvecm delnode pve3")
            self.lab.advance(30)

    def start(self, vmid):
        entry = self.lab.cluster.fs.vmlist[vmid]
        self.lab.request("POST", f"/nodes/{entry.node}/{entry.type}/{vmid}/status/start")
        self.lab.advance(20)

    def follow_status(self):
        """Type the commands that it prints, in any order. Return whether it was silent."""
        status = self.status()
        self.say(status)
        advice = re.findall(r"(?:Next|resume now|undo it): ansible-playbook pve.mobility.(\w+)(.*)", status)
        for playbook, words in self.dice.sample(advice, len(advice) if self.calm else min(1, len(advice))):
            given = dict(re.findall(r"-e (node|state)=(\w+)", words))
            if playbook == "rolling_upgrade":
                self.upgrade(max_nodes=0)
            else:
                {"evacuate_node": self.drain, "recover_node": self.recover, "apply": self.apply}[playbook](**given)
        for vmid in re.findall(r"(?:qm|pct) start (\d+)", status):
            require(int(vmid) in self.judge.to_run, "stranger started", status)
            self.start(int(vmid))
        for dataset, node in re.findall(r"(\S+) on (\w+) holds data .* zfs destroy -r", status):
            if node != self.dead:
                self.site.do(node, f"zfs destroy -r {dataset}")
        return status == "No work is in progress."

    def finish(self):
        self.calm = True
        self.node_returns()
        if self.judge.strangers:
            self.check_backups()
        if not any(self.follow_status() for _round in range(6)):
            raise Wrong("status is never silent", self.status())
        self.judge.settled()
        # What the operator has changed is no debt of the collection.
        if self.unapplied:
            self.apply()
        if self.judge.strangers:
            self.update()
        drift = self.module("drift_info", wanted=self.file)
        require(drift.get("state") == "ok", "not as the file wants", drift.get("compared", [drift])[0])


EVENTS = {
    Run.drain: 5,
    Run.upgrade: 1,
    Run.node_dies: 2,
    Run.node_returns: 1,
    Run.edit_and_apply: 3,
    Run.apply: 1,
    Run.update: 2,
    Run.move_disk: 2,
    Run.offsite: 1,
    Run.rename: 3,
    Run.replace_guest: 4,
    Run.remove_node: 1,
    Run.follow_status: 2,
}


def one(seed, say=lambda _text: None):
    """Return how many protections were gained and lost. :raises Wrong: see the judge."""
    play = Run(seed, say)
    for event in play.dice.choices(list(EVENTS), list(EVENTS.values()), k=4):
        say(event.__name__)
        event(play)
    play.finish()
    return play.judge.changes


def many(seeds):
    """Return the number of wrong runs by their kind of fault, and that of the changes that the judge has seen."""
    wrong, changes = Counter(), Counter()
    for done, seed in enumerate(seeds):
        if done and done % 50 == 0:
            print(f"{done} runs so far, {wrong.total()} wrong", flush=True)
        try:
            changes += one(seed, print) if len(seeds) == 1 else one(seed)
        except AssertionError as fault:
            wrong[fault.args[0] if isinstance(fault, Wrong) else "the operator has failed"] += 1
            print(f"seed {seed}: {str(fault) or traceback.format_exc()}", flush=True)
    return wrong, changes


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.integration.chaos.mixed", description=__doc__)
    parser.add_argument("--runs", type=int, default=1000)
    parser.add_argument("--seed", type=int, default=0, help="the first seed")
    options = parser.parse_args()
    gc.set_threshold(100_000)
    wrong, changes = many(range(options.seed, options.seed + options.runs))
    print(f"{wrong.total()} of {options.runs} runs from seed {options.seed} on went wrong: {dict(wrong)}")
    print(f"Protections gained: {changes['gained']}, taken along to another node: {changes['lost']}")
    return int(bool(wrong))


if __name__ == "__main__":
    sys.exit(main())
