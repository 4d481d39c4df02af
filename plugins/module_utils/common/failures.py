# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tells which failures are the same, and when work on many guests gives up for them."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable

SAME_FAILURES = 3
"""How many attempts may fail with the same cause. Each further one would only disturb a guest."""
GIVEN_UP = f"{SAME_FAILURES} guests have failed with the same error"
_PARTICULAR = re.compile(r"\b\d{3,} \S+|\S*\d\S*")
"""A guest's label, or a word with a digit, such as a volume, a node or a size."""


def cause(sentence: str) -> str:
    """Extract the cause from the message about a failed move."""
    head, mark, rest = sentence.partition(" failed: ")
    if mark and head.startswith(("The migration of ", "The move of ")):
        sentence = rest
    return sentence.partition(" (task UPID:")[0].rstrip(".")


def general_cause(sentence: str) -> str:
    """Return the cause without what differs from guest to guest."""
    return _PARTICULAR.sub("", cause(sentence))


def keeps_failing(messages: Iterable[str]) -> bool:
    """Return whether so many of these failures have the same cause that no further attempt is made."""
    counts = Counter(map(general_cause, messages))
    return max(counts.values(), default=0) >= SAME_FAILURES
