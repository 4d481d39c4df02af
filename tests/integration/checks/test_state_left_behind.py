# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What worked before a green task of the three core modules still works afterwards."""

from __future__ import annotations

import copy

import pytest

from tests.helpers.by_token import fails, succeeds
from tests.helpers.client import Lab
from tests.helpers.wire import scratch
from tests.integration.advice import paste
from tests.integration.checks import audits

STORAGES = {
    "tank": {"type": "zfspool", "pool": "tank", "size": "1T"},
    "thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "content": "images,rootdir", "size": "1T"},
    "nas": {"type": "nfs", "server": "192.0.2.5", "export": "/pve", "content": "images,rootdir", "size": "2T"},
}


@pytest.fixture(autouse=True)
def own_folder():
    with scratch():
        yield


def start(guest, **more):
    cluster = {"nodes": ["pve1", "pve2", "pve3"], "storages": STORAGES, "guests": {100: {"node": "pve1", **guest}}}
    lab = Lab.from_dict(copy.deepcopy(cluster | more))
    lab.advance(120)
    return lab


def failures_after_an_hour(lab):
    lab.advance(3600)
    return [job["fail_count"] for job in lab.get("/nodes/pve1/replication")]


def audit(lab, finding):
    return [found.with_remedy for found in audits.audit(lab, finding)]


def test_a_disk_does_not_leave_shared_storage_for_one_that_its_job_cannot_copy():
    lab = start({"disks": {"scsi0": "tank:4G", "scsi1": "nas:4G"}, "replicate": ["pve2"]})
    move = {"guest": "100", "disk": ["scsi1"], "delete": True}
    assert "disk-leaves-replication" in fails(lab, "move_disk", storage="thin", **move)
    succeeds(lab, "move_disk", storage="tank", **move)
    assert failures_after_an_hour(lab) == [0]


@pytest.mark.parametrize("accept", [[], ["disk-leaves-replication"]])
def test_a_kept_source_does_not_break_the_job(accept):
    lab = start({"disks": {"scsi0": "tank:4G", "scsi1": "thin:4G,replicate=0"}, "replicate": ["pve2"]})
    move = {"guest": "100", "disk": ["scsi1"], "storage": "nas"}
    if accept:
        succeeds(lab, "move_disk", delete=False, accept=accept, **move)
        assert failures_after_an_hour(lab) != [0]
    else:
        assert "as an unused disk" in fails(lab, "move_disk", delete=False, **move)
        succeeds(lab, "move_disk", delete=True, **move)
        assert failures_after_an_hour(lab) == [0]


@pytest.mark.parametrize("has_our_subnet", [False, True])
def test_a_bridge_is_another_lan_only_if_the_subnet_is_on_another_bridge(has_our_subnet):
    ours = {"eno1": {}, "vmbr0": {"ports": "eno1", "address": "192.0.2.11/24"}}
    theirs = {"eno1": {}, "eno2": {}, "vmbr0": {"ports": "eno1", "address": "198.51.100.12/24"}}
    if has_our_subnet:
        theirs["vmbr1"] = {"ports": "eno2", "address": "192.0.2.12/24"}
    address = "192.0.2.12" if has_our_subnet else "198.51.100.12"
    nodes = {"pve1": {"address": "192.0.2.11", "network": ours}, "pve2": {"address": address, "network": theirs}}
    lab = start({"disk": "nas:1G"}, nodes=nodes)
    if has_our_subnet:
        assert "192.0.2.0/24 is on vmbr0 of pve1, but on vmbr1" in fails(lab, "migrate", guest="100", target="pve2")
    else:
        assert succeeds(lab, "migrate", guest="100", target="pve2")["moved"]


def test_the_audit_reports_a_storage_that_is_inactive_on_one_node():
    storages = STORAGES | {"nas": STORAGES["nas"] | {"per_node": {"pve3": {"online": False}}}}
    (text,) = audit(start({"disk": "nas:1G"}, storages=storages), "storage-inactive")
    assert "storage nas is not active on pve3" in text
    assert not audit(start({"disk": "tank:1G"}, storages=storages), "storage-inactive")


def waiting_for_removal(*, gone):
    lab = start({"disk": "tank:4G", "replicate": ["pve3"]})
    lab.cluster.power_off(lab.cluster.nodes["pve3"])
    lab.delete("/cluster/replication/100-0")
    lab.advance(600)
    if gone:
        paste(lab, "pve1", "pvecm delnode pve3")
    lab.advance(3600)
    assert lab.get("/cluster/replication")[0]["remove_job"] == "full"
    return lab


@pytest.mark.parametrize(("gone", "cleanup"), [(True, "full"), (True, "force"), (False, "keep"), (False, "force")])
def test_a_job_that_waits_for_its_removal_is_still_there(gone, cleanup):
    lab = waiting_for_removal(gone=gone)
    (text,) = audit(lab, "replica-failing")
    assert ("bring pve3 back" in text) is not gone
    assert succeeds(lab, "replication_job", guest="100", state="absent", cleanup=cleanup)["removed"] == ["100-0"]
    assert not lab.get("/cluster/replication")


def test_a_removal_goes_on_waiting_for_a_node_that_may_come_back():
    lab = waiting_for_removal(gone=False)
    result = succeeds(lab, "replication_job", guest="100", state="absent")
    assert not result["changed"] and "when pve3 is back" in result["warnings"][0]
