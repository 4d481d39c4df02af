# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A VM with a shared device path. What the check predicts is compared with a migration that skips it."""

import pytest

from tests.helpers.by_token import task
from tests.helpers.client import Lab
from tests.helpers.wire import scratch

LUN = "/dev/mapper/lun1,shared=1,replicate=0,size=100G"


@pytest.mark.parametrize(
    ("release", "vm", "moves"),
    [
        (9.2, {"disk": "tank:1G"}, False),
        (9.2, {"disk": "tank:1G", "replicate": ["pve2"]}, False),
        (9.2, {"disk": "tank:1G", "running": False}, True),
        (9.2, {"disk": "ceph:1G", "cloudinit": "tank"}, True),
        (9.3, {"disk": "tank:1G"}, True),
    ],
)
def test_local_disks_beside_it_only_move_live_to_a_new_qemu_server(release, vm, moves):
    storages = {"tank": {"type": "zfspool", "pool": "tank"}, "ceph": {"type": "rbd", "pool": "vms"}}
    guests = {100: {"node": "pve1", "memory": "1G", "scsi1": LUN, **vm}}
    cluster = {"nodes": ["pve1", "pve2"], "node_defaults": {"release": release}, "storages": storages, "guests": guests}
    lab = Lab.from_dict(cluster)
    lab.advance(120)
    with scratch():
        foreseen = task(lab, "migrate", guest="100", target="pve2", check=True)
        result = task(lab, "migrate", guest="100", target="pve2", preflight="skip")
    assert (not foreseen.get("failed"), lab.cluster.guest(100).node == "pve2") == (moves, moves)
    assert moves or ("scsi1" in foreseen["msg"] and "unable to parse volume ID" in str(result))
