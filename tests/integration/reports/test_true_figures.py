# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Figures and causes are those of the cluster, also when it answers slowly or not at all."""

import pytest

from tests.helpers.by_token import failing, fails, succeeds
from tests.helpers.client import Lab
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch

NODES = ["pve1", "pve2", "pve3"]
PREFERRED = {"type": "node-affinity", "resources": ["vm:102"], "nodes": ["pve1:2", "pve2:1", "pve3:1"]}


def settled(**cluster):
    lab = Lab.from_dict({"nodes": NODES, **cluster})
    lab.advance(240)
    return lab


def test_a_slow_first_look_does_not_turn_uptime_into_downtime():
    guest = {"node": "pve1", "memory": "2G", "disk": "local-zfs:8G", "agent": 1, "onboot": 1, "boot_time": "30s"}
    lab, slow = settled(node_defaults={"release": 9.1, "upgrade": 9.2}, guests={100: guest}), []

    def after(_node):
        lab.advance(250)
        slow.append(True)

    with scratch(), connected(lab, lambda: slow and lab.advance(0.5)):
        job = Job(lab, pinned="auto", nodes=["pve1"], stay=["100"], proof="443", after=after).run()
    assert not job.error
    (row,) = job.report["downtime"]
    assert row["seconds"] < 200


@pytest.mark.parametrize(
    ("guest", "cluster", "options"),
    [({}, {}, {"to": ["pve3"]}), ({"ha": True}, {"ha": {"rules": {"home": PREFERRED}}}, {"maintenance": True})],
    ids=["as a target", "as a choice of HA"],
)
def test_a_node_that_cannot_be_read_is_not_called_older(guest, cluster, options):
    lab = settled(guests={102: {"node": "pve1", "memory": "1G", "disk": "shared:2G", **guest}}, **cluster)
    status, version = (
        {"match": {"method": "GET", "path": f"/nodes/pve3/{path}"}, "effect": {"status": 596}}
        for path in ("status", "version")
    )
    with scratch():
        with failing(lab, status), failing(lab, version):
            message = fails(lab, "drain", node="pve1", check=True, **options)
        succeeds(lab, "drain", node="pve1", check=True, **options)
    assert "pve3 could not be read" in message
    assert "older" not in message and "failback" not in message


@pytest.mark.parametrize(
    ("job", "advises_all_nodes"),
    [({"storage": "vault"}, False), ({"storage": "vault", "node": "pve1"}, True)],
    ids=["on all nodes", "on one node"],
)
def test_a_lost_backup_names_the_storage_that_the_target_lacks(job, advises_all_nodes):
    vault = {"type": "pbs", "server": "10.0.0.9", "datastore": "main", "per_node": {"pve2": {"online": False}}}
    lab = settled(
        storages={"tank": {"type": "zfspool", "pool": "tank/vm", "sparse": True, "size": "2T"}, "vault": vault},
        guests={101: {"node": "pve1", "disk": "tank:8G"}},
        backup_jobs={"nightly": {"schedule": "2:00", "all": True, **job}},
    )
    with scratch():
        message = fails(lab, "migrate", guest="101", target="pve2")
    assert "make storage vault available" in message
    assert ("on all nodes" in message) is advises_all_nodes
