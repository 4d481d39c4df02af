# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plays each kind of work on a drawn cluster. Nothing goes wrong, except for the node that is recovered."""

import os
import random
from contextlib import contextmanager
from unittest import mock

from tests.helpers.wire import connected, scratch
from tests.integration.witness import goals
from tests.integration.witness.controller import Controller, Crashed, Failed
from tests.integration.witness.drawn import has_balancer, has_groups
from tests.integration.witness.goals import SOURCE
from tests.integration.witness.judge import Harm, Judge, changed_settings, guest_tasks, harm_to_guests, settings
from tests.integration.witness.limits import CHOICES, exceeded_limits
from tests.integration.witness.logins import LOGINS, ROOT, WITH_HA
from tests.integration.witness.releases import REFUSED, RIGHT, WRONG, Outcome
from tests.integration.witness.trial import OUTAGE, SETTLE
from tests.integration.witness.world import World

WORK = ("migrate", "drain", "upgrade", "recovery")


class Journey:
    """One kind of work, there and back.

    :param login: the name of a login, instead of the drawn one.
    :ivar refusal: why the work was refused before it changed anything.
    """

    def __init__(self, layout, seed, show=False, login=None):
        self.layout, self.dice, self.show = layout, random.Random(f"work {seed}"), show
        self.world = World(layout)
        self.lab, self.cluster = self.world.lab, self.world.cluster
        self.judge = Judge(self.world, settings(self.cluster))
        self.homes = self._places()
        self.harms, self.refusal = [], ""
        self.seed, self.is_finished, self.printed = seed, False, []
        user = random.Random(f"user {seed}")
        self.limits = user.choice(CHOICES)
        self.login = (LOGINS | WITH_HA)[login or user.choice(["root", *LOGINS, *WITH_HA])]
        self._say(f"{self.login}, with the limits {self.limits}")

    def outcome(self, work):
        """Play the work, and return how it has ended."""
        why = "; ".join(self.play(work))
        verdict = REFUSED if self.refusal else RIGHT
        name = f"{self.seed}/{work}"
        return Outcome(name, WRONG if why else verdict, self.is_finished, self.shutdowns(), why or self.refusal)

    def play(self, work):
        """Return the reasons why the run is wrong. Neither ``status`` nor a second lab excuses any."""
        with scratch(), connected(self.lab), mock.patch.object(os, "fsync", lambda _file: None):
            try:
                getattr(self, f"_{work}")()
                self.is_finished = True
            except Failed as failure:
                self._note_failure(failure)
            except Crashed as crash:
                self.harms.append(Harm("crash", None, str(crash)))
            self.lab.advance(OUTAGE / 2)
            for row in self._controller().module("status_info")["work"]:
                self.harms.append(Harm("unfinished", None, f"the {row['kind']} is still recorded"))
        self.harms += harm_to_guests(self.world)
        self.harms += changed_settings(self.judge.before, self.cluster)
        self.harms += self.judge.wrong_ways()
        return list(dict.fromkeys(map(str, self.harms)))

    def shutdowns(self):
        return guest_tasks(self.cluster, "qmshutdown", "vzshutdown")

    def _note_failure(self, failure):
        self._say(f"[failed] {failure}")
        has_moved = self.shutdowns() or guest_tasks(self.cluster, "qmigrate", "vzmigrate")
        has_rebooted = any(node.boot_time > self.cluster.engine.epoch for node in self.cluster.nodes.values())
        if has_moved or has_rebooted:
            self.harms.append(Harm("unfinished", None, " ".join(str(failure).split())))
        else:
            self.refusal = " ".join(str(failure).split())

    def _say(self, text):
        self.printed.append(text)
        if self.show:
            print(f"{self.lab.now:7.1f} s  {text}")

    def _controller(self):
        return Controller(self.world, self._say, take_over=False, login=self.login)

    @contextmanager
    def _within_limits(self):
        since, self.printed = self.cluster.engine.now, []
        yield self._controller()
        self.harms += exceeded_limits(self.cluster, self.limits, since, " ".join(self.printed))

    def _places(self):
        return {vmid: entry.node for vmid, entry in self.cluster.fs.vmlist.items()}

    def _claim(self, missing):
        self.harms += [Harm("untrue", subject, f"it exits with 0, but {subject} {text}") for subject, text in missing]

    def _claim_all_at_home(self):
        # The balancer has the last word on where guests belong.
        if not has_balancer(self.layout):
            self._claim((vmid, goals.AWAY) for vmid, node in self._places().items() if node != self.homes[vmid])
            self._claim(goals.all_run(self.cluster))

    def _migrate(self):
        vmid = self.dice.choice(list(self.homes))
        targets = [node for node in self.cluster.nodes if node != self.homes[vmid]]
        self.dice.shuffle(targets)
        self._controller().module("migrate", guest=[vmid], target=targets)
        self._claim([] if self._places()[vmid] in targets else [(vmid, "has not migrated")])

    def _drain(self):
        maintenance = True if has_balancer(self.layout) else self.dice.choice((None, None, True))
        with self._within_limits() as controller:
            controller.drain_node("drained", maintenance, pinned="auto", require_empty=True, **self.limits)
        self.lab.advance(OUTAGE)
        self._claim(goals.drained(self.cluster))
        with self._within_limits() as controller:
            controller.drain_node("returned", **self.limits)
        self._claim_all_at_home()

    def _upgrade(self):
        is_major = has_groups(self.layout) and self.dice.random() < 0.6
        only_reboots = not is_major and "upgrade" not in self.layout["node_defaults"]
        homing = self.dice.choice(("end", "each"))
        self.login = self.login.with_shells()
        with self._within_limits() as controller:
            controller.upgrade(pinned="auto", homing=homing, major=is_major, restart_only=only_reboots, **self.limits)
        self._claim(goals.nodes_upgraded(self.cluster.nodes, self.cluster))
        self._claim_all_at_home()

    def _recovery(self):
        # Before 9.0, no feature of a token can change a replication job.
        self.login = ROOT if has_groups(self.layout) else self.login.with_shells("recovery")
        self.world.do(World.write_data)
        self.world.do(World.cut_power, SOURCE)
        self.lab.advance(self.dice.choice((40, OUTAGE)))
        # Only a run that has failed is repeated. It may fail again, because a guest may have no other node.
        for _run in range(2):
            has_succeeded = self._recover(may_fail=True, powered_off=[SOURCE])
            self.lab.advance(OUTAGE)
            if has_succeeded:
                break
        self.world.do(World.repair)
        self.lab.advance(SETTLE)
        self._recover(state="returned")

    def _recover(self, may_fail=False, **options):
        try:
            result = self._controller().module("recover_node", node=SOURCE, **options)
        except Failed as failure:
            if not may_fail:
                raise
            self._say(f"[failed] {failure}")
            return False
        self._say("\n".join(result["lines"]))
        return True
