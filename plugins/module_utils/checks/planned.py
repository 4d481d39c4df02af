# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The warnings to print about migrations whose targets a plan has chosen. Results have all findings."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from .finding import Finding
from .ha import PREFERRED


def plan_warnings(findings: Iterable[Finding], *, going_home: bool = False) -> Iterator[Finding]:
    """Yield the findings that the reader of a plan can act on, each with its remedy for a plan.

    The plan itself deals with the nodes that HA prefers, and with memory that is assigned but not in use.

    :param going_home: whether the guests return, and so need no way back.
    """
    for item in findings:
        if going_home and item.evidence.get("missing_on_return") and not item.evidence["missing"]:
            continue
        if item.id != PREFERRED.id and not item.evidence.get("only_assigned"):
            yield item.in_plan()
