# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A year of nightly checks: guests are made and deleted each day, and the file is updated each week.

``python -m tests.integration.chaos.drift_year [DAYS [SEED]]``.
What should be reported is worked out from the lab's own files.
"""

from __future__ import annotations

import itertools
import random
import sys

import yaml

from tests.helpers.drift_case import Loader, not_in_order, run, updated
from tests.helpers.wire import scratch
from tests.integration.chaos import drift_world as world

COMMENT = "# Ask Ann before you change this."


def live(days, seed):
    """Return the number of alarms. :raises AssertionError: one is false, or a change was missed."""
    dice = random.Random(seed)
    lab = world.grown(dice)
    text = run(lab, "export_info")["text"].replace("\n# Replication", f"\n{COMMENT}\n# Replication")
    written, alarms = _described(lab), 0
    for day in range(1, days + 1):
        _work(lab, dice, day)
        lab.advance(600)
        wanted = yaml.load(text, Loader)
        reported = not_in_order(lab, wanted)
        assert reported == dict.fromkeys(_changes(written, _described(lab), wanted), "drifted"), (day, reported)
        alarms += len(reported)
        if day % 7 == 0:
            text, written = updated(lab, text), _described(lab)
            assert COMMENT in text
            assert not_in_order(lab, yaml.load(text, Loader)) == {}, (day, text)
    return alarms


def _work(lab, dice, day):
    """As in the web interface, a new guest gets the lowest free ID."""
    if len(own := world.on(lab, "tank")) > 2:
        world.delete_guest(lab, dice.choice(own))
    vmid = next(number for number in itertools.count(100) if number not in lab.cluster.fs.vmlist)
    world.create_guest(lab, vmid, f"day{day}", *dice.sample(sorted(lab.cluster.nodes), dice.randint(1, 3)))
    if dice.random() < 0.3:
        dice.choice((world.change_job, world.change_options))(lab, dice)


def _described(lab):
    return world.settings(lab), world.names(lab)


def _changes(written, now, wanted):
    (settings, names), (settings_now, names_now) = written, now
    placed = {vmid for rule in wanted.get("pve_placement", ()) for vmid in rule["guests"]}
    for key in {*settings, *settings_now}:
        if isinstance(key, tuple) and settings.get(key) != settings_now.get(key):
            yield "network", " ".join(key)
    for vmid, name in names.items():
        if names_now.get(vmid) != name and (vmid in settings or vmid in placed):
            yield "replicas" if vmid in settings else "placement", f"{vmid} {name}"
    for vmid, name in names_now.items():
        if settings_now.get(vmid) != (settings.get(vmid) if names.get(vmid) == name else None):
            yield "replicas", f"{vmid} {name}"


if __name__ == "__main__":
    nights, first = [*map(int, sys.argv[1:]), *(365, 0)[len(sys.argv) - 1 :]]
    with scratch():
        print(f"{nights} nights, {live(nights, first)} alarms, none of them false, and no change missed")
