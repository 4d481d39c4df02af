# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each judge of the section ``downtime`` can fail."""

from __future__ import annotations

import copy
import json

import pytest

from tests.bench import downtime
from tests.bench import least_outage as judge
from tests.helpers.client import Lab
from tests.helpers.clusters import STORAGES

SERVER = {"type": "ct", "disk": "ceph:1G", "boot_time": "30s", "onboot": 1}
CLUSTER = {
    "nodes": ["pve1", "pve2", "pve3"],
    "storages": STORAGES,
    "guests": {200: SERVER | {"node": "pve1"}, 201: SERVER | {"node": "pve2"}, 202: SERVER | {"node": "pve1"}},
}


@pytest.mark.parametrize(("second", "gap_s", "overlaps"), [(201, 20, 1), (201, 35, 0), (202, 20, 0)])
def test_a_guest_that_still_boots_is_down_together_with_one_of_another_home(
    second: int, gap_s: int, overlaps: int
) -> None:
    lab = Lab.from_dict(copy.deepcopy(CLUSTER))
    homes = judge.places(lab)
    for vmid in (200, second):
        lab.wait_task(lab.post(f"/nodes/{homes[vmid]}/lxc/{vmid}/migrate", {"target": "pve3", "restart": 1}))
        lab.advance(gap_s)
    assert len(judge.down_together(judge.spans(lab), homes)) == overlaps


def test_each_guest_is_compared_with_its_own_plain_reboot() -> None:
    assert judge.worse_than_reboot({100: 150, 101: 151, 102: 151}, {100: 100, 101: 100, 102: 900}) == [101]


def test_a_trip_that_is_worse_than_a_plain_reboot_is_no_choice() -> None:
    plain = judge.rebooting_each_node(CLUSTER)
    assert judge.Choices(CLUSTER, plain | {201: 10}).best()[1] == [201]


@pytest.mark.parametrize(
    ("longer", "slower", "away", "wrong"),
    [
        (1.14, 1.14, [], []),
        (1.16, 1, [], ["downtime_too_far_from_1_6_0"]),
        (1, 1.16, [], ["downtime_too_slow"]),
        (1, 1, [100], ["downtime_guests_left_away"]),
    ],
)
def test_the_sum_and_the_duration_have_limits(longer: float, slower: float, away: list[int], wrong: list[str]) -> None:
    duration = json.loads(downtime.DURATIONS.read_bytes())["tofu"] * slower
    before = json.loads(downtime.DOWNTIMES.read_bytes())["tofu"]
    runs = [downtime.Run(duration=duration, downtimes={100: seconds * longer}, away=away) for seconds in before]
    row = downtime.Row("tofu", runs, {"best": 100, "administrator": 200, "reboots": 10**6}, worse=[])
    figures = downtime.figures_of([row])
    assert [key for key in downtime.MUST_BE_ZERO if figures[key]] == wrong
