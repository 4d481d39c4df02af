# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prints a remedy once, even if one fault has several findings.

People paste each command that they see.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from .finding import Finding

_OUR_COMMAND = "ansible-playbook "


def without_repeated_remedies(findings: Iterable[Finding]) -> Iterator[Finding]:
    """Yield the findings, with a repeated playbook command replaced by a pointer to its first use.

    Only findings of the same guest are compared.
    """
    first: dict[tuple[int, str], Finding] = {}
    for item in findings:
        earlier = item
        if item.guest is not None and _OUR_COMMAND in item.remedy:
            earlier = first.setdefault((item.guest, item.remedy), item)
        if earlier is item:
            yield item
            continue
        where = f" on {earlier.node}" if earlier.node and earlier.node != item.node else ""
        yield replace(item, remedy=f"the remedy for {earlier.id} of this guest{where} fixes this too")
