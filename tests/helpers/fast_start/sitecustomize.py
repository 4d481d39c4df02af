# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the modules of playbooks with less work. Python imports this file when it starts and PYTHONPATH leads here.

Ansible sends a module and all that it imports as a zip, from which Python compiles each of a hundred files again. Here
their bytecode is kept, by a digest of the source. Where ``READY_PYTHON`` names a :mod:`ready_python`, that runs the
module, because it has loaded most of it already. The code is the same either way.

The root ``conftest.py`` and ``tools/check.py`` set PYTHONPATH; ``tests/system/package``, ``make demo`` and
``make bench`` run without it, as users do.
"""

from __future__ import annotations

import gc
import marshal
import os
import sys
import zipimport

# At each start of a Python: importlib.util and contextlib would cost more than they are worth.
from _imp import _fix_co_filename, source_hash

_compile = getattr(zipimport, "_compile_source", None)


def _remembered(path, source, compile_source=_compile):
    digest = source_hash(sys.hexversion, source).hex()
    kept = os.path.join(sys.pycache_prefix, "zipped", f"{digest}-{os.path.basename(path)}c")
    try:
        with open(kept, "rb") as file:
            code = marshal.loads(file.read())
        # Tracebacks are to name the archive of this run.
        _fix_co_filename(code, path)
        return code
    except FileNotFoundError:
        code = compile_source(path, source)
    os.makedirs(os.path.dirname(kept), exist_ok=True)
    draft = f"{kept}.{os.getpid()}"
    with open(draft, "wb") as file:
        file.write(marshal.dumps(code))
    os.replace(draft, kept)
    return code


def _compile_plugin(source, filename, **options):
    """Stands in for ``compile`` in Ansible's loader of collections, which keeps no bytecode either."""
    text = source.encode() if isinstance(source, str) else source
    return _remembered(filename, text, lambda path, text: compile(text, path, **options))


def _hand_over(place):
    """Let :mod:`ready_python` run what comes from standard input, and end like it. Return if it is not there."""
    import _socket

    link = _socket.socket(_socket.AF_UNIX)
    try:
        link.connect(place)
    except OSError:
        return
    sent = os.fsencode("\0".join([os.getcwd(), *map("=".join, os.environ.items())]))
    files = b"".join(number.to_bytes(4, sys.byteorder) for number in range(3))
    link.sendmsg([sent], [(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, files)])
    link.shutdown(_socket.SHUT_WR)
    os._exit(int(link.recv(3) or 1))


_prefix, _, _place = os.environ.get("READY_PYTHON", "").rpartition("=")
if _prefix == sys.prefix and len(sys.orig_argv) == 1:
    _hand_over(_place)

# A newer Python may name it otherwise, and is slower then.
if _compile and sys.pycache_prefix and not sys.dont_write_bytecode:
    zipimport._compile_source = _remembered
    if any(word.endswith(("/ansible", "/ansible-playbook")) for word in sys.orig_argv[1:2]):
        from ansible.utils.collection_loader import _collection_finder

        _collection_finder.compile = _compile_plugin

# Most of these processes end before they have made much garbage.
gc.set_threshold(50_000)
