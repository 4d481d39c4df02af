# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Versions of Proxmox VE, of packages and of machine types, compared as their makers mean them."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from functools import cache
from itertools import zip_longest

_MACHINE = re.compile(r"^pc-(i440fx|q35)-(\d+)\.(\d+)(?:\+pve(\d+))?$")
_PARTS = re.compile(r"\d+|[a-zA-Z]+|~")


@cache
def version_sort_key(version: str) -> tuple[tuple[int, int, str], ...]:
    """Return a key to sort versions by: ``9.2~rc1`` < ``9.2`` < ``9.2-1`` < ``9.10``.

    An epoch (``1:``) counts first.
    """
    epoch, colon, rest = version.partition(":")
    if not colon:
        epoch, rest = "0", version
    parts = [(2, int(epoch), "") if epoch.isdigit() else (1, 0, epoch)]
    for part in _PARTS.findall(rest):
        if part == "~":
            parts.append((-1, 0, ""))
        elif part.isdigit():
            parts.append((2, int(part), ""))
        else:
            parts.append((1, 0, part))
    parts.append((0, 0, ""))
    return tuple(parts)


def is_older_version(one: str, other: str) -> bool:
    """Return whether version ``one`` is older than ``other``; ``9.2`` and ``9.2.0`` are the same."""
    for mine, theirs in zip_longest(version_sort_key(one), version_sort_key(other), fillvalue=(0, 0, "")):
        if mine != theirs:
            zeros = {(0, 0, ""), (2, 0, "")}
            if {mine, theirs} == zeros:
                continue
            return mine < theirs
    return False


@dataclass(frozen=True, slots=True, order=True)
class Machine:
    """A versioned QEMU machine type, such as ``pc-q35-10.1+pve2``.

    Within a type, the order is by QEMU version, then by the level of Proxmox VE.
    """

    major: int
    minor: int
    level: int = 0
    type: str = field(default="i440fx", compare=False)

    def __str__(self) -> str:
        level = f"+pve{self.level}" if self.level else ""
        return f"pc-{self.type}-{self.major}.{self.minor}{level}"

    @classmethod
    def parse(cls, text: str | None) -> Machine | None:
        """Parse a versioned machine type.

        The result is None for an unknown type, and for one without a version, such as ``q35``, which means the newest.
        """
        match = _MACHINE.match(text or "")
        return cls(int(match[2]), int(match[3]), int(match[4] or 0), type=match[1]) if match else None
