# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests with real programs in the place of the lab's imitations."""

from __future__ import annotations

import os

import pytest

from tools.debian import provide


def skip_because(reason: str) -> None:
    """Skip the test if there is a reason. In CI, fail it."""
    if reason:
        (pytest.fail if "CI" in os.environ else pytest.skip)(reason)


def require(*packages: str) -> None:
    """Install Debian's packages for a test, or skip it."""
    skip_because(provide(*packages))
