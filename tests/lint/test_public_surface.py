# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Nothing that a release has made public is lost. CONTRIBUTING.md says what is public."""

from __future__ import annotations

import pytest

from tests.releases.stored import HERE, RELEASES
from tests.releases.surface import losses, surface
from tools.area import CHECKOUT


@pytest.fixture(scope="module")
def today():
    return surface(CHECKOUT)


@pytest.mark.parametrize("release", RELEASES)
def test_the_surface_of_a_release_is_still_there(release, today):
    lost = losses(set((HERE / release / "surface.txt").read_text(encoding="utf-8").splitlines()), today)
    assert not lost, "Deprecate these instead of removing them:\n" + "\n".join(lost)


@pytest.mark.parametrize(
    ("before", "now", "lost"),
    [
        ("option a", "option b", True),
        ("option a", "option a (required)", True),
        ("option a (required)", "option a", False),
        ("option a = x|y", "option a = x", True),
        ("option a = x", "option a = x|y", False),
        ("result r", "option new (required)", True),
        ("result r", "option new.inner (required)", False),
    ],
)
def test_the_guard_sees_what_breaks_a_playbook(before, now, lost):
    kept = {"module m", "module m result r"}
    assert bool(losses(kept | {f"module m {before}"}, kept | {f"module m {now}"})) == lost
