# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans know the speed of the link, and keep long copies from starving corosync."""

from __future__ import annotations

import re

import pytest

from tests.helpers.drift_case import run
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected
from tests.integration.drift.apply_case import cluster
from tests.integration.own_folder import _own_folder

__all__ = ["_own_folder"]
NAS = {"nas": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images"}}
LARGE = {"node": "pve1", "memory": "1G", "disk": "tank:20G"}
UNDER_HA = {"node": "pve2", "memory": "1G", "disk": "nas:1G", "ha": True}


def slow(guests):
    return cluster(guests, NAS, node_defaults={"link_speed": "1Gbit", "release": "9.1", "upgrade": "9.2"})


@pytest.mark.many_cases
@pytest.mark.parametrize("told", [{"shell": True}, {"shell": False, "link_mbit": 1000}])
def test_the_planned_time_is_near_the_real_one(told):
    result = run(slow({100: LARGE, 101: LARGE}), "drain", node="pve1", **told)
    assert result["plan"]["seconds"] == pytest.approx(result["duration_s"], rel=0.2)


def test_what_the_user_says_counts_more_than_the_port():
    plan = run(slow({100: LARGE}), "drain", node="pve1", link_mbit=100, check=True)["plan"]
    assert plan["rate"] == 100 * 125_000


@pytest.mark.parametrize(("policy", "mbit"), [({}, 1000), ({"link_mbit": 2500}, 2500)])
def test_an_upgrade_plans_with_the_link_and_leaves_room_for_corosync(policy, mbit):
    lab = slow({100: LARGE, 102: UNDER_HA})
    with connected(lab):
        job = Job(lab, check=True, policy=policy).succeed()
    assert job.planned.rate == mbit * 125_000
    assert job.planned.bwlimit * 1024 == pytest.approx(0.7 * mbit * 125_000, rel=0.02)


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("name", "options"),
    [("drain", {"node": "pve1"}), ("migrate", {"guest": [100, 101], "target": "pve3", "link_mbit": 1000})],
)
def test_the_advised_limit_ends_the_warning(name, options):
    def warnings(guests, **more):
        findings = run(slow(guests), name, check=True, **options, **more)["findings"]
        return [row["remedy"] for row in findings if row["id"] == "corosync-flooded"]

    guests = {100: LARGE, 101: LARGE, 102: UNDER_HA}
    (remedy,) = warnings(guests, bwlimit="1G")
    advised = dict(re.findall(r"(parallel\w*|bwlimit)=(\w+)", remedy))
    # 70 % of 1 Gbit/s, not shared.
    assert advised == {"parallel": "1", "parallel_target": "1", "bwlimit": "83M"}
    assert not warnings(guests, **advised)
    assert warnings(guests, bwlimit=advised["bwlimit"])
    assert not warnings({100: LARGE, 101: LARGE})
