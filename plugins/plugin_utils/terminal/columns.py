# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The width of the terminal, and text that is laid out to fit it."""

from __future__ import annotations

import re
import shutil
import textwrap
from collections.abc import Iterator, Sequence
from itertools import zip_longest

_WITHOUT_TERMINAL = 140
_NARROWEST = 60
_SHORT_REASON = 20
WIDTH = max(_NARROWEST, shutil.get_terminal_size((_WITHOUT_TERMINAL, 40)).columns)
"""The columns of the terminal. Ansible's main process loads this file; its workers have no terminal to ask."""


_ALSO_A_STORAGE = r"(?<!storage )(?:zfs|ceph|rbd)(?! (?:is|has|on|of|and|or|to|in|lacks|does|cannot|\(\w+\))\b)"
"""Matches programs whose names people also give to storages, unless the sentence speaks of a storage."""
_PROGRAM = (
    "ansible-playbook|qm|pct|qmrestore|vzdump|ha-manager|pve(?:sm|sr|sh|cm|um|node|ceph|version)|pve-zsync|zpool"
    f"|{_ALSO_A_STORAGE}|pve-network-interface-pinning|proxmox-boot-tool|lvremove|lvextend|dmsetup|systemctl"
    "|journalctl|chronyc"
    "|dkms|dpkg|apt(?:-get|-mark|-cache)?|ifreload|ifup|corosync-cfgtool|pkill|mv|sed|rm|ssh"
)
_QUOTED = "'[^']*'|\"[^\"]*\""
_COMMAND = rf"\(?(?:[A-Z_]+=\S* )*(?:{_PROGRAM}) (?:{_QUOTED}|\([^)]*\)|[^).,]|[.,](?=\S))*"
"""Matches a command up to the end of its bracket, its clause or its sentence."""
_QUANTITY = r"[\d.]+ (?:%|(?:[KMGT]iB|ms|s|min|h)\b)"
_WORD = re.compile(rf"( *)((?:{_COMMAND}|{_QUANTITY}|\S)\S*)")
"""Matches blanks, and then what must stay on one line."""


def fit(text: str, width: int) -> Iterator[str]:
    """Yield the lines of a text, with a hanging indent. A command is never broken, so that it can be pasted."""
    for paragraph in text.split("\n"):
        if len(paragraph) <= width:
            yield paragraph
            continue
        indent = " " * (len(paragraph) - len(paragraph.lstrip()) + 2)
        line = ""
        for blanks, word in _WORD.findall(paragraph):
            if line and len(line) + len(blanks) + len(word) > width:
                yield line
                line = indent + word
            else:
                line += blanks + word
        yield line


def table(rows: Sequence[Sequence[str]], width: int) -> Iterator[list[str]]:
    """Yield the lines of each row, in aligned columns. Columns that only have a heading are left out."""
    columns = [column for column in zip(*rows, strict=True) if any(column[1:])]
    widths = fitted([max(map(len, column)) for column in columns], width - 1, list(map(_longest_word, columns)))
    for cells in zip(*columns, strict=True):
        yield [f" {line}" for line in table_row(cells, widths)]


def table_with_reasons(rows: Sequence[Sequence[str]], width: int) -> Iterator[list[str]]:
    """Yield the lines of each row of a table of guests. A row ends with what happens, and why.

    What does not fit beside the other cells gets the whole width below them. A long reason is only given once.
    """
    fronts = list(table([row[:-2] for row in rows], width))
    start = 2 + max(len(line) for lines in fronts for line in lines)
    first_with: dict[str, str] = {}
    for lines, (guest, *_cells, what, why) in zip(fronts, rows, strict=True):
        first = first_with.setdefault(why, guest)
        if first != guest and len(why) > _SHORT_REASON:
            why = f"as for {first.split()[0]}"
        whole = f"{what}: {why}" if why else what
        if start + len(whole) <= width:
            beside, below = whole, ""
        elif start + len(what) <= width:
            beside, below = what, why
        else:
            beside, below = "", whole
        lines[0] = f"{lines[0]:<{start}}{beside}".rstrip()
        if below:
            lines.extend(fit(f"      {below}", width))
        yield lines


def _longest_word(cells: Sequence[str]) -> int:
    return max(len(word) for cell in cells for word in cell.split())


def is_unbroken(rows: Sequence[Sequence[str]], width: int) -> bool:
    """Return whether :func:`table` needs only one line for each row."""
    return all(len(lines) == 1 for lines in table(rows, width))


def wrapped(text: str, width: int, first: str = "", others: str = "") -> list[str]:
    """Return the lines of a text. IDs, options and paths are only broken if they are longer than a line."""
    lines = textwrap.wrap(text, width, initial_indent=first, subsequent_indent=others, break_on_hyphens=False)
    return lines or [""]


def table_row(cells: Sequence[str], widths: Sequence[int]) -> Iterator[str]:
    """Yield the lines of a row, with each cell wrapped within its column."""
    columns = [wrapped(cell, width) for cell, width in zip(cells, widths, strict=True)]
    for parts in zip_longest(*columns, fillvalue=""):
        text = "  ".join(f"{part:<{width}}" for part, width in zip(parts, widths, strict=True))
        yield f" {text}".rstrip()


def fitted(widths: Sequence[int], width: int, words: Sequence[int] = ()) -> list[int]:
    """Return the widths of the columns of :func:`table_row`, the widest narrowed until a row fits.

    :param words: the length of the longest word of each column. Words are only broken if nothing else helps.
    """
    found = list(widths)
    while sum(found) + 2 * len(found) - 1 > width:
        narrowable = [index for index, word in enumerate(words) if found[index] > word] or range(len(found))
        found[max(narrowable, key=found.__getitem__)] -= 1
    return found
