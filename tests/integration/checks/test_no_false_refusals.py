# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Healthy clusters pass, because a false refusal can be a shutdown. The most similar broken ones do not."""

import pytest

from tests.helpers.by_token import session_of, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.recovery_case import kill, recover
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch

VM = {"node": "pve1", "disk": "shared:2G"}
HUGE = VM | {"memory": "20G", "hugepages": "2", "numa": 1}


@pytest.fixture(autouse=True)
def own_folder():
    with scratch():
        yield


def start(guests, nodes=("pve1", "pve2"), **more):
    lab = Lab.from_dict({"nodes": nodes if isinstance(nodes, dict) else list(nodes), "guests": guests, **more})
    lab.advance(600)
    return lab


def severities(lab, finding, target="pve2", **options):
    result = task(lab, "migrate", guest="100", target=target, **options)
    return [item["severity"] for item in result["findings"] if item["id"] == finding]


@pytest.mark.parametrize("bridge", ["vmbr0", "vmbr1"])
def test_two_bridges_in_one_lan_are_one_network_in_both_directions(bridge):
    def node(first, **second):
        bridges = {"vmbr0": {"ports": "nic0", "address": f"{first}/24"}, "vmbr1": {"ports": "nic1", **second}}
        return {"address": first, "network": {"nic0": {}, "nic1": {}, **bridges}}

    nodes = {"pve1": node("192.0.2.11", address="192.0.2.21/24"), "pve2": node("192.0.2.12")}
    lab = start({100: VM | {"net": bridge}}, nodes)
    for target in ("pve2", "pve1"):
        assert succeeds(lab, "migrate", guest="100", target=target)["moved"]


@pytest.mark.parametrize(("drive", "expected"), [({}, []), ({"cloudinit": "shared"}, ["warn"])])
def test_only_a_cloud_init_drive_needs_its_snippet(drive, expected):
    snippet = {"storage": "local", "node": "pve1", "volume": "snippets/user.yml", "size": "1K"}
    lab = start({100: VM | drive | {"cicustom": "user=local:snippets/user.yml"}}, volumes=[snippet])
    assert severities(lab, "snippet-local") == expected


@pytest.mark.parametrize(
    ("guest", "target", "shells", "expected"),
    [
        (HUGE, {"hugepages": "48G"}, True, []),
        (HUGE, {"hugepages": "48G"}, False, ["warn"]),
        (HUGE, {"hugepages": "10G"}, False, []),
        (HUGE, {"memory_used": "50G"}, True, ["block"]),
        (HUGE | {"hugepages": "1024"}, {"hugepages": "48G"}, True, ["block"]),
        (VM | {"memory": "20G", "memory_used": "20G"}, {"hugepages": "48G"}, False, ["block"]),
    ],
)
def test_reserved_huge_pages_serve_the_vms_that_can_use_them(guest, target, shells, expected):
    lab = start({100: guest}, {"pve1": {}, "pve2": target})
    assert severities(lab, "memory", shells=shells) == expected


@pytest.mark.parametrize("shells", [False, True])
@pytest.mark.parametrize(("third", "fits"), [("8G", True), ("18G", False)])
def test_a_drain_gives_reserved_huge_pages_to_no_other_guest(shells, third, fits):
    guests = {100: HUGE, 101: HUGE, 102: VM | {"memory": third, "memory_used": third}}
    lab = start(guests, {"pve1": {}, "pve2": {"hugepages": "48G"}, "pve3": {"memory": "4G"}})
    result = task(lab, "drain", node="pve1", shells=shells, parallel=1)
    assert bool(result.get("failed")) is not fits, result.get("msg")
    assert len(lab.cluster.nodes["pve2"].running) == 3 * fits


@pytest.mark.many_cases
def test_an_upgrade_migrates_vms_with_huge_pages_live():
    nodes = ("pve1", "pve2", "pve3")
    guests = {vmid: HUGE | {"node": node} for vmid, node in enumerate(nodes, 100)}
    lab = start(guests, nodes, node_defaults={"hugepages": "48G", "release": "9.1", "upgrade": "9.2"})
    with connected(lab):
        job = Job(lab, pinned="auto", homing="end").run()
    assert not job.error
    assert [lab.cluster.guest(vmid).node for vmid in guests] == list(nodes)
    assert not [row for node in nodes for row in lab.get(f"/nodes/{node}/tasks") if row["type"] == "qmshutdown"]


@pytest.mark.parametrize(
    ("guest", "state"), [(HUGE, "planned"), (VM | {"memory": "20G", "memory_used": "20G"}, "blocked")]
)
def test_a_recovery_gives_reserved_huge_pages_only_to_a_vm_that_can_use_them(guest, state):
    lab = kill(start({100: guest}, {"pve1": {}, "pve2": {"hugepages": "48G"}, "pve3": {"memory": "4G"}}))
    assert recover(lab, check=True, session=session_of(lab))["guests"][0]["state"] == state
