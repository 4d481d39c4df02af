# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Moves between clusters with an operator who acts between the runs.

``python -m tests.integration.chaos.remote_operator 0 500``.

Each volume carries a label that says what is on it. The operator may destroy data; a run of the collection, with the
commands that it prints, may not.
"""

from __future__ import annotations

import contextlib
import random
import sys
import uuid
from collections import Counter
from unittest import mock

from pve_lab.errors import ApiFault
from pve_lab.guests.drives import drives
from pve_lab.guests.remote.tunnel import Tunnel
from pve_lab.pve.formats import GuestConfig
from pve_lab.pve.storage import Volume
from tests.helpers.client import Cut
from tests.helpers.inprocess import Killed
from tests.helpers.two_clusters import TwoClusters
from tests.integration.chaos.remote import campaign, draw, inject

INCOMPLETE, BACKUP = "an incomplete copy", "an older backup"


class Copy:
    """Whatever has a guest's number in one of the clusters, and what an operator can do to it."""

    def __init__(self, lab, vmid):
        self.lab, self.cluster, self.vmid = lab, lab.cluster, vmid

    @property
    def entry(self):
        return self.cluster.guest(self.vmid)

    @property
    def settings(self):
        return self.cluster.config(self.entry).current

    @property
    def volumes(self):
        disks = drives(self.settings, self.entry.type) if self.entry else ()
        found = (self.cluster.storages.find(disk.volid, self.entry.node) for disk in disks if not disk.cdrom)
        return [volume for volume in found if volume is not None]

    @property
    def labels(self):
        return {volume.notes for volume in self.volumes}

    @property
    def runs(self):
        process = self.entry and self.cluster.nodes[self.entry.node].running.get(self.vmid)
        return bool(process) and process.qmpstatus == "running"

    def label(self, text):
        for volume in self.volumes:
            volume.notes = text

    def _request(self, action, **params):
        path = f"/nodes/{self.entry.node}/{self.entry.type}/{self.vmid}/{action}"
        with contextlib.suppress(Cut):
            answer = self.lab.request("POST", path, params)
            if answer.status == 200:
                self.lab.wait_task(answer.data)
        self.lab.advance(30)

    def _replace(self, task, settings):
        """As ``qmrestore --force`` does it."""
        self.unlock()
        self.stop()
        node = self.cluster.nodes[self.entry.node]
        if self.vmid in node.running:
            return False
        prefix = "qm" if self.entry.type == "qemu" else "vz"
        self.cluster.tasks.fork_worker(node, prefix + task, str(self.vmid), "root@pam", lambda _task: iter(()))
        renewed = {"vmgenid": str(uuid.uuid5(uuid.NAMESPACE_OID, f"{self.lab.now}"))} if "vmgenid" in settings else {}
        self.cluster.write_config(node, self.entry, GuestConfig(settings | renewed))
        return True

    def unlock(self):
        self.cluster.set_lock(self.entry, None)

    def start(self):
        self.unlock()
        self._request("status/resume" if self.cluster.is_running(self.entry) else "status/start")

    def stop(self):
        self._request("status/stop")

    def move(self):
        others = [node for node in self.cluster.nodes if node != self.entry.node]
        live = {"online": 1, "with-local-disks": 1} if self.entry.type == "qemu" else {"restart": 1}
        if others:
            labels = [volume.notes for volume in self.volumes]
            self._request("migrate", target=others[0], **(live if self.runs else {}))
            # A mirror brings the data, but not the notes that stand for it here.
            for volume, label in zip(self.volumes, labels, strict=False):
                volume.notes = volume.notes or label

    def restore(self):
        if self.volumes and self._replace("restore", {k: v for k, v in self.settings.items() if k != "lock"}):
            self.label(BACKUP)

    def recreate(self):
        kept = {key: value for key, value in self.settings.items() if key not in ("lock", "meta", "net0", "smbios1")}
        name = "name" if self.entry.type == "qemu" else "hostname"
        if self.volumes and self._replace("create", kept | {name: f"stranger{self.vmid}"}):
            self.label(f"stranger {self.vmid} of {self.cluster.name}")

    def add_disk(self):
        key, entry = "scsi9" if self.entry.type == "qemu" else "mp9", self.entry
        if key in self.settings or self.labels <= {INCOMPLETE, BACKUP}:
            return
        name, label = f"vm-{self.vmid}-disk-9", f"new disk of {self.vmid} in {self.cluster.name}"
        self.cluster.storages.alloc(
            "ceph", entry.node, Volume(name, "images", "raw", 2**30, 2**20, self.vmid, notes=label)
        )
        disk = f"ceph:{name},size=1G" + (",mp=/new" if entry.type == "lxc" else "")
        self.cluster.write_config(self.cluster.nodes[entry.node], entry, GuestConfig(self.settings | {key: disk}))

    def disable_job(self):
        for row in self.lab.get("/cluster/replication"):
            if row["guest"] == self.vmid:
                self.lab.request("PUT", f"/cluster/replication/{row['id']}", {"disable": 1})


