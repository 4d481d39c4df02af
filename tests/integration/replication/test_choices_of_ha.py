# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Our rule gives HA no worse choice than it has, and no green task leaves it with none."""

import pytest

from tests.helpers.by_token import fails, sh, succeeds, task
from tests.helpers.recovery_case import bring_back, kill, running
from tests.helpers.wire import scratch
from tests.integration.replication.our_rules import LAN, THREE, VM, WAYS, ask, cluster, nodes_of, ours

pytestmark = pytest.mark.plain_cluster("disks")

WEEKLY = {"schedule": "sat 03:00", "last_sync": "2d"}
PAIR = {"replicas-pve1-pve2": ours(100)}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def ask_as_they_are(lab, way):
    """Ask for three nodes, and leave the schedules as they are."""
    if way == "guest_layout":
        return ask(lab, way, THREE)
    schedules = [{"node": job["target"], "schedule": job["schedule"]} for job in lab.get("/nodes/pve1/replication")]
    rules = [{"guests": {"vmids": [100]}, "replicas": THREE, "per_replica": schedules, "spread": False}]
    if way == "apply":
        return succeeds(lab, way, wanted={"replication_rules": rules, "replication_ha": "create"})
    return succeeds(lab, way, rules=rules, ha="create")


@WAYS
@pytest.mark.parametrize(
    ("rules", "schedule", "nodes"),
    [
        (PAIR, "sat 03:00", ["pve1", "pve2"]),
        ({}, "sat 03:00", ["pve1", "pve2"]),
        ({"replicas-pve1-pve3": ours(100, nodes=("pve1", "pve3"))}, "sat 03:00", ["pve1", "pve2"]),
        ({"replicas-pve1-pve2-pve3": ours(100, nodes=THREE)}, "sat 03:00", THREE),
        (PAIR, "hourly", THREE),
    ],
    ids=["stays-out", "first-rule", "makes-way", "idle-rule", "hourly"],
)
def test_a_much_rarer_replica_is_no_new_choice(way, rules, schedule, nodes):
    jobs = {"pve2": {"schedule": "*/5"}, "pve3": WEEKLY | {"schedule": schedule}}
    lab = cluster({100: VM | {"replicate": jobs}}, rules)
    ask_as_they_are(lab, way)
    assert nodes_of(lab) == nodes


@pytest.mark.parametrize("module", ["replication_job", "guest_layout"])
def test_a_new_replica_inherits_from_the_most_frequent_job(module):
    lab = cluster({100: VM | {"ha": False, "replicate": {"pve2": WEEKLY | {"rate": 5}, "pve3": {"schedule": "*/5"}}}})
    succeeds(lab, module, guest="100", replicas=["pve1", "pve4"])
    assert [(job["schedule"], job.get("rate")) for job in lab.get("/cluster/replication")] == [("*/5", None)]


@WAYS
def test_a_replica_on_which_the_guest_cannot_start_is_named_if_there_is_no_better_one(way):
    lab = cluster({100: VM | {"net": "lan"}}, **LAN)
    result = ask(lab, way, ["pve1", "pve2"], nights=1)
    assert nodes_of(lab) == ["pve1", "pve2"]
    assert any("HA cannot start it there" in text and "lan" in text for text in result["warnings"])


@WAYS
def test_a_refusal_names_what_the_new_node_lacks(way):
    rules = {"replicas-pve1-pve3": ours(100, nodes=("pve1", "pve3"))}
    lab = cluster({100: VM | {"net": "lan", "replicate": ["pve3"]}}, rules, **LAN)
    result = ask(lab, way, ["pve1", "pve2"], nights=1)
    assert "is on lan, which pve2 does not have" in str(result) and "pve3" in nodes_of(lab)


@pytest.mark.parametrize("way", ["replication_policy", "apply"])
def test_a_replica_on_a_node_that_is_off_at_night_joins(way):
    lab = cluster({100: VM | {"replicate": ["pve2"]}}, {"replicas-pve1": ours(100, nodes=["pve1"])})
    ask(kill(lab, "pve2", seconds=1200), way, ["pve1", "pve2"], nights=1)
    bring_back(lab, "pve2", seconds=1200)
    assert running(kill(lab, seconds=600)) == [(100, "pve2")]


