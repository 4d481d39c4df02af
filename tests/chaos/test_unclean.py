# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The judge of upgrades of clusters that are not clean. The benchmark ``unclean`` runs them, and its test one."""

from __future__ import annotations

from unittest import mock

import pytest

from tests.chaos.unclean import QEMU, UncleanUpgrade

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
        ("finish.not_in_effect", {"old_qemu_not_named"}),
        ("baseline.faults_of", {"stranded", "not_as_before"}),
    ],
)
def test_the_judge_finds_a_fault_of_the_upgrade(broken, verdicts):
    with mock.patch(f"{UPGRADE}.{broken}", return_value=[]):
        wrong = UncleanUpgrade(0, cluster(), kills=0).run().wrong
    assert {verdict for verdict, _text in wrong} == verdicts
