# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measures ``make test``: how many of a seeded sample of mutants from the core does it kill?"""

import argparse
import os
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

import yaml

from tests.unit.mutants.draw import draw
from tests.unit.mutants.population import executed_lines
from tests.unit.mutants.switches import with_switches
from tests.unit.mutants.workspace import copy_of_checkout

EQUIVALENT = Path(__file__).with_name("equivalent.yml")
MAKE_TEST = ["-m", "main_path", "tests/unit", "tests/integration"]


def parse(arguments):
    parser = argparse.ArgumentParser("python -m tests.unit.mutants.sample", description=__doc__)
    parser.add_argument("seed", help="any text")
    parser.add_argument("--count", type=int, default=100, help="how many mutants to draw")
    parser.add_argument("--only", type=int, nargs="+", metavar="NUMBER", help="try only these mutants of the sample")
    parser.add_argument("--old-lines", action="store_true", help="do not measure the executed lines again")
    parser.add_argument("--tests", nargs=argparse.REMAINDER, default=MAKE_TEST, help="other arguments for pytest")
    return parser.parse_args(arguments)


def hunt(drawn, tests):
    """Return the test that has killed each mutant, and the mutants that any test has reached, by their numbers."""
    with copy_of_checkout() as copy:
        for name in ("living", "killed", "reached"):
            (copy / name).mkdir()
        by_file = defaultdict(dict)
        for number, (file, mutant) in drawn.items():
            by_file[copy / "plugins" / file][number] = mutant.source
            (copy / "living" / str(number)).touch()
        for path, mutated in by_file.items():
            path.write_text(with_switches(path.read_text(), mutated))
        command = [sys.executable, "-m", "pytest", "-q", "-p", "tests.unit.mutants.hunt", *tests]
        # With CI, Hypothesis tries the same examples each time.
        subprocess.run(command, cwd=copy, env=os.environ | {"SAMPLE": "", "CI": "true"}, check=True)
        killers = {int(path.name): path.read_text() for path in (copy / "killed").iterdir()}
        return killers, {int(path.name) for path in (copy / "reached").iterdir()}


def main(arguments):
    options = parse(arguments)
    drawn = dict(enumerate(draw(executed_lines(options.old_lines), options.seed, options.count), 1))
    drawn = {number: drawn[number] for number in options.only or drawn}
    killers, reached = hunt(drawn, options.tests)
    listed = {name for names in yaml.safe_load(EQUIVALENT.read_text()).values() for name in names}
    equivalent = 0
    for number, (_file, mutant) in drawn.items():
        if number in killers:
            print(f"{number} killed: {mutant.name} ({killers[number]})")
        elif mutant.name in listed:
            equivalent += 1
            print(f"{number} equivalent: {mutant.name}")
        else:
            print(f"{number} {'SURVIVED' if number in reached else 'NOT REACHED'} (line {mutant.line}): {mutant.name}")
    changing = len(drawn) - equivalent
    print(f"{len(drawn)} mutants, {equivalent} equivalent. {len(killers)} of the other {changing} were killed.")


if __name__ == "__main__":
    main(sys.argv[1:])
