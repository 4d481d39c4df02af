# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Upgrades and drains of healthy clusters, with the defaults."""

from __future__ import annotations

from tests.integration.chaos.healthy import HealthyUpgrade

RUNS = 100
MUST_BE_ZERO = ("healthy_upgrades_wrong", "healthy_drains_wrong")


def measure(tiny: bool = False) -> dict[str, float]:
    runs = 1 if tiny else RUNS
    found = {"healthy_runs": runs}
    for figure, work in zip(MUST_BE_ZERO, (HealthyUpgrade.run, HealthyUpgrade.drain), strict=True):
        found[figure] = 0
        for seed in range(runs):
            if wrong := work(HealthyUpgrade(seed)).wrong:
                print(f"  seed {seed}: {wrong}", flush=True)
                found[figure] += 1
    return found
