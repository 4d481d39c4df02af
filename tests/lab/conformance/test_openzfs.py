# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lab's ``zfs`` against a recording of OpenZFS 2.4.5: ``openzfs/lab-comparison.json``, on a pool of 1 GiB."""

from __future__ import annotations

import json
import re
from pathlib import Path

from pve_lab.control import execute
from tests.helpers.client import Lab

RECORDED = json.loads((Path(__file__).parent / "openzfs/lab-comparison.json").read_text(encoding="utf-8"))


def comparable(text):
    """Without the time of a hold, and the list of algorithms."""
    return re.sub(r"\t\w{3} \w{3} .*|(?<=must be one of).*", "", text)


def test_the_lab_answers_each_command_as_openzfs_did():
    cluster = Lab.from_dict({"nodes": ["pve1"], "zfs_pools": {"tank1": {"size": "1G"}}}).cluster
    assert len(RECORDED) == 38
    for row in RECORDED:
        done = execute(cluster, cluster.nodes["pve1"], ["bash", "-o", "pipefail", "-c", row["command"]])
        expected = row["rc"], comparable(row["stdout"] + row["stderr"])
        assert (done["exit"], comparable(done["output"])) == expected, row["command"]
