# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the machine from Debian's packages, in three stages that all checkouts of a user share.

The folder of a stage is named after its inputs, so a new init script does not compile ZFS again.
"""

from __future__ import annotations

import fcntl
import hashlib
import os
import platform
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

from tools.debian import provide

HERE = Path(__file__).parent
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "pve.mobility", "openzfs")
TIED = ("setpriv", "--pdeathsig", "KILL")
"""Starts a program that ends with this one, even if that is killed."""
KEPT_S = 14 * 86400
"""Stages that no checkout has used for this long are removed."""
_PACKAGES = ("debian-archive-keyring", "e2fsprogs", "mmdebstrap", "openssh-client", "qemu-system-x86")
# Whatever a stage mounts or starts ends with it.
_ISOLATED = ("unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc")


class BuildFailed(Exception):
    """A stage has failed; the message has the end of its log."""


def why_not() -> str:
    """Install the programs that are needed. Return why the machine cannot be built here, or an empty string."""
    if platform.machine() != "x86_64":
        return f"no real OpenZFS: its machine is built on x86_64, not on {platform.machine()}"
    if problem := provide(*_PACKAGES):
        return f"no real OpenZFS: {problem}"
    trial = subprocess.run([*_ISOLATED, "true"], capture_output=True, text=True, check=False)
    if trial.returncode:
        return f"no real OpenZFS: namespaces cannot be used here: {trial.stderr.strip()}"
    if not _mirror():
        return "no real OpenZFS: apt knows no mirror of Debian"
    return ""


def image() -> Path:
    """Return the folder with the kernel, the disk and the keys, and build what is missing. :raises BuildFailed:"""
    CACHE.mkdir(mode=0o700, parents=True, exist_ok=True)
    with open(CACHE / ".lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        packages = _stage("packages", [], _mirror(), _apt_settings())
        root = packages / "root"
        modules = _stage("modules", [_text(HERE / "compiler.py"), _text(root / "versions")], root)
        built = _stage("image", [_text(HERE / "init.sh"), packages.name, modules.name], root, modules)
        for folder in CACHE.glob("*-*"):
            if folder.is_dir() and folder.stat().st_mtime < time.time() - KEPT_S:
                shutil.rmtree(folder)
    return built


def _stage(name: str, inputs: list[str], *arguments: str | Path) -> Path:
    """Return the folder that the script of this name fills. It only gets its name when it is complete."""
    script = HERE / f"{name}.sh"
    key = hashlib.sha256("\0".join([_text(script), *inputs]).encode()).hexdigest()[:12]
    folder, draft, log = CACHE / f"{name}-{key}", CACHE / "draft", CACHE / f"{name}.log"
    if not folder.exists():
        print(f"Building the stage '{name}' of the machine with OpenZFS. Its log is {log}.", file=sys.stderr)
        shutil.rmtree(draft, ignore_errors=True)
        draft.mkdir()
        with log.open("wb") as output:
            done = subprocess.run(
                [*TIED, *_ISOLATED, "sh", script, draft, *arguments],
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                env=_environment(),
                check=False,
            )
        if done.returncode:
            end = "\n".join(_text(log).splitlines()[-20:])
            raise BuildFailed(f"The stage '{name}' of the machine with OpenZFS failed. The end of {log}:\n{end}")
        draft.rename(folder)
    folder.touch()
    return folder


def _environment() -> dict[str, str]:
    """Return a clean one: the settings of make and of compilers here must not reach the build."""
    proxies = {name: value for name, value in os.environ.items() if name.lower().endswith("_proxy")}
    return proxies | {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C"}


def _mirror() -> str:
    """Return the address from which this machine gets Debian, empty if there is none."""
    listing = ("apt-get", "indextargets", "--format", "$(REPO_URI)", "Origin: Debian", "Label: Debian")
    if not _output(*listing).strip():
        _output("apt-get", "update", "-qq")
    return _output(*listing).partition("\n")[0]


def _apt_settings() -> Path:
    """Return a file with the settings by which apt reaches its mirror here."""
    lines = re.findall(r"^Acquire::(?:Check-|https?::).*\n", _output("apt-config", "dump"), re.M | re.I)
    file = CACHE / "apt.conf"
    file.write_text("".join(lines), encoding="utf-8")
    return file


def _output(*command: str) -> str:
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False).stdout


def _text(file: Path) -> str:
    return file.read_text(encoding="utf-8", errors="replace")
