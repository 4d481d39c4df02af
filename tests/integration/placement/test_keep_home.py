# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests that Terraform manages end on the node that they were on."""

import pytest

from tests.helpers.as_user import call
from tests.helpers.recovery_case import recover, running, vm
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected
from tests.helpers.worker import run_task
from tests.integration.own_folder import _own_folder
from tests.integration.placement.spread_guests import nodes_of, spread
from tests.integration.recovery.datasets import back

__all__ = ["_own_folder"]

HOME = {"placement": [{"guests": {"tags": ["terraform"]}, "keep": "home"}]}
WARNING = "tagged for Terraform or OpenTofu"


def facts(lab):
    return call(lab, "cluster_info", {"subset": ["all"]}).result


def away(lab):
    findings = call(lab, "status_info", HOME).result["left_behind"]
    return [(item["guest"], item["evidence"]["home"]) for item in findings if item["id"] == "placement-away"]


def test_a_restored_node_gets_only_these_guests_back():
    lab = spread(tags=["terraform"])
    call(lab, "drain", {"node": "pve1", **HOME})
    assert away(lab) == [(111, "pve1")]
    restore = {"node": "pve1", "state": "restored", **HOME}
    assert [call(lab, "drain", restore, check=check).result["changed"] for check in (True, False, False)] == [
        True,
        True,
        False,
    ]
    assert ([vmid for vmid, node in running(lab) if node == "pve1"], away(lab)) == ([111], [])
    call(lab, "drain", {"node": "pve1", "state": "returned", **HOME})
    assert nodes_of(lab, 101, 111, 200) == {"pve1"}


@pytest.mark.parametrize("tag", ["Terraform", "opentofu"])
@pytest.mark.parametrize("rules", [[], [{"guests": 111, "keep": "home"}]])
def test_a_plan_warns_without_the_rule(tag, rules):
    lab = spread(tags=[tag])
    drain = call(lab, "drain", {"node": "pve1", "placement": rules}, check=True).result
    upgrade = run_task("upgrade_plan", {"facts": facts(lab), "order": ["pve2", "pve3", "pve1"], "placement": rules})
    assert [WARNING in str(result.get("warnings")) for result in (drain, upgrade)] == [not rules] * 2


@pytest.mark.many_cases
@pytest.mark.parametrize("policy", [HOME, {}])
def test_an_upgrade_brings_them_home_or_status_names_them(policy):
    lab = spread(tags=["terraform"])
    with connected(lab):
        Job(lab, order=["pve2", "pve3", "pve1"], policy=policy).succeed()
    assert (nodes_of(lab, 111) == {"pve1"}, away(lab)) == ((True, []) if policy else (False, [(111, "pve1")]))


def test_a_recovery_brings_them_home_although_the_others_stay():
    lab = back({100: vm(tags=["terraform"]), 101: vm()})
    recover(lab, state="returned", move_home=False, **HOME)
    assert running(lab) == [(100, "pve1"), (101, "pve2")]


@pytest.mark.many_cases
@pytest.mark.parametrize(("home", "moved"), [(111, 201), (201, 111)])
def test_no_repair_moves_them(home, moved):
    lab, rules = spread(), [{"guests": [111, 201], "keep": "together"}, {"guests": home, "keep": "home"}]
    audit = run_task("preflight", {"facts": facts(lab), "fail_on": "never", "placement": rules})
    assert [row["guest"] for row in audit["repair"]] == [moved]
    call(lab, "apply", {"wanted": {"pve_placement": rules}, "allow": ["moves", "stops"]})
    assert nodes_of(lab, 111, 201) == {"pve1" if home == 111 else "pve2"}
