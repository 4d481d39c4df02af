# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest that comes home by way of a second node has its replica where it was."""

import pytest

from tests.helpers.by_token import failing
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch

NO_NEW_JOB = {"match": {"method": "POST", "path": "/cluster/replication$"}, "effect": {"status": 403, "reason": "no"}}


@pytest.fixture
def lab():
    """The container goes to its replica on pve2. When that node is due, the way home fails, and it goes to pve3."""
    guests = {100: {"node": "pve1", "type": "ct", "disk": "tank:1G", "replicate": ["pve2"]}}
    storages = {"tank": {"type": "zfspool", "pool": "tank", "content": "rootdir", "sparse": True}}
    nodes = {"nodes": ["pve1", "pve2", "pve3"], "node_defaults": {"boot": "1m", "release": 9.3, "version": "9.3.1"}}
    lab = Lab.from_dict(nodes | {"storages": storages, "guests": guests})
    lab.advance(120)
    lab.put("/cluster/replication/100-0", {"schedule": "*/7", "rate": 80})
    way_home = {"method": "POST", "path": "/pve2/lxc/100/migrate$"}
    lab.cluster.faults.add({"match": way_home, "effect": {"status": 500, "reason": "no luck"}, "count": 1})
    with scratch():
        yield lab


def upgrade(lab, at_request=lambda: None):
    with connected(lab, at_request):
        return Job(lab, order=["pve3", "pve1", "pve2"], homing="end", restart_only=True, take_over=True).run()


def jobs(lab):
    return [
        (job["target"], job["schedule"], job["rate"]) for job in lab.get("/cluster/replication") if job["guest"] == 100
    ]


def holders(lab):
    return [node for node in lab.cluster.nodes if lab.cluster.storages.find("tank:subvol-100-disk-0", node)]


@pytest.mark.many_cases
def test_the_replica_is_put_back_with_its_settings(lab):
    assert not upgrade(lab).error
    assert lab.get("/nodes/pve3/tasks", {"vmid": 100, "typefilter": "vzmigrate"})
    assert (jobs(lab), holders(lab)) == ([("pve2", "*/7", 80)], ["pve1", "pve2"])


@pytest.mark.many_cases
def test_a_run_that_is_killed_between_the_two_jobs_is_finished(lab):
    def kill():
        if sum(line.startswith("local: 100-") for line in lab.cluster.fs.read("replication.cfg").splitlines()) == 2:
            raise Killed

    with pytest.raises(Killed):
        upgrade(lab, kill)
    assert not upgrade(lab).error
    assert (jobs(lab), holders(lab)) == ([("pve2", "*/7", 80)], ["pve1", "pve2"])


def test_a_replica_that_cannot_be_put_back_stays_and_is_named(lab):
    with failing(lab, NO_NEW_JOB):
        job = upgrade(lab)
    assert not job.error and "have moved its replica to pve3" in " ".join(job.text.split())
    assert (jobs(lab), holders(lab)) == ([("pve3", "*/7", 80)], ["pve1", "pve3"])
