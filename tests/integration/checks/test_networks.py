# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Networks that the API does not list as the kernel has them: what works moves, and what is refused can be cured."""

import re

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.checks.judge import judge_scope
from ansible_collections.pve.mobility.plugins.module_utils.checks.scope import Scope
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.networks import bridges_of
from ansible_collections.pve.mobility.plugins.module_utils.model.snapshot import (
    deserialize_snapshot,
    serialize_snapshot,
)
from pve_lab.snapshot import document
from tests.helpers import by_token, drift_case, recovery_case
from tests.helpers.by_token import fails, session_of, sh, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.harness import inventory_of, play, running_lab
from tests.helpers.session import snapshot

NETWORK = "10.9.0.0/24"
OWN = "10.9.0.<n>/24"
VM = {"node": "pve1", "name": "web", "memory": "1G", "disk": "shared:2G"}
CONTAINER = {"node": "pve1", "name": "dns", "type": "ct", "disk": "shared:1G"}
DRAIN = ["drain"]
NO_REPORT = {"match": {"path": "/nodes/.*/report"}, "effect": {"status": 500, "reason": "got timeout"}}

ADDRESSES = {
    "routed mesh": {"ens18": OWN, "ens19": OWN},
    "fabric": {"dummy_mesh": {"fabric": NETWORK, "address": "10.9.0.<n>/32"}},
    "alias": {"eno2": {}, "eno2:0": OWN},
    "loopback": {"lo": {"address": "10.9.0.<n>/32", "listed": False}},
    "sourced file": {"eno2": {"address": OWN, "listed": False}},
    "first of two address lines": {"eno2": {"address": [OWN, "10.8.0.<n>/24"]}},
    "pending change of another card": {"eno2": OWN, "eno3": {"address": "10.8.0.<n>/24", "unapplied": "pending"}},
}
SOURCED = {"eno3": {}, "vmbr1": {"ports": "eno3", "listed": False}}


def described(interfaces, *, second=None, network=NETWORK, **more):
    """:param second: the interfaces of pve2, if they differ."""

    def of(number, own):
        everything = {"eno1": {}, "vmbr0": {"ports": "eno1", "address": "10.0.0.1<n>/24"}, **own}
        return {"network": numbered(everything, number)}

    nodes = {f"pve{n}": of(n, second if n == 2 and second is not None else interfaces) for n in (1, 2, 3)}
    options = {"migration": {"type": "secure", "network": network}} if network else {}
    return {"nodes": nodes, "datacenter": options, "guests": {100: VM, 200: CONTAINER}, **more}


def numbered(value, number):
    if isinstance(value, dict):
        return {key: numbered(item, number) for key, item in value.items()}
    if isinstance(value, list):
        return [numbered(item, number) for item in value]
    return value.replace("<n>", str(number)) if isinstance(value, str) else value


def start(interfaces, **more):
    lab = Lab.from_dict(described(interfaces, **more))
    lab.advance(30)
    return lab


def on_bridge(interfaces, *, others=(), **more):
    guests = {100: VM | {"net": "vmbr1"}, 200: CONTAINER | {"net": "vmbr1"}, **dict(others)}
    return start(interfaces, network=None, guests=guests, **more)


def node_of(lab, vmid):
    return next(node.name for node in lab.cluster.nodes.values() if vmid in node.running)


def about_networks(findings):
    found = (item if isinstance(item, dict) else item.as_dict() for item in findings)
    ours = (item for item in found if item["id"].startswith(("network-", "bridge-", "vlan-", "nic-")))
    return [(item["id"], item["severity"]) for item in ours if item["severity"] != "info"]


def move(lab, guest=100, target="pve2", **options):
    return task(lab, "migrate", guest=str(guest), target=[target], features=DRAIN, **options)


def audit(lab, shells=True):
    if shells:
        return by_token.audit(lab)
    return list(judge_scope(Scope(deserialize_snapshot(succeeds(lab, "cluster_info", subset=["all"], shells=False)))))


def set_network(lab, **options):
    return task(lab, "cluster_options", migration={"type": "secure", "network": NETWORK}, **options)


def run_printed_command(lab, node, message):
    (command,) = re.findall(r"\(((?:ifup|ifreload|pvesh) [^)]*)\)", message)
    sh(lab, node, command)
    lab.advance(10)


