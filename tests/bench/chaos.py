# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Random work in which random things fail: in how many runs something was lost, said wrongly, or never ended."""

from __future__ import annotations

from collections import Counter

from tests.integration.chaos.draw import draw
from tests.integration.chaos.run import KINDS, run
from tests.integration.chaos.safeguards import with_safeguards

RUNS = 2000
MUST_BE_ZERO = tuple(f"chaos_{name}" for name in KINDS)


def measure(tiny: bool = False) -> dict[str, float]:
    runs = 3 if tiny else RUNS
    found = Counter(name for seed in range(runs) for name in run(with_safeguards(draw(seed))).bad)
    return {"chaos_runs": runs} | {f"chaos_{name}": found[name] for name in KINDS}
