# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which guests a drain leaves alone, and what it says about those that cannot leave or come back."""

import pytest

from tests.helpers.by_token import fails, succeeds
from tests.helpers.client import Lab
from tests.helpers.ha_rules import places, prefers, tasks, together, without_failback
from tests.helpers.lab_host import LabHost
from tests.helpers.recovery_case import STORAGES
from tests.helpers.wire import scratch
from tests.integration.drain.role_case import BALANCED, CONTAINER, drained, is_balanced, role, start

USB = {"usb0": "host=0529:0001"}
APART = {"type": "resource-affinity", "resources": ["vm:100", "vm:101"], "affinity": "negative"}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def cluster(guests, rules, nodes=3):
    layout = {
        "node_defaults": {"usb": ["0529:0001"]},
        "nodes": [f"pve{number + 1}" for number in range(nodes)],
        "storages": STORAGES | {"local": {"type": "dir", "path": "/var/lib/vz", "content": "iso"}},
        "guest_defaults": {"node": "pve1", "disk": "nas:1G", "ha": True},
        "guests": guests,
        "ha": {"rules": rules},
    }
    lab = Lab.from_dict(layout)
    lab.advance(120)
    return lab


@pytest.mark.parametrize("options", [{"pinned": "auto"}, {"pinned": "stop"}, {"stay": ["100"]}], ids=str)
def test_an_excluded_guest_keeps_running_although_its_partner_cannot_leave(options):
    lab = cluster({100: USB, 101: {}}, {"pair": together(["vm:100", "vm:101"])})
    result = succeeds(lab, "drain", node="pve1", exclude=["101"], **options)
    lab.advance(300)
    assert places(lab) == {101: "pve1"} and result["empty"] is False


@pytest.mark.parametrize("nodes", [2, 3])
@pytest.mark.parametrize(
    ("obstacle", "words"), [({"iso": "local:iso/debian.iso"}, "debian.iso"), (USB, "usb0")], ids=["ISO", "USB"]
)
def test_a_refusal_names_the_obstacle_of_the_guest_before_a_rule(nodes, obstacle, words):
    lab = cluster({100: obstacle, 101: {"node": "pve2"}}, {"apart": APART}, nodes)
    message = fails(lab, "drain", node="pve1", check=True)
    assert words in message and "relax_ha_rules" not in message


def test_a_rule_that_is_the_only_obstacle_is_offered_to_yield():
    lab = cluster({100: {}, 101: {"node": "pve2"}}, {"apart": APART}, nodes=2)
    assert "relax_ha_rules" in fails(lab, "drain", node="pve1", check=True)
    assert succeeds(lab, "drain", node="pve1", relax_ha_rules=True)["empty"]


def end_mode(lab):
    shell = {"host": LabHost(lab.cluster, "pve2")}
    result = succeeds(lab, "node_maintenance", node="pve1", state="inactive", of_action=shell)
    lab.advance(600)
    return result


@pytest.mark.many_cases
def test_max_down_keeps_no_vm_away():
    lab = drained({100: {"tags": ["dns"]}, 101: {}}, options={"max_down": {"dns": 1}}, datacenter=BALANCED)
    assert not end_mode(lab)["warnings"]
    assert set(places(lab).values()) == {"pve1"} and not without_failback(lab) and is_balanced(lab)


def test_max_down_only_keeps_containers_away_and_their_partners():
    tagged = CONTAINER | {"tags": ["dns"]}
    rules = {"home": prefers(["vm:100", "vm:101", "ct:200", "ct:201"]), "pair": together(["vm:101", "ct:201"])}
    lab = drained({100: {}, 101: {}, 200: tagged, 201: tagged}, rules, {"max_down": {"dns": 1}})
    assert sum("max_down" in warning for warning in end_mode(lab)["warnings"]) == 1
    assert [vmid for vmid, node in places(lab).items() if node == "pve1"] == [100]
    assert not role(lab, "returned", max_down={"dns": 1}).get("failed")
    assert set(places(lab).values()) == {"pve1"} and not without_failback(lab) and not tasks(lab, "qmshutdown")


@pytest.mark.parametrize("is_exempt", [False, True])
def test_the_plan_names_the_vm_that_the_balancer_can_reboot(is_exempt):
    guests = {100: {"name": "web"}, 101: {"name": "mail"}, 200: CONTAINER}
    lab = start(guests, {"pair": together(["vm:100", "ct:200"])}, datacenter=BALANCED)
    if is_exempt:
        lab.put("/cluster/ha/resources/vm:100", {"auto-rebalance": 0})
    findings = role(lab, "drained", True, check=True)["findings"]
    (found,) = (item for item in findings if item["id"] == "ha-auto-rebalance")
    assert ("100 web" in found["message"], "auto-rebalance=0" in found["remedy"]) == (not is_exempt, not is_exempt)
    assert "101 mail" not in found["message"]
