# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What ``migrate`` refuses outside its checks, as a finding of ``preflight``. ``accept`` does not lift it."""

from __future__ import annotations

from ..common.errors import Invalid, MobilityError
from ..model.cluster.resources import Guest
from .finding import Finding, block, warn

_REMEDY = "change the options, or migrate this guest in a task of its own"


def refused_option_finding(guest: Guest, refusal: MobilityError) -> Finding:
    """Return the finding for the error with which ``migrate`` would fail."""
    return block(
        "option-refused", refusal.message.rstrip("."), _REMEDY, guest=guest.vmid, node=guest.node, kind=refusal.kind
    )


def still_running_finding(guest: Guest) -> Finding:
    """Return the warning for a guest that runs, although it is to migrate offline."""
    message = f"{guest.label} still runs on {guest.node}, and migrate refuses that with mode offline"
    return warn(
        "option-refused",
        message,
        "shut it down before the migration",
        guest=guest.vmid,
        node=guest.node,
        kind=Invalid.kind,
    )
