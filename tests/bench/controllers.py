# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Drains by several controllers, with lost files, takeovers, lost answers and damaged records."""

from __future__ import annotations

from collections import Counter

from tests.chaos.controllers import TROUBLES, VERDICTS, Controllers

RUNS = 2000
MUST_BE_ZERO = tuple(f"controllers_{name}" for name in VERDICTS)


def measure(tiny: bool = False) -> dict[str, float]:
    runs = len(TROUBLES) if tiny else RUNS
    found = Counter(name for seed in range(runs) for name in Controllers(seed).run().bad)
    return {"controllers_runs": runs} | {f"controllers_{name}": found[name] for name in VERDICTS}
