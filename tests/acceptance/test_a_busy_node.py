# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A colleague copies a disk while the node is to reboot."""

from __future__ import annotations

import pytest

from tests.acceptance.judge import disks_of
from tests.acceptance.lab import LabCluster
from tests.acceptance.stage import FILES_PATH, NAME
from tests.acceptance.usual_guests import USUAL

HERE, THERE = f"{NAME}-test-here", f"{NAME}-test-there"
DATA_MIB, COPY_S = 6, 300


@pytest.mark.covers("rolling_upgrade")
def test_the_node_reboots_only_after_the_copy(cluster, stage, user, judge):
    if isinstance(cluster, LabCluster):
        pytest.skip("the lab's time outruns the copy; tests/integration/test_idle_reboot.py tries this there")
    if not stage.survives_a_node:
        pytest.skip("the cluster has no quorum while a node reboots")
    node = cluster.nodes[0]
    stage.remove_guests(*USUAL)
    for storage in (HERE, THERE):
        cluster.change(
            "POST", "/storage", storage=storage, type="dir", content="images", path=f"{FILES_PATH}/{storage}"
        )
    place = stage.create_vm(9189, "archive", HERE)
    path = judge.path(dict(disks_of(cluster.get(f"{place}/config")))["virtio0"])
    cluster.run(node, "dd", "if=/dev/urandom", f"of={path}", "bs=1M", "seek=1", f"count={DATA_MIB}", "conv=notrunc")
    boot = judge.boot_id(node)
    user.grant("everyday")

    bwlimit = DATA_MIB * 1024 // COPY_S
    upid = cluster.begin("POST", f"{place}/move_disk", disk="virtio0", storage=THERE, bwlimit=bwlimit)
    output = user.run(f"rolling_upgrade -e auto=true -e nodes={node} -e restart_only=true")
    assert upid in output, "it has waited for that task"
    cluster.finish(upid)
    assert judge.boot_id(node) != boot
