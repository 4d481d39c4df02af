# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Real programs for tests and benchmarks, from Debian's packages."""

from __future__ import annotations

import os
import shutil
import subprocess

from tools.area import locked

# Without the machine's /run, packages cannot ask systemd to start a service. A daemon that they start themselves has no
# network, and ends with the installation.
_ISOLATED = ("unshare", "--mount", "--net", "--pid", "--fork", "--mount-proc")
_NO_SERVICES = """
mount -t tmpfs tmpfs /run && mkdir -p /run/lock /run/systemd/system-preset || exit 1
echo 'disable *' >/run/systemd/system-preset/00-tests.preset
exec "$@"
"""
_INSTALL = ("apt-get", "install", "-qq", "--no-install-recommends", "--no-remove", "-o", "DPkg::Lock::Timeout=600")


def provide(*packages: str) -> str:
    """Install the packages that are missing. Return why they cannot be used here, or an empty string."""
    names = ", ".join(packages)
    if shutil.which("apt-get") is None:
        return f"{names}: this machine does not run Debian"
    if os.geteuid() != 0:
        return f"{names}: only root can install and run them"
    missing = [
        name for name in packages if _run("dpkg-query", "-Wf", "${db:Status-Status}", name).stdout != "installed"
    ]
    if not missing:
        return ""
    with locked("debian"):
        _run("apt-get", "update", "-qq")
        for command in ((*_INSTALL, "--download-only"), (*_ISOLATED, "sh", "-c", _NO_SERVICES, "sh", *_INSTALL)):
            done = _run(*command, *missing)
            if done.returncode:
                return f"{names}: the installation failed: {' '.join(done.stderr.splitlines()[-2:])}"
    return ""


def _run(*command: str) -> subprocess.CompletedProcess[str]:
    environment = os.environ | {"DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C"}
    return subprocess.run(
        command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, env=environment
    )
