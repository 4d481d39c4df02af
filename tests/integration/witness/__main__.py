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

from tests.integration.witness.logins import LOGINS, WITH_HA
from tests.integration.witness.releases import REFUSED, WRONG, check_out, outcomes_in, setbacks, witness
from tools import area
from tools.tree import sync

_OF_DRAWN = ("drawn", "seed", "command", "login")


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
    parser.add_argument("--login", choices=LOGINS | WITH_HA, help="use this login on each drawn cluster")
    parser.add_argument("--logins", action="store_true", help="instead, run ansible-playbook: RELEASE/LOGIN/WORK")
    parser.add_argument("--checkout", help="try the collection of another folder, release or commit")
    parser.add_argument("--beside", action="append", default=[], metavar="RELEASE", help="list what it does better")
    options = parser.parse_args()
    if options.beside and not (options.drawn or options.logins):
        parser.error("--beside needs --drawn or --logins")
    return options


def use_checkout(checkout, folder):
    """Let the collection be that of another checkout, with its own way to run the steps of its role."""
    link = Path(folder, "ansible_collections/pve/mobility")
    link.parent.mkdir(parents=True)
    if Path(checkout).is_dir():
        link.symlink_to(Path(checkout).resolve())
    else:
        check_out(checkout, link)
    checkout = link.resolve()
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


def is_named(name, options):
    return any(fnmatchcase(name, pattern) for pattern in options.rows or ["*"])


def play_drawn(options):
    from tests.integration.witness.drawn import draw
    from tests.integration.witness.journeys import WORK, Journey

    for seed in range(int(options.seed), int(options.seed) + options.drawn):
        works = [work for work in WORK if fnmatchcase(work, options.command) and is_named(f"{seed}/{work}", options)]
        if not works:
            continue
        layout = draw(seed)
        if options.show:
            print(yaml.safe_dump(layout, default_flow_style=None, width=120))
        for work in works:
            yield Journey(layout, seed, options.show, options.login).outcome(work)


def play_logins(options, collections):
    from tests.integration.witness.ways_in import ROWS, play_row

    for name in ROWS:
        if is_named(name, options):
            yield play_row(name, collections)


def run_and_compare(options, collections):
    """Print a line for each run, and then one for each that an earlier release does better."""
    if options.logins:
        runs, same = play_logins(options, collections), ["--logins"]
    else:
        runs = play_drawn(options)
        same = [f"--{name}={vars(options)[name]}" for name in _OF_DRAWN if vars(options)[name]]
    ours = []
    for outcome in runs:
        print(outcome, flush=True)
        ours.append(outcome)
    if not ours:
        sys.exit("No run has such a name.")
    counts = Counter(outcome.verdict for outcome in ours)
    print(f"{len(ours)} runs, {counts[WRONG]} wrong, {counts[REFUSED]} refused")
    # No release can do better than a run that has finished without a shutdown.
    doubtful = [outcome for outcome in ours if outcome.shutdowns or not outcome.is_finished]
    worse = []
    for release in options.beside:
        output = witness(release, *same, *(outcome.name for outcome in doubtful)) if doubtful else ""
        lines = list(setbacks(doubtful, outcomes_in(output)))
        print(f"{len(lines)} worse than with {release}", *lines, sep="\n  ", flush=True)
        worse += lines
    return int(bool(counts[WRONG] or worse))


def run_table(options):
    # These import the collection, which has only now been chosen.
    from tests.integration.witness.scenes import SCENES
    from tests.integration.witness.trial import Trial, names_of

    def is_chosen(name):
        return is_named(name, options) and fnmatchcase(name, f"*/*/{options.fault}/{options.end}")

    counts = Counter()
    for scene in SCENES:
        has_rows = any(fnmatchcase(scene.name, pattern.partition("/")[0]) for pattern in options.rows or ["*"])
        if not has_rows or not any(fnmatchcase(name, options.command) for name in (scene.name, scene.command)):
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
    with tempfile.TemporaryDirectory() as folder:
        if options.checkout is None:
            sync()
            sys.path.insert(0, str(area.COLLECTIONS))
        else:
            use_checkout(options.checkout, folder)
        if options.drawn or options.logins:
            return run_and_compare(options, folder if options.checkout else area.COLLECTIONS)
        return run_table(options)


if __name__ == "__main__":
    sys.exit(main())
