# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``async`` for a task that works on the controller.

Ansible can only put a module into the background, and a module has neither the inventory nor the reports. So the worker
forks: one process does the work, and one watches its time limit and writes the file that ``async_status`` reads.
"""

from __future__ import annotations

import json
import os
import secrets
import shlex
import signal
import traceback
from collections.abc import Callable, Iterable, Mapping
from multiprocessing.connection import Connection, Pipe
from types import SimpleNamespace
from typing import Any, NoReturn

from ansible.errors import AnsibleError
from ansible.plugins.action import ActionBase
from ansible.utils.display import Display

from ..module_utils.common.errors import MobilityError
from ..module_utils.common.ignoring import ignoring
from ..module_utils.work.owner import belong_to_process
from ..module_utils.work.report import Report, format_warning

Result = dict[str, Any]


class BackgroundReport(Report):
    """Keeps the warnings for the result, because nobody sees the terminal of a job."""

    def __init__(self) -> None:
        self.warnings: list[str] = []

    def findings(self, findings: Iterable[Mapping[str, Any]]) -> None:
        self.warnings += [format_warning(row) for row in findings if row["severity"] != "info"]


class JobFile:
    """The result of a job, on the host and for the user on which ``async_status`` looks for it."""

    def __init__(self, action: ActionBase) -> None:
        self._action = action
        self.job_id = f"j{secrets.randbelow(10**12)}.{os.getpid()}"
        self._folder = action._remote_expand_user(action.get_shell_option("async_dir", default="~/.ansible_async"))
        self.path = f"{self._folder}/{self.job_id}"

    def write(self, result: Result) -> None:
        """Replace the file in one step. :raises MobilityError: that has failed."""
        folder, draft, path = map(shlex.quote, (self._folder, f"{self.path}.tmp", self.path))
        line = f"umask 077 && mkdir -p {folder} && tee {draft} >/dev/null && mv {draft} {path}"
        done = self._action._low_level_execute_command(line, in_data=json.dumps(result, default=str).encode())
        if done["rc"]:
            why = " ".join(str(done["stderr"] or done["stdout"]).split())
            raise MobilityError(f"async needs the file {self.path}, which cannot be written ({why}): check that host.")


def start_job(action: ActionBase, work: Callable[[], Result], seconds: int) -> Result:
    """Start the work in the background, and return what Ansible returns for a module that it has started there.

    :raises MobilityError: the file of the job cannot be written, and nothing was started.
    """
    file = JobFile(action)
    started = {"started": True, "finished": False, "ansible_job_id": file.job_id}
    file.write(started)
    # The child only starts the watcher, which so belongs to no process of Ansible.
    if child := os.fork():
        os.waitpid(child, 0)
        return started | {"changed": True, "results_file": file.path}
    try:
        if os.fork() == 0:
            _detach()
            _write_result(file, _watch(work, seconds))
    finally:
        os._exit(0)


def _detach() -> None:
    """Let go of Ansible's terminal, pipes and signal handlers: the job may outlast the playbook."""
    os.setsid()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGALRM):
        signal.signal(number, signal.SIG_DFL)
    nothing = os.open(os.devnull, os.O_RDWR)
    # Closed numbers would be given out again, while objects of the worker still use them.
    for name in os.listdir("/dev/fd"):
        os.dup2(nothing, int(name))
    # Without a queue, Ansible would print by itself, under a lock that only the thread which has forked can get.
    nowhere: Any = SimpleNamespace(send_display=lambda *_arguments, **_options: None)
    Display()._final_q = nowhere


def _watch(work: Callable[[], Result], seconds: int) -> Result:
    """Return the result of the work, which runs in a process of its own so that it can be killed."""
    receiver, sender = Pipe(duplex=False)
    worker = os.fork()
    if worker == 0:
        _work_and_exit(work, sender)
    sender.close()
    try:
        if not receiver.poll(seconds):
            os.killpg(worker, signal.SIGKILL)
            return _failed("timeout", f"The time limit of async, {seconds} s, was reached")
        return dict(json.loads(receiver.recv_bytes()))
    except EOFError:
        return _failed("internal", "The process of this job was killed")
    finally:
        os.waitpid(worker, 0)


def _work_and_exit(work: Callable[[], Result], sender: Connection) -> NoReturn:
    result = None
    try:
        os.setpgid(0, 0)
        belong_to_process(os.getppid())
        result = work()
    finally:
        try:
            if result is None:
                result = _failed("internal", "This job has crashed") | {"exception": traceback.format_exc()}
            sender.send_bytes(json.dumps(result, default=str).encode())
        finally:
            os._exit(0)


def _failed(kind: str, what: str) -> Result:
    message = f"{what}. Tasks that it has started continue in the cluster: run the same task again to resume."
    return {"failed": True, "msg": message, "failure": {"kind": kind}}


def _write_result(file: JobFile, result: Result) -> None:
    """Try several times, because the host may be the very guest that the job has just moved."""
    for _attempt in range(5):
        with ignoring(AnsibleError, MobilityError):
            file.write(result)
            return
