# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The limits on parallel migrations count the guests that HA takes along, and a later run can lower them."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import MobilityError
from tests.helpers.by_token import succeeds
from tests.helpers.client import Lab
from tests.helpers.drain_case import drain, session, where
from tests.helpers.wire import scratch
from tests.integration.witness.limits import most_at_once

PLAIN = {"ha": False}
BUSY = {"memory": "16G", "memory_used": "14G", "dirty_rate": "500M", "working_set": "12G"}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def start(guests, *groups, **more):
    rules = {
        f"group{number}": {"type": "resource-affinity", "resources": group, "affinity": "positive"}
        for number, group in enumerate(groups)
    }
    usual = {"node": "pve1", "disk": "shared:1G", "ha": True, "memory": "20G", "memory_used": "16G", "dirty_rate": "1M"}
    lab = Lab.from_dict(
        {
            "node_defaults": {"memory": "1T"},
            "nodes": ["pve1", "pve2", "pve3"],
            "guest_defaults": usual,
            "guests": guests,
            "ha": {"master": "pve3", "rules": rules},
            **more,
        }
    )
    lab.advance(120)
    return lab


def migrations(lab):
    tasks = sorted(lab.cluster.tasks.of_node("pve1"), key=lambda task: task.starttime)
    return {int(task.id): task for task in tasks if task.type == "qmigrate"}


def at_once(lab, tasks=None):
    return most_at_once(lab.cluster, lambda task: task.node, tasks)


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("limits", "most"),
    [
        ({"parallel": 2}, 2),
        ({"parallel": 1}, 2),
        ({"parallel_cluster": 3}, 2),
        ({}, 4),
    ],
    ids=str,
)
@pytest.mark.parametrize("module", ["drain", "migrate"])
def test_partners_count_against_the_limits(module, limits, most):
    lab = start({100: {}, 101: {}, 102: {}, 103: {}}, "vm:100,vm:101", "vm:102,vm:103")
    what = {"drain": {"node": "pve1"}, "migrate": {"guest": [100, 101, 102, 103], "target": "pve2"}}
    succeeds(lab, module, **what[module], **limits)
    assert len(migrations(lab)) == 4
    assert at_once(lab) == most


@pytest.mark.many_cases
@pytest.mark.parametrize(("partner", "later"), [(BUSY, 20), ({"memory": "500G", "memory_used": "480G"}, 240)])
def test_a_slow_partner_keeps_its_place(tmp_path, partner, later):
    lab = start({100: {}, 101: partner, 102: PLAIN}, "vm:100,vm:101")
    result = drain(lab, tmp_path / "journal", parallel=1, order=[100, 102])
    tasks = migrations(lab)
    assert result["empty"]
    assert tasks[101].endtime > tasks[100].endtime + later
    assert tasks[102].starttime >= int(tasks[101].endtime)


@pytest.mark.many_cases
def test_partners_that_come_back_during_the_drain_leave_again(tmp_path):
    lab = start({100: {}, 101: {}, 102: PLAIN | {"memory": "200G", "memory_used": "180G"}}, "vm:100,vm:101")
    sent_back = []

    def send_back(_number):
        # HA drops a request for a guest whose migration it has not yet seen end.
        big = migrations(lab).get(102)
        if big and lab.cluster.engine.now > big.starttime + 30 and not sent_back:
            sent_back.append(lab.post("/cluster/ha/resources/vm:100/migrate", {"node": "pve1"}))

    assert drain(lab, tmp_path / "journal", session(lab, send_back), parallel=1, order=[100], timeout=900)["empty"]
    assert migrations(lab)[101].starttime > migrations(lab)[102].starttime
    assert "pve1" not in where(lab).values()


@pytest.mark.many_cases
def test_a_resumed_drain_obeys_a_lower_limit(tmp_path):
    lab = start(dict.fromkeys(range(100, 106), PLAIN))
    with pytest.raises(MobilityError, match="4 not started"):
        drain(lab, tmp_path / "journal", parallel=2, timeout=15)
    earlier = migrations(lab)
    assert drain(lab, tmp_path / "journal", parallel=1)["empty"]
    assert at_once(lab, [task for vmid, task in migrations(lab).items() if vmid not in earlier]) == 1


@pytest.mark.many_cases
@pytest.mark.parametrize(("limits", "most"), [({}, 6), ({"parallel": 1}, 1)], ids=str)
def test_a_saved_plan_keeps_its_limit_unless_a_lower_one_is_given(tmp_path, limits, most):
    lab = start(dict.fromkeys(range(100, 106), PLAIN))
    plan = drain(lab, tmp_path / "journal", parallel=6, check=True)["plan"]
    assert drain(lab, tmp_path / "journal", plan=plan, **limits)["empty"]
    assert at_once(lab) == most
