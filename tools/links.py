# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The guides link to files and headings, which works in the repository. For Sphinx, these links become references."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

from tools.area import CHECKOUT

GUIDES = CHECKOUT / "docs" / "docsite" / "rst"
_LINK = re.compile(r"`(?P<title>[^`<]+?)\s+<(?P<target>(?!https?:)[^`<>\s]+)>`__")
_LABELLED_HEADING = re.compile(r"^\.\. _(\S+):\n+(?:\.\. _\S+:\n+)*(.+)\n[=~^-]{3,}$", re.MULTILINE)
_PLUGIN = re.compile(r"\.\./\.\./\.\./(?:plugins/modules/(?P<module>\w+)\.py|roles/(?P<role>\w+)/README\.md)")


def anchor(heading: str) -> str:
    """Return the anchor that code hosts give a heading."""
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


def labels(guides: Path = GUIDES) -> dict[str, str]:
    """Return the label for each possible target, such as ``security.rst`` and ``security.rst#ssh``."""
    found = {}
    for page in sorted(guides.glob("*.rst")):
        for number, (label, heading) in enumerate(_LABELLED_HEADING.findall(page.read_text(encoding="utf-8"))):
            found[f"{page.name}#{anchor(heading)}" if number else page.name] = label
    return found


def targets(text: str) -> Iterator[str]:
    return (link["target"] for link in _LINK.finditer(text))


def for_sphinx(text: str, known: dict[str, str]) -> str:
    """:param known: see :func:`labels`. :raises KeyError: a link leads to no page, or to a heading without a label."""

    def reference(link: re.Match[str]) -> str:
        plugin = _PLUGIN.fullmatch(link["target"])
        if plugin is None:
            return f":ref:`{link['title']} <{known[link['target']]}>`"
        kind = "module" if plugin["module"] else "role"
        return f":ansplugin:`{link['title']} <pve.mobility.{plugin[kind]}#{kind}>`"

    return _LINK.sub(reference, text)
