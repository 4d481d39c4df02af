# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The role ``rolling_upgrade`` without Ansible, on a lab in this process and in virtual time.

The steps of a round and the defaults are read from the role. Use it inside ``tests.helpers.wire.connected``.
"""

from __future__ import annotations

import itertools
import re
import tempfile
from contextlib import contextmanager
from unittest import mock

import yaml

from ansible_collections.pve.mobility.plugins.module_utils.api.connection import Connection
from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MobilityError
from ansible_collections.pve.mobility.plugins.module_utils.api.session import Session
from ansible_collections.pve.mobility.plugins.module_utils.argument_spec import with_policy
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.policy import POLICY, WHOLE
from ansible_collections.pve.mobility.plugins.module_utils.execution.packages import run as packages
from ansible_collections.pve.mobility.plugins.module_utils.execution.upgrade.request import from_variables
from ansible_collections.pve.mobility.plugins.module_utils.execution.upgrade.run import UpgradeTask
from ansible_collections.pve.mobility.plugins.module_utils.execution.upgrade.steps import run_step
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import RecordOwner
from ansible_collections.pve.mobility.plugins.module_utils.work.report import Report
from ansible_collections.pve.mobility.plugins.plugin_utils.reports.upgrade import of_journal
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.plan import upgrade_lines
from ansible_collections.pve.mobility.plugins.plugin_utils.versions_file import write_versions_file
from pve_lab.pve.upgrade import boot_kernel
from tests.helpers.inprocess import Killed
from tests.helpers.lab_host import LabHost
from tools.area import CHECKOUT

ROLE = CHECKOUT / "roles/rolling_upgrade"
DEFAULTS = {
    name.removeprefix("rolling_upgrade_"): value
    for name, value in yaml.safe_load((ROLE / "defaults/main.yml").read_text()).items()
}


def _tasks(block):
    for task in block:
        yield from _tasks(task["block"]) if "block" in task else [task]


_BEGIN, *ROUND, _MOVES = _tasks(yaml.safe_load((ROLE / "tasks/upgrade_round.yml").read_text()))
(AT_END,) = (
    task["loop"]
    for task in _tasks(yaml.safe_load((ROLE / "tasks/upgrade.yml").read_text()))
    if task.get("ansible.builtin.include_tasks") == "upgrade_moves.yml"
)
TASK_S = 1.0
"""What Ansible needs to start a task."""
_NUMBERS = itertools.count(1)


class Job(Report):
    """One run on a controller of its own, unless ``folder`` is given. Hooks are functions that get the node.

    :param before_step: called with the name of each step and its node.
    """

    def __init__(self, lab, check=False, before_step=lambda _step, _node: None, **variables):
        self.lab, self.check, self.before_step = lab, check, before_step
        self.variables = {**DEFAULTS, "folder": tempfile.mkdtemp(dir="."), **variables}
        number = next(_NUMBERS)
        self.owner = RecordOwner(str(number), f"job {number}")
        self.text, self.error, self.result, self.report, self.planned = "", "", {}, None, None
        self.state, self.kind = None, ""
        self.looked = {"shell": lab.first_node, "began": 0}

    def say(self, text, colour=None):
        self.text += f"{text}\n"

    def show_plan(self, plan, state, _policy, _forecast):
        self.planned, self.state = plan, state
        for line in upgrade_lines(plan.as_dict()):
            self.say(*line)

    confirm = say

    def save_versions(self, tested):
        return write_versions_file(self.variables["save_versions"], tested)

    def session(self):
        hosts = tuple(f"{name}:8006" for name in self.lab.cluster.nodes)
        session = Session(Connection(hosts, "root@pam", token_name="lab", token_secret="-"))
        session.host_of = lambda _session, node: LabHost(self.lab.cluster, node)
        return session

    def task(self, node=None):
        return UpgradeTask(
            session=self.session(),
            request=from_variables(with_policy(WHOLE, dict.fromkeys(POLICY) | self.variables)),
            owner=self.owner,
            host=LabHost(self.lab.cluster, node or self.looked["shell"]),
            report=self,
            check=self.check,
        )

    def step(self, step, node=None, **options):
        self.before_step(step, node)
        task = self.task(node)
        task.session.clock.sleep(TASK_S)
        return run_step(task, self, {"step": step, "node": node, "began": self.looked["began"], **options})

    def run(self):
        """Return the job, with the message of its first failure in ``error`` and its ``kind``."""
        try:
            self.looked = self.step("look")
            if self.variables["state"] == "abandoned":
                self.result = self.step("abandon")
                for step in self.result.get("steps", ()):
                    self.variables["after_drain"](step["node"], step["guests"])
                self.error = self.result.get("msg", "")
                return self
            try:
                self._upgrade()
            except MobilityError as error:
                self.error, self.kind = error.message, error.kind
            self.result = self.step("close")
        except MobilityError as error:
            self.error, self.kind = self.error or error.message, self.kind or error.kind
        if "journal" in self.result:
            self.report = of_journal(self.result["journal"])
        return self

    def succeed(self):
        assert not self.run().error, self.text + self.error
        return self

    def _upgrade(self):
        if self.step("resume")["open"]:
            if self.check:
                return
            self._round()
        wanted = self.step("check")["versions"]
        unknown = [name for name in self.looked["waiting"] if name not in self.variables["needs"]]
        needs = {name: self._ask(name, wanted[name]) for name in unknown}
        for name in self.looked["waiting"] if self.looked["major"] else ():
            if name not in needs:
                self.step("checklist", name, needs=self.variables["needs"])
        rounds = self.step("plan", needs=needs | self.variables["needs"])["rounds"]
        if self.looked.get("resumes", True):
            self._catch_up()
        for _round in range(rounds):
            self._round()
        for purpose in AT_END:
            self._moves(purpose)
        self._catch_up()
        self.step("complete")
        if self.variables["save_versions"]:
            self.step("save_versions")

    def _ask(self, node, versions):
        if self.looked["restart_only"]:
            return run_step(self.task(node), self, {"step": "inspect", "node": node})
        options = {key: self.looked[key] for key in ("goal", "major", "reboot")}
        options["accept_checks"] = self.variables["accept_checks"]
        request = packages.PackageRequest(node, versions=versions, **options)
        return packages.run(self.session(), LabHost(self.lab.cluster, node), request, self.check, self)

    def _round(self):
        nodes = [step["node"] for step in self.step("begin_round")["steps"]]
        for task in ROUND if nodes else ():
            if "when" in task and task["when"].split("'")[1] not in self.looked["hooks"]:
                continue
            for node in nodes if "loop" in task else [None]:
                if "vars" in task:
                    self._hook(task["vars"]["rolling_upgrade_hook"], node)
                else:
                    self.step(task["pve.mobility.upgrade_step"]["step"], node)
        if nodes:
            self._moves("round")

    def _moves(self, purpose):
        if {"before_drain", "after_drain"}.isdisjoint(self.looked["hooks"]):
            return
        for step in self.step("plan_moves", purpose=purpose)["steps"]:
            try:
                self._hook("before_drain", step["node"])
                self.step("move")
            except MobilityError:
                self._hook("after_drain", step["node"])
                raise
            self._hook("after_drain", step["node"])

    def _catch_up(self):
        for step in self.step("find_owed")["steps"] if "after_drain" in self.looked["hooks"] else ():
            self._hook("after_drain", step["node"])

    def _hook(self, hook, node):
        if hook in self.looked["hooks"] and (turn := self.step("allow_hook", node, hook=hook))["due"]:
            try:
                self.variables[hook](node, *([turn["guests"]] if "guests" in turn else []))
            except MobilityError as error:
                self.step("fail_hook", node, hook=hook, why=error.message)
            else:
                if hook == "after_drain":
                    self.step("end_hook", node)


@contextmanager
def killed_when_the_node_takes_over():
    """End the controller as soon as a node has got the step of shutting its guests down and rebooting."""
    run = LabHost.run

    def dying(host, *commands):
        outputs = run(host, *commands)
        if commands[0][0] == "systemd-run":
            raise Killed
        return outputs

    with mock.patch.object(LabHost, "run", dying):
        yield


def operator_state(lab):
    """Return what has to be the same after an upgrade as before, read from the lab itself."""
    cluster, ceph = lab.cluster, lab.cluster.file.get("ceph") or {}
    manager = lab.get("/cluster/ha/status/manager_status", node=next(n for n, on in cluster.nodes.items() if on.up))
    nodes = manager["manager_status"].get("node_status", {})
    guests = cluster.fs.vmlist
    return {
        "running": sorted(vmid for vmid, entry in guests.items() if cluster.is_running(entry)),
        "onboot": sorted(vmid for vmid, entry in guests.items() if cluster.config(entry).current.get("onboot") == "1"),
        "maintenance": sorted(name for name, state in nodes.items() if state == "maintenance"),
        "flags": (list(ceph.get("flags", ())), dict(ceph.get("osd_flags", {}))),
    }


def records(lab):
    """Return the texts that stand for work: other pools, and what follows the first line in the pool of the records."""
    comments = {row["poolid"]: row.get("comment", "") for row in lab.get("/pools")}
    resting = comments.pop("pve-mobility", "").partition("\n")[2]
    # The note of the homes of guests is no work.
    resting = re.sub(r"\[reminder-upgrade-r\d+\] .*\n.*\n?", "", resting)
    return comments | ({"pve-mobility": resting} if resting else {})


def outdated(lab):
    """Return the nodes with packages to install or a kernel to boot."""
    return [
        name for name, node in lab.cluster.nodes.items() if node.packages_pending or boot_kernel(node) != node.kernel
    ]
