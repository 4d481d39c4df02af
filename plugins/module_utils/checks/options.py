# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What ``migrate`` refuses outside its checks, as a finding of ``preflight``. ``accept`` does not lift it."""

from __future__ import annotations

from ..common.errors import MobilityError
from ..model.cluster.resources import Guest
from .finding import Finding, block

_REMEDY = "change the options, or migrate this guest in a task of its own"


def refused_option_finding(guest: Guest, refusal: MobilityError) -> Finding:
    """Return the finding for the error with which ``migrate`` would fail."""
    return block(
        "option-refused", refusal.message.rstrip("."), _REMEDY, guest=guest.vmid, node=guest.node, kind=refusal.kind
    )
