# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A drain loses little time before its first move, between its moves, and after the last."""

import pytest

from tests.helpers.as_user import call
from tests.helpers.client import Lab
from tests.helpers.drain_case import drain, moves, running, where

SMALL = {"node": "pve1", "memory": "256M", "disk": "shared:1G"}


def cluster(count, **guest):
    guests = {100 + number: SMALL | guest for number in range(count)}
    nodes = {"nodes": ["pve1", "pve2", "pve3"], "node_defaults": {"version": "9.3.1"}}
    lab = Lab.from_dict({**nodes, "guests": guests, "ha": {"settled": True}})
    lab.advance(30)
    return lab


@pytest.mark.many_cases
@pytest.mark.parametrize("memory", ["3G", "4G", "5G"])
def test_the_end_of_short_moves_that_are_alike_is_seen_at_once(memory, tmp_path):
    lab, starts, ends = cluster(6, memory=memory), [], []
    fork = lab.cluster.tasks.fork_worker

    def timed(node, kind, vmid, user, work, **more):
        def body(task):
            starts.append(lab.now)
            yield from work(task)
            ends.append(lab.now)

        return fork(node, kind, vmid, user, body if kind == "qmigrate" else work, **more)

    lab.cluster.tasks.fork_worker = timed
    assert drain(lab, tmp_path / "journal", parallel=1)["empty"]
    assert max(start - end for start, end in zip(starts[3:], ends[2:], strict=False)) <= 0.6


@pytest.mark.parametrize(("ago", "wait"), [(5, 10), (20, 0)])
def test_only_a_move_that_somebody_has_just_ended_delays_the_first(ago, wait, tmp_path):
    lab = cluster(2)
    lab.wait_task(lab.post("/nodes/pve1/qemu/100/migrate", {"target": "pve2", "online": 1}))
    lab.advance(ago)
    began = lab.cluster.engine.now
    drain(lab, tmp_path / "journal")
    assert moves(lab)[0]["starttime"] - began == pytest.approx(wait, abs=2.5)


@pytest.mark.many_cases
@pytest.mark.parametrize("maintenance", [True, False])
def test_the_ha_manager_is_awaited_once_if_maintenance_mode_follows(maintenance, tmp_path):
    lab = cluster(3, ha=True)
    assert drain(lab, tmp_path / "journal", maintenance=maintenance)["empty"]
    services = lab.cluster.ha.status.services.values()
    assert any(service.state == "migrate" for service in services) == maintenance
    targets = where(lab)

    for state in ("active", "inactive"):
        assert not call(lab, "node_maintenance", {"node": "pve1", "state": state}).failed
    assert {service.state for service in lab.cluster.ha.status.services.values()} == {"started"}
    assert (where(lab), running(lab)) == (targets, set(targets))
