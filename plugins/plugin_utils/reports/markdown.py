# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reports as Markdown: the text of their HTML page, without its pictures."""

from __future__ import annotations

import html
import re
from html.parser import HTMLParser
from typing import Any

_SPECIAL = re.compile(r"([\\`*\[\]|])")
_SILENT = {"title", "style", "script", "svg", "figcaption"}
_MARKS = {"h1": "\n# ", "h2": "\n## ", "h3": "\n### ", "p": "\n", "li": "- "}


def markdown(page: str) -> str:
    """Return the headings, paragraphs, lists and tables of an HTML page."""
    text = _Text()
    text.feed(page)
    return "\n".join(text.lines).lstrip() + "\n"


class _Text(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.lines: list[str] = []
        self.cells: list[str] = []
        self.words: list[str] = []
        self.silent = 0

    def handle_starttag(self, tag: str, attrs: Any) -> None:
        self.silent += tag in _SILENT
        if tag == "tr":
            self.cells = []
        elif tag == "table":
            self.lines.append("")

    def handle_data(self, data: str) -> None:
        if not self.silent:
            self.words.append(data)

    def handle_endtag(self, tag: str) -> None:
        if tag in _SILENT:
            self.silent -= 1
        elif tag in ("th", "td"):
            self.cells.append(self._block())
        elif tag == "tr":
            self.lines.append(f"| {' | '.join(self.cells)} |")
        elif tag == "thead":
            self.lines.append(f"|{'---|' * len(self.cells)}")
        elif tag in _MARKS:
            self.lines.append(_MARKS[tag] + self._block())

    def _block(self) -> str:
        """Return the text since the last block on one line. Names of guests and images may hold HTML or links."""
        text, self.words = " ".join("".join(self.words).split()), []
        return _SPECIAL.sub(r"\\\1", html.escape(text, quote=False))
