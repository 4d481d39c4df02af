# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plays each kind of work on a drawn cluster. Only a mishap goes wrong, and the node that is recovered."""

import random
import re

from tests.helpers.by_token import sh
from tests.integration.witness import goals
from tests.integration.witness.additions import EXCLUDED, MIXED_CONTAINER, PLAIN_SEEDS
from tests.integration.witness.controller import Controller, Failed
from tests.integration.witness.drawn import has_balancer, has_groups
from tests.integration.witness.goals import SOURCE
from tests.integration.witness.judge import (
    MIGRATIONS,
    Harm,
    Judge,
    balanced,
    balanced_in_mode,
    changed_settings,
    guest_tasks,
    harm_to_guests,
    settings,
)
from tests.integration.witness.limits import CHOICES, max_down_for
from tests.integration.witness.logins import LOGINS, ROOT, WITH_HA
from tests.integration.witness.mishaps import MIGRATION
from tests.integration.witness.run import Run
from tests.integration.witness.trial import OUTAGE, SETTLE
from tests.integration.witness.ways import partner_groups
from tests.integration.witness.world import World

REUNITES_PARTNERS = re.compile(r"ha-manager migrate (?:vm|ct):\d+ \w+")

STALE_PAGES = "zfs-stale-pages"


class Journey(Run):
    """One kind of work, there and back. :param login: the name of a login, instead of the drawn one."""

    def __init__(self, layout, seed, show=False, login=None):
        user = random.Random(f"user {seed}")
        self.limits = user.choice(CHOICES) | max_down_for(layout)
        super().__init__(layout, (LOGINS | WITH_HA)[login or user.choice(["root", *LOGINS, *WITH_HA])], show)
        self.seed, self.dice = seed, random.Random(f"work {seed}")
        self.judge = Judge(self.world, settings(self.cluster))
        self.homes = self._places()
        self._say(f"{self.login}, with the limits {self.limits}")

    def outcome(self, work):
        """Play the work, and return how it has ended."""
        self.play(work)
        return self._outcome(f"{self.seed}/{work}")

    def play(self, work):
        """Return the reasons why the run is wrong. Neither ``status`` nor a second lab excuses any."""
        with self._playing():
            try:
                getattr(self, f"_{work}")()
                self.is_finished = not self.refusal
            except Failed as failure:
                self._note_failure(failure)
            self.lab.advance(OUTAGE / 2)
            for row in Controller(self.world, self._say, False, self.login).module("status_info")["work"]:
                self.harms.append(Harm("unfinished", None, f"the {row['kind']} is still recorded"))
        self._note_end()
        self.harms += harm_to_guests(self.world)
        self.harms += changed_settings(self.judge.before, self.cluster)
        self.harms += [harm for harm in self.judge.wrong_ways() if harm not in self._restarts_by_balancer()]
        return self._reasons()

    def _restarts_by_balancer(self):
        """A failed migration leaves the nodes uneven, and the balancer is meant to be on during maintenance mode."""
        if self.mishap.struck != MIGRATION:
            return []
        return [Harm("restarted", vmid) for vmid in balanced_in_mode(self.cluster, SOURCE)]

    def guests_to_migrate(self):
        return [vmid for vmid, node in self.homes.items() if node == SOURCE]

    def _run(self, command):
        """Return the result of a command, which gets a ``User``. It is repeated if it fails when the mishap strikes.

        Before that, the user types what the error prints for a partner that has stayed behind.
        """
        struck_before = self.mishap.struck
        try:
            return command(self._user())
        except Failed as failure:
            if self.mishap.struck == struck_before:
                raise
            self._say(f"[failed] {failure}")
            for line in dict.fromkeys(REUNITES_PARTNERS.findall(str(failure))):
                self._say(f"$ {line}")
                sh(self.lab, SOURCE, line)
        self.lab.advance(OUTAGE / 2)
        return command(self._user())

    def _note_failure(self, failure):
        self._say(f"[failed] {failure}")
        has_moved = self.shutdowns() or guest_tasks(self.cluster, *MIGRATIONS)
        has_rebooted = any(node.boot_time > self.cluster.engine.epoch for node in self.cluster.nodes.values())
        if has_moved or has_rebooted:
            self.harms.append(Harm("unfinished", None, " ".join(str(failure).split())))
        else:
            self.refusal = " ".join(str(failure).split())

    def _claim_all_at_home(self):
        # The balancer has the last word on where guests belong.
        if not has_balancer(self.layout):
            self._claim((vmid, goals.AWAY) for vmid, node in self._places().items() if node != self.homes[vmid])
            self._claim(goals.all_run(self.cluster))

    def _migrate(self):
        first = self.dice.choice(list(self.homes))
        targets = [node for node in self.cluster.nodes if node != self.homes[first]]
        self.dice.shuffle(targets)
        share = self.dice.choice((0, 0.5, 1))
        others = [vmid for vmid, node in self.homes.items() if node == self.homes[first] and vmid != first]
        guests = [first, *(vmid for vmid in others if self.dice.random() < share)]
        try:
            with self._migrating(self.limits, partner_groups(self.cluster)):
                self._run(lambda user: user.module("migrate", guest=guests, target=targets, **self.limits))
        except Failed as failure:
            # Each guest of a list is refused by itself.
            touched = {*self.shutdowns(), *guest_tasks(self.cluster, *MIGRATIONS)}
            stayed = {vmid for vmid in guests if self._places()[vmid] not in targets}
            if not stayed or stayed & touched:
                raise
            self.refusal = " ".join(str(failure).split())
        else:
            self._claim((vmid, "has not migrated") for vmid in guests if self._places()[vmid] not in targets)

    def _drain(self):
        insists = has_balancer(self.layout) and MIXED_CONTAINER not in self.homes
        self._empty_the_node(True if insists else self.dice.choice((None, None, True)))
        self._return()

    def _maintenance(self):
        """A drain whose maintenance mode ``node_maintenance`` ends. A later return has to do the rest."""
        self.login = self.login.with_shells("ha")
        self._empty_the_node(True)
        # HA may act after the task has ended.
        with self._migrating(self.limits, afterwards=OUTAGE):
            self._run(lambda user: user.module("node_maintenance", node=SOURCE, state="inactive"))
        self._note_end()
        self._return()

    def _empty_the_node(self, maintenance):
        excluded = self._excluded(maintenance)
        options = {"pinned": "auto", "require_empty": True, **self.limits}
        if excluded:
            options["exclude"] = [str(vmid) for vmid in excluded]
        with self._migrating(self.limits):
            self._run(lambda user: user.drain_node("drained", maintenance, **options))
        self.lab.advance(OUTAGE)
        self._claim(claim for claim in goals.drained(self.cluster) if claim[0] not in excluded)
        touched = {*self.shutdowns(), *guest_tasks(self.cluster, *MIGRATIONS)} - set(balanced(self.cluster))
        self._claim((vmid, "was not left alone") for vmid in excluded if vmid in touched)

    def _excluded(self, maintenance):
        """Return the guests for ``exclude``. Maintenance mode would take those of HA away."""
        dice, guests = random.Random(f"exclude {self.seed}"), self.guests_to_migrate()
        if maintenance:
            guests = [vmid for vmid in guests if "ha" not in self.layout["guests"][vmid]]
        if EXCLUDED.get(self.seed) in guests:
            return [EXCLUDED[self.seed]]
        if not guests or self.seed in PLAIN_SEEDS or dice.random() > 0.2:
            return []
        return [dice.choice(guests)]

    def _return(self):
        """The node has not rebooted, so the user consents to stale pages, but only if the drain has announced that."""
        warnings = (text for task in self.tasks for text in task.warnings)
        consent = {"accept": [STALE_PAGES]} if any(f"({STALE_PAGES})" in text for text in warnings) else {}
        with self._migrating(self.limits):
            self._run(lambda user: user.drain_node("returned", **self.limits, **consent))
        self._claim_all_at_home()

    def _upgrade(self):
        is_major = has_groups(self.layout) and self.dice.random() < 0.6
        only_reboots = not is_major and "upgrade" not in self.layout["node_defaults"]
        homing = self.dice.choice(("end", "each"))
        self.login = self.login.with_shells()
        variables = {"pinned": "auto", "homing": homing, "major": is_major, "restart_only": only_reboots, **self.limits}
        with self._migrating(self.limits):
            self._run(lambda user: user.upgrade(**variables))
        self._claim(goals.nodes_upgraded(self.cluster.nodes, self.cluster))
        self._claim_all_at_home()

    def _recovery(self):
        self.login = self.login.with_shells("recovery")
        self.world.do(World.write_data)
        self.world.do(World.cut_power, SOURCE)
        self.lab.advance(self.dice.choice((40, OUTAGE)))
        # Only a run that has failed is repeated. It may fail again, because a guest may have no other node.
        for _run in range(2):
            self.refusal = self._failure_of_recovery()
            self.lab.advance(OUTAGE)
            if not self.refusal:
                break
        if "Permission is missing" in self.refusal:
            # Before 9.0, the token cannot hold a replication job. Its work stays unfinished, and root does the rest.
            self.login = ROOT
            self._failure_of_recovery()
        self.world.do(World.repair)
        self.lab.advance(SETTLE)
        self._recover(state="returned")

    def _failure_of_recovery(self):
        try:
            self._recover(powered_off=[SOURCE], accept=["mixed-times"])
        except Failed as failure:
            self._say(f"[failed] {failure}")
            return " ".join(str(failure).split())
        return ""

    def _recover(self, **options):
        result = self._run(lambda user: user.module("recover_node", node=SOURCE, **options))
        self._say("\n".join(result["lines"]))
