# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The commands that ask a container whether it has booted, in a real shell with stand-ins for its init system."""

from __future__ import annotations

import shutil
import subprocess

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.boot import OTHER_INIT, SERVICES


@pytest.mark.parametrize(
    ("folder", "programs", "process", "booted", "other"),
    [
        ("systemd/system", {"systemctl": "degraded"}, "systemd", True, False),
        ("systemd/system", {"systemctl": "starting", "runlevel": "N 5"}, "systemd", False, False),
        ("openrc", {"rc-status": "default"}, "init", True, False),
        ("openrc", {"rc-status": "default"}, "openrc", False, False),
        ("openrc", {"rc-status": "boot"}, "init", False, False),
        ("lock", {"runlevel": "N 2"}, "init", True, False),
        ("lock", {"runlevel": "N 2"}, "rc", False, False),
        ("lock", {}, "nginx", False, True),
    ],
)
def test_each_init_system_is_asked(tmp_path, folder, programs, process, booted, other):
    (tmp_path / "run" / folder).mkdir(parents=True)
    (tmp_path / "proc/7").mkdir(parents=True)
    (tmp_path / "proc/7/comm").write_text(f"{process}\n")
    (tmp_path / "grep").symlink_to(shutil.which("grep"))
    for name, answer in programs.items():
        (tmp_path / name).write_text(f"#!/bin/sh\necho {answer}\n")
        (tmp_path / name).chmod(0o755)

    def succeeds(command):
        words = ["/bin/sh", "-c", command.replace(" /", " ./")]
        return subprocess.run(words, cwd=tmp_path, env={"PATH": str(tmp_path)}, check=False).returncode == 0

    assert (any(map(succeeds, SERVICES)), succeeds(OTHER_INIT)) == (booted, other)
