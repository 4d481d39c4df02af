# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Drains by several controllers, with lost files, takeovers, lost answers and damaged records."""

from __future__ import annotations

from collections import Counter

from tests.integration.chaos.controllers import TROUBLES, VERDICTS, Controllers

RUNS = 2000
MUST_BE_ZERO = tuple(f"controllers_{name}" for name in VERDICTS)


def measure(tiny: bool = False) -> dict[str, float]:
    runs = len(TROUBLES) if tiny else RUNS
    found = Counter()
    for seed in range(runs):
        if bad := Controllers(seed).run().bad:
            print(f"  seed {seed}: {dict(bad)}")
            found.update(list(bad))
    return {"controllers_runs": runs} | {f"controllers_{name}": found[name] for name in VERDICTS}
