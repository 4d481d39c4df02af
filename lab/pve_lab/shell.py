# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node's shell from outside: ``LAB_CONTROL=http://… LAB_NODE=pve1 python -m pve_lab.shell zfs list``.

A script called ``zfs`` that does this makes a host of an inventory behave like that node, for roles that ask the nodes
themselves. Exit status and output are those of the lab's command. It starts for every command, so it imports little:
urllib alone would take most of its time.
"""

from __future__ import annotations

import json
import os
import socket
import sys

_NEEDED = ("LAB_CONTROL", "LAB_NODE")


def ask(path: str, fields: dict[str, object]) -> dict[str, object]:
    """Return the lab's answer to an order for this node. :raises OSError: no lab answers."""
    place, _slash, control = os.environ["LAB_CONTROL"].removeprefix("http://").partition("/")
    body = json.dumps({"node": os.environ["LAB_NODE"], **fields}).encode()
    head = f"POST /{control}/{path} HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
    host, _colon, port = place.rpartition(":")
    with socket.create_connection((host, int(port)), timeout=60) as connection:
        connection.sendall(head.encode() + body)
        answer = connection.makefile("rb").read()
    return dict(json.loads(answer.partition(b"\r\n\r\n")[2]))


def main(argv: list[str]) -> int:
    missing = [name for name in _NEEDED if not os.environ.get(name)]
    if missing or not argv:
        print(f"usage: {'=… '.join(_NEEDED)}=… python -m pve_lab.shell PROGRAM [ARGUMENT...]", file=sys.stderr)
        return 2
    if argv[0] == "dd" and all(word == "of=/dev/null" for word in argv if word.startswith("of=")):
        os.execv("/bin/dd", argv)
    if argv[0] in {"dd", "tee"} or argv[:2] in (["zfs", "receive"], ["zfs", "recv"]):
        # What it reads becomes an argument: only those are passed on.
        argv = [*argv, sys.stdin.read()]
    elif argv[-1].endswith("dd of=/dev/null bs=1M"):
        argv = [*argv, str(sum(map(len, iter(lambda: sys.stdin.buffer.read(2**20), b""))))]
    try:
        said = ask("shell", {"home": os.environ.get("LAB_HOME"), "argv": argv})
    except OSError as problem:
        print(f"No lab answers at {os.environ['LAB_CONTROL']}: {problem}.", file=sys.stderr)
        return 127
    if "exit" not in said:
        print(said["error"], file=sys.stderr)
        return 127
    (sys.stderr if said["exit"] else sys.stdout).write(str(said["output"]))
    return int(str(said["exit"]))


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))
