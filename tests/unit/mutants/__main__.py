# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the tests once to learn which of them reach each line, and then only those for each mutant, in a fork.

``python -m tests.unit.mutants [WORD ...]`` takes the guards whose file has one of the words. It needs Python 3.12.
"""

import os
import signal
import sys
import time
from collections import defaultdict
from importlib import import_module
from pathlib import Path
from types import CodeType

import pytest
import yaml
from _pytest.runner import runtestprotocol

from tests.unit.mutants.changes import mutants
from tests.unit.mutants.guards import GUARDS, TESTS

PACKAGE = "ansible_collections.pve.mobility.plugins.module_utils"
SURVIVORS = Path(__file__).with_name("survivors.yml")


def inside(code):
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from inside(constant)


def function_of(module, name):
    classes = (value for value in vars(module).values() if isinstance(value, type))
    owners = (module, *(owner for owner in classes if owner.__module__ == module.__name__))
    (found,) = (vars(owner)[name] for owner in owners if name in vars(owner))
    return getattr(found, "fget", found)


class Trial:
    """A plugin of pytest."""

    def __init__(self, files):
        self.files = files
        self.reaching = defaultdict(set)
        self.seconds = {}
        self.unexplained = []

    def pytest_runtestloop(self, session):
        modules = {file: import_module(f"{PACKAGE}.{file[:-3].replace('/', '.')}") for file in self.files}
        self.learn(session.items, modules)
        listed = {name for names in yaml.safe_load(SURVIVORS.read_text()).values() for name in names}
        made = []
        for file, module in modules.items():
            for mutant in mutants(file, Path(module.__file__).read_text(), GUARDS[file].split()):
                made.append(mutant.name)
                if mutant.name not in listed and self.survives(module, mutant):
                    self.unexplained.append(mutant.name)
                    print(f"SURVIVED (line {mutant.line}): {mutant.name}", flush=True)
        for name in sorted(name for name in listed - set(made) if name.split()[0] in modules):
            self.unexplained.append(name)
            print(f"LISTED, BUT GONE: {name}")
        print(
            f"{len(made)} mutants, {sum(name in listed for name in made)} listed, {len(self.unexplained)} unexplained"
        )
        return True

    def learn(self, items, modules):
        monitor, seen = sys.monitoring, set()
        monitor.use_tool_id(monitor.COVERAGE_ID, "mutants")
        monitor.register_callback(
            monitor.COVERAGE_ID, monitor.events.LINE, lambda code, line: seen.add((code.co_filename, line))
        )
        for file, module in modules.items():
            for name in GUARDS[file].split():
                for code in inside(function_of(module, name).__code__):
                    monitor.set_local_events(monitor.COVERAGE_ID, code, monitor.events.LINE)
        for item, following in zip(items, [*items[1:], None], strict=True):
            seen.clear()
            began = time.process_time()
            if any(report.failed for report in runtestprotocol(item, log=False, nextitem=following)):
                self.unexplained.append(item.nodeid)
                print(f"FAILS WITHOUT ANY MUTANT: {item.nodeid}", flush=True)
                continue
            self.seconds[item] = time.process_time() - began
            for place in seen:
                self.reaching[place].add(item)

    def survives(self, module, mutant):
        function = function_of(module, mutant.function)
        codes = inside(compile(mutant.source, module.__file__, "exec"))
        changed = next(code for code in codes if code.co_qualname == function.__qualname__)
        if child := os.fork():
            return os.waitpid(child, 0)[1] == 0
        failed = True
        try:
            function.__code__ = changed
            for item in sorted(self.reaching[module.__file__, mutant.line], key=self.seconds.get):
                # A mutant may wait for ever.
                signal.setitimer(signal.ITIMER_PROF, 5 + 5 * self.seconds[item])
                if any(report.failed for report in runtestprotocol(item, log=False)):
                    break
            else:
                failed = False
        finally:
            os._exit(failed)


def main(words):
    trial = Trial([file for file in GUARDS if not words or any(word in file for word in words)])
    code = pytest.main(["-q", "--tb=no", *TESTS], plugins=[trial])
    return int(bool(code or trial.unexplained))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
