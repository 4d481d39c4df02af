# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The README and its table of contents lead to what there is."""

from __future__ import annotations

import re

import pytest

from tools.area import CHECKOUT
from tools.contents import PAGE, page


def test_the_tables_are_those_of_the_documentation() -> None:
    assert PAGE.read_text(encoding="utf-8") == page(), "run: python -m tools.contents"


@pytest.mark.parametrize("name", ["README.md", "docs/contents.md"])
def test_each_link_leads_to_a_file(name: str) -> None:
    file = CHECKOUT / name
    targets = re.findall(r"\]\((?!https:|#)([^)#]+)", file.read_text(encoding="utf-8"))
    assert targets and [target for target in targets if not (file.parent / target).is_file()] == []
