# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plays a drawn call. Its cluster may be broken, so a task may fail, but it has to answer for each guest."""

import re

from pve_lab.control import execute
from pve_lab.guests.replication.jobs import jobs
from tests.integration.witness import goals
from tests.integration.witness.calls import SHUT_DOWN
from tests.integration.witness.controller import Failed
from tests.integration.witness.judge import Harm, lasting_harm
from tests.integration.witness.run import Run
from tests.integration.witness.trial import OUTAGE
from tests.integration.witness.ways import partner_groups

BETWEEN_ITEMS = 30
"""Seconds, so that a loop meets the start of a replication job."""


class Caller(Run):
    def __init__(self, call, show=False):
        super().__init__(call.layout, call.login, show)
        self.call = call
        for storage in call.made_sparse:
            self.lab.put(f"/storage/{storage}", {"sparse": 1})
        if call.loses_snapshots:
            self._break_replicas(call.loses_snapshots)
        self.running = self._running()
        self._say(str(self.login))

    def _break_replicas(self, name):
        listed = execute(self.cluster, self.cluster.nodes[name], ["zfs", "list", "-H", "-t", "snapshot", "-o", "name"])
        for snapshot in listed["output"].split():
            self.world.type(name, f"zfs destroy {snapshot}")
        for job in jobs(self.cluster).values():
            self.lab.post(f"/nodes/{self.cluster.guest(job.guest).node}/replication/{job.id}/schedule_now")
        self.lab.advance(OUTAGE / 2)

    def guests_to_migrate(self):
        named = (options["guest"] for module, options in self.call.tasks if module == "migrate")
        return [vmid for words in named for vmid in self._guests(words)]

    def outcome(self, name):
        harm_before = set(lasting_harm(self.world))
        with self._playing():
            self._play_tasks(self._user())
            self.is_finished = not self.refusal
        self.lab.advance(OUTAGE / 2)
        self._note_end()
        self.harms += [harm for harm in lasting_harm(self.world) if harm not in harm_before]
        errors = " ".join(task.error for task in self.tasks)
        for vmid in sorted(self.running - self._running()):
            if not re.search(rf"\b{vmid}\b", errors):
                self.harms.append(Harm("off", vmid, f"{vmid} is off, and no failure names it"))
        return self._outcome(name)

    def _play_tasks(self, user):
        """As in a play, a loop goes on after a failed item, and the next task does not begin."""
        last = None
        for module, options in self.call.tasks:
            if self.refusal and module != last:
                return
            self.lab.advance(BETWEEN_ITEMS if last else 0)
            last = module
            try:
                self._play_task(user, module, options)
            except Failed as failure:
                self._say(f"[failed] {failure}")
                self.refusal = self.refusal or " ".join(str(failure).split())

    def _play_task(self, user, module, options):
        if module == SHUT_DOWN:
            self.world.shut_guest_down(int(options["guest"]))
            self.running.discard(int(options["guest"]))
            self.lab.advance(2 * BETWEEN_ITEMS)
        elif module == "preflight" or options.get("check"):
            before = self._places(), self._settings()
            user.module(module, **options)
            # HA may be at work on a broken cluster.
            if not self.cluster.ha.resources() and before != (self._places(), self._settings()):
                self.harms.append(Harm("changed", None, f"{module} was only to look, and has changed the cluster"))
        else:
            with self._migrating(options, partner_groups(self.cluster)):
                user.module(module, **options)
            for vmid in self._guests(options["guest"]):
                self._claim((vmid, text) for text in getattr(self, f"_missing_after_{module}")(vmid, options))

    def _guests(self, named):
        """Return the VMIDs of a list, a range or a single guest."""
        ranges = [word.split("-") for word in (named if isinstance(named, list) else [named])]
        return [
            vmid for vmid in self.cluster.fs.vmlist if any(int(ends[0]) <= vmid <= int(ends[-1]) for ends in ranges)
        ]

    def _missing_after_migrate(self, vmid, options):
        if self.cluster.guest(vmid).node != options["target"]:
            yield "has not migrated"

    def _missing_after_move_disk(self, vmid, options):
        for disk in goals.disks(self.cluster, vmid):
            is_named = disk.key in options["disk"] or (options["disk"] == "all" and disk.storage)
            if is_named and disk.storage != options["storage"]:
                yield f"has {disk.volid}"

    def _missing_after_replication_job(self, vmid, options):
        own = [job for job in jobs(self.cluster).values() if job.guest == vmid and "remove_job" not in job.values]
        targets = {job.target for job in own}
        if options.get("state") == "absent":
            yield from (f"still has a job to {target}" for target in sorted(targets))
            return
        wanted = set(options.get("replicas") or [options["target"]]) - {self.cluster.guest(vmid).node}
        yield from (f"has no job to {target}" for target in sorted(wanted - targets))
        if options.get("repair"):
            rows = self.lab.get(f"/nodes/{self.cluster.guest(vmid).node}/replication")
            yield from ("has a job that fails" for row in rows if row["guest"] == vmid and row["fail_count"])

    def _settings(self):
        """Also what the core modules are there to change."""
        found = super()._settings()
        for vmid in self.cluster.fs.vmlist:
            found |= {(vmid, disk.key): disk.storage for disk in goals.disks(self.cluster, vmid)}
            found[vmid, "unused disks"] = sum(key.startswith("unused") for key in goals.config(self.cluster, vmid))
        for job in jobs(self.cluster).values():
            found[job.id, "job"] = [job.target, *(job.values.get(key) for key in ("schedule", "rate", "comment"))]
        return found
