# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Records all that the collection sends, runs, prints and returns in a run. Two plays give the same transcript."""

import base64
import gc
import itertools
import json
import os
import pkgutil
import random
import re
import secrets
import socket
import tempfile
import traceback
import uuid
import zlib
from contextlib import ExitStack, contextmanager
from importlib import import_module
from pathlib import Path
from unittest import mock

from ansible_collections.pve.mobility.plugins import module_utils
from ansible_collections.pve.mobility.plugins.module_utils.api.clock import Clock
from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MobilityError
from ansible_collections.pve.mobility.plugins.module_utils.work import owner
from tests.helpers.client import Lab
from tests.helpers.inprocess import LineHost
from tests.helpers.lab_host import LabHost
from tests.helpers.upgrade_job import Job
from tests.helpers.worker import run_task
from tests.integration.witness import runs
from tests.integration.witness.branches import leave
from tests.integration.witness.controller import Controller
from tests.integration.witness.events import END, PRINTED, REQUEST, RESULT, SSH, TASK, Event, save_events
from tests.integration.witness.releases import save_outcome
from tests.integration.witness.user import CORE, User

FOLDER = "/FOLDER"
"""Stands for the temporary folder of a run. Nothing else is masked."""
_PACKED = re.compile(r"(?<=\d\] )eN[A-Za-z0-9+/=]+")


class Transcript:
    """:ivar command: that of the task in progress, or of the last one."""

    def __init__(self, run):
        self.run, self.events, self.command = run, [], ""

    def add(self, kind, text):
        self.events.append(Event(round(self.run.lab.now, 3), self.command, kind, text))

    def add_values(self, kind, path, value):
        """Add a line for each value in a result, so that a difference names its key."""
        if isinstance(value, dict) and value:
            for key, inner in value.items():
                self.add_values(kind, f"{path}.{key}".lstrip("."), inner)
        elif isinstance(value, list | tuple) and value:
            for inner in value:
                self.add_values(kind, f"{path}[]", inner)
        else:
            self.add(kind, f"{path}: {json.dumps(value, ensure_ascii=False, default=repr)}")

    @contextmanager
    def recording(self):
        request, run, say = Lab.request, LabHost.run, self.run._say
        watched, checked, step = User._watched, Controller.checked, Job.step
        shell = LineHost.shell

        def send(lab, method, path, params=None, **more):
            words = [f"{name}={_unpacked(str(value))}" for name, value in (params or {}).items()]
            self.add(REQUEST, " ".join([method, path, *words, f"via {more.get('node')}"]))
            return request(lab, method, path, params, **more)

        def note_command(node, words):
            self.add(SSH, " ".join([f"{node}:", *words]))

        def run_commands(host, *commands):
            for command in commands:
                note_command(host.name, command)
            return run(host, *commands)

        def run_line(host, session, node, line):
            note_command(host.name, [line])
            return shell(host, session, node, line)

        def watch(user, command, options):
            self.command = command
            self.add(TASK, json.dumps(options))
            return watched(user, command, options)

        def check(user, result):
            self.add_values(RESULT, "", result)
            return checked(user, result)

        def take_step(job, name, *given, **named):
            try:
                result = step(job, name, *given, **named)
            except MobilityError as error:
                self.add_values(RESULT, name, {"msg": error.message, "kind": error.kind, "failure": error.details})
                raise
            self.add_values(RESULT, name, result)
            return result

        def print_text(text):
            for line in text.splitlines():
                self.add(PRINTED, line)
            say(text)

        with ExitStack() as stack:
            stack.enter_context(mock.patch.object(Lab, "request", send))
            stack.enter_context(mock.patch.object(LabHost, "run", run_commands))
            stack.enter_context(mock.patch.object(LineHost, "shell", run_line))
            stack.enter_context(mock.patch.object(self.run, "note_command", note_command))
            stack.enter_context(mock.patch.object(User, "_watched", watch))
            stack.enter_context(mock.patch.object(Controller, "checked", check))
            stack.enter_context(mock.patch.object(Job, "step", take_step))
            stack.enter_context(mock.patch.object(self.run, "_say", print_text))
            yield


def _unpacked(text):
    """Return a text with each record of work in it as the JSON that it holds."""
    return _PACKED.sub(lambda found: zlib.decompress(base64.b64decode(found[0])).decode(), text)


@contextmanager
def without_chance(name, lab, folder):
    """Fix the sources of all that differs between two plays: random IDs, the date, the machine and the process."""
    dice, numbers = random.Random(name), itertools.count()
    sources = (
        (uuid, "uuid4", lambda: uuid.UUID(int=dice.getrandbits(128))),
        (secrets, "token_hex", lambda size: dice.randbytes(size).hex()),
        (tempfile, "tempdir", folder),
        (tempfile, "_get_candidate_names", lambda: (f"{number:08}" for number in numbers)),
        (Clock, "date", lambda _clock: lab.engine.now),
        (socket, "gethostname", lambda: "controller"),
        (owner, "_describe_user", lambda: "admin on controller"),
        (owner, "_machine_id", lambda: "0" * 16),
        (owner, "_identify_process", lambda _pid: owner.OwnerProcess(1, "")),
    )
    with ExitStack() as stack:
        for source in sources:
            stack.enter_context(mock.patch.object(*source))
        yield


def record(name, run):
    """Play a run, and return its outcome and its events."""
    transcript = Transcript(run)
    with (
        tempfile.TemporaryDirectory(dir="/tmp") as folder,
        without_chance(name, run.lab, folder),
        transcript.recording(),
    ):
        outcome = runs.finish(name, run)
    for key in ("verdict", "why", "is_finished", "shutdowns", "migrations", "places", "settings"):
        transcript.add_values(END, key, getattr(outcome, key))
    return outcome, [event._replace(text=event.text.replace(folder, FOLDER)) for event in transcript.events]


def record_all(names, folder, login=None):
    """Write a file for each run. Each has a process of its own, so that it does not depend on those before it."""
    _load_collection(names)
    children, failures = set(), 0
    for name in names:
        drawn = runs.draw(name)
        if len(children) >= (os.cpu_count() or 1):
            failures += _wait_for_one(children)
        # The collector would touch, and so copy, all pages of the parent.
        gc.freeze()
        if not (child := os.fork()):
            _record_and_leave(name, drawn, Path(folder), login)
        children.add(child)
    while children:
        failures += _wait_for_one(children)
    return int(failures > 0)


def _load_collection(names):
    """Load once what each run needs."""
    for module in pkgutil.walk_packages(module_utils.__path__, f"{module_utils.__name__}."):
        import_module(module.name)
    modules = [*CORE, "drain"]
    if any(map(runs.is_of_feature, names)):
        modules += import_module("tests.integration.witness.features").MODULES
    for name in modules:
        run_task(name, {"no_such_option": 1})


def _record_and_leave(name, drawn, folder, login):
    try:
        outcome, events = record(name, runs.prepare(name, drawn, login=login))
        # The comparison without --exact then need not play a commit again.
        save_outcome(folder, outcome)
        save_events(folder, name, events)
    except BaseException:  # noqa: BLE001 - a child must never return into the loop of its parent
        traceback.print_exc()
        leave(1)
    leave()


def _wait_for_one(children):
    """Return whether it has failed."""
    child, status = os.wait()
    children.discard(child)
    return bool(status)
