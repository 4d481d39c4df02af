# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``guest_layout`` after a failover or a kill, and beside the snapshots of other tools."""

from unittest import mock

import pytest

from tests.helpers.by_token import fails, sh, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.recovery_case import bring_back, job_states, kill
from tests.helpers.wire import scratch

pytestmark = pytest.mark.plain_cluster("disks")

ZFS = {"type": "zfspool", "content": "images,rootdir", "sparse": True, "size": "100G"}
TOKEN = {"features": ["everyday", "ha"], "shells": False}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def cluster(guest, **more):
    storages = {"tank": ZFS | {"pool": "tank"}, "fast": ZFS | {"pool": "fast"}}
    guests = {100: {"node": "pve1", "name": "db", "memory": "1G", "disk": "tank:1G"} | guest}
    usual = {"nodes": ["pve1", "pve2", "pve3"], "storages": storages, "guests": guests, "ha": {"settled": True}}
    lab = Lab.from_dict(usual | more)
    lab.advance(90)
    return lab


def killed_after(lab, words, **wish):
    """Run the task until it has sent a write whose path has these words."""
    request = lab.request

    def dying(method, path, *given, **named):
        answer = request(method, path, *given, **named)
        if method != "GET" and words in path:
            raise Killed
        return answer

    with mock.patch.object(lab, "request", dying), pytest.raises(Killed):
        task(lab, "guest_layout", **wish)
    lab.advance(300)


def test_without_node_a_list_that_fits_a_failover_is_refused():
    lab = kill(cluster({"ha": True, "replicate": ["pve2", "pve3"]}), seconds=400)
    bring_back(lab, seconds=900)
    wish = {"guest": "db", "replicas": ["pve2", "pve3"]}
    assert "Set node to pve1" in fails(lab, "guest_layout", **wish)
    assert len(job_states(lab)) == 2
    succeeds(lab, "guest_layout", node="pve1", **wish)
    assert sorted(target for target, _state in job_states(lab).values()) == ["pve2", "pve3"]
    succeeds(lab, "guest_layout", guest="db", node="pve1", replicas=["pve1", "pve2"])
    assert len(job_states(lab)) == 1


def test_a_source_whose_snapshots_cannot_be_seen_only_goes_with_consent():
    snapshot = {"storage": "tank", "volume": "vm-100-disk-0", "node": "pve1", "age": "3h", "names": ["autosnap_hourly"]}
    lab = cluster({}, foreign_snapshots=[snapshot])
    refusal = fails(lab, "guest_layout", guest="db", storage="fast", **TOKEN)
    assert all(word in refusal for word in ("SSH", "move_disk", "accept=zfs-snapshots-unknown"))
    assert "autosnap" in sh(lab, "pve1", "zfs list -H -t all -o name")
    succeeds(lab, "guest_layout", guest="db", storage="fast", accept=["zfs-snapshots-unknown"], **TOKEN)


def test_the_job_of_an_interrupted_migration_does_not_refuse_the_next_run():
    lab = cluster({"ha": True, "replicate": ["pve2"]})
    killed_after(lab, "/cluster/replication", guest="db", node="pve3")
    succeeds(lab, "guest_layout", guest="db", node="pve3")
    assert lab.cluster.guest(100).node == "pve3" and job_states(lab) == {"100-0": ("pve2", "enabled")}


@pytest.mark.plain_cluster("disks", "versions")
def test_the_next_run_makes_the_owed_drop_of_stale_pages():
    lab = cluster({"type": "ct", "replicate": ["pve2"]})
    wish = {"guest": "db", "node": "pve2", "replicas": ["pve1"]}
    killed_after(lab, "/migrate", **wish)
    assert [left["id"] for left in succeeds(lab, "status_info")["left_behind"]] == ["zfs-stale-pages"]
    succeeds(lab, "guest_layout", **wish)
    assert not succeeds(lab, "status_info")["left_behind"]
