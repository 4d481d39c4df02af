# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tries the loss of a guest's node on a lab, instead of defining what a failover needs."""

from unittest import mock

from pve_lab.ha.placement import Usage
from pve_lab.rehearsal.loss import take_stock

RECOVERY_S = 600


def runs_after_failure(lab, vmid, favourite):
    """Cut the power of the guest's node, and return whether the guest runs again. This uses the lab up.

    :param favourite: the node that looks least busy to HA. HA takes it if its rules allow that.
    """
    cluster = lab.cluster
    cluster.power_off(cluster.nodes[cluster.guest(vmid).node])
    with mock.patch.object(Usage, "scores", lambda usage, _sid: {name: name != favourite for name in usage.online}):
        lab.advance(RECOVERY_S)
    return bool(take_stock(cluster)[vmid].runs_on)


def survivals(make_lab, vmid):
    """Yield for each other online node whether the guest survives if HA would rather take that one.

    :param make_lab: returns the same lab anew at each call.
    """
    lab = make_lab()
    others = [name for name, node in lab.cluster.nodes.items() if node.up and name != lab.cluster.guest(vmid).node]
    for name in others:
        yield runs_after_failure(lab if name == others[0] else make_lab(), vmid, name)


def survives(make_lab, vmid):
    """Return whether the guest survives the loss of its node, whichever node HA picks."""
    return all(survivals(make_lab, vmid))
