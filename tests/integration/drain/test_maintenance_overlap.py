# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Maintenance mode starts beside the last HA migrations of a drain, unless HA could then do harm."""

import pytest

from tests.bench.maintenance import cluster, mean_seconds
from tests.helpers.as_user import call
from tests.helpers.client import Lab
from tests.helpers.drain_case import drain, moves, running, where
from tests.integration.guest_faults import CRASH


def started(description):
    lab = Lab.from_dict(description)
    lab.advance(30)
    return lab


def switch(lab, state="active"):
    return call(lab, "node_maintenance", {"node": "pve1", "state": state})


@pytest.mark.many_cases
@pytest.mark.plain_cluster
def test_a_drain_takes_little_longer_than_maintenance_mode_alone():
    description = cluster(10, 5)
    assert mean_seconds(description, ours=True) <= 1.15 * mean_seconds(description, ours=False)


@pytest.mark.many_cases
def test_guests_keep_their_planned_targets_and_can_return(tmp_path):
    lab = started(cluster(4, 1))
    result = drain(lab, tmp_path / "journal", maintenance=True)
    assert (sorted(result["maintenance"]), result["in_the_way"]) == ([100, 101, 102, 103], [])
    planned = {move["guest"]: move["target"] for move in result["plan"]["moves"] if move["how"] == "request"}
    assert not switch(lab).failed
    assert len(moves(lab)) == 4 and "pve1" not in where(lab).values()
    assert not switch(lab, "inactive").failed
    assert where(lab) == planned | {100: "pve1"}
    drain(lab, tmp_path / "journal", back=True)
    assert set(where(lab).values()) == {"pve1"}


def without_bridge(description):
    description["nodes"] = {
        f"pve{number}": {"network": {"vmbr0": {"address": f"10.0.0.1{number}/24"}, "vmbr1": {}}} for number in (1, 2)
    } | {"pve3": {}}
    description["guests"][101]["net0"] = "virtio,bridge=vmbr1"


def without_room(description):
    description["guests"][110] = {"node": "pve3", "memory": "126G", "disk": "shared:1G"}


def with_pinned_guest(description):
    description["nodes"] = {"pve1": {"pci": ["0000:41:00.0"]}, "pve2": {}, "pve3": {}}
    description["guests"][110] = {"node": "pve1", "disk": "shared:1G", "hostpci0": "0000:41:00.0"}


@pytest.mark.parametrize(
    ("change", "options"),
    [
        (without_bridge, {}),
        (without_room, {}),
        (with_pinned_guest, {"pinned": "stop"}),
        (dict, {"to": ["pve2"]}),
        (dict, {"max_pause": 1.0}),
        (dict, {"maintenance": False}),
    ],
)
def test_the_drain_sees_its_moves_to_their_end_if_ha_must_not_take_over(change, options, tmp_path):
    description = cluster(2, 1)
    change(description)
    lab = started(description)
    assert drain(lab, tmp_path / "journal", **{"maintenance": True, **options})["maintenance"] == [100]
    assert where(lab)[101] != "pve1"


@pytest.mark.plain_cluster("limits")
def test_deaths_end_the_wave(tmp_path):
    lab = started(cluster(12, 1))
    lab.cluster.faults.add(CRASH)
    drain(lab, tmp_path / "journal", maintenance=True)
    assert switch(lab).failed
    lab.advance(300)
    assert list(where(lab).values()).count("pve1") >= 6
    assert running(lab) == set(where(lab))
