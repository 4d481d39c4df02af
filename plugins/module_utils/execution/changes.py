# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What changes have in common: findings stop them before the first write or become warnings, and they show a diff."""

from __future__ import annotations

from collections.abc import Sequence

from ..api.errors import Blocked
from ..checks.finding import Finding, Severity
from ..checks.refusal import describe_causes, format_refusal
from ..planning.placement.options import Options


def refuse_blocking(what: str, findings: Sequence[Finding], accept: frozenset[str], preflight: str) -> None:
    """Refuse a change that has a blocking finding which is not accepted, if ``preflight`` is ``enforce``.

    :param what: the start of the message, which says what is not possible.
    :raises Blocked: a blocking finding is not accepted.
    """
    found = Options(accept).blocking(findings)
    if not found or preflight != "enforce":
        return
    raise Blocked(format_refusal(what, describe_causes(found)), findings=[item.as_dict() for item in findings])


def warnings_of(findings: Sequence[Finding]) -> list[str]:
    """Return a warning for each finding that is more than information."""
    return [f"{item.message}: {item.remedy}." for item in findings if item.severity is not Severity.INFO]


def file_diff(name: str, before: str, after: str) -> dict[str, str]:
    """Return what a module that changes a file shows with ``--diff``."""
    return {"before_header": name, "after_header": name, "before": before, "after": after}
