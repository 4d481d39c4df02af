# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``ready_python.py SOCKET``: run what Pythons get from standard input, in copies of one that has loaded Ansible.

Loading ``ansible.module_utils`` is most of the work of a short module. ``sitecustomize`` hands modules over to here.
"""

from __future__ import annotations

import atexit
import fcntl
import gc
import os
import socket
import sys
import traceback
from importlib import import_module

for needed in ("ansible.module_utils.basic", "proxmoxer.backends.https"):
    import_module(needed)


def serve(place: str) -> socket.socket:
    """Return each connection in a process of its own."""
    with socket.socket(socket.AF_UNIX) as door:
        door.bind(place)
        door.listen(64)
        gc.freeze()
        running = 0
        while True:
            link, _address = door.accept()
            while running and os.waitpid(-1, os.WNOHANG)[0]:
                running -= 1
            if not os.fork():
                return link
            running += 1
            link.close()


def take_over(link: socket.socket) -> str:
    """Become the Python at the other end, with its settings and files. Return its program."""
    sent, files, *_flags = socket.recv_fds(link, 2**16, 3)
    sent += link.makefile("rb").read()
    # From now on, end when it ends.
    fcntl.fcntl(link, fcntl.F_SETOWN, os.getpid())
    fcntl.fcntl(link, fcntl.F_SETFL, os.O_ASYNC)
    folder, *variables = os.fsdecode(sent).split("\0")
    os.chdir(folder)
    os.environ.clear()
    os.environ |= dict(variable.split("=", 1) for variable in variables)
    for number, file in enumerate(files):
        os.dup2(file, number)
        os.close(file)
    sys.path[:1] = os.environ["PYTHONPATH"].split(":")
    sys.argv = [""]
    return sys.stdin.read()


waiting = serve(sys.argv[1])
code: object = 1
try:
    exec(compile(take_over(waiting), "<stdin>", "exec"))
    code = 0
except SystemExit as end:
    code = end.code or 0
except Exception:  # noqa: BLE001
    traceback.print_exc()
finally:
    # Python would free each object before it ends, which takes longer than most modules.
    atexit._run_exitfuncs()
    sys.stdout.flush()
    waiting.send(b"%d" % (code if isinstance(code, int) else 1))
    os._exit(0)
