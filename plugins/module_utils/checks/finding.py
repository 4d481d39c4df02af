# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Findings of the checks, and the kinds of findings."""

from __future__ import annotations

import enum
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from ..common.codec import serialize


class Severity(enum.Enum):
    """How serious a finding is.

    ``block``: it would fail or do harm. ``warn``: it works, but with a disadvantage. ``info``: good to know.
    """

    BLOCK = "block"
    WARN = "warn"
    INFO = "info"

    @property
    def rank(self) -> int:
        """Return the sort key: the most severe comes first."""
        return ("block", "warn", "info").index(self.value)


FAILS_ON: dict[str, frozenset[Severity]] = {
    "block": frozenset({Severity.BLOCK}),
    "warn": frozenset({Severity.BLOCK, Severity.WARN}),
    "never": frozenset(),
}
"""The severities that fail a run, by the value of ``fail_on``."""


@dataclass(frozen=True, slots=True)
class Finding:
    """One result of a check. ``id`` is stable: playbooks use it to accept findings.

    ``message`` says what and where, ``remedy`` how to fix it, ``evidence`` holds the values that it is based on.
    """

    id: str
    severity: Severity
    message: str
    remedy: str
    guest: int | None = None
    node: str | None = None
    storage: str | None = None
    evidence: Mapping[str, Any] = field(default_factory=dict)

    @property
    def with_remedy(self) -> str:
        """The message and the remedy in one line."""
        return f"{self.message}; {self.remedy}"

    def unsure(self, doubt: str, accept: str | None = None) -> Finding:
        """Return the finding with a remedy that says that it is unproven, and how to accept the risk.

        Such a finding blocks because a failed attempt could leave a guest down. Warnings are returned as they are.

        :param doubt: why the operation may still work.
        :param accept: the IDs of the findings that have to be accepted, if this finding's ID is not enough.
        """
        if self.severity is not Severity.BLOCK:
            return self
        offer = f"This is unsure, because {doubt}: to take the risk, set accept={accept or self.id}"
        return replace(self, remedy=f"{self.remedy}. {offer}")

    def as_dict(self) -> dict[str, Any]:
        """Return the finding as it appears in module results."""
        return {name: value for name, value in serialize(self).items() if value is not None}


@dataclass(frozen=True, slots=True)
class Kind:
    """A kind of finding.

    ``docs/docsite/rst/findings.rst`` describes each one under its ID.

    :ivar severity: the usual severity of such findings.
    :ivar remedy: the usual remedy; empty if it depends on each finding.
    """

    id: str
    severity: Severity
    remedy: str = ""

    def found(
        self,
        message: str,
        remedy: str | None = None,
        *,
        severity: Severity | None = None,
        guest: int | None = None,
        node: str | None = None,
        storage: str | None = None,
        **evidence: Any,
    ) -> Finding:
        """Return a finding of this kind, with its usual remedy and severity unless others are given."""
        return Finding(
            self.id,
            severity=severity or self.severity,
            message=message,
            remedy=remedy or self.remedy,
            guest=guest,
            node=node,
            storage=storage,
            evidence=evidence,
        )


def finding(severity: Severity, id: str, message: str, remedy: str, **places: Any) -> Finding:
    """Create a finding directly, for a kind that is used nowhere else."""
    return Kind(id, severity, remedy).found(message, **places)


block = partial(finding, Severity.BLOCK)
warn = partial(finding, Severity.WARN)
