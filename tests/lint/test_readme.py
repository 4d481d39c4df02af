# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The README lists what there is."""

from __future__ import annotations

from tools.contents import pages


def test_the_tables_are_those_of_the_documentation() -> None:
    for file, text in pages().items():
        assert file.read_text(encoding="utf-8") == text, "run: python -m tools.contents"
