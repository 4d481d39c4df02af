# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The text of a refusal: all its causes, so that one attempt shows everything that has to be fixed."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from ..common.grouped import group_by_key
from ..common.quantity import format_short_clauses
from .finding import Finding

MOST_OF_A_KIND = 8
"""The findings of one kind that a line spells out. The result has all of them."""


def describe_causes(findings: Iterable[Finding]) -> list[str]:
    """Return a clause for each kind of finding, with its ID and its remedies. The certain ones come first."""
    clauses = []
    by_cause = group_by_key((_cause(item), item) for item in sorted(findings, key=_is_unsure))
    for (kind, _of_partner), alike in by_cause.items():
        messages = list(dict.fromkeys(item.message for item in alike))
        spelled_out = messages[:MOST_OF_A_KIND]
        remedies = dict.fromkeys(item.remedy for item in alike if item.message in spelled_out)
        clauses.append(f"{format_short_clauses(messages, MOST_OF_A_KIND)} ({kind}); {'; '.join(remedies)}")
    return clauses


def format_refusal(what: str, causes: Sequence[str]) -> str:
    """Return one sentence for a single cause, and otherwise a line for each.

    :param what: the start of the message, which says what is not possible.
    """
    if len(causes) == 1:
        return f"{what}: {causes[0]}."
    return "\n".join([f"{what}:", *(f"  - {cause}." for cause in causes)])


def _cause(finding: Finding) -> tuple[str, str]:
    """Return the ID, and that of the partner's finding which it stands for. A long list must hide no kind of loss."""
    return finding.id, finding.evidence.get("because", "")


def _is_unsure(finding: Finding) -> bool:
    return bool(finding.offer) or not finding.evidence.get("certain", True)
