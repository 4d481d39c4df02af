# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A long plan names the short one, and a resumed upgrade its whole time."""

import re

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.common.quantity import format_duration
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.play_batch import PlayBatch
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.summary import summary_lines
from tests.helpers.upgrade_job import Job
from tests.integration.upgrade import steps

start = steps.start
SLOW = {
    "node_defaults": steps.CLUSTER["node_defaults"] | {"link_speed": "1Gbit"},
    "nodes": ["pve1", "pve2", "pve3"],
    "storages": steps.CLUSTER["storages"]
    | {"thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "size": "2T"}},
}


def vms(first, count, **more):
    return {
        first + index: steps.VM | {"node": f"pve{index % 3 + 1}", "disk": "thin:50G"} | more for index in range(count)
    }


FULL = vms(100, 3, memory="8G", memory_used="6G") | vms(103, 3, memory="16G", memory_used="12G")


def plan(lab, **variables):
    return Job(lab, check=True, pinned="auto", homing="end", **variables).succeed()


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("guests", "stay"),
    [(vms(100, 9) | vms(200, 3, disk="shared:50G"), "100-108"), (FULL, "100-105")],
    ids=["alike", "full"],
)
def test_the_suggested_stay_has_the_time_and_downtime_that_the_plan_names(start, guests, stay):
    lab = start(**SLOW, guests=guests)
    named = re.search(r"With stay=(\S+) the upgrade takes about (.*?),.* about (.*) in total", plan(lab).text).groups()
    short = plan(lab, stay=[stay])
    downtime = sum(item.downtime for item in short.planned.stays)
    assert named == (stay, format_duration(short.planned.seconds), format_duration(downtime))
    assert "stay=" not in short.text


@pytest.mark.plain_cluster("versions")
def test_the_suggested_stay_keeps_max_down(start):
    lab = start(**SLOW, guests=vms(100, 9) | vms(100, 1, tags="dns") | vms(103, 1, tags="dns"))
    assert "With stay=100-102,104-108 " in plan(lab, max_down={"dns": 1}).text


@pytest.mark.plain_cluster("versions")
def test_a_later_batch_counts_a_restarted_guest_with_its_earlier_memory(start):
    lab = start(**SLOW, guests=FULL | vms(100, 1, memory="8G", memory_used="1G"))
    assert not plan(lab, nodes=["pve2"]).planned.stays
    assert plan(lab, nodes=["pve2"], batch=PlayBatch(nodes=("pve2",), memory_mib={"100": 6144})).planned.stays


@pytest.mark.many_cases
def test_a_resumed_upgrade_reports_the_time_since_its_start_and_where_guests_returned(start):
    lab = start()
    steps.killed(lab, "wait", nodes=["pve1"], homing="end")
    lab.advance(3600)
    report = steps.job(lab).succeed().report
    assert report["totals"]["seconds"] < 3600 < report["totals"]["elapsed_s"] < 5400
    assert f"done in {format_duration(report['totals']['elapsed_s'])}" in report["headline"]
    assert report["nodes"][-1]["title"] == "guests migrated back to pve1"
    assert "  Guests migrated back to pve1." in summary_lines(report)
