# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fits messages to a role in the user's own play. There, ``pinned`` is ``drain_node_pinned``."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from .advice import MENTION, option_of, with_sentences


@dataclass(frozen=True, slots=True)
class RoleAdvice:
    """Rewords advice so that it names the variables of a role.

    :ivar variables: the specification of each variable of the role.
    """

    role: str
    variables: Mapping[str, Mapping[str, Any]]

    def reworded(self, value: Any) -> Any:
        """Return a text or a result that names the variables of the role instead of options."""
        return with_sentences(value, lambda text: MENTION.sub(self._replacement, text))

    def _replacement(self, match: re.Match[str]) -> str:
        verb, _name, sign, value = match.groups("")
        variable = f"{self.role}_{option_of(match)}"
        if variable not in self.variables:
            return match[0]
        if value and value not in self.variables[variable].get("choices", [value]):
            return match[0]
        text = f"{verb}{variable}{sign}{value}"
        if variable == "drain_node_state":
            return f"{text} (tasks_from: restore)"
        return text
