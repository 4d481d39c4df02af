# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The command line of ``zfs`` and ``zpool``: options, and the properties that can be set."""

from __future__ import annotations

import re
from dataclasses import dataclass, field

from pve_lab.errors import Exit
from pve_lab.pve.formats import parse_size
from pve_lab.pve.node import Node
from pve_lab.pve.zfs import refusal

_SWITCH = "on|off"
_SIZE = r"none|\d+(\.\d+)?[KMGT]?"
_VALUES = {
    "acltype": "off|noacl|nfsv4|posix|posixacl", "atime": _SWITCH, "canmount": "on|off|noauto",
    "checksum": "on|off|fletcher2|fletcher4|sha256|sha512|skein|edonr|blake3",
    "compression": r"on|off|lzjb|gzip(-[1-9])?|zle|lz4|zstd(-fast)?(-\d+)?", "copies": "[123]",
    "dedup": "on|off|verify", "dnodesize": r"legacy|auto|\d+k", "logbias": "latency|throughput",
    "mountpoint": "none|legacy|/.*", "primarycache": "all|none|metadata", "quota": _SIZE, "readonly": _SWITCH,
    "recordsize": r"\d+[kKM]?", "refquota": _SIZE, "refreservation": f"auto|{_SIZE}", "relatime": _SWITCH,
    "reservation": _SIZE, "secondarycache": "all|none|metadata", "snapdir": "hidden|visible|disabled",
    "special_small_blocks": r"\d+[kKM]?", "sync": "standard|always|disabled", "volblocksize": r"\d+[kK]?",
    "volmode": "default|full|geom|dev|none", "xattr": "on|off|sa|dir",
}  # fmt: skip
OF_FILESYSTEMS = frozenset(
    "acltype atime canmount dnodesize mountpoint quota recordsize refquota relatime snapdir xattr".split()
)


@dataclass(slots=True)
class Arguments:
    """``options``: the values of each letter, in order; a flag has the value ``""``."""

    options: dict[str, list[str]] = field(default_factory=dict)
    names: list[str] = field(default_factory=list)

    def __contains__(self, letter: str) -> bool:
        return letter in self.options

    def value(self, letter: str, default: str = "") -> str:
        return self.options.get(letter, [default])[-1]


def arguments(node: Node, words: list[str], valued: str = "", least: int = 0, program: str = "zfs") -> Arguments:
    """:param valued: the letters of options that take a value. :param least: how many names it needs."""
    if not node.zfs_installed:
        raise Exit(255, f"{program}: command not found\n")
    found, queue = Arguments(), iter(words)
    for word in queue:
        if word == "--":
            found.names += queue
        elif not word.startswith("-"):
            found.names.append(word)
        for number, letter in enumerate(word[1:] if re.match(r"-\w", word) else "", 2):
            value = (word[number:] or next(queue, "")) if letter in valued else ""
            found.options.setdefault(letter, []).append(value)
            if letter in valued:
                break
    if len(found.names) < least:
        raise refusal("missing dataset argument", code=2)
    return found


def settings(words: list[str], kind: str, failure: str, code: int = 1) -> dict[str, str]:
    """Read ``PROPERTY=VALUE`` for a dataset of that kind. :param failure: how a refusal begins."""
    found = {}
    for name, _equals, value in (word.partition("=") for word in words):
        why = ""
        if ":" not in name and name not in _VALUES:
            why = f"invalid property '{name}'"
        elif kind == "volume" and name in OF_FILESYSTEMS:
            why = f"'{name}' does not apply to datasets of this type"
        elif not re.fullmatch(_VALUES.get(name, ".*"), value):
            why = f"'{name}' must be one of '{_VALUES[name].replace('|', ' | ')}'"
        if why:
            raise refusal(f"{failure}: {why}", code=code)
        found[name] = "posix" if value == "posixacl" else value
    return found


def size_of(text: str) -> int:
    """Return bytes; 0 for ``none``."""
    try:
        return 0 if text == "none" else parse_size(text.upper())
    except ValueError:
        raise refusal(f"bad numeric value '{text}'") from None
