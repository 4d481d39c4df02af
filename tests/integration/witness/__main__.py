# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``python -m tests.integration.witness [ROW...]``: play rows of the table, and print those that are wrong."""

import argparse
import gc
import importlib.util
import os
import random
import sys
import tempfile
from collections import Counter
from fnmatch import fnmatchcase
from pathlib import Path
from unittest import mock

from tests.integration.witness import exact, runs
from tests.integration.witness.comparison import compare
from tests.integration.witness.found import ALWAYS_COMPARED
from tests.integration.witness.logins import LOGINS, WITH_HA
from tests.integration.witness.outcome import REFUSED, WRONG
from tests.integration.witness.releases import Kept, check_out, commit_of
from tools import area
from tools.tree import sync


def parse_options():
    parser = argparse.ArgumentParser(prog="python -m tests.integration.witness", description=__doc__)
    parser.add_argument("rows", nargs="*", help="SCENE/MOMENT/FAULT/END, with * as in a shell; default: all")
    parser.add_argument("--command", default="*", help="a command or a scene, such as upgrade or upgrade-stay")
    parser.add_argument("--fault", default="*")
    parser.add_argument("--end", default="*")
    parser.add_argument("--sample", type=int, metavar="N", help="only so many rows of each scene")
    parser.add_argument("--seed", default="0", help="chooses the sample, or the first drawn cluster and call")
    parser.add_argument("--drawn", type=int, default=0, metavar="N", help="instead, work on so many drawn clusters")
    parser.add_argument("--calls", type=int, default=0, metavar="N", help="instead, make so many drawn calls")
    parser.add_argument("--features", type=int, default=0, metavar="N", help="instead, so many cases of each feature")
    parser.add_argument("--runs", action="store_true", help="instead, play the named runs, such as 7/drain or 7/call")
    parser.add_argument("--quiet", action="store_true", help="only print a line for those drawn runs that are wrong")
    parser.add_argument("--list", action="store_true", help="only print the names of the rows or runs")
    parser.add_argument("--show", action="store_true", help="print all that happens in each row")
    parser.add_argument("--login", choices=LOGINS | WITH_HA, help="use this login on each drawn cluster")
    parser.add_argument("--logins", action="store_true", help="instead, run ansible-playbook: RELEASE/LOGIN/WORK")
    parser.add_argument("--checkout", help="try the collection of another folder, release or commit")
    parser.add_argument("--beside", action="append", default=[], metavar="RELEASE", help="list the differences")
    parser.add_argument("--exact", action="store_true", help="with --beside: list each difference, and excuse none")
    parser.add_argument("--record", metavar="FOLDER", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.exact and (options.logins or not options.beside):
        parser.error("--exact needs --beside, and does not work with --logins")
    has_runs = options.drawn or options.calls or options.features or options.runs
    if options.exact and not has_runs:
        options.drawn, options.calls, options.features = exact.CLUSTERS, exact.CALLS, exact.FEATURES
    options.is_table = not (has_runs or options.exact or options.logins)
    if options.beside and options.is_table:
        parser.error("--beside needs --drawn, --calls, --features, --runs or --logins")
    folders = [options.checkout or ".", *(options.beside if options.exact else ())]
    for release in [*options.beside, options.checkout or "."]:
        if not (release in folders and Path(release).is_dir()) and not commit_of(release):
            parser.error(f"{release} is no release or commit in the history of this checkout")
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
    os.environ["ANSIBLE_COLLECTIONS_PATH"] = folder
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


def chosen_runs(options):
    if options.runs:
        return options.rows
    if options.logins:
        from tests.integration.witness.ways_in import ROWS

        return [name for name in ROWS if is_named(name, options)]
    names = runs.names_of(options.drawn, options.calls, int(options.seed))
    if options.command == "*":
        names = list(filter(runs.is_compared, names))
    if options.drawn and options.beside:
        names = dict.fromkeys([*names, *ALWAYS_COMPARED])
    if options.features:
        names = [*names, *runs.names_of_features(options.features, int(options.seed))]
    return [name for name in names if is_named(name, options) and fnmatchcase(name, f"*/{options.command}")]


def required_runs(options):
    return chosen_runs(options) or sys.exit("No run has such a name.")


def outcome_of(name, options, collections):
    """Play a run, unless it is one of a commit and is kept."""
    from tests.integration.witness.ways_in import ROWS, play_row

    is_commit = options.checkout and not Path(options.checkout).is_dir()
    kept = Kept(options.checkout, options.login) if is_commit and not options.show else None
    outcome = kept and kept.get(name)
    if not outcome:
        outcome = play_row(name, collections) if name in ROWS else runs.play(name, options.show, options.login)
        if kept:
            kept.put(outcome)
    return outcome


def run_and_compare(options, collections):
    """Print a line for each run, and one for each difference from a release that is not intended."""
    names = required_runs(options)
    releases = [Kept(release, options.login) for release in options.beside]
    for kept in releases:
        kept.complete(names)
    counts, different, intended = Counter(), Counter(), Counter()
    for number, name in enumerate(names, 1):
        outcome = outcome_of(name, options, collections)
        counts[outcome.verdict] += 1
        if outcome.verdict == WRONG or not options.quiet:
            print(outcome, flush=True)
        for kept in releases:
            lines, entries = compare(outcome, kept.get(name), kept.release, is_checkout=not options.checkout)
            print("".join(f"DIFFERS {line}\n" for line in lines), end="", flush=True)
            different[kept.release] += bool(lines)
            intended.update(f"{entry}, beside {kept.release}" for entry in entries)
        if number % 100 == 0 or number == len(names):
            so_far = f"{number} of {len(names)} runs, {counts[WRONG]} wrong, {counts[REFUSED]} refused"
            print(f"{options.checkout or 'The checkout'}: {so_far}, {sum(os.times()[:2]):.0f} s", flush=True)
    for entry, count in sorted(intended.items()):
        print(f"{count} runs differ as intended: {entry}")
    for release, count in different.items():
        print(f"{count} runs differ from {release} in another way")
    return int(bool(counts[WRONG] or different.total()))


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
    gc.set_threshold(50_000)
    if options.list and not options.is_table:
        print(*required_runs(options), sep="\n")
        return 0
    if options.exact:
        return exact.compare_exactly(required_runs(options), options)
    # The collection starts nothing once its parent has ended, and a run in the background outlives its shell.
    with tempfile.TemporaryDirectory() as folder, mock.patch.object(os, "getppid", return_value=os.getpid()):
        if options.checkout is None:
            sync()
            sys.path.insert(0, str(area.COLLECTIONS))
        else:
            use_checkout(options.checkout, folder)
        if options.record:
            from tests.integration.witness.transcript import record_all

            return record_all(options.rows, options.record, options.login)
        if not options.is_table:
            return run_and_compare(options, folder if options.checkout else area.COLLECTIONS)
        return run_table(options)


if __name__ == "__main__":
    sys.exit(main())
