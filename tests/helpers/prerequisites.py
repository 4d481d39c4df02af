# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install what a test needs, or skip the test."""

from __future__ import annotations

import os
import subprocess

import pytest

from tools.debian import provide


def skip_because(reason: str) -> None:
    """Skip the test if there is a reason. In CI, fail it."""
    if reason:
        (pytest.fail if "CI" in os.environ else pytest.skip)(reason)


def require(*packages: str) -> None:
    """Install Debian's packages for a test, or skip it."""
    skip_because(provide(*packages))


def require_namespaces(trial: str) -> None:
    """Skip the test unless this line of the shell works in namespaces of its own."""
    command = ["unshare", "--net", "--mount", "--pid", "--fork", "sh", "-c", trial]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    skip_because(f"namespaces cannot be used here: {done.stderr.strip()}" if done.returncode else "")
