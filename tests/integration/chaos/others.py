# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What others do meanwhile: HA balances and moves guests at their start, a resume fails, a node is shut down."""

from __future__ import annotations

import random
from dataclasses import replace

from tests.integration.chaos.draw import Event


def with_others(case):
    dice = random.Random(f"others {case.seed}")
    crs = {"ha": dice.choice(("static", "dynamic")), "ha-rebalance-on-start": 1, "ha-auto-rebalance": 1}
    events = list(case.events)
    if dice.random() < 0.4:
        fault = {
            "task": "qmigrate",
            "phase": "switchover",
            "effect": {"fail": "got timeout"},
            "count": dice.choice((1, 2)),
        }
        events.append(Event(0.0, "/lab/fault", fault))
        if dice.random() < 0.5:
            refusal = {"match": {"path": "/status/resume$"}, "effect": {"status": 500, "reason": "got timeout"}}
            events.append(Event(0.0, "/lab/fault", refusal))
    if dice.random() < 0.3:
        order = {"node": dice.choice(case.cluster["nodes"]), "argv": [dice.choice(("reboot", "poweroff"))]}
        events.append(Event(round(10 ** dice.uniform(-0.5, 2), 1), "/lab/shell", order))
    events.sort(key=lambda event: event.at)
    return replace(case, cluster=case.cluster | {"datacenter": {"crs": crs}}, events=tuple(events))
