# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Can any node fail? Where its guests would start, and what would be lost."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest, Node
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.ha_config import HaResource, HaRule
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.manager import HaStatus
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.jobs import ReplicationJob
from ansible_collections.pve.mobility.plugins.module_utils.model.state import ClusterState
from ansible_collections.pve.mobility.plugins.module_utils.planning.failover.node_failure import (
    NodeFailure,
    NodeFailures,
    RestartFate,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.moves import MoveBuilder
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import PreflightVerdict, check_cluster
from ansible_collections.pve.mobility.plugins.plugin_utils import preflight_result
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal import node_failures

from .fixtures import Fixture
from .made import GIB, NODES, NOW, VM, cluster, job

SMALL = tuple(replace(node, maxmem=8 * GIB) for node in NODES)


def several(disks: dict[int, str], memory: int = 4, managed: bool = False, **more: Any) -> ClusterState:
    """VMs on pve1 by the storage of their disk."""
    guests = tuple(Guest(vmid, "qemu", "pve1", f"vm{vmid}", "running", maxmem=memory * GIB) for vmid in disks)
    configs = tuple(
        parse_guest_config(vmid, "qemu", "pve1", {"scsi0": f"{disk}:vm-{vmid}-disk-0,size=8G"})
        for vmid, disk in disks.items()
    )
    ha = {"ha": HaStatus("pve2"), "ha_resources": tuple(HaResource(guest.sid) for guest in guests)} if managed else {}
    return replace(cluster(), **{"guests": guests, "guest_configs": configs, **ha, **more})


def of(state: ClusterState, node: str = "pve1") -> NodeFailure:
    return NodeFailures(MoveBuilder(state, Options())).of(node)


def fates(found: NodeFailure) -> dict[int, tuple[str | None, RestartFate]]:
    return {item.guest.vmid: (item.target, item.fate) for item in found.restarts}


def unread() -> PreflightVerdict:
    return check_cluster(replace(cluster(), guest_configs=()))


FIXTURES = [
    Fixture("failover-quorum", lambda: check_cluster(cluster(nodes=NODES[:2])), lambda: check_cluster(cluster())),
    Fixture(
        "failover-no-start", lambda: check_cluster(several({1: "tank"})), lambda: check_cluster(several({1: "nfs"}))
    ),
    Fixture(
        "failover-no-room",
        lambda: check_cluster(several(dict.fromkeys(range(1, 6), "nfs"), nodes=SMALL)),
        lambda: check_cluster(several(dict.fromkeys(range(1, 5), "nfs"), nodes=SMALL)),
    ),
    Fixture("failover-unknown", unread, lambda: check_cluster(cluster())),
]


def test_an_operator_fills_the_nodes_evenly_until_they_are_full() -> None:
    found = of(several(dict.fromkeys(range(1, 6), "nfs"), nodes=SMALL))
    assert [target for target, fate in fates(found).values() if fate is RestartFate.STARTS] == ["pve2", "pve3"] * 2
    assert fates(found)[5][1] is RestartFate.NO_ROOM
    assert found.restarts[4].why == "it needs 4 GiB of memory, but pve2 has only 0 MiB left"


def test_the_ha_manager_does_not_look_at_memory() -> None:
    found = of(several(dict.fromkeys(range(1, 6), "nfs"), nodes=SMALL, managed=True))
    assert fates(found)[5] == ("pve2", RestartFate.NO_ROOM)
    assert all(item.by_ha for item in found.restarts)


def test_a_replica_is_as_old_as_its_last_run() -> None:
    copies = (job("pve2", last_sync=NOW - 3000), job("pve3", last_sync=NOW - 1000))
    (restart,) = of(cluster(config={"scsi0": "tank:vm-104-disk-0,size=32G"}, replication_jobs=copies)).restarts
    assert (restart.target, restart.loss, restart.fate) == ("pve3", 1000, RestartFate.STARTS)


def test_the_ha_manager_does_not_look_for_replicas() -> None:
    jobs = (ReplicationJob("1-0", 1, "pve1", "pve3", last_sync=NOW - 60),)
    state = several({1: "tank"}, managed=True, replication_jobs=jobs)
    (restart,) = of(state).restarts
    assert (restart.target, restart.why) == ("pve2", "pve2 has no copy of its disks")
    rule = HaRule("near", "node-affinity", ("vm:1",), nodes={"pve1": 0, "pve3": 0}, strict=True)
    assert fates(of(replace(state, ha_rules=(rule,)))) == {1: ("pve3", RestartFate.STARTS)}


def test_a_failing_job_leaves_it_open_what_the_copy_has() -> None:
    jobs = (ReplicationJob("1-0", 1, "pve1", "pve3", last_sync=NOW - 60, fail_count=2),)
    assert fates(of(several({1: "tank"}, replication_jobs=jobs))) == {1: ("pve3", RestartFate.UNKNOWN)}


def test_guests_that_must_be_apart_do_not_meet() -> None:
    rule = HaRule("apart", "resource-affinity", ("vm:1", "vm:2", "vm:3"), positive=False)
    found = of(several(dict.fromkeys((1, 2, 3), "nfs"), managed=True, ha_rules=(rule,)))
    assert fates(found) == {
        1: ("pve2", RestartFate.STARTS),
        2: ("pve3", RestartFate.STARTS),
        3: (None, RestartFate.CANNOT_START),
    }


def test_stopped_guests_and_templates_do_not_start() -> None:
    guests = (replace(VM, status="stopped"), replace(VM, vmid=105, template=True, status="stopped"))
    assert of(cluster(guests=guests)).restarts == ()


@pytest.mark.parametrize(("online", "quorate"), [(5, True), (4, True), (3, False)])
def test_quorum_takes_a_majority_of_all_nodes(online: int, quorate: bool) -> None:
    nodes = tuple(Node(f"pve{n}", "online" if n <= online else "offline", maxmem=64 * GIB) for n in range(1, 6))
    assert of(cluster(nodes=nodes)).quorate is quorate


def test_the_table_says_it_in_a_line_per_node() -> None:
    state = several({1: "nfs", 2: "nfs", 3: "tank"})
    result = preflight_result.result(state, check_cluster(state), {})
    lines = [text for text, _colour in node_failures.lines(result["node_failures"], 140)]
    assert lines[1] == "If pve1 fails, 1 guest would stay down."
    assert " ".join(lines[3].split()) == "pve1 1 on pve2, 1 on pve3 2 guests 1 cannot start elsewhere"
    assert lines[4].split() == ["pve2", "no", "running", "guests"]


def test_the_table_of_a_large_cluster_counts_the_nodes() -> None:
    guests = [{"target": f"pve{number}", "state": "starts"} for number in range(2, 33)]
    failed = dict.fromkeys(
        ("cannot_start", "no_room", "unknown", "others_hang", "others_unknown", "by_hand", "loss_s"), 0
    )
    rows = node_failures.table([{**failed, "node": "pve1", "quorate": True, "guests": guests}])
    assert rows[0]["cells"]["Its guests start"] == "31 on 31 nodes"


def test_the_answer_does_not_hide_that_a_person_has_to_start_the_guests():
    row = {"node": "pve1", "guests": [{}], "cannot_start": 0, "no_room": 0, "unknown": 0, "quorate": True}
    row |= {"others_hang": 0, "others_unknown": 0}
    assert "you have to start up to 6 by hand" in node_failures.answer([row | {"by_hand": 6}, row | {"by_hand": 0}])
    assert node_failures.answer([row | {"by_hand": 0}]).startswith("Any node can fail")


def test_the_remedy_fits_what_keeps_the_guest_from_starting():
    device = parse_guest_config(1, "qemu", "pve1", {"scsi0": "nfs:vm-1-disk-0,size=8G", "hostpci0": "0000:41:00.0"})
    (with_device,) = of(several({1: "nfs"}, guest_configs=(device,))).findings()
    (with_disk,) = of(several({1: "tank"})).findings()
    assert with_device.remedy == "give another node what the guest needs, or remove that from the guest"
    assert with_disk.remedy == "replicate the disks, or move them to shared storage"
