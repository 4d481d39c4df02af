# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A consent covers only what its refusal has named."""

import pytest

from tests.helpers.by_token import fails, sh, succeeds
from tests.helpers.client import Lab
from tests.helpers.wire import scratch


@pytest.fixture(autouse=True)
def _own_files():
    with scratch():
        yield


def partners(backed_up, nodes):
    """HA keeps web together with db, whose disk is only encrypted on pve1. So is their backup job bound to pve1."""
    safe = {"type": "zfspool", "pool": "tank/safe", "content": "rootdir", "sparse": True, "encrypted": True}
    rule = {"type": "resource-affinity", "resources": ["ct:100", "vm:101"], "affinity": "positive"}
    lab = Lab.from_dict(
        {
            "nodes": ["pve1", *nodes],
            "storages": {
                "tank": {"type": "zfspool", "pool": "tank/vm", "sparse": True},
                "safe": safe | {"per_node": {node: {"missing": True} for node in nodes}},
                "nas": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images,backup"},
            },
            "guests": {
                100: {"node": "pve1", "type": "ct", "name": "db", "memory": "1G", "disk": "safe:1G", "ha": True},
                101: {"node": "pve1", "name": "web", "memory": "1G", "disk": "nas:1G", "ha": True},
            },
            "backup_jobs": {"first": {"schedule": "21:00", "storage": "nas", "node": "pve1", "vmid": backed_up}},
            "ha": {"settled": True, "rules": {"shop": rule}},
        }
    )
    for node in nodes:
        sh(lab, node, "zfs create -p tank/safe")
    lab.advance(240)
    return lab


@pytest.mark.parametrize("backed_up", [[100], [100, 101]], ids=str)
def test_a_refusal_names_each_loss_of_a_partner(backed_up):
    refusal = fails(partners(backed_up, ["pve2", "pve3"]), "migrate", guest="web", target="pve2")
    assert "100 db is backed up by job first" in refusal and "encrypted" in refusal


def test_so_does_the_short_refusal_for_many_targets():
    targets = ["pve2", "pve3", "pve4"]
    refusal = fails(partners([100], targets), "migrate", guest=["web", "db"], target=targets)
    assert "100 db is backed up by job first" in refusal and "encrypted" in refusal


def test_the_consent_for_maintenance_mode_does_not_open_a_drained_node():
    guests = {100: {"node": "pve1", "disk": "shared:2G"}, 101: {"node": "pve2", "disk": "shared:2G", "ha": True}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "guests": guests})
    lab.advance(240)
    succeeds(lab, "drain", node="pve1")
    sh(lab, "pve2", "ha-manager crm-command node-maintenance enable pve1")
    lab.advance(30)
    refusal = fails(lab, "migrate", guest="100", target="pve1")
    assert "(node-maintenance)" in refusal and "(node-drained)" in refusal
    assert "(node-drained)" in fails(lab, "migrate", guest="100", target="pve1", accept=["node-maintenance"])
    succeeds(lab, "migrate", guest="100", target="pve1", accept=["node-maintenance", "node-drained"])
