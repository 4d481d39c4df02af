# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A disk that would lose its snapshots: the run says so, and the format that it advises keeps them."""

from __future__ import annotations

import re

import pytest

from tests.acceptance.cluster import ClusterError
from tests.acceptance.stage import FILES_PATH, NAME

THIN, DIRECTORY = f"{NAME}-test-thin", f"{NAME}-test-directory"
VM = 9190


@pytest.mark.covers("move_disk")
def test_the_advised_format_keeps_snapshots(cluster, stage, user):
    if not stage.thin_pools.group:
        pytest.skip("this test needs a volume group with free space")
    stage.add_thin_storage(THIN, "test-thin")
    cluster.change("POST", "/storage", storage=DIRECTORY, type="dir", path=f"{FILES_PATH}/disks", content="images")
    files = stage.shared or DIRECTORY
    warned, advised = (stage.create_vm(vmid, f"vm{vmid}", THIN) for vmid in (VM, VM + 1))
    user.grant("everyday")

    output = " ".join(user.run(f"move_disk -e guest={VM} -e storage={files} -e delete=true").split())
    assert "can take no more snapshots" in output
    with pytest.raises(ClusterError, match="snapshot feature is not available"):
        cluster.change("POST", f"{warned}/snapshot", snapname="later")

    option = re.search(r"format=\w+", output)[0]
    output = user.run(f"move_disk -e guest={VM + 1} -e storage={files} -e delete=true -e {option}")
    assert "snapshots-unsupported" not in output
    cluster.change("POST", f"{advised}/snapshot", snapname="later")
    assert "later" in [row["name"] for row in cluster.get(f"{advised}/snapshot")]
