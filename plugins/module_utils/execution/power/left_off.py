# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps a play from shutting down one guest after the other, when none of them starts again.

``migrate``, ``move_disk`` and ``apply`` share this list. Their actions keep it for one run of Ansible, and hand it to
the module wherever that runs.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Iterable
from typing import Any

from ...api import read
from ...api.errors import ApiError, Blocked, MobilityError
from ...api.session import Session
from ...common.quantity import join_with_and, singular_or_plural
from ...model.cluster.resources import Guest
from ..locate import read_resources

KEY = "_left_off"
"""The key under which a module hands the list back to its action, in its result or its failure."""
_VARIABLE = "_PVE_MOBILITY_LEFT_OFF"


def as_environment(vmids: Iterable[int]) -> dict[str, str]:
    return {_VARIABLE: " ".join(map(str, vmids))}


def remembering_left_off(session: Session, work: Callable[[], dict[str, Any]]) -> dict[str, Any]:
    """Do a module's work with what earlier tasks have left off. Its result lists those guests if they differ now."""
    earlier = {int(word) for word in os.environ.get(_VARIABLE, "").split() if word.isdecimal()}
    left_off = set(earlier)
    session.written.left_off = left_off
    try:
        result = work()
    except MobilityError as error:
        if left_off != earlier:
            error.details[KEY] = sorted(left_off)
        raise
    return result if left_off == earlier else result | {KEY: sorted(left_off)}


def note_left_off(session: Session, vmid: int) -> None:
    """Remember a guest that was shut down, and was not seen to run again. Other work has its record for that."""
    if session.written.left_off is not None:
        session.written.left_off.add(vmid)


def require_none_left_off(session: Session, going_down: Collection[Guest]) -> None:
    """Refuse to shut these guests down until those that were left off are seen to run again.

    :raises Blocked: one of those is off, or cannot be read.
    """
    left_off = session.written.left_off
    if not left_off or not going_down:
        return
    own = {guest.vmid for guest in going_down}
    off, unknown = [], []
    for other in filter(None, map(read_resources(session).guest, sorted(left_off - own))):
        try:
            if read.is_running(session, other):
                left_off.discard(other.vmid)
            else:
                off.append(other.label)
        except ApiError:
            unknown.append(f"{other.label} on {other.node}")
    if not off and not unknown:
        return
    causes = [f"{join_with_and(off)} {singular_or_plural(off)} off"] if off else []
    if unknown:
        causes.append(f"the state of {join_with_and(unknown)} cannot be read")
    labels = [guest.label for guest in going_down]
    raise Blocked(
        f"{join_with_and(labels)} {singular_or_plural(labels)} not shut down while {join_with_and(causes)} after an"
        f" earlier shutdown. Start {join_with_and([*off, *unknown])}, and run the playbook again."
    )
