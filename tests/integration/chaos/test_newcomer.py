# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A sample of the section ``newcomer`` of the benchmarks."""

from __future__ import annotations

import pytest

from tests.integration.chaos.newcomer import visit


@pytest.mark.parametrize("seed", range(2))
def test_printed_advice_empties_each_node(seed):
    assert [wrong for newcomer in visit(seed) for wrong in newcomer.wrong] == []
