# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plays the rows of one scene: its command runs undisturbed, and each row branches off at its moment."""

import json
import os
import shlex
import tempfile
import traceback
from contextlib import ExitStack
from unittest import mock

from tests.helpers.inprocess import Killed, LabClock
from tests.helpers.lab_host import LabHost
from tests.helpers.uneven import DIFFERENCES
from tests.helpers.wire import connected, scratch
from tests.integration.witness import goals
from tests.integration.witness.branches import branch, leave
from tests.integration.witness.controller import Controller, Failed, module_code
from tests.integration.witness.endless import ENDLESS, Endless, time_limit
from tests.integration.witness.faults import ABANDON, NOBODY, RECOVER, REPEAT, rows_at
from tests.integration.witness.judge import Harm, Judge, answerable_claims, ignored_guests, needless_moves, settings
from tests.integration.witness.moments import WRITE, Moments
from tests.integration.witness.world import PERSON, World

PATIENCE = 900
"""Seconds after which the operator interrupts a command that has met a fault."""
SOON, OUTAGE, SETTLE = 20, 300, 400
"""Seconds until the operator acts, until a lost node is back, and until HA and the nodes are at rest."""


class Trial:
    """:param wanted: says for the name of a row whether to play it. :param show: whether to print all that happens."""

    def __init__(self, scene, wanted, show=False):
        self.scene, self.wanted, self.show = scene, wanted, show
        # Rows are named by the writes on exactly this cluster.
        self.world = World(scene.cluster, without=DIFFERENCES)
        self.lab, self.cluster = self.world.lab, self.world.cluster
        self.judge = Judge(self.world, settings(self.cluster), scene.command == "upgrade", scene.wished)
        self.controller = self.moments = self.moment = self.fault = self.victim = None
        self.row, self.ends = f"{scene.name}/undisturbed/none", [NOBODY]
        self.harms, self.story = [], []
        self.began, self.deadline = 0.0, float("inf")
        self.was_missing, self.struck_at = set(), 0.0
        self.postponed, self.replayed = [], None
        self._request, self._run, self._sleep = self.lab.request, LabHost.run, LabClock.sleep

    def play(self):
        """Return the reasons why each wanted row is wrong, by its name. A right row has none."""
        with tempfile.TemporaryFile("a+") as results, scratch():
            self._play_into(results)
            for choice in self.postponed:
                Trial(self.scene, self.wanted, self.show).replay(choice, results)
            results.seek(0)
            return dict(map(json.loads, results))

    def replay(self, choice, results):
        """Play the rows of one fault from the start, because a branch would lack the other threads of the command."""
        self.replayed = branch([choice])
        if self.replayed is not None:
            try:
                self._play_into(results)
            finally:
                # A run that has met its fault does not get here.
                leave(1)

    def _play_into(self, results):
        with connected(self.lab), self._listening():
            try:
                with time_limit(self.lab):
                    self._work()
            except Endless:
                self.harms.append(ENDLESS)
            except Exception:
                if self.fault is None:
                    raise
                self.harms.append(Harm("crash", None, traceback.format_exc()))
            finally:
                if self.fault is not None:
                    self._report(results)
                    leave()
            if self.wanted(f"{self.row}/{NOBODY}"):
                self._report(results)

    def _report(self, results):
        if self.show:
            print(f"=== {self.row}/{','.join(self.ends)}", *self.story, *self.harms, sep="\n")
        reasons = list(dict.fromkeys(map(str, self.harms)))
        for end in self.ends:
            print(json.dumps([f"{self.row}/{end}", reasons]), file=results, flush=True)
            if reasons:
                print(f"WRONG {self.row}/{end}: {'; '.join(reasons)}")

    def say(self, text):
        if self.show:
            self.story.append(f"{self.lab.now:7.1f} s  {text}")

    # ------------------------------------------------------------ the moments

    def _listening(self):
        stack = ExitStack()
        stack.enter_context(mock.patch.object(self.lab, "request", self._on_request))
        stack.enter_context(mock.patch.object(LabHost, "run", lambda host, *lines: self._on_shell(host, *lines)))
        stack.enter_context(mock.patch.object(LabClock, "sleep", lambda clock, time: self._on_wait(clock, time)))
        stack.enter_context(mock.patch.object(os, "fsync", lambda _file: None))
        # A run knows itself by its process, and stays the same run in a branch.
        own, parent = os.getpid(), os.getppid()
        stack.enter_context(mock.patch.multiple(os, getpid=lambda: own, getppid=lambda: parent))
        return stack

    def _on_request(self, method, path, params=None, **how):
        if how.get("auth") == PERSON:
            return self._request(method, path, params, **how)
        self._require_life()
        if method == "GET":
            return self._request(method, path, params, **how)
        if not path.startswith("/pools"):
            self.say(f"> {method} {path} {params or ''}")
        return self._write(method, path, params or {}, None, lambda: self._request(method, path, params, **how))

    def _on_shell(self, host, *commands):
        self._require_life()
        line = "; ".join(shlex.join(command) for command in commands)
        return self._write("SH", line, {}, host.name, lambda: self._run(host, *commands))

    def _write(self, method, path, params, node, send):
        undisturbed = self.fault is None
        moment = self.moments and self.moments.of_write(method, path, params)
        strikes = self._branches_at(moment)
        if strikes and self.fault.answer:
            self.cluster.faults.add({"match": {"method": method}, "effect": self.fault.answer, "count": 1})
        is_spoiled = strikes and self.fault.spoils
        if is_spoiled:
            self._strike()
        if undisturbed and not (is_spoiled and self.fault.answer):
            self.world.note_step(method, path, params, node)
        try:
            return send()
        finally:
            if strikes and not is_spoiled:
                self._strike()
            elif self.moments and moment and moment.kind == WRITE:
                self.moments.after_write()

    def _on_wait(self, clock, seconds):
        self._require_life()
        if self.moments and self._branches_at(self.moments.of_wait()):
            self._strike()
        self._sleep(clock, seconds)

    def _require_life(self):
        if self.lab.now >= self.deadline:
            raise Killed

    def _branches_at(self, moment):
        """Return whether this process is now the one of a fault."""
        if moment is None:
            return False
        self.say(f"moment {moment.name}")
        choices = []
        for fault, ends in rows_at(self.scene, moment):
            prefix = f"{self.scene.name}/{moment.name}/{fault.name}"
            ends = [end for end in ends if self.wanted(f"{prefix}/{end}")]
            choices += [(prefix, fault, ends)] if ends else []
        choice = self._choose(choices)
        if choice is None:
            return False
        self.row, self.fault, self.ends = choice
        self.moment, self.moments = moment, None
        return True

    def _choose(self, choices):
        if self.replayed is not None:
            return self.replayed if self.replayed in choices else None
        if self.scene.has_threads:
            self.postponed += choices
            return None
        return branch(choices)

    def _strike(self):
        fault = self.fault
        self.was_missing, self.struck_at = self._missing(), self.lab.now
        self.victim = fault.victim(self.moment) if fault.deed else ""
        self.say(f"FAULT {fault.name} {self.victim}")
        self.world.note_last_step()
        self.world.do(World.write_data)
        if fault.deed is World.shut_guest_down and self._runs_or_starts(self.victim):
            self.judge.owner_stopped.add(self.victim)
        if fault.deed is World.migrate:
            self.judge.owner_moved.add(self.victim)
        if fault.deed:
            self.world.do(fault.deed, self.victim)
        self.deadline = self.lab.now + (0 if fault.kills else PATIENCE)
        self._require_life()

    def _runs_or_starts(self, vmid):
        starts = (task for task in self.cluster.tasks.running() if task.type.endswith("start"))
        by_ha = (resource.vmid for resource in self.cluster.ha.resources().values() if resource.state == "started")
        return goals.works(self.cluster, vmid) or vmid in by_ha or any(task.id == str(vmid) for task in starts)

    # ------------------------------------------------------------ commands

    def _command(self, name, run, take_over=True):
        """Return whether a command exits with 0."""
        self.say(f"$ {name}")
        if self.fault is not None:
            self.deadline = self.lab.now + PATIENCE
        self.controller = Controller(self.world, self.say, take_over)
        try:
            run(self.controller)
        except Failed as failure:
            self.say(f"[failed] {failure}")
            if self.fault is None:
                raise
        except Killed:
            self.say("[killed]")
        else:
            self.say("[exit 0]")
            return True
        return False

    def _missing(self):
        return set(self.scene.goal(self.cluster))

    def _repeat(self):
        at_start = self._missing()
        done = self._command(self.scene.name, self.scene.run)
        if done:
            self.harms += self.judge.untrue_claims(self._missing(), at_start, self.controller.left)
        return done

    def _abandon(self):
        done = self._command("abandon", self.scene.abandon)
        self.harms += ignored_guests(self.cluster)
        return done

    def _recover_node(self, **options):
        self._command(f"recover_node {options}", lambda c: c.module("recover_node", node=self.victim, **options))

    def _status(self):
        result = {}
        self._command("status", lambda controller: result.update(controller.module("status_info")))
        for line in result.get("lines", ()):
            self.say(line)
        return result

    # ------------------------------------------------------------ the work and its ends

    def _work(self):
        if self.scene.prepare:
            self._command("the preparation", self.scene.prepare, take_over=False)
            self.lab.advance(OUTAGE)
        self.moments, self.began = Moments(self.cluster), self.cluster.engine.now
        done = self._command(self.scene.name, self.scene.run, take_over=False)
        self.moments = None
        if done:
            missing = self._missing()
            if self.fault:
                missing = answerable_claims(missing, self.was_missing, self.lab.now - self.struck_at)
            self.harms += self.judge.untrue_claims(missing, set(), self.controller.left if self.fault else ())
        end = NOBODY
        if self.fault is not None:
            # Work that has ended well is neither repeated nor abandoned, so these rows are one.
            self.ends = self.ends if done else [branch(self.ends[:-1]) or self.ends[-1]]
            end = NOBODY if done else self.ends[0]
        self._end(end)
        unattended = end == NOBODY and self.scene.command == "upgrade"
        self.harms += self.judge.verdict(self._status(), unattended=unattended)
        self.harms += self.judge.wrong_ways()

    def _end(self, end):
        finish = {REPEAT: self._repeat, ABANDON: self._abandon}.get(end.removeprefix(RECOVER))
        self.lab.advance(SOON)
        self.world.do(World.mend_steps)
        if end.startswith(RECOVER):
            self._recover()
        done = finish is None
        # Once a rolling reboot has made its last write, the same command asks for another one.
        if end == REPEAT and not self.scene.is_idempotent and not self._missing() and not self._status()["work"]:
            done = True
        if not done and (end != REPEAT or self.world.is_whole()):
            done = finish()
        self._await_nodes()
        if end.startswith(RECOVER):
            self._recover_node(state="returned")
        if not done:
            self.lab.advance(OUTAGE)
            done = finish()
        # After these faults the cluster is healthy, so nothing can excuse work that does not end, or is done twice.
        if finish is not None and not self.fault.deed:
            self.harms += [] if done else [Harm("unfinished", None, f"the end '{end}' fails twice")]
            # A step that has failed may send a guest back.
            self.harms += [] if self.fault.spoils else needless_moves(self.cluster, self.began)
        self.lab.advance(SETTLE)

    def _recover(self):
        self.lab.advance(OUTAGE)
        # A node that was rebooting anyway has come back.
        self.world.do(World.cut_power, self.victim)
        self.lab.advance(SOON)
        there = {vmid for vmid, entry in self.cluster.fs.vmlist.items() if entry.node == self.victim}
        self._recover_node(powered_off=[self.victim])
        self.judge.recovered = {vmid for vmid in there if self.cluster.guest(vmid).node != self.victim}
        self.lab.advance(SOON)

    def _await_nodes(self):
        if not self.world.is_whole():
            self.lab.advance(OUTAGE)
        if not self.world.is_whole():
            self.say("the nodes are repaired")
            self.world.do(World.write_data)
            self.world.do(World.repair)
            self.lab.advance(OUTAGE)


def names_of(scene):
    """Return the names of the rows of a scene.

    That takes one undisturbed run, which also loads the code that each branch would otherwise load for itself.
    If that run is endless, it is the only row, because its moments may have no end either.
    """
    names = []
    trial = Trial(scene, names.append)
    trial.play()
    if ENDLESS in trial.harms:
        return [f"{trial.row}/{NOBODY}"]
    module_code("recover_node")
    return names