@WAYS
def test_a_first_copy_that_is_running_is_awaited(way):
    lab = cluster({100: VM | {"disk": {"storage": "tank", "size": "100G", "used": "100G"}}})
    lab.post("/cluster/replication", {"id": "100-0", "type": "local", "target": "pve2"})
    lab.advance(70)
    assert not ask(lab, way, ["pve1", "pve2"], nights=1).get("failed")
    assert nodes_of(lab) == ["pve1", "pve2"]


def test_apply_is_green_if_another_first_copy_ends_meanwhile():
    other = {"node": "pve2", "memory": "1G", "disk": {"storage": "tank", "size": "100G", "used": "100G"}}
    lab = cluster({100: VM | {"replicate": ["pve2"]}, 101: other}, PAIR)
    lab.post("/cluster/replication", {"id": "100-1", "type": "local", "target": "pve3"})
    rules = [{"guests": [100], "replicas": THREE, "spread": False}, {"guests": [101], "replicas": ["pve2", "pve4"]}]
    succeeds(lab, "apply", wanted={"replication_rules": rules, "replication_ha": "create"})
    assert nodes_of(lab) == THREE


def partners():
    together = {"type": "resource-affinity", "resources": ["vm:100", "vm:101"], "affinity": "positive"}
    guest = VM | {"replicate": ["pve2"]}
    return cluster({100: guest, 101: guest}, {"replicas-pve1-pve2": ours(100, 101), "together": together})


def test_partners_get_a_further_replica_in_one_run():
    lab, wish = partners(), {"layouts": {"100": {}, "101": {}}, "node": "pve1", "replicas": ["pve2", "pve3"]}
    succeeds(lab, "guest_layout", **wish)
    assert nodes_of(lab, 100) == nodes_of(lab, 101) == THREE
    assert not succeeds(lab, "guest_layout", **wish)["changed"]


def test_the_further_replica_of_one_partner_stays_out_of_their_rule():
    lab, wish = partners(), {"guest": "100", "node": "pve1", "replicas": ["pve2", "pve3"]}
    succeeds(lab, "guest_layout", **wish)
    assert nodes_of(lab) == ["pve1", "pve2"] and not succeeds(lab, "guest_layout", **wish)["changed"]


def test_the_advice_for_a_shared_rule_only_concerns_this_guest():
    everywhere = ours(100, 101, nodes=THREE)
    lab = cluster({100: VM | {"replicate": ["pve2", "pve3"]}, 101: VM | {"node": "pve3"}}, {"everywhere": everywhere})
    wish = {"guest": "100", "node": "pve1", "replicas": ["pve2"]}
    assert "take vm:100 out of the HA rule everywhere" in fails(lab, "guest_layout", **wish)
    sh(lab, "pve1", "ha-manager rules set node-affinity everywhere --resources vm:101")
    succeeds(lab, "guest_layout", **wish)
    assert nodes_of(lab) == ["pve1", "pve2"] and nodes_of(lab, 101) == THREE


def test_a_layout_does_not_leave_a_stopped_guest_on_a_node_without_its_network():
    lab = cluster({100: VM | {"ha": False, "running": False, "net": "lan"}}, **LAN)
    assert task(lab, "guest_layout", guest="100", node="pve2")["failed"]
    succeeds(lab, "guest_layout", guest="100", node="pve3")


def with_a_script_on_pve2():
    storages = {
        "tank": {"type": "zfspool", "pool": "tank", "sparse": True, "size": "500G"},
        "local": {"type": "dir", "path": "/var/lib/vz", "content": "snippets"},
    }
    volumes = [{"storage": "local", "node": "pve2", "volume": "snippets/hook.sh", "size": "1K"}]
    return cluster({100: VM | {"hookscript": "local:snippets/hook.sh"}}, storages=storages, volumes=volumes)


@pytest.mark.parametrize(("shells", "nodes"), [(True, ["pve1", "pve2"]), (False, THREE)], ids=["ssh", "token-alone"])
def test_a_script_that_the_token_cannot_see_is_looked_for_by_ssh(shells, nodes):
    lab = with_a_script_on_pve2()
    result = ask(lab, "guest_layout", THREE, nights=1, features=["everyday", "ha"], shells=shells)
    assert nodes_of(lab) == nodes
    assert any("hook.sh" in text and "pve3" in text for text in result["warnings"])
    assert any("hook.sh" in text and "pve2" in text for text in result["warnings"]) != shells
