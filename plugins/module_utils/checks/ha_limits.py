# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The user's limits for migrations that HA starts by itself. It knows none of them."""

from __future__ import annotations

from collections.abc import Sequence

from ..common.quantity import format_short_list, join_with_and
from .finding import Finding, Kind, Severity

IGNORED = Kind(
    "ha-ignores-limits",
    Severity.WARN,
    "drain with pinned=auto and a token with the feature ha, or limit HA with the datacenter option max_workers",
)
_FOR_PARTNERS = "guests that an HA rule keeps together only take turns with the datacenter option max_workers"


def ignored_limits_finding(labels: Sequence[str], options: Sequence[str], *, only_partners: bool = False) -> Finding:
    """Return the warning that HA migrates these guests without these options.

    :param only_partners: whether HA only takes them along with a guest that migrates on request.
    """
    return IGNORED.found(
        f"HA migrates {format_short_list(labels)} by itself, and does not obey {join_with_and(options)}",
        _FOR_PARTNERS if only_partners else None,
        options=list(options),
    )
