# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Where a module shows its progress."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from ..api.rehearsal import is_rehearsal
from ..common.quantity import format_duration

Row = Mapping[str, Any]
"""How far a guest is: ``vmid``, ``name``, ``state``, and what ``plugin_utils/terminal/progress.py`` shows."""
PLUS_DISKS = " plus a few seconds to switch local disks"
"""What the pause that QEMU reports leaves out."""


def label_of(row: Row) -> str:
    """Return a row's label, such as ``104 billing-db``; only the number while the name is unknown."""
    return f"{row['vmid']} {row['name']}".rstrip()


def format_downtime(row: Row) -> str:
    """Return ``, paused for 64 ms`` for a live move, ``, down for 6 s`` for a restart; empty if unknown.

    A rehearsal has its own figure, which leaves out the time that Ansible needs on the fast clock.
    """
    if (downtime_ms := row.get("downtime_ms")) is None or is_rehearsal():
        return ""
    if row.get("type") == "lxc" or row.get("mode") == "restart":
        return f", down for {format_duration(downtime_ms / 1000)}"
    return f", paused for {downtime_ms} ms{PLUS_DISKS if row.get('mirrored') else ''}"


def format_throttling(row: Row) -> str:
    """Return ``, throttled for about 48 s`` for a VM that was slowed down for its live migration; otherwise nothing."""
    seconds = row.get("throttled_s")
    return f", throttled for about {format_duration(seconds)}" if seconds else ""


def format_warning(finding: Mapping[str, Any]) -> str:
    """Return the sentence for a finding that does not stop the work: its problem, its ID and its remedy."""
    return f"{finding['message']} ({finding['id']}); {finding['remedy']}."


class Report:
    """The interface through which work prints its progress.

    Shows nothing: a module that runs as a program of its own has no terminal.
    """

    def say(self, text: str, colour: str | None = None) -> None:
        """Print a line. ``colour`` is one of Ansible's names."""

    def plan(self, plan: Mapping[str, Any], step: int | None = None) -> None:
        """Print what a step of a plan moves."""

    def findings(self, findings: Iterable[Mapping[str, Any]]) -> None:
        """Print the warnings and accepted blocks of work that goes ahead, each once."""

    def show(self, rows: Iterable[Row]) -> None:
        """Print the rows that say something new."""

    def watch_stopped_guests(self, off: Mapping[str, tuple[int, ...]]) -> None:
        """Remember where to find the guests that stay shut down, for the case of an interruption."""


SILENT = Report()
