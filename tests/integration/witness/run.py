# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the runs on drawn clusters and the drawn calls have in common: a lab, a user, and the outcome."""

import os
from contextlib import contextmanager
from dataclasses import replace
from unittest import mock

from tests.helpers.wire import connected, scratch
from tests.integration.witness.controller import Crashed
from tests.integration.witness.endless import ENDLESS, Endless, time_limit
from tests.integration.witness.goals import works
from tests.integration.witness.judge import MIGRATIONS, Harm, balanced, guest_tasks, partners_left, settings
from tests.integration.witness.limits import Outages, exceeded_limits, tagged
from tests.integration.witness.mishaps import Mishap, draw_mishap
from tests.integration.witness.outcome import REFUSED, RIGHT, WRONG, Outcome
from tests.integration.witness.user import User
from tests.integration.witness.ways import partner_groups
from tests.integration.witness.world import World


class Run:
    """:ivar refusal: why work was refused, or has failed without any harm."""

    def __init__(self, layout, login, show, lab=None):
        self.layout, self.login, self.show = layout, login, show
        self.world = World(layout, lab=lab)
        self.lab, self.cluster = self.world.lab, self.world.cluster
        self.harms, self.tasks, self.seen = [], [], {}
        self.is_finished, self.refusal = False, ""
        self.mishap, self._outages = Mishap(), Outages(self.cluster, tagged(layout))

    def add_mishap(self, name, guests):
        """Let something fail once, if the run of this name has drawn that. :param guests: those that may migrate."""
        self.mishap = draw_mishap(name, self.cluster, guests)
        self._say(str(self.mishap))
        self.mishap.prepare(self.cluster)

    @contextmanager
    def _playing(self):
        with scratch(), connected(self.lab), mock.patch.object(os, "fsync", lambda _file: None):
            try:
                with time_limit(self.lab):
                    yield
            except Crashed as crash:
                self.harms.append(Harm("crash", None, str(crash)))
            except Endless:
                self.harms.append(ENDLESS)
                # Beside a release, the task that was broken off must not count as a success.
                if self.tasks:
                    self.tasks[-1] = replace(self.tasks[-1], error=ENDLESS.text)

    def _say(self, text):
        if self.show:
            print(f"{self.lab.now:7.1f} s  {text}")

    def note_command(self, node, words):
        """Note a command of a module that runs on a node. A transcript replaces this."""
        self._say(f"{node}: {' '.join(words)}")

    def _user(self):
        return User(self.world, self._say, self.login, self.tasks, self.mishap)

    def _running(self):
        return {vmid for vmid in self.cluster.fs.vmlist if works(self.cluster, vmid)}

    def _places(self):
        return {vmid: entry.node for vmid, entry in self.cluster.fs.vmlist.items()}

    def _claim(self, missing):
        self.harms += [Harm("untrue", subject, f"it exits with 0, but {subject} {text}") for subject, text in missing]

    @contextmanager
    def _migrating(self, limits, groups=(), afterwards=0):
        """Judge a command that migrates guests, if it succeeds.

        :param groups: see ``exceeded_limits``. :param afterwards: the seconds for which the limits hold after its end.
        """
        since, first, running = self.cluster.engine.now, len(self.tasks), self._running()
        yield
        self._claim(partners_left(self.cluster, running, since))
        if afterwards:
            self.lab.advance(afterwards)
        printed = " ".join(task.said for task in self.tasks[first:])
        self.harms += exceeded_limits(self.cluster, limits, since, printed, groups)
        self.harms += self._outages.beyond(limits, since)

    def _note_end(self):
        """Note what a user finds after the play, unless that is done. Later commands only count for the judge.

        Where the balancer has put a guest says nothing about the play.
        """
        moved = set(balanced(self.cluster))
        self.seen = self.seen or {
            "shutdowns": self.shutdowns(),
            "migrations": sorted(guest_tasks(self.cluster, *MIGRATIONS)),
            "tasks": list(self.tasks),
            "places": {
                str(vmid): f"{'anywhere' if vmid in moved else node}{'' if works(self.cluster, vmid) else ', off'}"
                for vmid, node in self._places().items()
            },
            "settings": {f"{name} of {subject}": str(value) for (subject, name), value in self._settings().items()},
        }

    def _settings(self):
        return settings(self.cluster)

    def shutdowns(self):
        return guest_tasks(self.cluster, "qmshutdown", "vzshutdown")

    def _reasons(self):
        return list(dict.fromkeys(map(str, self.harms)))

    def _traits(self):
        found = {
            "8.4": str(self.layout.get("node_defaults", {}).get("release")) == "8.4",
            "balancer": "ha-auto-rebalance" in str(self.layout.get("datacenter")),
            "ha": bool(self.cluster.ha.resources()),
            "partners": bool(partner_groups(self.cluster)),
            "container partner": any(
                self.cluster.guest(vmid).type == "lxc" for group in partner_groups(self.cluster) for vmid in group
            ),
            "failing starts": "faults" in self.layout,
            f"failed {self.mishap.struck}": bool(self.mishap.struck),
            "max_down": bool(tagged(self.layout)),
            "token": bool(self.login.features),
            "token without ha": bool(self.login.features) and "ha" not in self.login.features,
            "inventory": self.login.has_inventory,
            "no ssh": not self.login.has_ssh,
        }
        return [trait for trait, is_so in found.items() if is_so]

    def _outcome(self, name):
        why = "; ".join(self._reasons())
        verdict = WRONG if why else REFUSED if self.refusal else RIGHT
        return Outcome(name, verdict, self.is_finished, why=why or self.refusal, traits=self._traits(), **self.seen)
