# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whatever fails, each guest runs afterwards, or the run has failed and names it with a command that works."""

import pytest

from tests.integration.power_sweep import WAYS, sweep


@pytest.mark.parametrize("ha", [False, True], ids=["plain", "ha"])
@pytest.mark.parametrize("kind", ["vm", "ct"])
@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("with_record", [False, pytest.param(True, marks=pytest.mark.long)], ids=["guests", "record"])
def test_no_fault_leaves_a_guest_off_in_silence(with_record, way, kind, ha):
    wrong, tried = sweep(way, kind, ha, with_record)
    assert not wrong, "\n".join(wrong)
    assert tried >= 8
