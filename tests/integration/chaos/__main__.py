# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``python -m tests.integration.chaos [--runs N] [--seed S] [--show] [--calm]``: many runs, or all of one."""

from __future__ import annotations

import argparse
import gc
import random
import sys
import time
from collections import Counter
from dataclasses import replace

from tests.integration.chaos.draw import draw
from tests.integration.chaos.harm import with_harm
from tests.integration.chaos.mishaps import with_mishaps
from tests.integration.chaos.others import with_others
from tests.integration.chaos.run import KINDS, run
from tests.integration.chaos.safeguards import with_safeguards


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.integration.chaos", description=__doc__)
    parser.add_argument("--runs", type=int, default=1000)
    parser.add_argument("--seed", type=int, default=0, help="the first seed")
    parser.add_argument("--new-seeds", action="store_true", help="draw the first seed, and print it")
    parser.add_argument("--show", action="store_true", help="print what happened in each run")
    parser.add_argument("--calm", action="store_true", help="without any fault")
    parser.add_argument("--safeguards", action="store_true", help="with strict placement rules and backup jobs")
    parser.add_argument("--others", action="store_true", help="with HA that balances, and people who shut nodes down")
    parser.add_argument("--mishaps", action="store_true", help="with guests that crash, halt or are paused")
    parser.add_argument(
        "--harm", action="store_true", help="with VMs that die at the switch, and HA that keeps failing"
    )
    options = parser.parse_args()
    if options.new_seeds:
        options.seed = random.randrange(10**8, 10**9)
        print(f"To repeat this: --runs {options.runs} --seed {options.seed}", flush=True)
    gc.freeze()
    gc.set_threshold(100_000)
    began, found = time.process_time(), Counter[str]()
    for seed in range(options.seed, options.seed + options.runs):
        case = with_safeguards(draw(seed)) if options.safeguards else draw(seed)
        if options.others:
            case = with_others(case)
        if options.mishaps:
            case = with_mishaps(case)
        if options.harm:
            case = with_harm(case)
        if options.calm:
            case = replace(case, events=(), kills=(), rival=None)
        outcome = run(case)
        found.update([case.work, *outcome.bad])
        if options.show or outcome.bad:
            print(case, *outcome.story, sep="\n")
            for name, rows in outcome.bad.items():
                print(*(f"  {name.upper()}: {row}" for row in rows), sep="\n")
            print(flush=True)
    seconds = time.process_time() - began
    print(f"{options.runs} runs from seed {options.seed} on, {seconds / options.runs:.2f} s of processor time each")
    for name, count in found.most_common():
        print(f"{count:6} {name}")
    return int(any(found[name] for name in KINDS))


if __name__ == "__main__":
    sys.exit(main())
