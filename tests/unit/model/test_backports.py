# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each threshold of a version has a value for each branch. The values are those of upstream's changelogs."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.software.backports import HANDS_OVER_MTU, INHERITS_MTU


@pytest.mark.parametrize(
    ("version", "has_it", "needed"),
    [
        ("7.4-6", False, "9.0.20"),
        ("8.4.1", False, "8.4.2"),
        ("8.4.10", True, "8.4.2"),
        ("9.0.19", False, "9.0.20"),
        ("9.0.20", True, "9.0.20"),
        ("10.0.1", True, "9.0.20"),
    ],
)
def test_a_version_is_compared_with_its_own_branch(version, has_it, needed):
    packages = {"qemu-server": version}
    assert (HANDS_OVER_MTU.is_in(packages), HANDS_OVER_MTU.is_missing_from(packages)) == (has_it, not has_it)
    assert HANDS_OVER_MTU.needed_by(version) == needed


def test_an_unknown_version_proves_nothing():
    assert not INHERITS_MTU.is_in({}) and not INHERITS_MTU.is_missing_from({})
