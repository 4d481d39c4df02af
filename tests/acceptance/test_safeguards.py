# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the collection expects Proxmox VE to refuse or to hide, against what it does."""

import random

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.effects import RULE_IS_WRITTEN
from ansible_collections.pve.mobility.plugins.module_utils.checks.ha_rules import RuleChange
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.ha_config import NODES, RESOURCES, parse_ha_rule
from tests.acceptance.cluster import ClusterError
from tests.acceptance.stage import NAME

VMIDS = range(9184, 9188)
RULES = "/cluster/ha/rules"


def random_rule(dice, nodes, name):
    kind = dice.choice([NODES, RESOURCES])
    vmids = dice.sample(VMIDS, dice.choice([1, 1, 2] if kind == NODES else [1, 2, 2, 2, 2, 3, 4]))
    row = {"rule": name, "type": kind, "resources": ",".join(f"vm:{vmid}" for vmid in vmids)}
    if kind == RESOURCES:
        return row | {"affinity": dice.choice(["positive", "negative"])}
    chosen = dice.sample(nodes, dice.choice([1, 1, 2]))
    return row | {"nodes": ",".join(f"{node}:{dice.choice([1, 1, 2])}" for node in chosen)}


def compare_random_rules(cluster, seed):
    dice, written = random.Random(seed), []
    for number in range(6):
        row = random_rule(dice, list(cluster.nodes), f"{NAME}-test-{number}")
        foreseen = RULE_IS_WRITTEN.judge(RuleChange(parse_ha_rule(row), tuple(written), len(cluster.nodes)))
        refusal = ""
        try:
            cluster.change("POST", RULES, **row)
            written.append(parse_ha_rule(row))
        except ClusterError as error:
            refusal = str(error)
        assert bool(refusal) == bool(foreseen), (row, written, refusal, foreseen)
    for rule in written:
        cluster.change("DELETE", f"{RULES}/{rule.id}")


@pytest.mark.long
@pytest.mark.covers("apply")
def test_ha_rules_are_judged_as_proxmox_does_before_the_first_write(cluster, stage, user):
    if not stage.survives_a_node:
        pytest.skip("HA needs a third vote")
    for vmid in VMIDS:
        stage.create_vm(vmid, f"ruled{vmid}", NAME)
        # HA moves none of them, but it needs one resource to know the nodes.
        state = "disabled" if vmid == VMIDS[0] else "ignored"
        cluster.change("POST", "/cluster/ha/resources", sid=f"vm:{vmid}", state=state)
    status = "/cluster/ha/status/manager_status"
    cluster.wait("the HA manager", lambda: cluster.get(status)["manager_status"].get("node_status"))
    for seed in range(20):
        compare_random_rules(cluster, seed)

    before = cluster.get(RULES)
    rule = {"name": f"{NAME}-test", "guests": list(VMIDS[:2]), "keep": "together", "nodes": list(cluster.nodes)}
    rule |= {"strict": True, "ha": True}
    user.grant_for("apply", "HA rules")
    ranked = user.write("ranked.yml", {"pve_placement": [rule | {"priorities": {cluster.nodes[0]: 2}}]})
    assert "ha-rule-conflict" in user.run(f"apply -e @{ranked}", fails=True)
    assert cluster.get(RULES) == before
    user.run(f"apply -e @{user.write('equal.yml', {'pve_placement': [rule]})}")
    assert len(cluster.get(RULES)) == len(before) + 2


@pytest.mark.covers("migrate")
def test_the_documented_token_sees_the_pool_of_a_guest(cluster, stage, user):
    stage.create_vm(VMIDS[0], "pinned", NAME)
    rule = {"guests": {"pools": [NAME]}, "nodes": [cluster.nodes[0]], "strict": True}
    user.grant_for("migrate")
    file = user.write("pool.yml", {"pve_placement": [rule]})
    output = user.run(f"migrate -e guest={VMIDS[0]} -e target={cluster.nodes[1]} -e @{file}", fails=True)
    assert "placement-strict" in output
