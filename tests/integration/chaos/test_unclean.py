# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The judge of upgrades of clusters that are not clean. The benchmark ``unclean`` runs them, and its test one."""

from __future__ import annotations

from unittest import mock

import pytest

from tests.helpers.wire import connected, scratch
from tests.integration.chaos.unclean import QEMU, REDUNDANT, UncleanUpgrade

UPGRADE = "ansible_collections.pve.mobility.plugins.module_utils.execution.upgrade"


def cluster():
    return {
        "node_defaults": {"release": 9.2, "pci": ["0000:41:00.0"]},
        "nodes": {"pve1": {"updates": QEMU}, "pve2": {}, "pve3": {}},
        "storages": {"pbs": {"type": "pbs", "server": "10.0.0.9", "datastore": "a", "size": "5T", "online": False}},
        "guests": {100: {"node": "pve1", "name": "g100", "hostpci0": "0000:41:00.0"}},
    }


@pytest.mark.parametrize(
    ("broken", "verdicts"),
    [
        ("finish.describe_old_code", {"old_qemu_not_named"}),
        ("baseline.faults_of", {"stranded", "not_as_before"}),
    ],
)
def test_the_judge_finds_a_fault_of_the_upgrade(broken, verdicts):
    with mock.patch(f"{UPGRADE}.{broken}", return_value=[]):
        wrong = UncleanUpgrade(0, cluster(), kills=0).run().wrong
    assert {verdict for verdict, _text in wrong} == verdicts


@pytest.mark.parametrize(
    ("broken", "value", "verdict"),
    [
        ("node_health.find_lost_parts", [], "round_after_worse_node"),
        ("run.UpgradeProgress.versions_for", {}, "versions_not_kept"),
        ("versions.describe_version_differences", [], "versions_not_named"),
        ("start.noted_safeguards", [], "resumed_without_safeguards"),
    ],
)
def test_the_judge_finds_a_fault_between_the_runs(broken, value, verdict):
    updates = {"qemu-server": "9.2.7", "intel-microcode": "3.2"}
    nodes = {"pve1": {"updates": updates | QEMU}, "pve2": {}, "pve3": {}}
    chaos = UncleanUpgrade(0, {"node_defaults": {"release": 9.2, "updates": updates, **REDUNDANT}, "nodes": nodes})
    chaos.dice.random, chaos.dice.choice = lambda: 0.3, lambda _parts: "link:1"
    chaos.weaken_nodes()
    chaos.dice.random, chaos.published = lambda: 0.5, 1
    with scratch(), connected(chaos.lab), mock.patch(f"{UPGRADE}.{broken}", return_value=value):
        chaos.job(max_nodes=1)
        chaos.change_the_repository()
        chaos.resume_without_options()
        chaos.job()
    assert {verdict for verdict, _text in chaos.wrong} == {verdict}


def test_a_node_keeps_an_installed_version_that_no_repository_has():
    """In this run, a newer qemu-server is published after the first node is finished."""
    chaos = UncleanUpgrade(3).run()
    assert chaos.published
    assert chaos.wrong == []
