# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Our HA rules can be changed after users, or an upgrade from 8.4, have left their marks."""

import pytest

from tests.helpers.by_token import succeeds
from tests.helpers.client import Lab
from tests.helpers.wire import scratch
from tests.integration.layout.wishes import place_of, rule_nodes

pytestmark = pytest.mark.plain_cluster("disks")

RULES, OURS = "/cluster/ha/rules", "replicas-pve1-pve2"
REPLICATED = {"node": "pve1", "memory": "1G", "disk": "tank:1G", "replicate": ["pve2"], "ha": True}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def cluster(**changes):
    storages = {"tank": {"type": "zfspool", "pool": "tank", "sparse": True, "size": "100G"}}
    usual = {"nodes": ["pve1", "pve2", "pve3"], "guests": {100: REPLICATED, 101: REPLICATED}, "ha": {"settled": True}}
    lab = Lab.from_dict(usual | {"storages": storages} | changes)
    lab.advance(90)
    return lab


def add_rule(lab, **values):
    lab.post(RULES, {"rule": OURS, "type": "node-affinity", "nodes": "pve1,pve2", "strict": 1} | values)


def test_a_rule_keeps_its_priorities_and_its_comment():
    lab = cluster()
    add_rule(lab, resources="vm:100", nodes="pve1:2,pve2", comment="mine")
    succeeds(lab, "guest_layout", guest="100", replicas=["pve3"])
    assert rule_nodes(lab) == {"pve1": 2, "pve3": 0}
    assert lab.get(f"{RULES}/{OURS}")["comment"] == "mine"


def test_a_new_node_ranks_with_nodes_of_equal_priority():
    lab = cluster()
    add_rule(lab, resources="vm:100", nodes="pve1:1,pve2:1")
    succeeds(lab, "guest_layout", guest="100", node="pve3", replicas=["pve1"])
    assert rule_nodes(lab) == {"pve1": 1, "pve3": 1}


@pytest.mark.plain_cluster("disks", "versions")
def test_a_new_group_sends_no_guest_back():
    groups = {OURS: {"nodes": ["pve1", "pve2:2"], "restricted": True, "nofailback": True}}
    guests = {100: REPLICATED | {"ha": {"group": OURS}}}
    lab = cluster(node_defaults={"release": "8.4"}, guests=guests, ha={"settled": True, "groups": groups})
    succeeds(lab, "guest_layout", guest="100", replicas=["pve2", "pve3"])
    lab.advance(120)
    assert place_of(lab)[0] == "pve1"


@pytest.mark.parametrize("members", ["vm:100,vm:101", "vm:101"])
def test_a_policy_takes_over_a_rule_whose_other_guest_has_left_ha(members):
    lab = cluster()
    add_rule(lab, resources=members, strict=0)
    lab.delete("/cluster/ha/resources/vm:101", {"purge": 0})
    succeeds(lab, "replication_policy", rules=[{"query": "vmid == `100`", "replicas": ["pve1", "pve2"]}], ha="create")
    assert [(rule["resources"], rule["strict"]) for rule in lab.get(RULES)] == [("vm:100", 1)]


def test_a_rule_may_name_a_guest_that_has_left_ha():
    lab = cluster()
    add_rule(lab, resources="vm:100,vm:101")
    lab.delete("/cluster/ha/resources/vm:101", {"purge": 0})
    succeeds(lab, "guest_layout", guest="100", replicas=["pve3"])
    assert [(rule["resources"], rule["nodes"]) for rule in lab.get(RULES)] == [("vm:100", "pve1,pve3")]


@pytest.mark.plain_cluster("disks", "versions")
@pytest.mark.parametrize("ha", [True, {"group": OURS}])
def test_groups_are_written_until_the_last_node_has_left_8(ha):
    nodes = {"pve1": {"release": "9.0"}, "pve2": {"release": "9.0"}, "pve3": {"release": "8.4"}}
    groups = {OURS: {"nodes": ["pve1", "pve2"], "restricted": True}}
    lab = cluster(nodes=nodes, guests={100: REPLICATED | {"ha": ha}}, ha={"settled": True, "groups": groups})
    succeeds(lab, "guest_layout", guest="100", replicas=["pve3"])
    name = lab.get("/cluster/ha/resources/vm:100")["group"]
    assert sorted(lab.get(f"/cluster/ha/groups/{name}")["nodes"].split(",")) == ["pve1", "pve3"]
