# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Boot the machine under software emulation. It cannot reach any network, and nothing that it writes is kept."""

from __future__ import annotations

import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tools.openzfs.build import TIED

HUNG_S = 900
"""After this long a boot or a command is taken for hung. A busy machine must not reach it."""
_KERNEL_OPTIONS = "root=/dev/nvme0n1 rw rootwait init=/init console=ttyS0 quiet panic=-1 mitigations=off no_timer_check"


@dataclass(frozen=True, slots=True)
class Machine:
    """:ivar ssh: the words that run one more word, a script, as root there."""

    ssh: tuple[str, ...]

    def run(self, script: str, data: str = "") -> subprocess.CompletedProcess[str]:
        """Run a script of bash with ``data`` as its input. A pipe fails if any of its commands does."""
        command = [*self.ssh, f"set -o pipefail; PATH=/usr/sbin:/usr/bin; {script}"]
        return subprocess.run(command, input=data, capture_output=True, text=True, check=False, timeout=HUNG_S)

    def sh(self, script: str) -> str:
        """Return the output of a script. :raises RuntimeError: one of its commands failed."""
        done = self.run(f"set -e; {script}")
        if done.returncode:
            raise RuntimeError(f"{script}\nfailed with {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout


@contextmanager
def booted(image: Path) -> Iterator[Machine]:
    """:param image: the folder of :func:`tools.openzfs.build.image`."""
    port = _free_port()
    with tempfile.TemporaryDirectory() as folder:
        console, control = Path(folder, "console"), Path(folder, "ssh")
        console.touch()
        with _running(_qemu(image, port, console)) as qemu:
            _wait(lambda: b"Server listening" in console.read_bytes(), qemu, console)
            login = _ssh(image, port, control)
            with _running([*login, "-M", "-N", "root@127.0.0.1"]) as connection:
                _wait(control.exists, connection, console)
                yield Machine((*login, "root@127.0.0.1"))


def _qemu(image: Path, port: int, console: Path) -> list[str]:
    options = {
        "-accel": "tcg",
        "-m": "1536",
        "-display": "none",
        "-serial": f"file:{console}",
        "-kernel": str(image / "kernel"),
        "-append": _KERNEL_OPTIONS,
        "-drive": f"if=none,id=disk,format=raw,snapshot=on,file={str(image / 'disk').replace(',', ',,')}",
        "-device": "nvme,drive=disk,serial=root",
        "-nic": f"user,model=virtio-net-pci,restrict=on,ipv6=off,hostfwd=tcp:127.0.0.1:{port}-:22",
    }
    return ["qemu-system-x86_64", "-nodefaults", "-no-reboot", *(word for pair in options.items() for word in pair)]


def _ssh(image: Path, port: int, control: Path) -> list[str]:
    options = [
        "BatchMode=yes",
        "HostKeyAlias=openzfs",
        "IdentitiesOnly=yes",
        "KexAlgorithms=curve25519-sha256",
        f'UserKnownHostsFile="{image / "known_hosts"}"',
    ]
    login = ["ssh", "-F", "none", "-p", str(port), "-i", str(image / "key"), "-S", str(control)]
    return [*login, *(f"-o{option}" for option in options)]


@contextmanager
def _running(command: list[str]) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen([*TIED, *command], stdin=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.kill()


def _wait(ready: Callable[[], bool], process: subprocess.Popen[bytes], console: Path) -> None:
    end = time.monotonic() + HUNG_S
    while not ready():
        if process.poll() is not None or time.monotonic() > end:
            said = console.read_text(encoding="utf-8", errors="replace")[-3000:]
            raise RuntimeError(f"The machine with OpenZFS did not start. Its console says:\n{said}")
        time.sleep(0.1)


def _free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])
