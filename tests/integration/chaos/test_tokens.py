# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A few runs of :mod:`tokens`."""

import pytest

from tests.integration.chaos.tokens import one_run


@pytest.mark.parametrize("seed", [*range(10), 16, 70])
def test_a_token_takes_no_step_that_root_refuses(seed):
    """Each command once. With 16 and 70, the result depends on a pool that the token of 1.1.0 cannot see."""
    assert [wrong for _outcome, wrong in one_run(seed) if wrong] == []
