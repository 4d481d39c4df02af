# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""All features and an operator on one cluster: in how many runs a guest lost something, or a stranger was touched."""

from __future__ import annotations

from tests.integration.chaos.mixed import many

RUNS = 1000
MUST_BE_ZERO = ("mixed_wrong",)


def measure(tiny: bool = False) -> dict[str, float]:
    runs = 2 if tiny else RUNS
    wrong, _changes = many(range(runs))
    return {"mixed_runs": runs, "mixed_wrong": wrong.total()}
