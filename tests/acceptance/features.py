# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read from the page Playbooks which features a token needs for one use of a playbook."""

from __future__ import annotations

import re
from pathlib import Path

from tools.area import CHECKOUT

_PAGES = "docs/docsite/rst"


class Manual:
    """The pages of the collection that is tested."""

    def __init__(self, collections: Path) -> None:
        self.collection = collections / "ansible_collections/pve/mobility"

    def _page(self, name: str) -> str:
        folder = self.collection if (self.collection / _PAGES).is_dir() else CHECKOUT
        return (folder / _PAGES / name).read_text(encoding="utf-8")

    def has_playbook(self, playbook: str) -> bool:
        return (self.collection / f"playbooks/{playbook}.yml").exists()

    def has_option(self, playbook: str, option: str) -> bool:
        return option in (self.collection / f"playbooks/{playbook}.yml").read_text(encoding="utf-8")

    def features(self, playbook: str, *uses: str) -> set[str]:
        """Return the features that the playbook always needs, and those that its page adds for each use.

        :param uses: in the words of the page, such as ``allow_stop`` or ``backup jobs``.
        """
        section = self._page("playbooks.rst").partition(f"\n``{playbook}``\n---")[2]
        paragraph = " ".join(section.partition("The token needs")[2].partition("\n\n")[0].split())
        always, _stop, others = paragraph.partition(". ")
        found = self._named_in(always.partition(", and that of")[0])
        clauses = re.split(r"[.,;] ", others)
        # Some options name their feature in their entry in the list of variables.
        shared = self._page("playbooks.rst").partition("\nShared variables\n---")[2]
        lists = section.partition("\n---")[0] + shared.partition("\n---")[0]
        rows = [" ".join(row.split()) for row in re.split(r"^ *\* (?:- )?", lists, flags=re.M)]
        clauses += [
            f"{row.split()[0]} {row.partition('the token needs')[2]}" for row in rows if "the token needs" in row
        ]
        for use in uses:
            clause = next((clause for clause in clauses if re.search(rf"\b{re.escape(use)}\b", clause)), None)
            assert clause is not None, f"the page of {playbook} names no feature for {use}"
            found |= {use} if re.search("of (that name|those names)", clause) else self._named_in(clause)
        return found

    def _named_in(self, text: str) -> set[str]:
        known = re.findall(r"^``(\w+)``\n~", self._page("privileges.rst"), re.M)
        return set(known) & set(re.findall(r"[\w=]+", text))
