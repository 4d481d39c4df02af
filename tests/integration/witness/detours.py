# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Drains that do not take the straight way: one that has ended by itself, a killed one, and one with slow storages."""

import random
import shlex
from unittest import mock

from tests.helpers.inprocess import Killed
from tests.helpers.lab_host import LabHost
from tests.helpers.wire import connected
from tests.integration.witness import goals
from tests.integration.witness.controller import Failed
from tests.integration.witness.drawn import has_balancer
from tests.integration.witness.goals import SOURCE
from tests.integration.witness.journeys import Journey
from tests.integration.witness.trial import OUTAGE, SOON

SLOW_GUEST = 230
_OPTIONS = {"targets": "to", "drain_node_stopped": "stopped", "drain_node_require_empty": "require_empty"}
"""The variables of ``evacuate_node`` whose option has another name."""


def with_slow_storages(layout, seed):
    """Return the cluster with a limit on its local storage, and a container that has its disk there."""
    limit = random.Random(f"limit {seed}").choice(("default=20480", "migration=10240,move=40960"))
    guest = {"node": SOURCE, "type": "ct", "onboot": 1, "memory": "1G", "disk": "tank:4G"}
    storages = layout["storages"] | {"tank": layout["storages"]["tank"] | {"bwlimit": limit}}
    return layout | {"storages": storages, "guests": layout["guests"] | {SLOW_GUEST: guest}}


class Detour(Journey):
    _was_resumed = False

    def _traits(self):
        return super()._traits() + (["resumed"] if self._was_resumed else [])

    def _revisit(self):
        """A drain ends without ``state=returned``, and a guest is then sent to its node."""
        self.login = self.login.with_shells("ha")
        self._empty_the_node(True)
        if self.dice.random() < 0.7:
            self._run(lambda user: user.module("node_maintenance", node=SOURCE, state="inactive"))
        else:
            self._run(lambda user: user.drain_node("restored", **self.limits))
        self.lab.advance(OUTAGE)
        others = [vmid for vmid, node in self.homes.items() if node != SOURCE]
        for vmid in self.guests_to_migrate():
            self._try("migrate", guest=vmid, target=SOURCE)
        for vmid in others[:1]:
            self._try("migrate", guest=vmid, target=SOURCE, check=True)
        self._try("status_info")
        self._note_end()
        self._return()

    def _try(self, module, **options):
        """The guest's rules or devices may stand in the way."""
        try:
            self._user().module(module, **options)
        except Failed as failure:
            self._say(f"[failed] {failure}")

    def _resume(self):
        """The controller dies during a drain, and the command that ``status`` prints is pasted."""
        self.login = self.login.with_shells("ha")
        maintenance = True if has_balancer(self.layout) else self.dice.choice((None, True))
        options = {"pinned": "auto", "require_empty": True, **self.limits}
        self._die_after(
            self.dice.choice((3, 10, 25)), lambda: self._user().drain_node("drained", maintenance, **options)
        )
        self.lab.advance(self.dice.choice((SOON, OUTAGE)))
        rows = self._user().module("status_info")["work"]
        if rows and rows[0]["state"] != "waiting":
            self._was_resumed = True
            self._run(lambda user: self._paste(user, rows[0]))
            self.lab.advance(OUTAGE)
            self._claim(goals.drained(self.cluster))
            if maintenance and self.cluster.ha.resources() and not self._is_in_maintenance():
                self._claim([(SOURCE, "is not in maintenance mode")])
        self._return()

    def _die_after(self, seconds, command):
        deadline, run = self.lab.now + seconds, LabHost.run

        def require_life():
            if self.lab.now >= deadline:
                raise Killed

        def run_while_alive(host, *commands):
            require_life()
            return run(host, *commands)

        try:
            with connected(self.lab, require_life), mock.patch.object(LabHost, "run", run_while_alive):
                command()
        except Killed:
            self._say("[killed]")

    def _paste(self, user, row):
        """Run the command as its playbook would. ``status`` asks for the safeguards as they were."""
        variables = dict(word.split("=", 1) for word in shlex.split(row["command"]) if "=" in word)
        options = {_OPTIONS.get(name, name): value for name, value in variables.items() if name != "node"}
        options |= {name: self.limits[name] for name in row["safeguards"]}
        maintenance = {"true": True, "false": False, None: None}[options.pop("maintenance", None)]
        return user.drain_node(options.pop("state", "drained"), maintenance, **{"require_empty": True} | options)

    def _is_in_maintenance(self):
        status = self.lab.get("/cluster/ha/status/manager_status")["manager_status"]
        return status["node_status"][SOURCE] == "maintenance"

    def _throttled(self):
        """The task has a higher ``bwlimit`` than the storage, which only a privileged account may exceed."""
        self.login = self.login.with_shells("ha")
        self.limits = self.limits | {"bwlimit": "500M"}
        self._drain()
        self._try("move_disk", guest=SLOW_GUEST, disk="all", storage="san", allow_stop=True, bwlimit="500M", check=True)
