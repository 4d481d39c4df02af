# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps by hand tell a false refusal from one that prevents a loss."""

import pytest

from tests.integration.layout.by_hand import ORDERS
from tests.integration.layout.refusals import judge, obstacle
from tests.integration.layout.wishes import ZFS, Case

pytestmark = pytest.mark.plain_cluster("disks")


class Refused(Case):
    def run(self, _lab, **_options):
        return {"failed": True, "msg": "No."}


def refused(wish, release="9.2", **own):
    storages = {"tank": ZFS | {"pool": "tank"}, "fast": ZFS | {"pool": "fast"}, "ceph": {"type": "rbd", "pool": "vms"}}
    guest = {"node": "pve1", "memory": "1G", "disk": "tank:1G", "ha": True, "replicate": ["pve2"]} | own
    cluster = {"nodes": ["pve1", "pve2", "pve3"], "storages": storages, "guests": {100: guest}, "ha": {"settled": True}}
    return Refused(cluster | {"node_defaults": {"release": release}}, wish, {})


@pytest.mark.parametrize("release", ["8.4", "9.2"])
@pytest.mark.parametrize("kind", ["vm", "ct"])
def test_the_refusal_of_a_harmless_wish_is_false(kind, release):
    wish = {"node": "pve3", "storage": "fast", "replicas": ["pve1"], "allow_stop": True}
    assert judge(refused(wish, release, type=kind)) == ("refused in vain", ["No."])


def test_a_refusal_that_prevents_a_loss_is_not_false():
    assert judge(refused({"replicas": []})) == ("No.", [])


@pytest.mark.parametrize(
    ("wish", "guest", "reason"),
    [
        ({"replicas": []}, {}, "it loses its failover"),
        ({"replicas": ["pve1"]}, {"ha": False}, "it was without a replica"),
        ({"storage": "fast"}, {"type": "ct"}, "cannot move volumes of a running container"),
        ({"storage": "fast"}, {"cloudinit": "tank"}, "vm-100-cloudinit is left behind"),
        ({"storage": "tank"}, {"scsi1": "ceph:1G,replicate=0", "ha": False}, "nothing copies a disk"),
    ],
)
def test_what_the_steps_by_hand_cost_is_noticed(wish, guest, reason):
    assert reason in obstacle(refused(wish, **guest), ORDERS[0])
