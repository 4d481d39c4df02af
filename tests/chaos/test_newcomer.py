# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A sample of the section ``newcomer`` of the benchmarks."""

from __future__ import annotations

import pytest

from tests.chaos.newcomer import visit


@pytest.mark.parametrize("seed", range(5))
def test_printed_advice_empties_the_node(seed):
    assert visit(seed).wrong == []
