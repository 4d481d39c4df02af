# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ansible and the lab without their start: each is a copy of a process that has loaded both already.

Most of the processor time of a short playbook is spent on imports, and the tests run hundreds of them.
``tests/system/package``, ``make demo`` and ``make bench`` start the programs, as users do.
"""

from __future__ import annotations

import atexit
import multiprocessing
import os
import subprocess
import sys
import tempfile
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, chdir
from functools import cache
from importlib import import_module
from multiprocessing import forkserver
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess
from pathlib import Path
from typing import TextIO

from tests.helpers.fast_start.beside import ready_python
from tools.area import CHECKOUT, COLLECTIONS, QUICK

OPERATOR = {
    "ANSIBLE_COLLECTIONS_PATH": str(COLLECTIONS),
    "ANSIBLE_LOCALHOST_WARNING": "false",
    "ANSIBLE_INVENTORY_UNPARSED_WARNING": "false",
    "ANSIBLE_NOCOLOR": "1",
    "ANSIBLE_PIPELINING": "1",
}
"""What all runs have in common. Ansible reads its settings only once, when it is loaded."""
PROGRAMS = {"ansible": "ansible.cli.adhoc", "ansible-playbook": "ansible.cli.playbook"}
LOADED = (
    *PROGRAMS.values(),
    "ansible.executor.playbook_executor",
    "ansible.plugins.strategy.linear",
    "proxmoxer.backends.https",
    "pve_lab.__main__",
    "tests.helpers.preloaded",
    __name__,
)

os.environ |= OPERATOR
_processes = multiprocessing.get_context("forkserver")
_processes.set_forkserver_preload(list(LOADED))
# Else nobody waits for it, and make test does not know what it has used.
atexit.register(forkserver._forkserver._stop)


def run(
    words: Sequence[str], folder: Path, environment: Mapping[str, str], timeout: float
) -> subprocess.CompletedProcess[str]:
    """Do what ``subprocess.run`` does with these words."""
    settings = {name: value for name, value in environment.items() if name.startswith("ANSIBLE_")}
    same = all(os.environ.get(name) == value for name, value in settings.items())
    ready = same and words[0] in PROGRAMS and QUICK.items() <= environment.items()
    if not ready or (folder / "ansible.cfg").exists():
        return subprocess.run(
            words, cwd=folder, env=environment, capture_output=True, text=True, timeout=timeout, check=False
        )
    with tempfile.TemporaryDirectory() as place:
        files = [Path(place, name) for name in ("stdout", "stderr")]
        process = _started(_play, words, folder, dict(environment), files)
        process.join(timeout)
        if process.exitcode is None:
            process.kill()
            raise subprocess.TimeoutExpired(words, timeout)
        return subprocess.CompletedProcess(words, process.exitcode, *(file.read_text("utf-8") for file in files))


@cache
def _start_server() -> None:
    """From another folder, it would not find the tests, and would leave them out without a word."""
    with chdir(CHECKOUT):
        forkserver.ensure_running()


def _started(target: Callable[..., None], *arguments: object) -> BaseProcess:
    _start_server()
    process = _processes.Process(target=target, args=arguments)
    process.start()
    return process


def _play(words: list[str], folder: Path, environment: Mapping[str, str], files: Sequence[Path]) -> None:
    os.environ.clear()
    os.environ |= environment
    os.chdir(folder)
    for number, file in enumerate(files, 1):
        os.dup2(os.open(file, os.O_WRONLY | os.O_CREAT | os.O_APPEND), number)
    sys.argv = words
    import_module(PROGRAMS[words[0]]).main()


@cache
def _offer_ready_python() -> None:
    """Modules, too, are copies of a process that has loaded what they need: see ``tests/helpers/fast_start``."""
    stack = ExitStack()
    os.environ["READY_PYTHON"] = stack.enter_context(ready_python())
    atexit.register(stack.close)


def start_lab(words: Sequence[str]) -> tuple[BaseProcess, TextIO]:
    """Do what ``pve-lab`` does with these words. Returns its process, and what it prints."""
    _offer_ready_python()
    here, there = _processes.Pipe()
    process = _started(_serve, words, there)
    there.close()
    return process, open(os.dup(here.fileno()), encoding="utf-8")


def _serve(words: Sequence[str], output: Connection) -> None:
    os.chdir(CHECKOUT)
    os.dup2(output.fileno(), 1)
    from pve_lab.__main__ import main

    sys.exit(main(list(words)))
