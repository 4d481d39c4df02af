# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node's shell from outside: ``LAB_CONTROL=http://… LAB_NODE=pve1 python -m pve_lab.shell zfs list``.

A script called ``zfs`` that does this makes a host of an inventory behave like that node, for roles that ask the nodes
themselves. Exit status and output are those of the lab's command. It starts for every command, so it imports little:
``json`` and ``socket`` would take half of its time, and it uses their parts in C instead.
"""

from __future__ import annotations

import _json
import _socket
import os
import sys

_NEEDED = ("LAB_CONTROL", "LAB_NODE")


class _JsonOptions:
    """The defaults of ``json.JSONDecoder``."""

    strict = True
    object_hook = object_pairs_hook = None
    parse_float = parse_constant = float
    parse_int = int


def _to_json(value: object) -> str:
    """Encode text and None, and lists and dictionaries of them."""
    if isinstance(value, dict):
        return "{" + ",".join(f"{_to_json(key)}:{_to_json(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(_to_json, value)) + "]"
    return "null" if value is None else _json.encode_basestring_ascii(str(value))


def _exchange(place: str, request: bytes) -> bytes:
    """Send a request to ``HOST:PORT``, and return the whole answer."""
    host, _colon, port = place.rpartition(":")
    connection = _socket.socket(_socket.AF_INET6 if ":" in host else _socket.AF_INET)
    try:
        connection.settimeout(60)
        connection.connect((host.strip("[]"), int(port)))
        connection.sendall(request)
        return b"".join(iter(lambda: connection.recv(2**16), b""))
    finally:
        connection.close()


def ask(path: str, fields: dict[str, object]) -> dict[str, object]:
    """Return the lab's answer to an order for this node. :raises OSError: no lab answers."""
    place, _slash, control = os.environ["LAB_CONTROL"].removeprefix("http://").partition("/")
    body = _to_json({"node": os.environ["LAB_NODE"], **fields}).encode()
    head = f"POST /{control}/{path} HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
    answer = _exchange(place, head.encode() + body).partition(b"\r\n\r\n")[2]
    if not answer.startswith(b"{"):
        raise OSError("the answer is not JSON")
    said, _end = _json.make_scanner(_JsonOptions)(answer.decode(), 0)  # type: ignore[arg-type]
    return dict(said)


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
    output = str(said["output"])
    stdout = str(said.get("stdout", "")) if said["exit"] else output
    sys.stdout.write(stdout)
    sys.stderr.write(output.removeprefix(stdout))
    return int(str(said["exit"]))


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))
