# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Two guests of one task take turns on the link that pve1 shares with corosync, whatever each needs it for."""

from itertools import product

import pytest

from tests.helpers.by_token import succeeds
from tests.helpers.ha_rules import tasks
from tests.helpers.one_link import Watch, one_link_lab
from tests.helpers.wire import scratch
from tests.integration.layout.many import STORAGES

pytestmark = [pytest.mark.main_path, pytest.mark.plain_cluster("disks", "links", "limits")]

RECEIVING = ("replica_in", "migration_in", "disk_from_nfs")
SENDING = ("replica_out", "migration_out")


def guest_and_wish(use, other):
    """Return a guest that needs the link of pve1 for more than a minute, and its layout."""
    node, storage, wish = {
        "replica_in": (other, "tank", {"replicas": ["pve1"]}),
        "migration_in": (other, "tank", {"node": "pve1"}),
        "disk_from_nfs": ("pve1", "nfs", {"storage": "tank"}),
        "replica_out": ("pve1", "tank", {"replicas": [other]}),
        "migration_out": ("pve1", "tank", {"node": other}),
    }[use]
    return {"node": node, "disk": {"storage": storage, "size": "10G", "used": "10G"}}, wish


def count_copies(lab):
    """Return the copies on the link of pve1. The lab leaves disk moves off the links, so their tasks count."""
    transfers = [transfer for pipe in lab.cluster.nodes["pve1"].pipes.values() for transfer in pipe.transfers]
    moves = [task for task in tasks(lab, "qmmove") if task.endtime is None]
    return len(transfers) + len(moves)


@pytest.mark.parametrize(("first", "second"), [*product(RECEIVING, repeat=2), *product(SENDING, repeat=2)])
def test_only_one_guest_copies_at_a_time(first, second):
    guests, wishes = zip(guest_and_wish(first, "pve2"), guest_and_wish(second, "pve3"), strict=True)
    storages = {"tank": STORAGES["tank"], "nfs": STORAGES["nfs"] | {"speed": "100M"}, "nas": STORAGES["nfs"]}
    lab = one_link_lab([1, 1, 1], guests, storages=storages)
    links, at_once = Watch(lab), set()

    def watch():
        while True:
            at_once.add(count_copies(lab))
            yield lab.engine.env.timeout(2)

    lab.engine.spawn(watch())
    with scratch():
        succeeds(lab, "guest_layout", layouts={"100": wishes[0], "101": wishes[1]})
    assert max(at_once) == 1
    assert links.full_s == 0
