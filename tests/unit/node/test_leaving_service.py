# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the quorum, Ceph, tasks and guests say before a node leaves service."""

from types import SimpleNamespace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.node import (
    busy,
    quorum,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.ceph import LiveCeph
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.processes import running_guests
from tests.unit.api.canned import outcome
from tests.unit.move.canned import MANAGER, Canned, Shell, task


def voting(votes, qdevice=None, status=None):
    rows = [
        {"name": f"pve{number}", "node": f"pve{number}", "quorum_votes": count} for number, count in enumerate(votes, 1)
    ]
    return Canned(
        {"/cluster/config/nodes": rows, quorum.QDEVICE: qdevice or {}, MANAGER: {} if status is None else status}
    )


def losses(session, online, without):
    nodes = {f"pve{number}": state == "+" for number, state in enumerate(online, 1)}
    return quorum.quorum_losses(session, nodes, without, None, "accept")


@pytest.mark.parametrize(
    ("votes", "online", "without", "who", "remedy", "may_accept"),
    [
        ("11", "++", [], "one more node", "add a QDevice", True),
        ("11", "+-", ["pve1"], "pve1", "bring back pve2", False),
        ("111", "+++", ["pve2", "pve1"], "pve1 and pve2", "take fewer nodes", False),
        ("131", "+++", [], "pve2", "give all nodes the same", False),
        ("1", "+", [], None, None, None),
        ("111", "+++", [], None, None, None),
    ],
)
def test_the_remedy_for_a_lost_quorum(votes, online, without, who, remedy, may_accept):
    found = [
        (
            loss.message.partition(" the cluster")[0],
            loss.remedy.startswith(remedy),
            "Or add accept=quorum" in loss.remedy,
        )
        for loss in losses(voting(votes), online, without)
    ]
    assert found == [(f"without {who}", True, may_accept)] * bool(who)


def test_votes_that_cannot_be_read_are_not_to_be_accepted():
    (loss,) = losses(Canned({MANAGER: {}}), "++", [])
    assert loss.remedy == f"the votes could not be read: check that the API answers {quorum.QDEVICE}"


def daemon(name, kind="osd"):
    return SimpleNamespace(id=name, name=f"{kind}.{name}", kind=kind, node="pve1", version="18")


def live(answers=None, daemons=("1",), kind="osd", foreseen="", recovering=False, nodes=("pve1",)):
    found = [daemon(name, kind) for name in daemons]
    state = SimpleNamespace(
        nodes=nodes,
        noout=False,
        recovering=recovering,
        on=lambda _names, wanted: found * (wanted == kind),
        obstacle=lambda *_given: foreseen,
        outdated=lambda *_given: found,
    )
    return LiveCeph(Canned(answers), "/ceph", state)


VERSIONS = {"/cluster/ceph/metadata": {"node": {"pve1": {"version": {"str": "19"}}}}}


@pytest.mark.parametrize(
    ("node", "accept", "daemons", "found"),
    [
        ("pve1", [], "1", ["osd.1 on pve1 still runs Ceph 18, but 19 is installed"]),
        ("pve1", [], "", []),
        ("pve1", ["DAEMON_OLD_VERSION"], "1", []),
        ("pve2", [], "1", ["pve2 has not reported its version of Ceph"]),
        ("pve3", [], "1", []),
    ],
)
def test_daemons_have_to_run_the_installed_ceph(node, accept, daemons, found):
    assert [
        text for text, _remedy in live(VERSIONS, daemons, nodes=("pve1", "pve2")).version_objections(node, accept)
    ] == found


BUSY, NO = Output(16, "Error EBUSY: unsafe"), "Ceph cannot do without pve1"


@pytest.mark.parametrize(
    ("nodes", "daemons", "foreseen", "found"),
    [
        (["pve1"], "12", "", ["osd.2 is not safe to stop"]),
        ([], "12", "", []),
        ([], "12", "size", ["size"]),
        (["pve1"], "1", "size", []),
    ],
)
def test_without_a_shell_the_api_is_asked_about_each_daemon(nodes, daemons, foreseen, found):
    asked = live(
        {"/ceph/cmd-safety": lambda given: {"safe": given["id"] == "1"}}, daemons, foreseen=foreseen, recovering=True
    )
    assert [text for text, _remedy in asked.stop_objections(nodes, [], None)] == [f"{NO}: {why}" for why in found]


@pytest.mark.parametrize(
    ("nodes", "tasks", "found"),
    [
        (["pve1"], [task("qmmove"), task("qmmove", node="pve2")], ["pve1"]),
        (None, [task("vncproxy"), task("qmmove", node="pve3"), task("qmmove", 0, 1)], []),
        (["pve2"], [task("qmigrate")], ["pve1"]),
        (["pve2"], [task("qmigrate", log=["target node: pve2"])], ["pve1"]),
        (["pve2"], [task("qmigrate", log=["target node: pve3"])], []),
        (["pve3"], [task("qmmove")], []),
    ],
)
def test_which_tasks_need_a_node(nodes, tasks, found):
    assert [row.node for row in busy.tasks_needing(Canned(tasks=tasks, offline=["pve3"]), nodes)] == found


def test_a_failed_list_of_processes_proves_nothing():
    assert (
        outcome(running_guests, "pve1", Output(2, "No"))
        == "Lost: It is unknown which guests run on pve1: No. Run this again when it answers."
    )


def test_several_nodes_are_named_in_their_order_and_asked_together():
    found = live(recovering=True).stop_objections(["pve10", "pve2"], [], Shell(BUSY))
    assert list(found) == [("Ceph cannot do without pve2 and pve10: unsafe", "take fewer nodes out of service at once")]
    assert losses(voting("1" * 10), "+" * 7 + "--+", ["pve10", "pve2", "pve3"])[0].message.startswith(
        "without pve2, pve3 and pve10 "
    )


def test_a_task_is_named_with_its_guest():
    found = busy.tasks_needing(Canned(tasks=[task("qmmove")]), None)
    assert busy.describe_tasks(found) == "a disk move of 104 is running on pve1 (root@pam)"
