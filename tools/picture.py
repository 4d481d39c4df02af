# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turn the output of the demo into the picture of the README: ``make picture``."""

from __future__ import annotations

import io
import re
import sys

from rich.console import Console
from rich.text import Text

from tools.area import CHECKOUT

PICTURE = CHECKOUT / "docs" / "demo.svg"
FIRST, LAST = 28, 8
"""Lines of the plan with the first node, and of the result."""
WIDTH = 122


def main() -> int:
    said = Text.from_ansi(sys.stdin.read()).split("\n")
    # Which tasks are named while they run depends on the machine.
    lines = [line for line in said if line.plain.strip() and not line.plain.endswith(" …")]
    start = next(number for number, line in enumerate(lines) if re.search(r"\d+ nodes from \d", line.plain))
    end = next(number for number, line in enumerate(lines) if " nodes done in " in line.plain)
    console = Console(record=True, width=WIDTH, file=io.StringIO())
    for line in (*lines[start : start + FIRST], Text("…"), *lines[end : end + LAST]):
        console.print(line, no_wrap=True, overflow="ellipsis")
    # The picture cuts off the lower edge of its last line.
    console.print()
    # Without fonts from another site: pictures cannot load them.
    picture = re.sub(r"@font-face \{.*?\}\s*", "", console.export_svg(title="make demo"), flags=re.DOTALL)
    PICTURE.write_text(picture, encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
