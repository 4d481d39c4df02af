# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``python -m tests.bench [--tiny] [SECTION...]``: measure, and write build/bench.json.

A section is a file of this folder with a function ``measure(tiny)``. Its ``MUST_BE_ZERO`` names the figures that count
something lost or untrue. A section that fails does not stop the others, but fails the command at the end.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from importlib import import_module
from pathlib import Path
from unittest import mock

from tests.helpers.uneven import DIFFERENCES, VARIABLE
from tools.area import BUILD, locked

SECTIONS = sorted(
    path.stem for path in Path(__file__).parent.glob("*.py") if "\ndef measure(" in path.read_text("utf-8")
)
RESULT = BUILD / "bench.json"
_PLAIN = {VARIABLE: " ".join(DIFFERENCES)}
"""A figure holds for the cluster that its section describes."""


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.bench")
    parser.add_argument("sections", nargs="*", help=f"default: {' '.join(SECTIONS)}")
    parser.add_argument("--tiny", action="store_true", help="only show that they run: no other tools, nothing saved")
    options = parser.parse_args(arguments)
    for name in set(options.sections) - set(SECTIONS):
        parser.error(f"unknown section {name}: choose from {', '.join(SECTIONS)}")
    if len(options.sections) == 1:
        return run_section(options.sections[0], options.tiny)
    # A process for each, so that neither a crash nor the memory of one section affects the next.
    command = [sys.executable, "-m", "tests.bench", *(["--tiny"] if options.tiny else [])]
    failed = [name for name in options.sections or SECTIONS if subprocess.call([*command, name])]
    print(f"These sections failed: {', '.join(failed)}" if failed else "All sections ran.")
    return 1 if failed else 0


def run_section(name: str, tiny: bool) -> int:
    started = time.monotonic()
    print(f"{name} …", flush=True)
    section = import_module(f"tests.bench.{name}")
    if not tiny:
        _save(name, {})
    # A note that one section leaves in the state folder would cost the next one requests.
    with tempfile.TemporaryDirectory() as state, mock.patch.dict(os.environ, _PLAIN, XDG_STATE_HOME=state):
        figures = section.measure(tiny)
    wrong = [key for key in getattr(section, "MUST_BE_ZERO", ()) if figures[key]]
    for key, value in figures.items():
        print(f"  {key:44} {value:g}{'   FAILED: must be 0' if key in wrong else ''}")
    print(f"  ({time.monotonic() - started:.0f} s{'' if tiny else f', saved in {RESULT}'})", flush=True)
    if not tiny:
        _save(name, figures)
    return 1 if wrong else 0


def _save(name: str, figures: dict[str, float]) -> None:
    """Replace all figures of a section, so that none stays of a tool that did not run this time."""
    folder = RESULT.with_suffix("")
    with locked("bench"):
        folder.mkdir(parents=True, exist_ok=True)
        (folder / f"{name}.json").write_text(json.dumps(figures), encoding="utf-8")
        every = {key: value for path in folder.glob("*.json") for key, value in json.loads(path.read_bytes()).items()}
        RESULT.write_text(json.dumps(every, indent=2, sort_keys=True) + "\n", encoding="utf-8")


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
