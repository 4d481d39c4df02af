# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before a guest is taken from a node, a vote is given up, or a process is killed."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked, Conflict, NoQuorum
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.life import sign_of_life
from ansible_collections.pve.mobility.plugins.module_utils.execution.offsite.restore_guest import Target
from ansible_collections.pve.mobility.plugins.module_utils.execution.recovery import proof, receivers
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.streams import StreamReceiver, has_sender

from . import FAILS, OK

STATUS = [{"type": "cluster", "name": "pve1", "online": 1}, {"type": "node", "name": "pve1", "ip": "10.0.0.1"}]
LINKS = [{"name": "pve1", "ring1_addr": "10.1.0.1"}, {"name": "pve2", "ring1_addr": "10.1.0.2"}]
DISK = "vm-100-disk-0"


@pytest.mark.parametrize(
    ("answering", "answer", "sign"),
    [
        ("10.0.0.1", OK, "10.0.0.1 answers pings"),
        ("10.1.0.1", OK, "10.1.0.1 answers pings"),
        ("uname", OK, "10.0.0.1 answers on the port of SSH"),
        ("uname", Output(255, "Permission denied (publickey)"), "10.0.0.1 answers on the port of SSH"),
        ("10.1.0.2", OK, ""),
    ],
)
def test_each_sign_of_life_counts_alone(answering, answer, sign):
    def run(*commands):
        return [answer if command[-1] == answering else FAILS for command in commands]

    assert sign_of_life(run, "pve1", STATUS, LINKS) == sign
    assert sign_of_life(run, "pve1", [STATUS[1] | {"online": 1}], LINKS) == "it is a member of the cluster"


@pytest.mark.parametrize(
    ("online", "guest", "powered_off", "ping", "said"),
    [
        (1, {}, ("pve1",), 1, "exists in the cluster, on pve1. Remove it"),
        (0, {"hastate": "started"}, ("pve1",), 1, "HA manager may still start"),
        (0, {}, (), 1, "may still run it"),
        (0, {}, ("pve1",), 0, "is not off"),
    ],
)
def test_a_restore_replaces_no_guest_that_may_run(online, guest, powered_off, ping, said):
    host = Mock(**{"api.return_value": [], "command.return_value": (ping, "", "")})
    target = Target(host=host, node="pve2", storage="tank", powered_off=powered_off)
    target.status = [STATUS[1] | {"online": online}]
    target.guests = {100: {"vmid": 100, "type": "qemu", "node": "pve1", **guest}}
    with pytest.raises((Blocked, Conflict), match=said):
        target.require_free_id(100)
    assert target.require_free_id(101) == ""


def recovery(powered_off=("pve1",), check=False, fencing="", **answers):
    """pve1 is dead. :param answers: of the nodes to any command."""
    run = Mock(node="pve1", check=check, **{"shell.here": "pve2", "shell.entry": "pve2", "is_back.return_value": False})
    run.request = SimpleNamespace(powered_off=powered_off, fencing=fencing, lower_expected_votes=True)
    run.result = SimpleNamespace(notes=[], failures=[], changed=False, needs_proof=True)
    run.state.nodes = [SimpleNamespace(name=name, online=name != "pve1") for name in ("pve1", "pve2", "pve3")]
    run.state.offline, run.state.quorate, run.state.voting.qdevice = frozenset({"pve1"}), False, None
    run.state.voting.left.return_value = 1
    run.session.clock.monotonic.return_value = 0.0
    run.shell.run.side_effect = lambda node, _command: [answers.get(node, Output(0, "Quorate: No"))]
    return run


@pytest.mark.parametrize(
    ("given", "seen", "said"),
    [
        ({}, ("pve2", "pve1"), "as seen from pve2"),
        ({}, ("pve3", "pve1"), "as seen from pve3"),
        ({"pve2": FAILS}, ("pve2", "pve1"), "as seen from pve2"),
        ({"pve3": FAILS}, ("pve3", "pve1"), ""),
        ({"fencing": "planned"}, ("pve2", "pve1"), ""),
        ({"fencing": "planned", "powered_off": ("pve1", "pve4")}, ("pve2", "pve4"), "pve4 is not off"),
        ({"powered_off": ()}, None, "not certain"),
        ({"powered_off": (), "check": True}, ("pve2", "pve1"), ""),
    ],
)
def test_a_node_is_only_off_by_the_users_word_and_for_both_witnesses(given, seen, said, monkeypatch):
    monkeypatch.setattr(proof, "sign_of_life", lambda run, name, *_rows: "alive" * ((run.args[0], name) == seen))
    run = recovery(**given)
    if said:
        with pytest.raises(Blocked, match=said):
            proof.require_off(run)
    else:
        proof.require_off(run)
        assert bool(run.result.notes) == run.check


