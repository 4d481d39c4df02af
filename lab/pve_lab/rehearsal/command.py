# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``pve-lab rehearse``: one rehearsal, or one for each of several random faults."""

from __future__ import annotations

import argparse
import asyncio
import copy
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import IO, Any

from pve_lab.cluster_file import load
from pve_lab.rehearsal import page, phrases, report
from pve_lab.rehearsal.run import Outcome, rehearse

LEADS_ELSEWHERE = ("-i", "--inventory", "--inventory-file")


def run(options: argparse.Namespace, document: dict[str, Any]) -> int:
    """Return the exit status of the command; with random faults, 1 if something was lost. 1 for an empty run.

    :param document: the cluster, as in a cluster file. :raises ValueError: for input that makes no sense.
    """
    _check_command(options.command)
    for path in options.report:
        page.check(path)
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


def _check_command(command: Sequence[str]) -> None:
    """An inventory of the real nodes would be used instead of the one of the lab: this is no rehearsal any more."""
    for word in command if Path(command[0]).name.startswith("ansible") else ():
        if word.partition("=")[0] in LEADS_ELSEWHERE or (word.startswith("-i") and word != "-i"):
            raise ValueError(
                f"Leave out {word}: the rehearsal has its own inventory, and yours may lead to the real nodes"
            )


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
    with tempfile.TemporaryDirectory(prefix="rehearsal-") as scratch:
        outcome = asyncio.run(rehearse(cluster, options.command, faults, Path(scratch), output, options.group))
    return replace(outcome, seed=seed)
