# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The one thing that fails once in some drawn runs: a migration, or an SSH login."""

import random
from dataclasses import dataclass, field

from tests.integration.witness.ways import partner_groups

MIGRATION, LOGIN = "migration", "login"


@dataclass
class Mishap:
    """It is tied to a guest or a task, so that it hits each release at the same place.

    :ivar guest: its first migration fails before it has changed anything.
    :ivar task: the number of the task, from 0, whose first login fails.
    """

    guest: int | None = None
    task: int | None = None
    _fault: object = field(default=None, repr=False)
    _has_failed_login: bool = field(default=False, repr=False)

    def prepare(self, cluster):
        if self.guest is not None:
            task = "qmigrate" if cluster.guest(self.guest).type == "qemu" else "vzmigrate"
            self._fault = cluster.faults.add({"task": task, "vmid": self.guest, "effect": "fail", "count": 1})

    def fails_login(self, task):
        if task != self.task or self._has_failed_login:
            return False
        self._has_failed_login = True
        return True

    @property
    def struck(self):
        """What has failed so far, or an empty text."""
        if self._fault is not None and self._fault.fired:
            return MIGRATION
        return LOGIN if self._has_failed_login else ""


def draw_mishap(name, cluster, guests):
    """Return the mishap of a run. :param guests: those that it may migrate. Their HA partners are hit most often."""
    dice = random.Random(f"mishap {name}")
    partners = sorted(vmid for group in partner_groups(cluster) if not group.isdisjoint(guests) for vmid in group)
    kind = dice.choices((None, MIGRATION, LOGIN), (6, 4 if partners else 1, 1))[0]
    if kind == MIGRATION and guests:
        return Mishap(guest=dice.choice(partners or sorted(guests)))
    if kind == LOGIN:
        return Mishap(task=dice.choice((0, 0, 1)))
    return Mishap()
