# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The search of the built manual finds the right page for the words of Proxmox VE's users."""

from __future__ import annotations

import json
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from tests.helpers.prerequisites import skip_because
from tools import docs

HERE = Path(__file__).parent


def misses(site: Path) -> dict[str, list[str]]:
    """Return the first three results of each phrase that has no right page among them."""
    rows = yaml.safe_load((HERE / "search_phrases.yml").read_text(encoding="utf-8"))
    right = {row["phrase"]: set(row["pages"]) for row in rows}
    assert len(right) == 20
    found = json.loads(subprocess.check_output(["node", str(HERE / "search.js"), str(site), *right]))
    return {phrase: found[phrase][:3] for phrase, pages in right.items() if pages.isdisjoint(found[phrase][:3])}


@pytest.mark.long
def test_the_right_page_is_among_the_first_three_for_18_of_20_phrases() -> None:
    skip_because("" if shutil.which("node") else "the search of the manual needs Node.js")
    assert docs.main() == 0
    missed = misses(docs.FOLDER / "build" / "html")
    assert len(missed) <= 2, missed
