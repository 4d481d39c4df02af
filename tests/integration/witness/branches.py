# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets a run go on in several ways from one moment, so that no row pays for what came before its fault."""

import gc
import os
import shutil
import sys
from pathlib import Path


def branch(choices):
    """Return each choice in a process of its own, one after the other, and then None in this process.

    Such a process must end with :func:`leave`. What it has done to the current folder is undone.
    """
    if not choices:
        return None
    files = {path: path.read_bytes() if path.is_file() else None for path in Path().rglob("*")}
    # The collector would touch, and so copy, all pages of the parent.
    gc.freeze()
    for choice in choices:
        sys.stdout.flush()
        child = os.fork()
        if not child:
            gc.disable()
            return choice
        _pid, status = os.waitpid(child, 0)
        assert not status, f"the process for {choice} has ended with {status}"
        _restore(files)
    gc.unfreeze()
    return None


def leave(status=0):
    sys.stdout.flush()
    os._exit(status)


def _restore(files):
    for path in sorted(set(Path().rglob("*")) - files.keys()):
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink(missing_ok=True)
    for path, content in files.items():
        if content is None:
            path.mkdir(exist_ok=True)
        elif not path.exists() or path.read_bytes() != content:
            path.write_bytes(content)
