# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A plan reads the lists of the whole cluster as often for many guests as for few."""

from collections import Counter
from unittest import mock

import pytest

from tests.helpers.by_token import succeeds
from tests.helpers.client import Lab
from tests.helpers.wire import scratch

LISTS = ("/cluster/ha/status/manager_status", "/cluster/replication", "/storage", "/nodes/pve1/storage/tank/content")
STORAGES = {
    "tank": {"type": "zfspool", "pool": "tank", "size": "1T"},
    "nfs": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images"},
}


def lists_read(count):
    guests = {100 + number: {"node": "pve1", "memory": "1G", "disk": "nfs:1G", "ha": True} for number in range(count)}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2"], "storages": STORAGES, "ha": {"settled": True}, "guests": guests})
    wish = {"layouts": {str(vmid): {} for vmid in guests}, "node": "pve2", "storage": "tank", "replicas": ["pve1"]}
    with scratch(), mock.patch.object(lab, "request", wraps=lab.request) as request:
        assert succeeds(lab, "guest_layout", **wish, check=True)["changed"]
    asked = (call.args[1:] for call in request.call_args_list)
    return Counter(path for path, params in asked if path in LISTS and "vmid" not in params)


@pytest.mark.plain_cluster("disks")
def test_more_guests_cost_no_more_lists():
    assert lists_read(5) == lists_read(2) != {}
