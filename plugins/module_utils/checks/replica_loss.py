# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks the removal of a replica, or of its storage."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from ..common.quantity import join_with_and
from ..model.cluster.resources import Guest
from .finding import Finding, block


@dataclass(frozen=True, slots=True, kw_only=True)
class ReplicaLoss:
    """The replicas of a guest that are about to be removed.

    :ivar lost: the nodes whose replicas go.
    :ivar home_online: whether the guest's own node is online.
    :ivar staying: nodes in reach whose replicas the user has chosen to rely on.
    :ivar home_gone: whether the guest's own node has left the cluster.
    """

    guest: Guest
    lost: Sequence[str]
    home_online: bool
    staying: Collection[str] = ()
    home_gone: bool = False


def check_last_copy(loss: ReplicaLoss) -> Iterator[Finding]:
    """Report the removal of what may be a guest's last reachable copy while its node is offline."""
    guest = loss.guest
    if loss.lost and not loss.home_online and not loss.staying:
        state, remedy = "is offline", "bring the node back, or run pve.mobility.recover_node first"
        if loss.home_gone:
            state, remedy = "has left the cluster", "start the guest from that replica first"
        yield block(
            "replica-last-copy",
            f"{guest.node} {state}, so the replica of {guest.label} on {join_with_and(loss.lost)} may be its last"
            " copy in reach",
            remedy,
            guest=guest.vmid,
            node=guest.node,
        )
