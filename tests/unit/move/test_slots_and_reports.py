# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which move of a run goes next, by what it is judged, and what the run reports and keeps of it."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.journal import VERSION, Journal
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.move_queue import MoveRoute, MoveSlots
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import (
    ParallelLimits,
)

OWN, OF_HA = MoveRoute("pve1", "pve2", False), MoveRoute("pve1", "pve2", True)


@pytest.mark.parametrize(
    ("limits", "going", "ha", "partners", "free"),
    [
        ((2, 0, 0), [OWN], False, 0, True),
        ((2, 0, 0), [OWN], False, 1, False),
        ((1, 1, 1), [], False, 3, True),
        ((1, 0, 0), [OWN._replace(source="pve3")], False, 0, True),
        ((0, 1, 0), [OWN._replace(source="pve3")], False, 0, False),
        ((0, 1, 0), [OWN._replace(target="pve3")], False, 0, True),
        ((0, 0, 1), [MoveRoute("pve3", "pve4", False)], False, 0, False),
        ((2, 0, 0), [OF_HA] * 3, True, 0, True),
        ((2, 0, 0), [OF_HA] * 4, True, 0, False),
        ((0, 0, 0), [OF_HA] * 4, False, 0, True),
        ((0, 0, 0), [OF_HA._replace(source="pve3")] * 4, True, 0, True),
        ((0, 0, 0), [OWN] * 4, True, 0, True),
        ((0, 3, 0), [OF_HA, OF_HA._replace(source="pve3"), OF_HA._replace(source="pve3")], True, 0, False),
    ],
)
def test_a_move_has_a_slot_within_the_limits_and_the_queue_of_two_ha_workers(limits, going, ha, partners, free):
    assert MoveSlots(ParallelLimits(*limits), 2, going, queue=2).has("pve1", "pve2", ha, partners) == free


def test_a_journal_drops_the_half_line_of_a_crash_and_goes_on(tmp_path):
    path = tmp_path / "new" / "folder" / "journal"
    Journal.open(path).note("begin", version=VERSION)
    path.write_bytes(path.read_bytes() + b'{"eve')
    journal = Journal.open(path)
    for event in ("ä", "end", "started"):
        journal.note(event)
    assert [item["event"] for item in journal.events] == ["begin", "ä", "end", "started"]
    assert (Journal.open(path), journal.unfinished, '"ä"' in path.read_text("utf-8")) == (journal, False, True)
