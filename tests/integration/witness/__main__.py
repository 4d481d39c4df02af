# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``python -m tests.integration.witness [ROW...]``: play rows of the table, and print those that are wrong."""

import argparse
import importlib.util
import os
import random
import sys
import tempfile
from collections import Counter
from fnmatch import fnmatchcase
from pathlib import Path
from unittest import mock

import yaml

from tools import area
from tools.tree import sync


def parse_options():
    parser = argparse.ArgumentParser(prog="python -m tests.integration.witness", description=__doc__)
    parser.add_argument("rows", nargs="*", help="SCENE/MOMENT/FAULT/END, with * as in a shell; default: all")
    parser.add_argument("--command", default="*", help="a command or a scene, such as upgrade or upgrade-stay")
    parser.add_argument("--fault", default="*")
    parser.add_argument("--end", default="*")
    parser.add_argument("--sample", type=int, metavar="N", help="only so many rows of each scene")
    parser.add_argument("--seed", default="0", help="chooses the sample, or the first of the drawn clusters")
    parser.add_argument("--drawn", type=int, metavar="N", help="instead of the table, work on so many drawn clusters")
    parser.add_argument("--list", action="store_true", help="only print the names of the rows")
    parser.add_argument("--show", action="store_true", help="print all that happens in each row")
    parser.add_argument("--checkout", type=Path, help="try the plugins and roles of another checkout")
    return parser.parse_args()


def use_checkout(checkout, folder):
    """Let the collection be that of another checkout, with its own way to run the steps of its role."""
    link = Path(folder, "ansible_collections/pve/mobility")
    link.parent.mkdir(parents=True)
    link.symlink_to(checkout)
    sys.path.insert(0, folder)
    spec = importlib.util.spec_from_file_location(
        "tests.helpers.upgrade_job", checkout / "tests/helpers/upgrade_job.py"
    )
    sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    with mock.patch.object(area, "CHECKOUT", checkout):
        spec.loader.exec_module(sys.modules[spec.name])
    from tests.integration.witness import controller, released_role

    if not hasattr(controller.module_code("drain"), "ModeOptions"):
        controller.Controller.drain_node = released_role.drain_node


def run_drawn(options):
    """Print a line for each run, so that those of two checkouts can be compared."""
    from tests.integration.witness.drawn import draw
    from tests.integration.witness.journeys import WORK, Journey

    counts = Counter()
    for seed in range(int(options.seed), int(options.seed) + options.drawn):
        layout = draw(seed)
        if options.show:
            print(yaml.safe_dump(layout, default_flow_style=None, width=120))
        for work in (work for work in WORK if fnmatchcase(work, options.command)):
            journey = Journey(layout, seed, options.show)
            if reasons := journey.play(work):
                outcome, details = "WRONG", "; ".join(reasons)
            elif journey.refusal:
                outcome, details = "refused", journey.refusal
            else:
                outcome, details = "right", f"shutdowns {sorted(journey.shutdowns())}"
            print(f"{outcome} {seed}/{work}: {details}", flush=True)
            counts[outcome] += 1
    print(f"{counts.total()} runs, {counts['WRONG']} wrong, {counts['refused']} refused")
    return int(counts["WRONG"] > 0)


def run_table(options):
    # These import the collection, which has only now been chosen.
    from tests.integration.witness.scenes import SCENES
    from tests.integration.witness.trial import Trial, names_of

    def is_chosen(name):
        is_named = any(fnmatchcase(name, pattern) for pattern in options.rows or ["*"])
        return is_named and fnmatchcase(name, f"*/*/{options.fault}/{options.end}")

    counts = Counter()
    for scene in SCENES:
        is_named = any(fnmatchcase(scene.name, pattern.partition("/")[0]) for pattern in options.rows or ["*"])
        if not is_named or not any(fnmatchcase(name, options.command) for name in (scene.name, scene.command)):
            continue
        began = sum(os.times()[:4])
        names = list(filter(is_chosen, names_of(scene)))
        chosen = set(random.Random(options.seed).sample(names, min(len(names), options.sample or len(names))))
        if options.list or not chosen:
            print("".join(f"{name}\n" for name in names if name in chosen), end="")
            counts["rows"] += len(chosen)
            continue
        results = Trial(scene, chosen.__contains__, options.show).play()
        wrong = [name for name, reasons in results.items() if reasons]
        print(f"{scene.name}: {len(results)} rows, {len(wrong)} wrong, {sum(os.times()[:4]) - began:.0f} s", flush=True)
        counts.update(rows=len(results), wrong=len(wrong))
    if not counts["rows"]:
        sys.exit("No row has such a name. --list prints the names.")
    if not options.list:
        print(f"{counts['rows']} rows, {counts['wrong']} wrong, {sum(os.times()[:4]):.0f} s of processor time")
    return int(counts["wrong"] > 0)


def main():
    options = parse_options()
    run = run_drawn if options.drawn else run_table
    if options.checkout is None:
        sync()
        sys.path.insert(0, str(area.COLLECTIONS))
        return run(options)
    with tempfile.TemporaryDirectory() as folder:
        use_checkout(options.checkout.resolve(), folder)
        return run(options)


if __name__ == "__main__":
    sys.exit(main())
