# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Versions of Proxmox VE, of packages and of machine types, compared as their makers mean them."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from functools import cache

_MACHINE = re.compile(r"^pc-(i440fx|q35)-(\d+)\.(\d+)(?:\+pve(\d+))?$")
_LAST_ZEROS = re.compile(r"(?:\.0)+(?=~|$)")


@cache
def version_sort_key(version: str) -> tuple[list[tuple[list[int], int]], ...]:
    """Return a key that sorts versions as dpkg does: ``9.2~rc1`` < ``9.2`` < ``9.2-1`` < ``9.10``.

    An epoch (``1:``) counts first.
    """
    return tuple(_comparison_chunks(part or "0") for part in _split_version(version))


@cache
def is_older_version(one: str, other: str) -> bool:
    """Return whether version ``one`` is older than ``other``; ``9.2`` and ``9.2.0`` are the same."""
    return version_sort_key(_LAST_ZEROS.sub("", one)) < version_sort_key(_LAST_ZEROS.sub("", other))


def _split_version(version: str) -> tuple[str, str, str]:
    """Split a Debian version into epoch, upstream version and revision."""
    epoch, _colon, rest = version.rpartition(":")
    upstream, hyphen, revision = rest.rpartition("-")
    return (epoch, upstream, revision) if hyphen else (epoch, rest, "")


def _comparison_chunks(part: str) -> list[tuple[list[int], int]]:
    """Split part of a version into numbers, each with the ranks of the characters before it.

    The end of those characters has the rank 0.
    """
    return [([*map(_character_rank, text), 0], int(digits or 0)) for text, digits in re.findall(r"(\D*)(\d*)", part)]


def _character_rank(character: str) -> int:
    """Return a character's rank in dpkg's order: the tilde first, then letters, then the rest."""
    if character == "~":
        return -1
    return ord(character) if character.isalpha() else 256 + ord(character)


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