# ---------------------------------------------------------------- healthy clusters


@pytest.mark.many_cases
@pytest.mark.parametrize("shells", [True, False], ids=["with SSH", "without SSH"])
@pytest.mark.parametrize("name", ADDRESSES)
def test_a_network_that_works_is_set_audited_and_drained_over(name, shells):
    lab = start(ADDRESSES[name], network=None)
    result = set_network(lab, shells=shells)
    assert (result["changed"], result["findings"]) == (True, [])
    assert about_networks(audit(lab, shells=shells)) == []
    result = succeeds(lab, "drain", node="pve1", features=DRAIN, shells=shells)
    assert not result.get("warnings")
    assert "pve1" not in (node_of(lab, 100), node_of(lab, 200))


@pytest.mark.parametrize("shells", [True, False], ids=["with SSH", "without SSH"])
def test_guests_on_a_bridge_of_a_sourced_file_move_and_can_fail_over(shells):
    lab = on_bridge(SOURCED)
    assert about_networks(audit(lab, shells=shells)) == []
    assert [row["blocks"] for row in succeeds(lab, "failover_info", shells=shells)["guests"]] == [[], []]
    assert not succeeds(lab, "drain", node="pve1", features=DRAIN, shells=shells).get("warnings")
    assert "pve1" not in (node_of(lab, 100), node_of(lab, 200))


@pytest.mark.parametrize("name", ["routed mesh", "alias"])
def test_a_list_that_has_everything_costs_no_request_and_no_login(name):
    plain, special = start({"eno2": OWN}), start(ADDRESSES[name])
    special.cluster.faults.add({"shell": "ip ", "effect": {"fail": "asked"}, "count": 1})
    assert move(special, check=True)["sent"] == move(plain, check=True, shells=False)["sent"]
    assert special.cluster.faults.shell("pve2", "ip -details address show") is not None


@pytest.mark.plain_cluster("limits")
def test_a_move_on_a_cluster_as_installed_is_quiet_and_the_audit_is_not():
    lab = start({}, network=None, guests={100: VM | {"ha": True}}, ha={"settled": True})
    result = move(lab)
    assert (about_networks(result["findings"]), result.get("warnings", [])) == ([], [])
    assert about_networks(audit(lab)) == [("network-unset", "warn")]
    succeeds(lab, "cluster_options", bwlimit={"migration": 100_000})
    assert about_networks(audit(lab)) == []


def test_a_guest_of_a_dead_node_is_recovered_to_a_bridge_of_a_sourced_file():
    nodes = described(SOURCED)["nodes"]
    lab = recovery_case.dead({100: recovery_case.vm(net="vmbr1")}, nodes=nodes)
    recovery_case.recover(lab)
    assert node_of(lab, 100) == "pve2"


def test_imports_and_drills_see_a_bridge_of_a_sourced_file():
    session = session_of(on_bridge(SOURCED), shells=False)
    assert bridges_of(session, "pve2", ["vmbr0"]) == {"vmbr0"}
    assert bridges_of(session, "pve2", ["vmbr1", "vmbr7"]) == {"vmbr0", "vmbr1"}


# ---------------------------------------------------------------- neither shell nor report


def test_a_fabric_is_evidence():
    lab = start(ADDRESSES["fabric"], faults=[NO_REPORT])
    assert about_networks(succeeds(lab, "migrate", guest="100", target=["pve2"], shells=False)["findings"]) == []


@pytest.mark.many_cases
def test_an_unsure_address_is_tried_and_a_move_that_has_worked_is_evidence():
    lab = start(ADDRESSES["loopback"], faults=[NO_REPORT])
    assert about_networks(move(lab, 200, shells=False)["findings"])[0] == ("network-no-address", "warn")
    assert node_of(lab, 200) == "pve2"
    lab.advance(30)

    def unsure():
        return [item.node for item in audit(lab, shells=False) if item.id == "network-no-address"]

    assert unsure() == ["pve1", "pve3"]
    lab.advance(25 * 3600)
    assert unsure() == ["pve1", "pve2", "pve3"]


