# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""When a drained node counts as in service again, and what ``status`` offers to end its drain."""

import re

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.work.report import Report
from tests.helpers.by_token import succeeds
from tests.helpers.client import Lab
from tests.helpers.wire import scratch
from tests.integration.upgrade.steps import places

CARD = {"path": "0000:41:00.0", "id": "10de:25b6"}
RENDER = {"node": "pve1", "hostpci0": "mapping=gpu"}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def start(guests):
    lab = Lab.from_dict(
        {
            "node_defaults": {"release": "9.3"},
            "nodes": ["pve1", "pve2", "pve3"],
            "guest_defaults": {"memory": "1G", "disk": "shared:2G"},
            "mappings": {"pci": {"gpu": {"pve1": CARD, "pve3": CARD}}},
            "guests": guests,
        }
    )
    lab.advance(240)
    return lab


def out_of_service(lab):
    return {row["subject"]: row["out_of_service"] for row in succeeds(lab, "status_info")["work"]}


def start_guest(lab, vmid):
    lab.post(f"/nodes/{places(lab)[vmid]}/qemu/{vmid}/status/start")
    lab.advance(60)


@pytest.mark.many_cases
def test_opening_a_drained_node_is_a_change_once():
    lab = start({100: {"node": "pve1"}})
    succeeds(lab, "drain", node="pve1")
    runs = [succeeds(lab, "drain", node="pve1", state="restored", check=check) for check in (True, False, True, False)]
    assert [result["changed"] for result in runs] == [True, True, False, False]


@pytest.mark.many_cases
def test_a_node_whose_only_guest_was_just_shut_down_gets_no_guests():
    lab = start({100: RENDER, 101: {"node": "pve2"}, 102: {"node": "pve3", "memory": "16G"}})
    succeeds(lab, "drain", node="pve1", pinned="stop")
    assert out_of_service(lab) == {"pve1": True}
    succeeds(lab, "drain", node="pve2")
    assert places(lab)[101] == "pve3"


@pytest.mark.many_cases
@pytest.mark.parametrize(("node", "is_drained"), [("pve1", False), ("pve3", True)])
def test_a_guest_that_was_shut_down_is_only_back_on_its_node(node, is_drained):
    lab = start({100: RENDER, 101: {"node": "pve1"}})
    succeeds(lab, "drain", node="pve1", pinned="stop")
    lab.advance(60)
    succeeds(lab, "migrate", guest="101", target="pve1", accept=["node-drained"])
    succeeds(lab, "migrate", guest="100", target=node)
    start_guest(lab, 100)
    assert out_of_service(lab) == {"pve1": is_drained}


def test_guests_that_were_shut_down_end_no_drain_alone():
    lab = start({100: RENDER | {"ha": True}})
    succeeds(lab, "drain", node="pve1", pinned="stop", maintenance=True)
    start_guest(lab, 100)
    assert out_of_service(lab) == {"pve1": True}


@pytest.mark.many_cases
def test_status_lists_blocking_work_first_and_its_other_command_ends_a_drain_for_good(monkeypatch):
    lab = start({100: {"node": "pve1"}, 101: {"node": "pve2"}, 102: {"node": "pve2"}})
    succeeds(lab, "drain", node="pve1", to=["pve3"])
    succeeds(lab, "migrate", guest="100", target="pve1", accept=["node-drained"])
    succeeds(lab, "drain", node="pve2", to=["pve3"])
    assert list(out_of_service(lab).items()) == [("pve2", True), ("pve1", False)]

    said = []
    monkeypatch.setattr(Report, "say", lambda _self, text, _colour=None: said.append(text))
    commands = [line for line in succeeds(lab, "status_info")["lines"] if "state=restored" in line]
    for command in commands:
        succeeds(lab, "drain", **dict(re.findall(r"-e (\w+)=(\w+)", command)))
    assert said == [
        "The drain of pve2 has ended: 0 guests started, 2 left on other nodes",
        "The drain of pve1 has ended: 0 guests started",
    ]
    succeeds(lab, "migrate", guest="100", target="pve3")
    assert not any(out_of_service(lab).values())
    assert places(lab) == dict.fromkeys((100, 101, 102), "pve3")
