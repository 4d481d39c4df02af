# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The width of the terminal, and text that is laid out to fit it."""

from __future__ import annotations

import shutil
import textwrap
from collections.abc import Iterator, Sequence
from itertools import zip_longest

_WITHOUT_TERMINAL = 140
_NARROWEST = 60
WIDTH = max(_NARROWEST, shutil.get_terminal_size((_WITHOUT_TERMINAL, 40)).columns)
"""The columns of the terminal. Ansible's main process loads this file; its workers have no terminal to ask."""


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


def fitted(widths: Sequence[int], width: int) -> list[int]:
    """Return the widths of the columns of :func:`table_row`, the widest narrowed until a row fits."""
    found = list(widths)
    while sum(found) + 2 * len(found) - 1 > width:
        found[found.index(max(found))] -= 1
    return found
