# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Is preflight right, how much more does it know than Proxmox VE's own call, and how fast is it?"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

from ansible_collections.pve.mobility.plugins.module_utils.model.snapshot import serialize_snapshot
from pve_lab.cluster_file.generate import generate
from tests.bench.snapshot import NODES, SIZES
from tests.helpers.client import Lab
from tests.helpers.session import snapshot
from tests.integration.predictions.draw import draw
from tests.integration.predictions.recall import Recall, of_fixtures
from tests.integration.predictions.run import Word, run
from tools.area import AREA, CHECKOUT

MUST_BE_ZERO = ("preflight_misses", "preflight_false_alarms")
CASES = int(os.environ.get("PREFLIGHT_CASES", "2000"))


def measure(tiny: bool = False) -> dict[str, float]:
    return _agreement(3) | _speed(3, (10,)) if tiny else _agreement(CASES) | _speed(NODES, SIZES)


def _agreement(cases: int) -> dict[str, float]:
    words = dict.fromkeys(Word, 0)
    recall, differing = Recall(), 0
    for seed in range(cases):
        result = run(draw(seed))
        words[result.word] += 1
        differing += bool(result.differs)
        # What the HA manager brings back, as a warning had said, did move.
        if not result.outcome.moved and result.word is not Word.PASSED:
            recall = recall.with_one(bool(result.blocking), result.foretold)
        if result.bad:
            print(result.text())
    recall = recall.with_all(of_fixtures())
    return {
        "preflight_cases": cases,
        "preflight_misses": words[Word.MISS],
        "preflight_failed_after_warning": words[Word.WARNED],
        "preflight_false_alarms": words[Word.FALSE_ALARM],
        "preflight_wrong_causes": words[Word.WRONG_CAUSE],
        "preflight_foreseen_wrongly": differing,
        "preflight_situations": recall.situations,
        "preflight_recall": round(recall.ours / recall.situations, 3),
        "precondition_recall": round(recall.precondition / recall.situations, 3),
    }


def _speed(nodes: int, sizes: tuple[int, ...]) -> dict[str, float]:
    """In a process of its own for each size, so that memory is that of the judgement alone."""
    figures: dict[str, float] = {}
    for guests in sizes:
        path = _snapshot(nodes, guests)
        done = subprocess.run(
            [sys.executable, "-m", "tests.bench.judging", str(path)],
            cwd=CHECKOUT, capture_output=True, text=True, check=True,
        )  # fmt: skip
        found = json.loads(done.stdout.splitlines()[-1])
        figures |= {f"preflight_{guests}_{name}": value for name, value in found.items()}
    return figures


def _snapshot(nodes: int, guests: int) -> Path:
    """Of the cluster that is also read for the figures of ``cluster_info``."""
    lab = Lab.from_dict(generate(nodes, guests))
    path = AREA / f"bench-{guests}.json"
    path.write_text(json.dumps(serialize_snapshot(snapshot(lab, lab.first_node))), encoding="utf-8")
    return path
