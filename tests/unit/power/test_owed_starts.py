# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Later items of a loop learn which guests were left off."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked
from ansible_collections.pve.mobility.plugins.module_utils.execution.power import left_off
from tests.unit.api.canned import outcome
from tests.unit.move.canned import Canned


@pytest.mark.parametrize(
    ("vmid", "fails", "listed"), [(7, False, None), (8, False, [7, 8]), (7, True, None), (8, True, [7, 8])]
)
def test_a_module_hands_back_the_guests_that_it_has_left_off(monkeypatch, vmid, fails, listed):
    monkeypatch.setenv(next(iter(left_off.as_environment([]))), "7 x")
    session, error = Canned(), Blocked("No.")

    def work():
        left_off.note_left_off(session, vmid)
        if fails:
            raise error
        return {}

    result = outcome(left_off.remembering_left_off, session, work)
    assert (error.details if fails else result).get(left_off.KEY) == listed
