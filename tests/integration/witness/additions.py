# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Adds to a drawn cluster what few clusters have, but what changes a run: mixed partners, thin disks, tags."""

import random

from tests.integration.witness import drawn
from tests.integration.witness.goals import SOURCE
from tests.integration.witness.limits import TAG

PLAIN_SEEDS = (3, 9, 10, 16, 26, 98, 128, 220, 287, 294)
"""These have found a fault without any addition, mishap or ``exclude``, and must go on showing it."""
EXCLUDED = {1003: 101, 1374: 101}
"""The guest that the drain of a cluster excludes. A rule keeps it with a VM that cannot leave."""
MIXED_CONTAINER = 210
THIN = {"storage": "tank", "size": "200G", "used": "2G"}


def draw(seed):
    """Return the cluster of a seed, with its additions."""
    plain, dice = drawn.draw(seed), random.Random(f"additions {seed}")
    layout = plain
    if not drawn.has_groups(plain) and dice.random() < (0.8 if drawn.has_balancer(plain) else 0.25):
        layout = _with_mixed_partners(dice, layout)
    if dice.random() < 0.2:
        layout = _with_thin_disk(dice, layout)
    if dice.random() < 0.2:
        layout = _with_tagged_containers(dice, layout)
    return layout if layout is not plain and seed not in PLAIN_SEEDS and drawn.is_at_rest(layout) else plain


def _with_mixed_partners(dice, layout):
    """Add a VM and a container that stay together, and perhaps VMs that a return has to start one after the other."""
    member = {"node": SOURCE, "ha": True, "memory": dice.choice(("2G", "8G"))}
    guests = {110: member, MIXED_CONTAINER: member | {"type": "ct"}}
    rules = {"mixed": {"type": "resource-affinity", "resources": ["vm:110", "ct:210"], "affinity": "positive"}}
    # The balancer would restart the VM of a pair that may run anywhere.
    if drawn.has_balancer(layout) or dice.random() < 0.5:
        rules["mixed-home"] = {"type": "node-affinity", "resources": ["vm:110"], "nodes": [SOURCE]}
    for order in range(1, dice.choice((1, 3, 3))):
        device = {"usb0": "host=0529:0001", "startup": f"order={order},up={dice.choice((30, 60))}"}
        guests[110 + order] = {"node": SOURCE, "onboot": 1, "memory": "1G"} | device
    return layout | {"guests": layout["guests"] | guests, "ha": layout["ha"] | {"rules": layout["ha"]["rules"] | rules}}


def _with_thin_disk(dice, layout):
    guest = {"node": SOURCE, "onboot": 1, "disk": THIN, "snapshots": ["before-update"]}
    guest |= dice.choice(({"type": "ct"}, {"replicate": [node for node in layout["nodes"] if node != SOURCE]}))
    storages = layout["storages"] | {"tank": layout["storages"]["tank"] | {"sparse": True}}
    return layout | {"guests": layout["guests"] | {120: guest}, "storages": storages}


def _with_tagged_containers(dice, layout):
    """Add two containers for ``max_down``, which mostly prefer their node."""
    guest, ha = {"node": SOURCE, "type": "ct", "memory": "1G", "tags": [TAG], "ha": True}, layout["ha"]
    # The balancer would restart them if they may run anywhere.
    prefers = drawn.has_balancer(layout) or dice.random() < 0.75
    if prefers and drawn.has_groups(layout):
        guest |= {"ha": {"group": TAG}}
        ha = ha | {"groups": ha["groups"] | {TAG: {"nodes": [SOURCE]}}}
    elif prefers:
        rule = {"type": "node-affinity", "resources": ["ct:220", "ct:221"], "nodes": [SOURCE]}
        ha = ha | {"rules": ha["rules"] | {TAG: rule}}
    return layout | {"guests": layout["guests"] | {220: guest, 221: guest}, "ha": ha}
