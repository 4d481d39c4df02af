# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The entries of the option ``layouts``."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from ..common.errors import Invalid

LAYOUT_OPTIONS = (
    *("node", "storage", "replicas", "schedule", "rate"),
    *("allow_stop", "stop_timeout", "bwlimit", "accept", "timeout"),
)
"""The options of ``guest_layout`` that each entry may have."""


def layout_entries(options: Mapping[str, Any]) -> Mapping[str, Mapping[str, Any]]:
    """Return the entries of a task by guest; none if it has no ``layouts``. YAML makes a number of a VMID."""
    entries = options.get("layouts")
    return {str(guest): entry for guest, entry in entries.items()} if isinstance(entries, Mapping) else {}


@contextmanager
def naming_place(where: str) -> Iterator[None]:
    """Begin the message about a wrong value with the place that has it."""
    try:
        yield
    except Invalid as error:
        raise Invalid(f"{where}: {error.message}") from None
