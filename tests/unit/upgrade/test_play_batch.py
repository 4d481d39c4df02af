# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which batch of a play resumes an unfinished upgrade."""

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.common.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.play_batch import PlayBatch, reason_to_wait
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.progress import (
    NodeProgress,
    NodeStep,
    UpgradeProgress,
)


def waits(steps):
    progress = UpgradeProgress("id", {node: NodeProgress(NodeStep(step)) for node, step in steps.items()})
    return bool(reason_to_wait(PlayBatch(nodes=("pve2",), later=("pve3",)), progress))


@pytest.mark.parametrize("step", ["waiting", "install", "done"])
def test_an_upgrade_belongs_to_the_batch_of_its_node(step):
    assert not waits({"pve2": step})
    assert waits({"pve3": step})
    with pytest.raises(Invalid, match="--limit for pve1"):
        waits({"pve1": step})


def test_open_nodes_come_first_and_are_finished_together():
    assert not waits({"pve1": "waiting", "pve2": "waiting"})
    assert waits({"pve2": "waiting", "pve3": "restart"})
    with pytest.raises(Invalid):
        waits({"pve2": "restart", "pve3": "restart"})