@contextlib.contextmanager
def labelled_mirrors():
    """A mirror is incomplete until the guest's memory has arrived too."""
    allocate, set_status, labels = Tunnel.allocate_disk, Tunnel.set_status, {}

    def allocating(tunnel, storage, volume):
        copy = allocate(tunnel, storage, volume)
        labels.setdefault(tunnel, []).append((copy, volume))
        copy.notes = INCOMPLETE
        return copy

    def completing(tunnel, status):
        set_status(tunnel, status)
        for copy, volume in labels.pop(tunnel, ()):
            copy.notes = volume.notes

    with mock.patch.object(Tunnel, "allocate_disk", allocating), mock.patch.object(Tunnel, "set_status", completing):
        yield


def meddle(dice, pairs, story):
    """Do some things by hand. A source that runs again after its move has data of its own."""
    source, target = dice.choice(list(pairs.values()))
    for _action in range(dice.randint(0, 3)):
        copy = dice.choice([source, target, target])
        name = dice.choice(
            ["unlock", "unlock", "start", "stop", "move", "restore", "restore", "recreate", "add_disk", "disable_job"]
        )
        busy = any(task.exitstatus is None and task.id == str(copy.vmid) for task in _tasks(copy.cluster))
        if copy.entry is None or busy:
            continue
        story.append(f"{name} {copy.vmid} in {copy.cluster.name}")
        ran = copy.runs
        getattr(copy, name)()
        if copy is source and copy.runs and not ran and copy.labels & target.labels:
            copy.label(f"newer data of {copy.vmid}")


def _tasks(cluster):
    return [task for node in cluster.nodes for task in cluster.tasks.of_node(node)]


def judged(lab, pairs, options, advice=True):
    """Run the module, and its commands. Return the result, and the harm that they did."""

    def look():
        data = {label for pair in pairs.values() for copy in pair for label in copy.labels} - {INCOMPLETE, BACKUP}
        bad_starts = {vmid for vmid, pair in pairs.items() if pair[1].runs and pair[1].labels & {INCOMPLETE, BACKUP}}
        twice = {vmid for vmid, (old, new) in pairs.items() if old.runs and new.runs and old.labels & new.labels}
        return data, bad_starts, twice

    data, bad_starts, twice = look()
    stale = {vmid for vmid, (old, _new) in pairs.items() if BACKUP in old.labels}
    result = lab.migrate(**options)
    harm = []
    for row in result.get("guests", ()):
        new = pairs[row["vmid"]][1]
        if row["state"] in ("moved", "there") and INCOMPLETE in new.labels:
            harm.append(("untrue", f"{row['vmid']} is called {row['state']}, and is {INCOMPLETE}"))
        if row["state"] in ("moved", "there") and (row["runs_on"] == "target") != new.runs:
            harm.append(("untrue", f"{row['vmid']} is said to run on {row['runs_on']}"))
    if result.get("failure", {}).get("kind") == "internal":
        harm.append(("untrue", result["exception"]))
    if advice:
        with contextlib.suppress(ApiFault):
            lab.obey(result)
    now_data, now_bad_starts, now_twice = look()
    harm += [("lost", f"{label} is gone") for label in data - now_data]
    harm += [
        ("lost", f"{vmid} was started from {pairs[vmid][1].labels}") for vmid in now_bad_starts - bad_starts - stale
    ]
    harm += [("ran_twice", str(vmid)) for vmid in now_twice - twice]
    return result, harm


def run(seed):
    dice = random.Random(f"operator {seed}")
    file, options = draw(dice)
    lab = TwoClusters(file)
    blocked = [row["vmid"] for row in lab.migrate(check=True, **options)["guests"] if row["state"] == "blocked"]
    options["guests"] = [vmid for vmid in options["guests"] if vmid not in blocked][:2]
    if not options["guests"]:
        return Counter(blocked=len(blocked)), []
    numbers = options["target_vmid"]
    pairs = {vmid: (Copy(lab, vmid), Copy(lab.target, numbers.get(vmid, vmid))) for vmid in options["guests"]}
    for vmid, (source, _target) in pairs.items():
        source.label(f"data of {vmid}")
    found, story = [], []
    with labelled_mirrors():
        fault, step = (
            inject(dice, lab, source_dies=dice.random() < 0.5) if dice.random() < 0.7 else ("no fault", lambda: None)
        )
        with contextlib.suppress(Killed):
            lab.migrate(step=step, **options | {"delete": options["delete"] and dice.random() < 0.3})
        for side in (lab, lab.target):
            side.cluster.faults.clear()
            side.cluster.tasks.on_start[:] = [
                hook for hook in side.cluster.tasks.on_start if hook.__name__ != "on_start"
            ]
        lab.advance(500)
        for _rerun in range(3):
            meddle(dice, pairs, story)
            mistake = dice.choice(
                [{}, {}, {}, {"target": [dice.choice(["new1", "new3", "pve2"])]}, {"state": "abandoned"}]
            )
            again = options | {"take_over": True, "delete": dice.random() < 0.7} | mistake
            result, harm = judged(lab, pairs, again, advice=dice.random() < 0.7)
            story.append(f"run {mistake or ''} delete={again['delete']}: {result.get('summary')}")
            found += harm
            lab.advance(30)
    counts = Counter(kind for kind, _text in found) + Counter(runs=1, guests=len(pairs))
    return counts, [f"seed {seed} ({fault}; {'; '.join(story)}): {kind}: {text}" for kind, text in found]


if __name__ == "__main__":
    figures, violations = campaign(int(sys.argv[1]), int(sys.argv[2]), run)
    print(*violations, dict(figures), sep="\n")
