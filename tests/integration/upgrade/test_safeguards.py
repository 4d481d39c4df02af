# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a later run of an upgrade keeps, refuses and accepts."""

from __future__ import annotations

from functools import partial

import pytest

from tests.helpers.by_token import succeeds
from tests.helpers.upgrade_job import operator_state, outdated
from tests.integration.upgrade import steps
from tests.integration.upgrade.steps import CLUSTER, job

start = steps.start


@pytest.mark.many_cases
def test_a_later_run_keeps_the_budget(start):
    dns = {vmid: CLUSTER["guests"][vmid] | {"tags": "dns"} for vmid in (120, 110)}
    lab = start(guests=dns)
    assert "fan is broken" in job(lab, max_down={"DNS": "1"}, before=steps.refuse).run().error
    lab.post("/nodes/pve2/qemu/110/status/stop")
    lab.put("/nodes/pve1/qemu/120/config", {"tags": "other"})
    lab.put("/nodes/pve2/qemu/110/config", {"tags": "other"})
    lab.advance(30)
    assert "max_down: no guest has the tag dns" in job(lab, drop_safeguards=["before"]).run().error
    assert operator_state(lab)["running"] == [120]
    job(lab, max_down={"other": 2}, drop_safeguards=["before"], accept_checks=["guests"]).succeed()
    assert outdated(lab) == []


@pytest.mark.many_cases
def test_a_failed_check_of_the_user_cannot_be_left_out(start):
    lab = start()
    job(lab, after=steps.refuse).run()
    lab.gateway.log.clear()
    for check in (True, False):
        assert "started with the safeguard after, which this run lacks" in job(lab, check=check).run().error
    assert (lab.gateway.log.writes, operator_state(lab)["maintenance"]) == (0, ["pve1"])


@pytest.mark.many_cases
@pytest.mark.parametrize("has_hook", [True, False])
def test_work_with_hooks_first_points_to_the_own_playbook(start, has_hook):
    lab = start()
    safeguard = {"after": lambda _node: None} if has_hook else {"max_pause": 5000}
    steps.killed(lab, "finish_installation", **safeguard)
    text = "\n".join(succeeds(lab, "status_info")["lines"])
    assert ("playbook of your own" in text.partition("drop_safeguards")[0]) == has_hook
    refusal = job(lab, take_over=True).run().error
    assert "drop_safeguards" in refusal and ("playbook of your own" in refusal) == has_hook


@pytest.mark.many_cases
def test_a_guest_that_cannot_start_again_can_be_accepted(start):
    lab = start(guests={120: CLUSTER["guests"][120]})
    before = operator_state(lab)
    lab.cluster.faults.add({"match": {"method": "POST", "path": "/120/status/start$"}, "effect": {"status": 500}})
    assert "accept it with accept_checks=guests" in job(lab).run().error
    assert operator_state(lab)["flags"] == before["flags"]
    assert "120 gpu did not start again and stays off" in job(lab, accept_checks=["guests"]).succeed().text
    steps.assert_finished(lab, before | {"running": []})


def test_a_check_says_that_its_window_starts_now(start):
    lab = start()
    assert "counts from now until 05:30" in job(lab, check=True, start_until="05:30").succeed().text
    assert "counts from now" not in job(lab, check=True, start_until="7h").succeed().text
    tonight = job(lab, check=True, check_from="2030-01-01T23:59", start_until="00:00").succeed().text
    assert "Started at 2030-01-01 23:59" in tonight and "no node starts after 2030-01-02 00:00" in tonight
    assert "Left for a later run" in tonight and "counts from now" not in tonight


@pytest.mark.parametrize("own_tasks", [False, True])
def test_no_node_is_restarted_under_a_guest_that_the_account_may_not_see(start, own_tasks):
    users = {"ops@pve": {"tokens": {"t": {"privsep": False, "secret": "11111111-2222-4333-8444-555555555555"}}}}
    acl = [
        {"path": path, "who": "ops@pve", "role": role}
        for path, role in (("/", "Administrator"), ("/vms/120", "NoAccess"))
    ]
    lab = start(guests={120: CLUSTER["guests"][120]}, users=users, acl=acl)
    lab.request = partial(lab.request, auth="token:ops@pve!t")
    process, restarted = lab.cluster.nodes["pve1"].running[120], []
    assert "running on it: 120" in job(lab, **({"restart": restarted.append} if own_tasks else {})).run().error
    assert (lab.cluster.nodes["pve1"].running[120], restarted) == (process, [])


def test_no_start_is_owed_to_a_guest_that_was_accepted_as_off(start):
    lab = start(guests={120: CLUSTER["guests"][120]}, ceph=None)
    lab.cluster.faults.add({"match": {"method": "POST", "path": "/120/status/start$"}, "effect": {"status": 500}})
    paused = job(lab, accept_checks=["guests"], max_nodes=1).succeed()
    (upgrade,) = succeeds(lab, "status_info")["work"]
    assert upgrade["stopped"] == []
    assert paused.text.count("120 gpu did not start again") == 1
