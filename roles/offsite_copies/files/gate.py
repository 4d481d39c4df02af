# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The forced command of a node's SSH key on the offsite server, installed by the role pve.mobility.offsite_copies.

It allows what pve-zsync and a restore need, and only below the datasets that ``pve-mobility-datasets`` beside it lists
for the key. Each line there is the argument of this program, and a dataset. No shell is involved.
"""

from __future__ import annotations

import contextlib
import os
import re
import shutil
import struct
import subprocess
import sys
from pathlib import Path
from typing import BinaryIO

CONFIGURATIONS = "/var/lib/pve-zsync"
LARGEST_CONFIGURATION = 1 << 20
"""Bytes; /etc/pve holds no larger file."""

_DISK = r"(?:vm|base|subvol|basevol)-\d+-[\w.-]+"
# Nothing is created below a disk: its mount point could be a link that the disk brings along.
_STORAGE = rf"(?!{_DISK})[A-Za-z][\w.-]*"
_SNAPSHOT = r"rep_[\w.-]+_\d{4}-\d\d-\d\d_\d\d:\d\d:\d\d"
_SFTP = r"(?:internal-sftp|\S*/sftp-server)(?: .*)?"


def _folder(dataset: str) -> str:
    return re.escape(f"{CONFIGURATIONS}/{dataset.rpartition('/')[2]}" if "/" in dataset else CONFIGURATIONS)


def _configuration(dataset: str) -> str:
    return rf"{_folder(dataset)}/\d+\.conf\.(?:qemu|lxc)\.{_SNAPSHOT}"


def is_allowed(command: str, dataset: str) -> bool:
    """Whether a key for the dataset may run the command."""
    top = re.escape(dataset)
    disk = rf"{top}(?:/{_STORAGE})?/{_DISK}"
    patterns = (
        rf"zfs list(?: -[Hpr]+| -[Hpr]*[ostS] [a-z,]+)*(?: --)? {top}(?:/\w[\w.-]*)*",
        rf"zfs create {top}/{_STORAGE}",
        rf"zfs recv -F -- {disk}",
        rf"zfs (?:send|destroy) {disk}@{_SNAPSHOT}",
        rf"zfs rename -p {disk} {disk}",
        rf"zpool status {re.escape(dataset.partition('/')[0])}",
        rf"mkdir -p -- {_folder(dataset)}",
        rf"(?:cat|rm -f --) {_configuration(dataset)}",
    )
    return any(re.fullmatch(pattern, command, re.ASCII) for pattern in patterns)


def is_plain_stream(head: bytes) -> bool:
    """Whether a stream of ZFS holds one snapshot and no properties. Those could mount it over any folder."""
    for order in "<>":
        magic, version = struct.unpack_from(f"{order}QQ", head.ljust(24), 8)
        if magic == 0x2F5BACBAC:
            return bool(version & 3 == 1)
    return False


def hiding_volumes(words: list[str]) -> list[str]:
    """Return ``zfs recv`` for a copy without a device. Otherwise this server activates the LVM and RAID inside it."""
    return [*words[:2], "-o", "volmode=none", *words[2:]]


def receive(words: list[str]) -> int:
    head = sys.stdin.buffer.read(24)
    # If zfs send has failed, nothing arrives, and zfs recv reports that.
    if head and not is_plain_stream(head):
        sys.exit("The key of this node may only send a stream of one snapshot without properties.")
    with contextlib.suppress(BrokenPipeError), subprocess.Popen(words, stdin=subprocess.PIPE) as zfs:
        assert zfs.stdin is not None
        zfs.stdin.write(head)
        shutil.copyfileobj(sys.stdin.buffer, zfs.stdin, 1 << 20)
    return zfs.wait()


class Upload:
    """As much of SFTP 3 as scp needs to save a configuration. The server's own SFTP could write any file."""

    INIT, VERSION, OPEN, CLOSE, WRITE, SET_ATTRIBUTES, STATUS, HANDLE = 1, 2, 3, 4, 6, 10, 101, 102
    OK, DENIED, FAILED = 0, 3, 4
    FOR_WRITING = 2

    def __init__(self, datasets: list[str]) -> None:
        self.patterns = [_configuration(dataset) for dataset in datasets]
        self.file: BinaryIO | None = None

    def serve(self, requests: BinaryIO, answers: BinaryIO) -> None:
        while 0 < (size := int.from_bytes(requests.read(4), "big")) <= LARGEST_CONFIGURATION:
            packet = requests.read(size)
            if packet[0] == self.INIT:
                answer = struct.pack(">BI", self.VERSION, 3)
            else:
                kind, body = self._answer(packet[0], packet[5:])
                answer = bytes([kind]) + packet[1:5] + body
            answers.write(_string(answer))
            answers.flush()

    def _answer(self, kind: int, body: bytes) -> tuple[int, bytes]:
        """Each request begins with a path or a handle."""
        end = 4 + int.from_bytes(body[:4], "big")
        name, rest = body[4:end].decode("latin-1"), body[end:]
        try:
            if kind == self.OPEN and int.from_bytes(rest[:4], "big") & self.FOR_WRITING and self._may_write(name):
                self.file = os.fdopen(os.open(name, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW, 0o600), "wb")
                return self.HANDLE, _string(b"file")
            if self.file is None or kind not in (self.WRITE, self.SET_ATTRIBUTES, self.CLOSE):
                return self._status(self.DENIED)
            if kind == self.WRITE:
                offset, data = int.from_bytes(rest[:8], "big"), rest[12:]
                if offset + len(data) > LARGEST_CONFIGURATION:
                    return self._status(self.DENIED)
                self.file.seek(offset)
                self.file.write(data)
            elif kind == self.CLOSE:
                file, self.file = self.file, None
                file.close()
        except OSError:
            return self._status(self.FAILED)
        return self._status(self.OK)

    def _may_write(self, path: str) -> bool:
        return any(re.fullmatch(pattern, path, re.ASCII) for pattern in self.patterns)

    def _status(self, code: int) -> tuple[int, bytes]:
        return self.STATUS, struct.pack(">I", code) + _string(b"") * 2


def _string(data: bytes) -> bytes:
    return struct.pack(">I", len(data)) + data


def main() -> int:
    command = os.environ.get("SSH_ORIGINAL_COMMAND", "")
    rows = map(str.split, Path(__file__).with_name("pve-mobility-datasets").read_text(encoding="utf-8").splitlines())
    datasets = [row[1] for row in rows if len(row) > 1 and row[0] == sys.argv[1]]
    if command == "exit":
        # By that, pve-zsync create sees that it need not install the key.
        return 0
    if re.fullmatch(_SFTP, command):
        Upload(datasets).serve(sys.stdin.buffer, sys.stdout.buffer)
        return 0
    if not any(is_allowed(command, dataset) for dataset in datasets):
        sys.exit(f"The key of this node is restricted to copies in {', '.join(datasets) or 'no dataset'}.")
    words = command.split(" ")
    return receive(hiding_volumes(words)) if words[1] == "recv" else subprocess.call(words)


if __name__ == "__main__":
    sys.exit(main())
