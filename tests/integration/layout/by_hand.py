# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An administrator who fulfils a wish with the API of Proxmox VE alone, and may only do what the task was allowed."""

from pve_lab.guests.drives import drives
from pve_lab.ha import rules as ha_rules
from tests.helpers.by_token import token_for
from tests.integration.layout import events
from tests.integration.layout.wishes import GUEST

HA_S = 600


class Stuck(Exception):
    """Proxmox VE has refused a step, or the step has failed."""


class Administrator:
    def __init__(self, lab, case):
        self.lab, self.wish = lab, case.wish
        self.auth = token_for(lab, *case.login["features"]) if "features" in case.login else "root-token"
        home = self.guest.node
        self.node = case.wish.get("node", home)
        swapped = [home if job.target == self.node else job.target for job in events.jobs_of(lab)]
        self.replicas = set(case.wish.get("replicas", swapped)) - {self.node}
        self.sid = f"{'vm' if self.guest.type == 'qemu' else 'ct'}:{GUEST}"
        self.is_managed = bool(case.cluster["guests"][GUEST]["ha"])
        self.has_groups = case.cluster.get("node_defaults", {}).get("release") == "8.4"

    @property
    def guest(self):
        return self.lab.cluster.guest(GUEST)

    @property
    def path(self):
        return f"/nodes/{self.guest.node}/{self.guest.type}/{GUEST}"

    @property
    def runs(self):
        return self.lab.cluster.is_running(self.guest)

    def fulfil(self, order):
        """:param order: the steps that bring the guest and its disks to their place. :raises Stuck: at any step."""
        rule = self._rule()
        keeps_rule = rule and not rule.id.removeprefix("ha-group-").startswith("replicas-")
        if rule and not keeps_rule:
            self._leave(rule)
        if not self.replicas:
            self._remove_jobs()
        for step in order:
            step(self)
        self._replicate(self.replicas)
        self._remove_jobs()
        if self.is_managed and self.replicas and not keeps_rule:
            self._restrict(sorted({self.node, *self.replicas}))

    def move_disks(self):
        storage = self.wish.get("storage")
        config = self.lab.cluster.config(self.guest).current
        disks = (drive for drive in drives(config, self.guest.type) if drive.cloudinit or not drive.cdrom)
        action, name = ("move_disk", "disk") if self.guest.type == "qemu" else ("move_volume", "volume")
        ran = self.runs
        for key in [drive.key for drive in disks if storage and not drive.volid.startswith(f"{storage}:")]:
            request = ("POST", f"{self.path}/{action}", {name: key, "storage": storage, "delete": 1})
            try:
                self._do(*request)
            except Stuck:
                if not (self.runs and self.wish.get("allow_stop")):
                    raise
                self._power("shutdown")
                self._do(*request)
        if ran and not self.runs:
            self._power("start")

    def migrate(self, **more):
        if self.guest.node == self.node:
            return
        if events.jobs_of(self.lab):
            self._replicate({self.node})
        live = {"online": 1, "with-local-disks": 1} if self.guest.type == "qemu" else {"restart": 1}
        ran = self.runs
        self._do("POST", f"{self.path}/migrate", {"target": self.node, **(live if ran else {}), **more})
        self._await(lambda: (self.guest.node, self.runs) == (self.node, ran) and not events.is_busy(self.lab))

    def migrate_to_storage(self):
        name = "targetstorage" if self.guest.type == "qemu" else "target-storage"
        self.migrate(**{name: self.wish["storage"]} if "storage" in self.wish else {})

    def _do(self, method, path, params=None):
        answer = self.lab.request(method, path, params, auth=self.auth)
        if answer.status != 200:
            raise Stuck(f"{method} {path}: {answer.reason}")
        if str(answer.data).startswith("UPID:") and (end := self.lab.wait_task(answer.data)) != "OK":
            raise Stuck(f"{method} {path}: {end}")

    def _await(self, is_done):
        for _look in range(HA_S // 10):
            if is_done():
                return
            self.lab.advance(10)
        raise Stuck("HA does not carry the step out")

    def _power(self, action):
        self._do("POST", f"{self.path}/status/{action}")
        self._await(lambda: self.runs == (action == "start"))
        self.lab.advance(20)

    def _replicate(self, targets):
        for target in sorted(targets):
            jobs = {job.target: job for job in events.jobs_of(self.lab)}
            if target not in jobs:
                number = max((job.number for job in jobs.values()), default=-1) + 1
                self._do("POST", "/cluster/replication", {"id": f"{GUEST}-{number}", "type": "local", "target": target})
            elif jobs[target].disabled and "replicas" in self.wish:
                self._do("PUT", f"/cluster/replication/{jobs[target].id}", {"disable": 0})
        if targets:
            events.run_jobs(self.lab)
        states = events.home_of(self.lab).replication_state
        for job in (job for job in events.jobs_of(self.lab) if not job.disabled):
            if job.target in targets and (error := states.get(job.id, {"error": "it does not run"}).get("error")):
                raise Stuck(f"job {job.id}: {error}")

    def _remove_jobs(self):
        for job in (unwanted := [job for job in events.jobs_of(self.lab) if job.target not in self.replicas]):
            self._do("DELETE", f"/cluster/replication/{job.id}")
        if unwanted:
            events.run_jobs(self.lab)

    def _rule(self):
        return next(
            (rule for rule in ha_rules.all_rules(self.lab.cluster).values() if self.sid in rule.resources), None
        )

    def _leave(self, rule):
        if self.has_groups:
            self._do("PUT", f"/cluster/ha/resources/{self.sid}", {"delete": "group"})
        elif others := ",".join(rule.resources - {self.sid}):
            self._do("PUT", f"/cluster/ha/rules/{rule.id}", {"type": "node-affinity", "resources": others})
        else:
            self._do("DELETE", f"/cluster/ha/rules/{rule.id}")

    def _restrict(self, nodes):
        if self.has_groups:
            self._do("POST", "/cluster/ha/groups", {"group": "by-hand", "nodes": ",".join(nodes), "restricted": 1})
            self._do("PUT", f"/cluster/ha/resources/{self.sid}", {"group": "by-hand"})
        else:
            rule = {"rule": "by-hand", "type": "node-affinity", "resources": self.sid, "strict": 1}
            self._do("POST", "/cluster/ha/rules", rule | {"nodes": ",".join(nodes)})


ORDERS = (
    (Administrator.move_disks, Administrator.migrate),
    (Administrator.migrate, Administrator.move_disks),
    (Administrator.migrate_to_storage, Administrator.move_disks),
)
