# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest is up when it has booted: when it passes its proof, or its guest agent answers again."""

from __future__ import annotations

from ...api.errors import ApiError, TaskFailed
from ...api.session import Session
from ...common.ignoring import ignoring
from ...common.quantity import format_duration
from ...model.cluster.resources import Guest
from ...work.steps import ClusterSteps, Steps
from ..guest.boot import Boot
from ..guest.proofs import Proofs
from ..rights import recent_rights

_MAY_PING = ("VM.GuestAgent.Audit", "VM.GuestAgent.Unrestricted", "VM.Monitor")
"""The privileges that allow it. Proxmox VE 8 only has the last."""


def agent_answers(session: Session, guest: Guest) -> bool:
    """Whether the agent of a VM that has one enabled answers this account. Ask that before the shutdown."""
    with ignoring(ApiError):
        if recent_rights(session).may(f"/vms/{guest.vmid}", *_MAY_PING):
            session.post(f"{guest.path}/agent/ping")
            return True
    return False


def await_boot(cluster: ClusterSteps, guest: Guest, proofs: Proofs, *, agent: bool, in_budget: bool) -> Steps:
    """Wait until a guest that was started has booted, as far as that can be seen. Return warnings.

    :param agent: whether its agent has answered before the shutdown.
    :param in_budget: whether ``max_down`` counts on the guest. Only then is a silent agent a failure.
    :raises TaskFailed: the guest has not booted.
    """
    if proofs.of(guest) and proofs.is_possible(guest):
        yield from proofs.require(cluster, guest)
        return []
    if not agent:
        return []
    boot = Boot(cluster=cluster, path=guest.path, timeout=proofs.timeout, agent=True)
    if (yield from boot.watch(cluster.session.clock.monotonic())).state == "booted":
        return []
    message = (
        f"{guest.label} runs on {guest.node}, but may not have booted: its guest agent answered before, and does not"
        f" after {format_duration(proofs.timeout)}. Look at its console, or raise boot_timeout."
    )
    if in_budget:
        raise TaskFailed(message, guest=guest.vmid, node=guest.node, proof="guest agent", retry=False)
    return [message]
