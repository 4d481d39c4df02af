# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""One run: the work while things fail, the repair, and the same work again until it is done."""

from __future__ import annotations

import copy
import re
import threading
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from pve_lab.control import Control
from pve_lab.pve.storage import Backing
from pve_lab.sim.engine import Sim
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed, together
from tests.helpers.wire import ACCESS, connected, scratch
from tests.helpers.worker import run_task
from tests.integration.chaos.draw import Case, Event, Task
from tests.integration.chaos.harm import Harm
from tests.integration.chaos.judge import Judge, paused, run_twice, running
from tests.integration.chaos.mishaps import Mishaps
from tests.integration.chaos.safeguards import MOVING, Safeguards
from tests.integration.chaos.sight import Sight

KINDS = ("lost", "untrue", "hung", "unfinished", "unguarded")
GRACE = 600.0
"""Seconds after its timeout in which a task must end: it may have to wait for an answer about what is left."""
AGAIN = 4
"""How often the work may be repeated after the repair. Each failure must say what else is to be done."""
SOON = 800.0
"""Seconds in which a run starts the containers that an interrupted one has left off; 900 are documented."""
SETTLE = 400.0
"""Seconds that the HA manager may need to recover the guests of a node."""


class Hung(Killed):
    """A task takes longer than it may."""


@dataclass(slots=True)
class Outcome:
    """:ivar lost, untrue, hung, unfinished, unguarded: a sentence for each.

    :ivar story: what happened, with its time.
    """

    lost: list[str] = field(default_factory=list)
    untrue: list[str] = field(default_factory=list)
    hung: list[str] = field(default_factory=list)
    unfinished: list[str] = field(default_factory=list)
    unguarded: list[str] = field(default_factory=list)
    story: list[str] = field(default_factory=list)

    @property
    def bad(self) -> dict[str, list[str]]:
        found = {name: getattr(self, name) for name in KINDS}
        return {name: list(dict.fromkeys(rows)) for name, rows in found.items() if rows}


