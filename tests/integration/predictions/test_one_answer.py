# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``preflight``, check mode and the run agree on drawn cases. CI takes a sample."""

from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.selection import SelectedMoves
from tests.integration.predictions.one_answer import compare
from tools.sample import sample

FOUND = [16, 76, 192, 267, 519, 823]
"""The seeds that have found a fault."""


@pytest.mark.always
@pytest.mark.parametrize("seed", sample(sorted({*range(200), *FOUND}), 25, always=FOUND))
def test_all_give_one_answer(seed):
    assert compare(seed)[1] == []


def test_a_preflight_that_overlooks_options_is_noticed():
    with mock.patch.object(SelectedMoves, "option_refusal", return_value=None):
        assert any("preflight and check mode differ" in compare(seed)[1] for seed in range(40))
