# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``pve-lab rehearse``: one rehearsal, or one for each of several random faults."""

from __future__ import annotations

import argparse
import asyncio
import copy
import sys
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import IO, Any

from pve_lab.cluster_file import load
from pve_lab.rehearsal import page, phrases, report
from pve_lab.rehearsal.confinement import names_inventory
from pve_lab.rehearsal.run import Outcome, rehearse

NOTICE = """\
Tasks of pve.mobility reach only the simulated copy, and so does Ansible's SSH.
Other tasks on this machine really run: those of other collections can change your real cluster.
"""


def run(options: argparse.Namespace, document: dict[str, Any]) -> int:
    """Return the exit status of the command; with random faults, 1 if something was lost. 1 for an empty run.

    :param document: the cluster, as in a cluster file. :raises ValueError: for input that makes no sense.
    """
    if options.group and names_inventory(options.command):
        raise ValueError("--group adds to the inventory of the copy, which -i replaces. Leave out one of them.")
    for path in options.report:
        page.check(path)
    print(NOTICE, file=sys.stderr, flush=True)
    outcome = _rehearse(options, document, options.seed, options.fault)
    if options.random_faults and not outcome.empty:
        print(f"\n{report.answer(outcome)}\n", flush=True)
        outcome = replace(outcome, others=tuple(_with_random_faults(options, document, outcome.seconds)))
    print(report.text(outcome), end="", flush=True)
    for path in options.report:
        page.write(path, outcome)
        print(f"Report: {path.resolve()}")
    if outcome.others:
        return int(any(other.lost for other in (outcome, *outcome.others)))
    return outcome.status or int(outcome.empty)


def _with_random_faults(options: argparse.Namespace, document: dict[str, Any], seconds: float) -> Iterator[Outcome]:
    """:param seconds: duration of the command without them."""
    options.folder.mkdir(parents=True, exist_ok=True)
    for number in range(1, options.random_faults + 1):
        seed = options.seed + number
        fault = phrases.draw(load(copy.deepcopy(document)), seed, seconds)
        said = options.folder / f"rehearsal-{seed}.txt"
        print(f"{number} of {options.random_faults}  {fault} …", end=" ", flush=True)
        with said.open("wb") as output:
            outcome = _rehearse(options, document, seed, [*options.fault, fault], output)
        print(f"{report.result(outcome)}  {said.resolve()}", flush=True)
        yield outcome


def _rehearse(
    options: argparse.Namespace,
    document: dict[str, Any],
    seed: int,
    faults: Sequence[str],
    output: IO[bytes] | None = None,
) -> Outcome:
    cluster = load(copy.deepcopy(document), speed=options.speed)
    cluster.engine.random.seed(seed)
    # Tasks with become may leave files of root there.
    with tempfile.TemporaryDirectory(prefix="rehearsal-", ignore_cleanup_errors=True) as scratch:
        outcome = asyncio.run(rehearse(cluster, options.command, faults, Path(scratch), output, options.group))
    return replace(outcome, seed=seed)