def test_a_replication_that_has_worked_is_evidence():
    guests = {100: VM | {"disk": "local-zfs:1G", "replicate": ["pve2"]}}
    lab = start(ADDRESSES["loopback"], guests=guests, faults=[NO_REPORT])
    lab.advance(20 * 60)
    assert [item.node for item in audit(lab, shells=False) if item.id == "network-no-address"] == ["pve1", "pve3"]


def test_an_unsure_bridge_only_blocks_a_guest_that_would_stay_down():
    lab = on_bridge(SOURCED, faults=[NO_REPORT])
    refusal = move(lab, 200, shells=False)["msg"]
    assert "unsure" in refusal and "accept bridge-missing" in refusal
    assert move(lab, 200, "pve3", shells=False, accept=["bridge-missing"])["changed"]
    assert about_networks(move(lab, 100, shells=False)["findings"]) == [("bridge-missing", "warn")]
    assert (node_of(lab, 100), node_of(lab, 200)) == ("pve2", "pve3")


def test_a_guest_that_runs_on_the_bridge_is_evidence_and_its_node_is_preferred():
    neighbour = {101: VM | {"node": "pve3", "name": "db", "memory": "16G", "net": "vmbr1"}}
    lab = on_bridge(SOURCED, second={}, others=neighbour, faults=[NO_REPORT])
    assert about_networks(move(lab, 200, "pve3", shells=False)["findings"]) == []
    succeeds(lab, "drain", node="pve1", features=DRAIN, shells=False)
    assert (node_of(lab, 100), node_of(lab, 200)) == ("pve3", "pve3")


def test_a_network_that_is_only_known_from_the_list_is_set_with_a_warning():
    (warning,) = set_network(start({"eno2": OWN}, network=None, faults=[NO_REPORT]), shells=False)["warnings"]
    assert warning.startswith("only the configuration of pve1, pve2")


def test_an_unsure_network_is_only_set_if_that_is_accepted():
    lab = start(ADDRESSES["loopback"], network=None, faults=[NO_REPORT])
    refusal = set_network(lab, shells=False)["msg"]
    assert "unsure" in refusal and "accept network-no-address" in refusal
    assert set_network(lab, shells=False, accept=["network-no-address"])["changed"]


# ---------------------------------------------------------------- what does not work

BROKEN = {
    "pending": ({"address": OWN, "unapplied": "pending"}, "10.9.0.2 is configured, but not applied"),
    "edited": ({"address": OWN, "unapplied": "edited"}, "10.9.0.2 is configured, but not applied"),
    "down": ({"address": OWN, "active": False}, "eno2 has 10.9.0.2/24 but is not active"),
}


@pytest.mark.parametrize("shells", [True, False], ids=["with SSH", "without SSH"])
@pytest.mark.parametrize("name", BROKEN)
def test_an_address_that_is_not_in_effect_is_refused_until_the_printed_command_has_run(name, shells):
    card, reason = BROKEN[name]
    lab = start({"eno2": OWN}, second={"eno2": card}, network=None)
    refusal = set_network(lab, shells=shells)["msg"]
    assert f"pve2 has no address in {NETWORK} ({reason})" in refusal
    run_printed_command(lab, "pve2", refusal)
    assert set_network(lab, shells=shells)["changed"]
    assert move(lab, shells=shells)["changed"]


def test_pending_changes_alone_are_enough_to_refuse_the_network():
    lab = start({"eno2": OWN}, second={"eno2": BROKEN["pending"][0]}, network=None, faults=[NO_REPORT])
    assert not succeeds(lab, "migration_network_info", networks=[NETWORK], shells=False)["ok"]
    assert "not applied" in set_network(lab, shells=False)["msg"]


@pytest.mark.parametrize("bridge", [{"active": False}, {"unapplied": "pending"}], ids=["down", "pending"])
def test_a_bridge_that_is_not_in_effect_is_refused_until_the_printed_command_has_run(bridge):
    lab = on_bridge({"vmbr1": {}}, second={"vmbr1": bridge})
    refusal = move(lab, 200)["msg"]
    assert "bridge-missing" in refusal and "unsure" not in refusal
    run_printed_command(lab, "pve2", refusal)
    assert move(lab, 200)["changed"]
    assert node_of(lab, 200) == "pve2"


