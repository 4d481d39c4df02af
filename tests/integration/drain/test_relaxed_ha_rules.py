# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Three guests that HA keeps apart on three nodes: the rule yields on request, as a debt."""

import pytest

from tests.helpers.as_user import call
from tests.helpers.drift_case import exported, run
from tests.helpers.upgrade_job import records
from tests.integration.drain.relaxed_rules import GUESTS, RELAX, RULE, disabled, done
from tests.integration.upgrade.steps import job, places, start

__all__ = ["start"]
HOME = {100: "pve1", 101: "pve2", 102: "pve3"}


@pytest.fixture
def lab(start):
    return start(guests=GUESTS, ha={"settled": True, "rules": {"etcd": RULE}})


def test_the_refusal_names_the_option(lab):
    of_drain, of_upgrade = run(lab, "drain", node="pve1")["msg"], job(lab, pinned="fail").run().error
    for refusal in (of_drain, of_upgrade):
        assert "Set relax_ha_rules=true to disable the HA rule etcd" in refusal
    assert "run this with state=returned to migrate the guests back and enable the rule again" in of_drain
    assert "The upgrade separates the guests afterwards, and enables the rule again" in of_upgrade
    assert (disabled(lab), places(lab)) == (False, HOME)


@pytest.mark.parametrize("state", ["returned", "restored"])
def test_a_drain_owes_the_rule_until_its_guests_are_apart(lab, state):
    (move,) = done(lab, **RELAX, check=True)["plan"]["moves"]
    partner = {"pve2": "101 etcd2", "pve3": "102 etcd3"}[move["target"]]
    assert (move["relaxes"], move["beside"], disabled(lab)) == (["etcd"], [partner], False)
    assert done(lab, **RELAX)["empty"] and disabled(lab)
    assert "  HA rules that are disabled until their guests have migrated: etcd" in run(lab, "status_info")["lines"]
    assert "keeps the HA rule etcd disabled" in run(lab, "export_info")["msg"]
    assert not done(lab, **RELAX)["changed"]
    done(lab, node="pve1", state=state)
    assert (disabled(lab), places(lab), records(lab)) == (False, HOME, {})


def test_a_rule_is_not_disabled_while_a_node_is_to_spare(start):
    pair = RULE | {"resources": ["vm:100", "vm:101"]}
    lab = start(guests=GUESTS, ha={"settled": True, "rules": {"etcd": pair}})
    done(lab, **RELAX)
    assert (disabled(lab), places(lab)[100]) == (False, "pve3")


def test_a_rule_that_the_user_has_disabled_stays_so(lab):
    lab.put("/cluster/ha/rules/etcd", {"type": "resource-affinity", "disable": 1})
    done(lab, **RELAX)
    done(lab, node="pve1", state="returned")
    assert disabled(lab)


def test_a_failed_drain_enables_the_rule_at_once(start):
    fault = {"task": "qmigrate", "effect": {"fail": "no luck"}}
    lab = start(guests=GUESTS, ha={"settled": True, "rules": {"etcd": RULE}}, faults=[fault])
    assert run(lab, "drain", **RELAX)["failed"]
    assert (disabled(lab), places(lab)) == (False, HOME)


def test_giving_up_names_the_command_that_enables_the_rule(lab):
    done(lab, **RELAX)
    (warning,) = done(lab, node="pve1", state="abandoned")["warnings"]
    assert "ha-manager rules set resource-affinity etcd --delete disable" in warning


def test_the_placement_rule_of_the_same_meaning_yields_too(lab):
    written = exported(lab)["pve_placement"]
    assert done(lab, **RELAX, placement=written)["empty"]
    done(lab, node="pve1", state="returned", placement=written)
    assert (disabled(lab), places(lab)) == (False, HOME)


@pytest.mark.parametrize("more", [{}, {"homing": "each"}, {"before_drain": lambda _node, _guests: None}])
@pytest.mark.many_cases
def test_an_upgrade_has_the_rule_in_force_between_its_rounds(lab, more):
    canary = job(lab, relax_ha_rules=True, max_nodes=1, **more).succeed()
    assert "100 etcd1 will share" in canary.text
    assert (disabled(lab), places(lab)) == (False, HOME)
    assert job(lab, **more).succeed().result["finished"]
    assert (disabled(lab), places(lab)) == (False, HOME)


def test_a_rule_that_apply_has_disabled_is_a_debt_too(start):
    home = {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["pve1"], "strict": True}
    fault = {"task": "qmigrate", "effect": {"fail": "no luck"}}
    lab = start(guests=GUESTS, ha={"settled": True, "rules": {"etcd": home}}, faults=[fault])
    wanted = exported(lab)
    wanted["pve_placement"][0]["nodes"] = ["pve2"]
    assert run(lab, "apply", wanted=wanted, allow=["moves"])["failed"] and disabled(lab)
    assert "etcd" in str(call(lab, "status_info", {}).result["lines"])
    assert run(lab, "apply", wanted=wanted | {"pve_placement": []})["done"]
    assert (disabled(lab), records(lab)) == (False, {})
