# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Interrupted upgrades of clusters with offline storage, locked guests, failing parts and changing repositories."""

from __future__ import annotations

from collections import Counter

from tests.integration.chaos.unclean import VERDICTS, UncleanUpgrade

RUNS = 100
MUST_BE_ZERO = tuple(f"unclean_{name}" for name in VERDICTS)


def measure(tiny: bool = False) -> dict[str, float]:
    runs = 1 if tiny else RUNS
    found = Counter()
    for seed in range(runs):
        if wrong := UncleanUpgrade(seed).run().wrong:
            print(f"  seed {seed}: {wrong}", flush=True)
            found.update({verdict for verdict, _text in wrong})
    return {"unclean_runs": runs} | {f"unclean_{name}": found[name] for name in VERDICTS}