@pytest.mark.parametrize("shells", [True, False], ids=["with SSH", "without SSH"])
def test_a_bridge_that_the_kernel_lacks_blocks_a_vm_too(shells):
    lab = on_bridge(SOURCED, second={})
    assert "which pve2 does not have (bridge-missing)" in move(lab, shells=shells)["msg"]


def test_the_settings_of_an_unlisted_bridge_are_those_of_the_kernel():
    guests = {100: VM | {"net": "vmbr1,trunks=2-5,mtu=9000"}}
    fit = SOURCED | {"vmbr1": SOURCED["vmbr1"] | {"vlan_aware": True, "mtu": 9000}}
    lab = start(fit, second=SOURCED, network=None, guests=guests)
    assert about_networks(move(lab)["findings"]) == [("vlan-refused", "block"), ("nic-mtu", "block")]
    assert move(lab, target="pve3")["changed"]


FLOATING = {"eno2": {"address": OWN, "floating": "10.9.0.99/32"}}


@pytest.mark.parametrize("shells", [True, False], ids=["with SSH", "without SSH"])
def test_a_floating_address_keeps_a_network_from_being_set(shells):
    lab = start({"eno2": OWN}, second=FLOATING, network=None)
    refusal = set_network(lab, shells=shells)["msg"]
    assert f"pve2 has several addresses in {NETWORK}: 10.9.0.2/24 on eno2, 10.9.0.99/32 on eno2" in refusal


def test_a_floating_address_is_found_by_the_audit_and_after_a_move_has_failed():
    lab = start({"eno2": OWN}, second=FLOATING)
    assert about_networks(audit(lab)) == [("network-many-addresses", "block")]
    assert move(lab)["failure"]["kind"] != "blocked"
    lab.advance(30)
    assert "network-many-addresses" in fails(lab, "migrate", guest="100", target=["pve2"], shells=False)
    succeeds(lab, "drain", node="pve1", features=DRAIN)
    assert (node_of(lab, 100), node_of(lab, 200)) == ("pve3", "pve3")


@pytest.mark.parametrize(
    ("second", "faults", "state"),
    [
        (ADDRESSES["routed mesh"], [], "ok"),
        (ADDRESSES["loopback"], [], "ok"),
        (ADDRESSES["loopback"], [NO_REPORT], "unknown"),
        ({}, [], "drifted"),
        ({"eno2": BROKEN["pending"][0]}, [NO_REPORT], "drifted"),
    ],
)
def test_drift_has_the_same_judgement(second, faults, state):
    lab = start({"eno2": OWN}, second=second, faults=faults)
    result = drift_case.run(lab, "drift_info", wanted={"migration_network_network": NETWORK}, shell=False)
    assert [item["state"] for item in result["compared"] if item["subject"].startswith("addresses")] == [state]


def test_a_copy_of_the_cluster_has_what_the_snapshot_has_evidence_of():
    neighbour = {101: VM | {"node": "pve2", "name": "db", "net": "vmbr1"}}
    guests = {100: VM | {"net": "vmbr1"}, **neighbour}
    for faults in ([], [NO_REPORT]):
        lab = start(ADDRESSES["fabric"] | SOURCED, guests=guests, faults=faults)
        copy = Lab.from_dict(document(serialize_snapshot(snapshot(lab, "pve1")))[0])
        copy.advance(30)
        assert move(copy)["changed"]


@pytest.mark.main_path
def test_the_role_asks_the_nodes_of_the_inventory(tmp_path):
    playbook = tmp_path / "role.yml"
    role = f"{{role: pve.mobility.migration_network, migration_network_network: {NETWORK}}}"
    playbook.write_text(f"- {{hosts: localhost, gather_facts: false, roles: [{role}]}}\n")
    second = {"eno2": BROKEN["pending"][0]}
    with running_lab(described(ADDRESSES["loopback"], second=second, network=None, faults=[NO_REPORT])) as lab:
        outcome = play(playbook, lab, inventory=inventory_of(lab, tmp_path))
        assert outcome.code == 2, outcome.text
        assert "10.9.0.2 is configured, but not applied" in outcome and "pve1 has no" not in outcome, outcome.text
        assert "(pvesh set /nodes/pve2/network)" in outcome, outcome.text
        assert lab.writes() == []
