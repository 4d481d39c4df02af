# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A few upgrades of clusters that are not clean. The module ``unclean`` runs more."""

from __future__ import annotations

import pytest

from tests.chaos.unclean import UncleanUpgrade


@pytest.mark.parametrize("seed", [0, 1])
def test_no_node_is_stranded_and_old_vms_are_named(seed):
    assert UncleanUpgrade(seed).run().wrong == []
