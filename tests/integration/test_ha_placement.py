# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Placement rules with ``ha: true`` are also rules of HA."""

from __future__ import annotations

import yaml

from tests.chaos import drift_world as world
from tests.integration.drift_case import exported, not_in_order, run, updated
from tests.integration.test_apply import _own_folder, applied, cluster, steps

__all__ = ["_own_folder"]
NAS = {"nas": {"type": "nfs", "server": "10.0.0.5", "export": "/guests", "content": "images,rootdir", "size": "10T"}}
VM = {"node": "pve1", "memory": "1G", "disk": "nas:1G", "ha": True}
HOME = {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["pve1:5", "pve2:1", "pve3:1"]}


def under_ha(**rules):
    return cluster({100: VM, 101: VM}, NAS, ha={"settled": True, "rules": rules})


def test_a_rule_that_ha_does_not_know_is_a_warning_and_ha_true_makes_it_known():
    lab, rule = under_ha(), {"name": "name servers", "guests": [100, 101], "keep": "apart"}
    assert "does not know" in run(lab, "drift_info", wanted={"pve_placement": [rule]})["warnings"][0]
    wanted = {"pve_placement": [rule | {"ha": True}]}
    assert applied(lab, wanted, [])[1] is False
    result, _wrote = applied(lab, wanted, ["moves"])
    assert (result["done"], steps(result)[1]) == (
        True,
        "Let the HA rule placement-name-servers keep vm:100 and vm:101 apart",
    )
    assert [row["affinity"] for row in lab.get("/cluster/ha/rules")] == ["negative"]
    assert run(lab, "drift_info", wanted={"pve_placement": [rule]})["warnings"] == []


def test_priorities_are_exported_and_a_changed_or_deleted_ha_rule_is_repaired():
    lab = under_ha(home=HOME)
    wanted = exported(lab)
    assert wanted["pve_placement"][0]["priorities"] == {"pve1": 5, "pve2": 1, "pve3": 1}
    before = lab.get("/cluster/ha/rules/home")["nodes"]
    for change in ({"nodes": "pve1,pve2,pve3"}, {"disable": 1}, None):
        if change is None:
            lab.delete("/cluster/ha/rules/home")
        else:
            lab.put("/cluster/ha/rules/home", {"type": "node-affinity", **change})
        assert not_in_order(lab, wanted) == {("placement", "HA rule home"): "drifted"}
        assert applied(lab, wanted, [])[0]["done"]
        assert lab.get("/cluster/ha/rules/home")["nodes"] == before


def test_an_update_follows_the_ha_rule():
    lab = under_ha(home=HOME)
    text = run(lab, "export_info")["text"]
    lab.put("/cluster/ha/rules/home", {"type": "node-affinity", "nodes": "pve1:2,pve2"})
    assert yaml.safe_load(updated(lab, text))["pve_placement"] == exported(lab)["pve_placement"]
    lab.delete("/cluster/ha/rules/home")
    assert not_in_order(lab, yaml.safe_load(updated(lab, text))) == {}


def test_an_ha_rule_in_the_way_is_named_and_the_own_one_is_changed():
    lab = under_ha(home=HOME)
    rule = {"name": "mine", "guests": [100], "nodes": ["pve2"]}
    for own in (rule, rule | {"ha": True}):
        result, wrote = applied(lab, {"pve_placement": [own]})
        assert (wrote, "home keeps vm:100 preferably on pve1 (priority 5)" in result["msg"]) == (False, True)
    assert applied(lab, {"pve_placement": [rule | {"name": "home", "ha": True}]})[0]["done"]
    lab.advance(300)
    assert world.node_of(lab, 100) == "pve2"
