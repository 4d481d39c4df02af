# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Where the repair of placement may send a guest, which versions a node may get, and when it is whole."""

from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked, MobilityError, TaskFailed
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.health import find_lost_parts
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output
from ansible_collections.pve.mobility.plugins.module_utils.execution.upgrade import node_health, versions
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import parse_guest_config
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.placement import Placement, PlacementRule
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Policy
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.repair import Repair
from tests.unit.checks.made import GIB, VM, cluster
from tests.unit.guards import refuses


def repair(*, memory=4, level=(9, 2), config=None):
    """Two guests belong on pve2, which has 64 GiB."""
    guests = tuple(replace(VM, vmid=vmid, maxmem=memory * GIB) for vmid in (100, 101))
    lines = {"memory": memory * 1024} | (config or {})
    state = cluster(
        guests=guests, guest_configs=tuple(parse_guest_config(vmid, "qemu", "pve1", lines) for vmid in (100, 101))
    )
    rule = PlacementRule("licence", frozenset((100, 101)), "", nodes=frozenset(["pve2"]))
    levels = {"pve1": (9, 2), "pve2": level, "pve3": (9, 2)}
    return Repair(state, Policy(Options(placement=Placement((rule,)))), levels, None).targets()


def test_the_repair_of_placement_keeps_to_capacity_versions_and_checks():
    assert repair() == repair(level=(9, 3)) == {100: "pve2", 101: "pve2"}
    assert len(repair(memory=40)) == 1, "each fits, but not both"
    assert repair(level=(9, 1)) == {}
    assert repair(config={"hostpci0": "0000:01:00.0"}) == {}


def upgrade(*, accept=(), hooks=(), goal="", **node):
    run = mock.Mock()
    run.request = SimpleNamespace(accept_checks=accept, hooks=hooks, back_timeout=0)
    run.progress.nodes, run.progress.versions = {"pve1": SimpleNamespace(**node)}, {}
    run.progress.choices.goal = goal
    run.session.clock.monotonic.return_value = 0.0
    return run


@pytest.mark.parametrize(
    ("change", "got", "refused"),
    [
        ({}, "9.3.1", True),
        ({}, "9.2.11", False),
        ({"hooks": ()}, "9.3.1", False),
        ({"goal": ""}, "9.3.1", False),
        ({"before": "9.3.0"}, "9.3.1", False),
        ({"installs": False}, "9.3.1", False),
    ],
)
def test_own_tasks_may_not_take_a_node_beyond_the_goal(change, got, refused):
    run = upgrade(**{"hooks": ("install",), "goal": "9.2", "before": "9.1.4", "installs": True} | change)
    assert refuses(TaskFailed, versions.note_installed, run, "pve1", {"pve-manager": got}) is refused


@pytest.mark.parametrize(
    ("built_for", "accept", "refused"),
    [("7.0.2-1-pve", (), False), ("6.17.4-1-pve", (), True), ("", ("dkms",), False), ("", ("dkms:nvidia",), False)],
)
def test_the_next_kernel_needs_the_modules(built_for, accept, refused):
    run = upgrade(accept=accept, modules=("nvidia",))
    texts = ("6.17.4-1-pve", "6.17.4-1-pve\n7.0.2-1-pve", f"nvidia/570.1, {built_for}, x86_64: installed")
    run.host.run.return_value = [Output(0, text) for text in texts]
    assert refuses(Blocked, node_health.require_modules, run, "pve1") is refused


BEFORE = {"links:0": ("2", "3"), "ports:bond0": ("eno1", "eno2")}


@pytest.mark.parametrize(
    ("now", "accept", "lost"),
    [
        ({"ports:bond0": ("nic0", "nic1")}, (), []),
        ({"ports:bond0": ("eno1",)}, (), ["ports:bond0"]),
        ({"ports:bond0": ("eno1",)}, ("ports",), []),
        ({"links:0": ("3",)}, (), ["links:0"]),
        ({"links:0": ("3",)}, ("links:0",), []),
        ({"links:0": ("2",)}, (), []),
    ],
)
def test_what_a_node_has_lost(now, accept, lost):
    assert [item.part for item in find_lost_parts(BEFORE, BEFORE | now, {"2": "pve2"}, accept)] == lost


@pytest.mark.parametrize(
    ("before", "now", "rc", "unused", "error", "warns"),
    [
        (BEFORE, BEFORE, 0, False, "", False),
        (BEFORE, {}, 0, False, "worse than before", False),
        (BEFORE, {}, 0, True, "", True),
        (BEFORE, BEFORE, 255, False, "unknown", False),
        (None, {}, 0, False, "", True),
    ],
)
def test_a_node_is_only_back_when_it_is_whole(before, now, rc, unused, error, warns):
    run = upgrade(health=before)
    run.session.retry.return_value = []
    run.host.run_on.return_value, run.session.get.return_value = [Output(rc, "")] * 2, []
    reading = SimpleNamespace(expected=dict, working=lambda: now, not_attached=lambda *_: unused)
    with (
        mock.patch.multiple(node_health, HealthReading=lambda _outputs: reading, wait=lambda look, *_: look()),
        pytest.raises(MobilityError, match=error) if error else nullcontext(),
    ):
        node_health.require_health_restored(run, "pve1")
    assert run.warn.called is warns


def test_a_node_that_has_lost_only_a_key_is_not_back():
    run = upgrade(health=BEFORE)
    run.session.get.return_value = []
    run.session.retry.return_value = [Storage("vault", "zfspool", where="tank/vault")]
    run.host.run_on.return_value = [Output(0, "tank/vault\ttank/vault\tunavailable"), Output(0, "")]
    reading = SimpleNamespace(expected=dict, working=lambda: BEFORE)
    with (
        mock.patch.multiple(node_health, HealthReading=lambda _outputs: reading, wait=lambda look, *_: look()),
        pytest.raises(MobilityError, match="the key of tank/vault is not loaded"),
    ):
        node_health.require_health_restored(run, "pve1")
