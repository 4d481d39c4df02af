# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Random offsite copies, drills and imports that are interrupted: how many end with a wrong or untrue result."""

from __future__ import annotations

from tests.integration.chaos.copies import RUNS

MUST_BE_ZERO = tuple(f"{kind}_chaos_wrong" for kind in RUNS)


def measure(tiny: bool = False) -> dict[str, float]:
    runs = 2 if tiny else 200
    wrong = {f"{kind}_chaos_wrong": sum(bool(run(seed)) for seed in range(runs)) for kind, run in RUNS.items()}
    return {f"{kind}_chaos_runs": runs for kind in RUNS} | wrong
