# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The comparison of the ways notices each difference."""

from dataclasses import replace

import pytest

from tests.integration.layout.ways import by_layout, judge
from tests.integration.layout.wishes import ZFS, Case

WISH = {"node": "pve1", "replicas": ["pve2"]}


def case_with(rules):
    guest = {"node": "pve1", "memory": "1G", "scsi0": "tank:1G", "ha": True, "replicate": ["pve2"]}
    cluster = {"nodes": ["pve1", "pve2", "pve3"], "storages": {"tank": ZFS | {"pool": "tank"}}, "guests": {100: guest}}
    return Case(cluster | {"ha": {"settled": True, "rules": rules}}, WISH, {})


def idle(_case, _lab):
    return {}


def refusing(_case, _lab):
    return {"failed": True, "msg": "No."}


def wishing(**wish):
    return lambda case, lab: by_layout(replace(case, wish=WISH | wish), lab)


@pytest.mark.parametrize(
    ("other", "fault"),
    [
        (idle, "HA choices: one ends with [['pve1', 'pve2']], and other with [['pve1', 'pve2', 'pve3']]"),
        (wishing(replicas=["pve3"]), "replicas: one ends with ['pve2'], and other with ['pve3']"),
        (wishing(node="pve2", replicas=["pve1"]), "node: one ends with ('pve1', ('pve1',)), and other with ('pve2',"),
        (refusing, "other fails, but not one: No."),
    ],
)
def test_a_difference_is_noticed(other, fault):
    _end, wrong = judge(case_with({}), ways={"one": by_layout, "other": other})
    assert wrong[0].startswith(fault)


@pytest.mark.parametrize(("nodes", "count"), [(["pve1", "pve2", "pve3"], 0), (["pve1", "pve2"], 1)])
def test_only_a_rule_that_contradicts_the_wish_excuses_a_failure(nodes, count):
    rule = {"type": "node-affinity", "resources": ["vm:100"], "nodes": nodes, "strict": True}
    assert len(judge(case_with({"own": rule}), ways={"one": idle, "other": refusing})[1]) == count
