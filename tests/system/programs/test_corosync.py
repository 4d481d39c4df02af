# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Our count of the votes, and the lab's, agree with corosync after nodes have really stopped."""

from __future__ import annotations

from contextlib import ExitStack

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.votes import parse_votes, spare_by_corosync
from pve_lab.control import execute
from tests.helpers.client import Lab
from tests.helpers.prerequisites import require, require_namespaces
from tests.system.programs.corosync import cluster
from tests.system.programs.waiting import until


@pytest.fixture
def stack():
    require("corosync", "corosync-qdevice", "corosync-qnetd", "iproute2")
    require_namespaces("ip link add type veth && ip link add type bridge")
    with ExitStack() as found:
        yield found


def spare_after(first, nodes_left, foreseen):
    """Wait for the new membership. Corosync answers only after the QDevice has decided on it."""
    until(lambda: first.number("Nodes") == nodes_left, first.quorumtool)
    assert first.number("Total votes") - first.number("Quorum") == foreseen, first.quorumtool()
    assert ("Quorate:          Yes" in first.quorumtool()) == (foreseen >= 0)


@pytest.mark.parametrize(
    ("weights", "qdevice"),
    [*(((1,) * size, state) for size in (2, 3, 4) for state in ("up", "down", "absent")), ((1, 1, 3), "absent")],
    ids=str,
)
def test_one_node_after_the_other_stops(stack, weights, qdevice):
    hub, nodes = cluster(stack, weights, qdevice != "absent")
    first = nodes["pve1"]
    if qdevice == "down":
        hub.stop()
        until(lambda: all(node.qdevice()["State"] != "Connected" for node in nodes.values()), first.qdevice)
    device = qdevice != "absent" and {"connected": qdevice == "up"}
    lab = Lab.from_dict({"nodes": list(nodes), "votes": dict(zip(nodes, weights, strict=True)), "qdevice": device})
    rows = lab.get("/cluster/config/nodes")
    counted = parse_votes(nodes, rows, first.qdevice())
    assert counted == parse_votes(nodes, rows, lab.get("/cluster/config/qdevice"))
    assert counted.expected == first.number("Expected votes")
    absent, own = set(), lab.cluster.nodes["pve1"]
    for nodeid in range(len(nodes), 1, -1):
        name = f"pve{nodeid}"
        absent.add(name)
        keeps = counted.spare(absent) >= 0
        for output in (first.quorumtool(), execute(lab.cluster, own, ["corosync-quorumtool", "-s"])["output"]):
            assert (spare_by_corosync(output, [nodeid], counted.qdevice) >= 0) == keeps, output
        nodes[name].stop()
        spare_after(first, nodeid - 1, counted.spare(absent))
        lab.cluster.power_off(lab.cluster.nodes[name])
        assert lab.cluster.quorate(own) == keeps
    if not keeps:
        # What pvecm expected runs. The votes of a QDevice stay expected.
        first.run("corosync-quorumtool -e 1")
        execute(lab.cluster, own, ["pvecm", "expected", "1"])
        assert lab.cluster.quorate(own) == (qdevice == "absent")
        lowered = 1 + (counted.qdevice.votes if counted.qdevice else 0)
        until(lambda: first.number("Expected votes") == lowered, first.quorumtool)
        assert ("Quorate:          Yes" in first.quorumtool()) == (qdevice == "absent")


def test_corosync_knows_that_the_remaining_node_has_lost_the_qdevice(stack):
    _hub, nodes = cluster(stack, (1, 1), True)
    nodes["pve1"].stop("corosync-qdevice")
    until(lambda: nodes["pve2"].quorumtool().count("A,V,") == 1, nodes["pve2"].quorumtool)
    by_api = parse_votes(nodes, [], nodes["pve2"].qdevice())
    assert by_api.spare(["pve2"]) == 0
    assert spare_by_corosync(nodes["pve2"].quorumtool(), [2], by_api.qdevice) == -1
    nodes["pve2"].stop()
    spare_after(nodes["pve1"], 1, -1)


def test_corosync_knows_two_node(stack):
    _hub, nodes = cluster(stack, (1, 1), False, "two_node: 1")
    assert spare_by_corosync(nodes["pve2"].quorumtool(), [2], None) == 0
    nodes["pve2"].stop()
    spare_after(nodes["pve1"], 1, 0)
