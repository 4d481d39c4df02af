# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``migrate`` and ``preflight`` warn of a target that is drained, and prefer any other."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.request import ModeOptions
from tests.helpers.by_action import action
from tests.helpers.by_token import succeeds
from tests.helpers.client import Lab
from tests.helpers.ha_rules import places
from tests.helpers.lab_host import LabHost
from tests.helpers.wire import scratch


@pytest.fixture
def lab():
    guests = {vmid: {"node": "pve1", "disk": "shared:2G"} for vmid in (100, 101)}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "guests": guests})
    with scratch():
        succeeds(lab, "drain", node="pve1", to=["pve2"])
        yield lab


def warns(result):
    return "node-drained" in [found["id"] for found in result["findings"]]


@pytest.mark.parametrize("guest", ["100", ["100", "101"]], ids=str)
def test_a_drained_target_is_named_but_not_refused(lab, guest):
    assert warns(action(lab, "preflight", guest=guest, target="pve1"))
    assert warns(succeeds(lab, "migrate", guest=guest, target="pve1", features=["everyday"]))
    assert places(lab)[100] == "pve1"


@pytest.mark.parametrize("guest", ["100", ["100", "101"]], ids=str)
def test_a_drained_target_comes_last(lab, guest):
    assert not warns(succeeds(lab, "migrate", guest=guest, target=["pve1", "pve3"]))
    assert places(lab)[100] == "pve3" and "pve1" not in places(lab).values()


def test_a_return_does_not_warn(lab):
    assert not warns(succeeds(lab, "drain", node="pve1", state="returned"))


def test_a_node_that_is_back_in_service_is_not_named(lab):
    succeeds(lab, "drain", node="pve1", state="restored")
    assert not warns(succeeds(lab, "migrate", guest="100", target="pve1"))


def is_out_of_service(lab):
    (row,) = succeeds(lab, "status_info")["work"]
    return row["out_of_service"]


def test_a_node_is_drained_until_it_has_all_its_guests_back(lab):
    for vmid in (100, 101):
        assert is_out_of_service(lab) and succeeds(lab, "cluster_ready")["warnings"]
        assert warns(succeeds(lab, "migrate", guest=vmid, target="pve1"))
    assert not is_out_of_service(lab) and not succeeds(lab, "cluster_ready")["warnings"]
    assert "Other drains avoid" not in " ".join(succeeds(lab, "status_info")["lines"])
    assert not warns(action(lab, "preflight", guest="100", target="pve1"))


def test_a_deleted_guest_need_not_come_back(lab):
    succeeds(lab, "migrate", guest="100", target="pve1")
    lab.wait_task(lab.post("/nodes/pve2/qemu/101/status/stop"))
    lab.wait_task(lab.delete("/nodes/pve2/qemu/101"))
    assert not is_out_of_service(lab)


def test_a_node_is_drained_although_its_guests_have_gone_to_their_earlier_home(lab):
    succeeds(lab, "drain", node="pve2", to=["pve1"])
    assert set(places(lab).values()) == {"pve1"}
    assert {row["subject"]: row["out_of_service"] for row in succeeds(lab, "status_info")["work"]}["pve2"]


def test_a_restored_node_is_in_service(lab):
    succeeds(lab, "drain", node="pve1", state="restored")
    assert not is_out_of_service(lab)


@pytest.mark.parametrize("pinned", ["auto", "fail"], ids=["by the drain", "by the mode"])
def test_the_end_of_maintenance_mode_ends_a_drain_whose_guests_are_back(pinned):
    guests = {100: {"node": "pve1", "disk": "shared:2G", "ha": True}, 101: {"node": "pve3", "disk": "shared:2G"}}
    rules = {"home": {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["pve1"]}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "guests": guests, "ha": {"rules": rules}})
    lab.advance(60)
    shell = {"host": LabHost(lab.cluster, "pve2")}
    with scratch():
        succeeds(lab, "drain", node="pve1", pinned=pinned, of_action={"mode": ModeOptions(wanted=True)})
        assert is_out_of_service(lab)
        succeeds(lab, "node_maintenance", node="pve1", state="inactive", of_action=shell)
        lab.advance(300)
        assert not warns(succeeds(lab, "migrate", guest="101", target=["pve1", "pve2"]))
        assert not is_out_of_service(lab)