@pytest.mark.parametrize(
    ("change", "said"),
    [
        ({"state.offline": frozenset({"pve1", "pve3"})}, "pve3 is missing too"),
        ({"state.voting.qdevice": SimpleNamespace(votes=1)}, "Bring the QDevice back"),
        ({"state.voting.qdevice": SimpleNamespace(votes=0), "state.voting.spare.return_value": 0}, "may vote for pve1"),
        ({"request.lower_expected_votes": False}, "set lower_expected_votes"),
        ({"shell.run.side_effect": [[FAILS]]}, "Corosync does not run"),
        ({"shell.run.side_effect": [[Output(0, "Quorate: No")], [FAILS]]}, "gave pve2 no quorum"),
    ],
)
def test_each_obstacle_keeps_the_votes(change, said, monkeypatch):
    monkeypatch.setattr(proof, "has_quorum", lambda _session: True)
    run = recovery()
    run.configure_mock(**change)
    with pytest.raises(NoQuorum, match=said):
        proof.require_quorum(run)
    assert not run.result.changed


@pytest.mark.parametrize(
    ("quorate", "check", "lowered"), [(False, False, True), (False, True, False), (True, False, False)]
)
def test_votes_are_only_lowered_without_a_quorum_and_for_real(quorate, check, lowered, monkeypatch):
    monkeypatch.setattr(proof, "has_quorum", lambda _session: True)
    run = recovery(check=check)
    run.state.quorate = quorate
    proof.require_quorum(run)
    assert (("pvecm", "expected", "1") in [call.args[1] for call in run.shell.run.call_args_list]) == lowered
    assert (run.result.changed, bool(run.result.notes)) == (not quorate, not quorate)


def test_check_mode_only_lists_an_obstacle_while_nobody_has_called_the_node_off():
    for given in ({"check": True}, {"powered_off": ()}):
        with pytest.raises(NoQuorum):
            proof.require_quorum(recovery(pve2=FAILS, **given))
    run = recovery(powered_off=(), check=True, pve2=FAILS)
    proof.require_quorum(run)
    assert (len(run.result.failures), run.result.needs_proof) == (1, False)


@pytest.mark.parametrize(
    ("change", "said"),
    [
        ({"shell.entry": "pve1"}, "lose its shell"),
        ({"shell.run.side_effect": [[FAILS]]}, "cannot reach it"),
        ({"is_back.return_value": True}, "has just joined"),
    ],
)
def test_no_power_is_cut_if_the_recovery_cannot_follow(change, said):
    run = recovery()
    proof.require_fit_to_fence(run, ["pve3"])
    run.configure_mock(**change)
    with pytest.raises(Blocked, match=said):
        proof.require_fit_to_fence(run, ["pve3"])


def watching(guest=None, offline=("pve1",)):
    run = recovery()
    run.state.offline, run.state.guest.return_value = frozenset(offline), guest
    found = object.__new__(receivers.WaitingReceivers)
    found._run, found._guests, found._pools = run, {100}, {"tank"}
    return found


@pytest.mark.parametrize(
    ("disk", "dataset", "ours"),
    [(DISK, f"tank/{DISK}", True), (DISK, "", True), (DISK, f"other/{DISK}", False), ("vm-101-disk-0", "", False)],
)
def test_only_receivers_of_the_recovered_guests_are_ours(disk, dataset, ours):
    assert watching().is_ours(StreamReceiver(disk=disk, dataset=dataset)) == ours


@pytest.mark.parametrize(
    ("guest", "offline", "sender"),
    [
        (None, ["pve1"], True),
        (Guest(100, "qemu", "pve1"), ["pve1"], False),
        (Guest(100, "qemu", "pve3"), ["pve1", "pve3"], True),
        (Guest(100, "qemu", "pve2", lock="create"), ["pve1"], True),
        (Guest(100, "qemu", "pve2"), ["pve1"], False),
        (Guest(100, "qemu", "pve3", lock="create"), ["pve1"], False),
    ],
)
def test_a_receiver_is_spared_while_any_other_node_may_feed_it(guest, offline, sender):
    assert watching(guest, offline).is_being_sent(StreamReceiver(disk=DISK), "pve2", lambda _node: "") == sender


@pytest.mark.parametrize(("disk", "age", "fed"), [(DISK, 60, True), (DISK, 5, False), ("vm-100-disk-1", 60, False)])
def test_only_an_older_sender_of_the_same_disk_feeds(disk, age, fed):
    text = f"1 0 99 init\n7 1 {age} zfs send -Rpv -- tank/{disk}@__replicate_100-0_1__\n"
    assert has_sender(StreamReceiver(disk=DISK, age_s=50), text) == fed