class Run:
    """A case being carried out."""

    def __init__(self, case: Case) -> None:
        self.case = case
        self.outcome = Outcome()
        self.lab = Lab.from_dict(copy.deepcopy(case.cluster))
        self.lab.advance(30.0)
        self.cluster = self.lab.cluster
        self.control = Control(self.cluster, self.lab.gateway)
        self.judge = Judge(self.cluster)
        self.safeguards = Safeguards(case, self.cluster)
        self.mishaps = Mishaps(self)
        self.harm, self.requests = Harm(self.cluster), 0
        self.controller = threading.local()
        """What the controller of this thread has seen and sent in its current task."""
        self.filled: dict[str, list[tuple[Backing, int]]] = {}
        self.began = self.lab.now
        self.deadline = 0.0
        self.repaired = False
        self.last: dict[str, Any] = {}
        """The last result."""
        self.left: int | None = None
        """Steps until the controller is killed."""

    def say(self, text: str) -> None:
        self.outcome.story.append(f"{self.lab.now - self.began:8.1f} s  {text}")

    # ------------------------------------------------------------ faults

    def happen(self, event: Event) -> Sim:
        yield self.cluster.engine.sleep(event.at)
        if event.path == "handover":
            yield from self.die_after_handover()
        elif event.path == "mishap":
            yield from self.mishaps.happen(event.fields)
        elif not self.repaired:
            self.say(self.order(event.path, event.fields))

    def die_after_handover(self) -> Sim:
        """The source of the first live migration loses its power when the target runs the VM, which is still locked."""
        while not self.repaired and self.lab.now - self.began < 120:
            for task in [task for task in self.cluster.tasks.running() if task.type == "qmigrate"]:
                node = self.cluster.nodes[self.cluster.fs.vmlist[int(task.id)].node]
                if node.name != task.node and getattr(node.running.get(int(task.id)), "qmpstatus", "") == "running":
                    self.say(self.order("/lab/node", {"node": task.node, "action": "power-off"}))
                    return
            yield self.cluster.engine.sleep(0.5)

    def order(self, path: str, fields: Mapping[str, Any]) -> str:
        """Do what the control path does, and what needs no path. Return it, and its answer."""
        answer: Any = ""
        match path:
            case "fill":
                places = [(place, place.other) for place in self._places(fields["storage"])]
                # Two faults can fill the same storage.
                for place, _other in self.filled.setdefault(fields["storage"], places):
                    place.other += place.avail
            case "clear":
                for place, other in self.filled.pop(fields["storage"], ()):
                    place.other = other
            case "lock" | "unlock":
                entry = self.cluster.fs.vmlist[fields["vmid"]]
                held = self.cluster.config(entry).current.get("lock")
                if held == (None if path == "lock" else "backup") and self.cluster.quorate(
                    self.cluster.nodes[entry.node]
                ):
                    self.cluster.set_lock(entry, "backup" if path == "lock" else None)
            case _:
                if path == "/lab/shell" and fields["argv"][0] in ("reboot", "poweroff"):
                    self.judge.shut_down(fields["node"])
                _status, answer = self.control.handle("POST", path, fields)
        return f"{path} {dict(fields)} {answer or ''}".rstrip()

    def _places(self, storage: str) -> Iterator[Backing]:
        key = self.cluster.storages.backing_key(storage)
        return (place for _node, name, place in self.cluster.storages.backings() if name == key)

    # ------------------------------------------------------------ work

    def step(self) -> None:
        """Before each request of the controller, and after its answer."""
        self.outcome.lost += run_twice(self.cluster)
        # Between an answer and the next request, the controller sees nothing.
        self._note_requests()
        self.outcome.unguarded += self.safeguards.broken()
        if self.lab.now > self.deadline:
            raise Hung
        if self.left is not None:
            self.left -= 1
            if self.left <= 0:
                self.left = None
                raise Killed

    def _note_requests(self) -> None:
        """Controllers only take turns while they wait, so the newest requests are those of this one."""
        log = self.lab.gateway.log
        for request in log.since(self.requests) if hasattr(self.controller, "sight") else ():
            self.controller.sight.after(request)
            self.controller.sent.append(request)
        self.requests = log.requests

    def work(self, journal: str | None = None) -> dict[str, Any] | None:
        """Return the first result that is a failure, None when all went well."""
        for name, given in self.case.tasks:
            # What was cut short while things failed must be possible now.
            options = {**given, **({"timeout": "1h"} if self.repaired and "timeout" in given else {})}
            if "booted_after" in options:
                options["booted_after"] = int(self.cluster.engine.now) - 60
            if journal and name == "drain":
                options["journal"] = journal
            failure = self.task((name, options))
            if failure is not None:
                return failure
        return None

    def task(self, task: Task) -> dict[str, Any] | None:
        name, options = task
        hosts = list(self.cluster.nodes)
        began, began_in_lab = self.lab.now, int(self.cluster.engine.now)
        self._note_requests()
        sight = self.controller.sight = Sight(self.cluster)
        self.controller.sent = []
        sight.begin()
        unsaved = self.safeguards.without_backup()
        self.deadline = began + _seconds(options.get("timeout", "30m")) + GRACE
        try:
            result = self.last = run_task(name, {**options, **ACCESS, "api_host": hosts})
        except Hung:
            self.outcome.hung.append(f"{name} {options} has not ended after {self.lab.now - began:.0f} s.")
            raise
        # A run of replication changes nothing that anybody would miss, and neither does the record of work.
        self._note_requests()
        writes = [entry for entry in self.controller.sent if entry.write and entry.status == 200]
        times = [entry.time for entry in writes if not entry.path.endswith(("/schedule_now", "/pools"))]
        self.judge.last_seen = {vmid: truth.node for vmid, truth in sight.last_look(result)[0].items()}
        said = result["msg"] if result.get("failed") else "ok" if result["changed"] else "ok, unchanged"
        self.say(f"{name} {options}: {said}")
        found = list(self.judge.untrue(name, options, result, bool(times)))
        found += sight.untrue(name, result, times, self.judge.halted_by_others())
        self.outcome.untrue += [f"{name} said '{said}'. {sentence}" for sentence in found]
        self.outcome.unguarded += self.safeguards.untold_by(result, unsaved) if name in MOVING else []
        moves = [entry for entry in writes if re.fullmatch(r"/nodes/\w+/qemu/\d+/migrate", entry.path)]
        live = [(entry.time, int(entry.path.split("/")[4])) for entry in moves if entry.params.get("online")]
        self.outcome.unguarded += self.harm.unguarded(name, result, began_in_lab, live)
        if "Internal error" in said:
            self.outcome.untrue.append(said)
        return result if result.get("failed") else None

    # ------------------------------------------------------------ all of it

    def carried_out(self) -> Outcome:
        with scratch() as folder, connected(self.lab, self.step):
            try:
                self.in_trouble(folder)
                self.repair()
                self.again()
                if self.safeguards.backups:
                    self.lab.advance(SETTLE)
                    self.outcome.unguarded += self.safeguards.untold_by_status(self.status())
            except Hung:
                return self.outcome
            files = [path for path in folder.rglob("*") if path.is_file()]
            self.outcome.untrue += [f"{path.name} is not private." for path in files if path.stat().st_mode & 0o077]
        self.lab.advance(SETTLE)
        self.outcome.lost += self.judge.lost()
        return self.outcome

    def in_trouble(self, folder: Path) -> None:
        """Try while things fail. A controller that is killed is started again."""
        for event in self.case.events:
            self.cluster.engine.spawn(self.happen(event))
        for left in (*self.case.kills, None):
            self.left = left
            try:
                if self.case.rival is None:
                    self.work()
                else:
                    self.two(self.work, lambda: self.work(str(folder / "rival.jsonl")))
                return
            except Hung:
                raise
            except Killed:
                self.say("the controller is killed")
                self.lab.advance(self.case.seed % 4 * 10.0)

    def two(self, *runs: Callable[[], Any]) -> None:
        for end in together(self.lab, *runs, apart=self.case.rival or 0.0):
            if isinstance(end, BaseException):
                raise end

    def repair(self) -> None:
        """What an administrator does when something is out of order."""
        self.repaired, self.left = True, None
        self.cluster.faults.clear()
        self.outcome.unguarded += self.mishaps.repair()
        for storage in list(self.filled):
            self.order("clear", {"storage": storage})
        # A node that was fenced boots first, and may still lack its network then. Its services are reached last.
        for seconds in (100.0, SETTLE, 0.0):
            for name, node in self.cluster.nodes.items():
                for wrong, action in (
                    (not node.powered, "power-on"), (node.powered and not node.linked, "reconnect"),
                    (node.up and not node.proxy_up, "proxy-start"), (node.up and not node.daemon_up, "daemon-start"),
                ):  # fmt: skip
                    if wrong:
                        self.say(self.order("/lab/node", {"node": name, "action": action}))
            self.lab.advance(seconds)
        # The LRM holds up a shutdown for ever if the manager gives it a move just then.
        for name in [name for name, node in self.cluster.nodes.items() if node.shutting_down]:
            for action in ("power-off", "power-on"):
                self.say(self.order("/lab/node", {"node": name, "action": action}))
            self.lab.advance(SETTLE)

    def again(self) -> None:
        """Repeat the work until it is done."""
        for _attempt in range(AGAIN):
            self.follow_advice()
            failure = self.work()
            if failure is None:
                for name, options in self.case.tasks[-1:]:
                    self.outcome.unfinished += self.judge.missed(name, options, self.last)
                return
            self.follow_advice(failure)
        if self.safeguards.refuses_rightly(failure):
            return
        self.outcome.unfinished.append(f"{self.case.work}: {failure['msg'] if failure else ''}")

    def follow_advice(self, failure: Mapping[str, Any] | None = None) -> None:
        """Do by hand what messages and runbooks advise."""
        facts = (failure or {}).get("failure", {})
        busy = {task.id for task in self.cluster.tasks.running()}
        for vmid, entry in self.cluster.fs.vmlist.items():
            config = self.cluster.config(entry).current
            if config.get("lock") and str(vmid) not in busy:
                self.say(f"unlock {vmid}")
                self.cluster.set_lock(entry, None)
        # Moves and replication jobs word this advice differently.
        if receiver := re.search(r"(?:wait|end it) on (\w+)\W.*?(pkill .*\$')", str((failure or {}).get("msg"))):
            self.say(self.order("/lab/shell", {"node": receiver[1], "argv": ["sh", "-c", receiver[2]]}))
        if "turn off ha-auto-rebalance" in str((failure or {}).get("msg")).lower():
            self.say("turn off ha-auto-rebalance")
            self.lab.put("/cluster/options", {"crs": "ha=static,ha-rebalance-on-start=1"})
        for volume in facts.get("leftovers") or ():
            volid, _on, node = volume.partition(" on ")
            self.say(f"delete {volume}")
            self.cluster.storages.free(volid, node or facts["node"])
        if stale := re.search(r"No common base snapshot on volume\(s\) (\S+)", str(facts.get("cause"))):
            for volid in stale[1].split(","):
                self.say(f"delete {volid} on {facts['target']}")
                self.cluster.storages.free(volid, facts["target"])
        for sid in [sid for sid, service in self.cluster.ha.status.services.items() if service.state == "fence"]:
            if self.cluster.fs.vmlist[int(sid.partition(":")[2])].node != self.cluster.ha.status.services[sid].node:
                self.say(f"ha-manager remove {sid}, ha-manager add {sid}")
                self.lab.delete(f"/cluster/ha/resources/{sid}")
                self.lab.advance(30.0)
                self.lab.post("/cluster/ha/resources", {"sid": sid})
                self.lab.advance(SETTLE)
        for sid in [sid for sid, service in self.cluster.ha.status.services.items() if service.state == "error"]:
            for state in ("disabled", "started"):
                self.say(f"ha-manager set {sid} --state {state}")
                self.lab.put(f"/cluster/ha/resources/{sid}", {"state": state})
                self.lab.advance(60.0)
        self.restart_stranded()
        self.resume_paused()
        self.require_status_to_name_the_stopped()
        stopped = self.judge.running - running(self.cluster) - self._stopped_by_tasks()
        for vmid in sorted(stopped):
            entry = self.cluster.fs.vmlist[vmid]
            self.say(f"start {vmid}")
            self.lab.request("POST", f"/nodes/{entry.node}/{entry.type}/{vmid}/status/start")
        self.lab.advance(60.0)

    def restart_stranded(self) -> None:
        """Stop and start VMs that wait for a migration. If HA's balancer is moving one on, that task hangs."""
        for node in self.cluster.nodes.values():
            for vmid in [vmid for vmid, process in node.running.items() if process.qmpstatus == "inmigrate"]:
                for task in list(self.cluster.tasks.running(node.name)):
                    if (task.type, task.id) == ("qmigrate", str(vmid)):
                        self.say(f"cancel the migration of {vmid}")
                        self.lab.delete(f"/nodes/{node.name}/tasks/{task.upid}")
                        # The HA manager drops a request to stop until it has noticed that.
                        self.lab.advance(15.0)
                self.say(f"stop {vmid}")
                self.lab.request("POST", f"/nodes/{node.name}/qemu/{vmid}/status/stop")
                self.lab.advance(60.0)
                self.say(f"start {vmid}")
                self.lab.request("POST", f"/nodes/{node.name}/qemu/{vmid}/status/start")
                self.lab.advance(60.0)

    def resume_paused(self) -> None:
        """The administrator only learns of a paused VM from ``status``."""
        if not paused(self.cluster):
            return
        told = {row["guest"] for row in self.status()["left_behind"] if row["id"] == "guest-left-paused"}
        for vmid in sorted(paused(self.cluster)):
            if vmid not in told and vmid not in self.mishaps.paused_in_transit:
                self.outcome.untrue.append(f"{vmid} is paused, and status does not say so.")
            self.say(f"resume {vmid}")
            self.lab.request("POST", f"/nodes/{self.cluster.fs.vmlist[vmid].node}/qemu/{vmid}/status/resume")

    def require_status_to_name_the_stopped(self) -> None:
        if not self.judge.left_off():
            return
        status = self.status()
        told = {row["guest"] for row in status["left_behind"]}
        told |= {guest["vmid"] for work in status["work"] for guest in work["stopped"]}
        for vmid in sorted(self.judge.left_off() - told):
            self.outcome.untrue.append(f"{vmid} is off, and status does not say so.")

    def status(self) -> dict[str, Any]:
        """Return its result, once the list of guests has caught up."""
        self.lab.advance(30.0)
        self.deadline = self.lab.now + GRACE
        return run_task("status_info", {**ACCESS, "api_host": list(self.cluster.nodes)})

    def _stopped_by_tasks(self) -> set[int]:
        """Guests that the collection has shut down, and so must start again itself if it is run soon."""
        last = {}
        for entry in self.lab.gateway.log.since(0):
            parts = entry.path.split("/")
            if entry.method == "POST" and parts[-2:-1] == ["status"] and entry.status == 200:
                last[int(parts[-3])] = entry.time if parts[-1] in ("shutdown", "stop") else 0.0
        lately = {vmid for vmid, when in last.items() if self.cluster.engine.now - when < SOON}
        return lately - {vmid for vmid in lately if self._turned_off_by_its_node(vmid, since=last[vmid])}

    def _turned_off_by_its_node(self, vmid: int, since: float) -> bool:
        """It had survived our shutdown, or had been started again, when somebody shut its node down."""
        if vmid not in self.judge.shut_down_guests:
            return False
        tasks = (task for node in self.cluster.nodes for task in self.cluster.tasks.of_node(node))
        ours = [task for task in tasks if task.tokenid and task.id == str(vmid)]
        ends = {task.exitstatus for task in ours if task.type.endswith("shutdown")}
        starts = [task for task in ours if task.type.endswith("start") and task.starttime > since]
        return ends == {"received interrupt"} or any(task.exitstatus == "OK" for task in starts)


def _seconds(text: str) -> float:
    return float(text[:-1]) * {"s": 1, "m": 60, "h": 3600}[text[-1]]


def run(case: Case) -> Outcome:
    """Carry a case out."""
    return Run(case).carried_out()
