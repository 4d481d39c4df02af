# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The command line of the long runs: plays seeds, prints the wrong ones, and counts how the others have ended."""

import argparse
import os
import re
import subprocess
import sys
from collections import defaultdict
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.integration.witness.releases import check_out, commit_of
from tools.area import COLLECTIONS

_PARTICULARS = re.compile(
    r"UPID:\S+|pve\d(, pve\d| and pve\d| or pve\d)*|\b(tank|fast|thin|ceph)\b(:[\w-]+)?|\b(vm|ct)(\d+|\b)"
    r"|\b(scsi|ide|mp|unused|efidisk|tpmstate)\d|rootfs|\d+(\.\d+)?( [KMG]iB)?"
)


def kind_of(text):
    """Return a message without its names and numbers."""
    return re.sub(r"_((, | and |[ :@-])?_)+", "_", _PARTICULARS.sub("_", " ".join(text.split())))


def options_of(description):
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--cases", type=int, default=5000)
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--seed", type=int, nargs="+", help="play only these")
    parser.add_argument("--show", action="store_true", help="print each case in full")
    parser.add_argument("--checkout", help="try the collection of a release or commit")
    return parser


def sweep(options, draw, judge):
    """Return the exit code. :param judge: takes a case and a function to tell of it; returns its end and its faults."""
    if options.checkout:
        return _again_with(options.checkout)
    ends, faults = defaultdict(list), defaultdict(list)
    seeds = options.seed or range(options.first, options.first + options.cases)
    for seed in seeds:
        case = draw(seed)
        if options.show:
            print(f"# seed {seed}\n{case.text()}")
        end, wrong = judge(case, print if options.show else lambda _text: None)
        ends[kind_of(end)].append(seed)
        for kind in {kind_of(fault) for fault in wrong}:
            faults[kind].append(seed)
        if wrong:
            print(f"seed {seed}: {'; '.join(wrong)}", flush=True)
    _print_counts(ends, "")
    _print_counts(faults, "WRONG: ")
    print(f"{len(seeds)} cases, {len(set().union(*faults.values()))} wrong, {sum(os.times()[:2]):.0f} s")
    return int(bool(faults))


def _print_counts(seeds_by_kind, prefix):
    for kind, seeds in sorted(seeds_by_kind.items(), key=lambda item: -len(item[1])):
        print(f"{len(seeds):5} (seed {seeds[0]}) {prefix}{kind}")


def _again_with(commit):
    """This process has already loaded the collection, so another one takes over."""
    if not commit_of(commit):
        sys.exit(f"{commit} is no release or commit in the history of this checkout.")
    with TemporaryDirectory() as folder:
        collection = Path(folder, "ansible_collections/pve/mobility")
        collection.parent.mkdir(parents=True)
        check_out(commit, collection)
        # The sweeps put the checkout's collection first, unless it is on the path.
        path = os.pathsep.join([folder, str(COLLECTIONS), os.environ.get("PYTHONPATH", ".")])
        command = [sys.executable, *sys.orig_argv[1:], "--checkout="]
        return subprocess.run(command, env=os.environ | {"PYTHONPATH": path}, check=False).returncode
