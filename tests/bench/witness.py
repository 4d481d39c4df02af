# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each command meets each fault at each moment: how many rows of that table are wrong."""

from __future__ import annotations

from tests.integration.witness import runs
from tests.integration.witness.outcome import WRONG
from tests.integration.witness.scenes import SCENES
from tests.integration.witness.trial import Trial, names_of

MUST_BE_ZERO = ("witness_wrong", "witness_drawn_wrong")


def measure(tiny: bool = False) -> dict[str, float]:
    results: dict[str, list[str]] = {}
    for scene in SCENES[:1] if tiny else SCENES:
        names = set(names_of(scene)[: 2 if tiny else None])
        results |= Trial(scene, names.__contains__).play()
    drawn = [runs.play(name).verdict for name in runs.names_of(runs.CLUSTERS, runs.CALLS)[: 1 if tiny else None]]
    return {
        "witness_rows": len(results),
        "witness_wrong": sum(map(bool, results.values())),
        "witness_drawn_runs": len(drawn),
        "witness_drawn_wrong": drawn.count(WRONG),
    }
