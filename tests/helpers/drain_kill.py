# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The cluster of the tests that break a drain off."""

from __future__ import annotations

import copy
from typing import Any

from tests.helpers.client import Lab
from tests.helpers.drain_case import CLUSTER

SCENARIO: dict[str, Any] = {
    **CLUSTER,
    "nodes": {"pve1": {"pci": ["0000:41:00.0"]}, "pve2": {}, "pve3": {}},
    "guests": {
        **{vmid: CLUSTER["guests"][vmid] for vmid in (100, 101, 103, 104, 200)},
        120: {"node": "pve1", "name": "gpu", "memory": "2G", "disk": "ceph:8G", "hostpci0": "0000:41:00.0"},
    },
}


def start() -> Lab:
    lab = Lab.from_dict(copy.deepcopy(SCENARIO))
    lab.advance(30.0)
    return lab
