# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether a live migration takes the state of connections along, which makes it slower and its pause longer."""

from __future__ import annotations

from ...api.errors import ApiError, Unsupported
from ...api.session import Session
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest
from ...model.guests.precondition import Precondition
from ...model.moves.move import MoveFacts
from ...model.software.release import parse_version
from .request import MoveRequest

FRESH_S = 60.0
"""Seconds for which moves share what they know of the cluster's firewall, and of a target's version."""


def should_move_conntrack(session: Session, request: MoveRequest, facts: MoveFacts) -> bool:
    """Return whether a live migration should take the state of connections along.

    By default it does if both nodes support that, unless the firewall is known to be off.
    """
    if facts.restarts_vm:
        return False
    if request.with_conntrack_state is not None:
        return request.with_conntrack_state
    if not facts.live or not facts.precondition.conntrack:
        return False
    if not request.conntrack_if_supported and _firewall_is_off(session, facts.guest):
        return False
    return _target_supports_conntrack(session, facts)


def require_support(session: Session, request: MoveRequest, guest: Guest, before: Precondition) -> None:
    """Refuse to take the state of connections along from a node that is too old for it.

    :raises Unsupported: ``with_conntrack_state`` is set, and the guest's node does not support it.
    """
    if request.with_conntrack_state and not before.conntrack:
        release = session.get(f"/nodes/{guest.node}/version").get("release")
        raise Unsupported(
            f"with_conntrack_state requires Proxmox VE 9.0, but {guest.node} runs {release}. Omit it, or upgrade"
            f" {guest.node} first."
        )


def options_that_ha_passes_on(session: Session, request: MoveRequest, guest: Guest) -> list[str]:
    """Return ``["with_conntrack_state"]`` if that is set and the HA manager passes it on, as it does since 9.3."""
    if not request.with_conntrack_state or guest.type != "qemu":
        return []
    for path in ("/version", f"/nodes/{guest.node}/version"):
        if parse_version(session.get(path).get("version")) < (9, 3):
            return []
    return ["with_conntrack_state"]


def needs_direct_ha_request(request: MoveRequest, facts: MoveFacts) -> bool:
    """Return whether the move has to be requested from the HA manager itself, which alone passes the option on."""
    return facts.managed and facts.live and bool(request.with_conntrack_state)


def _firewall_is_off(session: Session, guest: Guest) -> bool:
    """Return whether the firewall of the cluster or of the guest is known to be off.

    Only connections that the guest's firewall has marked are taken along. Both switches are off by default.
    """
    with ignoring(ApiError):
        if not session.get("/cluster/firewall/options", fresh=FRESH_S).get("enable"):
            return True
        return not session.get(f"{guest.path}/firewall/options").get("enable")
    return False


def _target_supports_conntrack(session: Session, facts: MoveFacts) -> bool:
    with ignoring(ApiError):
        return parse_version(session.get(f"/nodes/{facts.target.name}/version", fresh=FRESH_S).get("version")) >= (9, 0)
    return False
