# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A lost guest comes back from its offsite copy, by the playbooks alone."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.records.offsite import noted_offsite_jobs
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import current_records
from pve_lab.node_hosts import write
from tests.helpers.harness import Lab, Outcome, play, running_lab

pytestmark = pytest.mark.plain_cluster("disks")

CLUSTER: dict[str, Any] = {
    "name": "office",
    "nodes": ["pve1", "pve2", "pve3"],
    "others": {"backup1": {"address": "2001:db8::9", "pools": {"vault": "10T"}}},
    "storages": {
        "tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "1T"},
        "files": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images", "size": "1T"},
        "ceph": {"type": "rbd", "pool": "vms", "content": "images", "size": "2T"},
    },
    "guests": {
        100: {"node": "pve1", "name": "db", "tags": ["db"], "disk": {"storage": "tank", "size": "4G", "used": "200M"},
              "ha": True, "replicate": ["pve2"]},
        101: {"node": "pve2", "name": "web", "tags": ["db"], "disk": {"storage": "tank", "size": "4G", "used": "200M"},
              "running": False, "snapshots": ["before"]},
        102: {"node": "pve2", "name": "files", "disks": {"scsi0": "tank:1G", "scsi1": "files:1G"}, "running": False},
        200: {"node": "pve3", "type": "ct", "name": "dns", "disk": "tank:2G"},
        300: {"node": "pve3", "name": "shared", "disk": "ceph:4G"},
    },
    "ha": {"settled": True},
}  # fmt: skip
TARGET = {"host": "backup1", "dataset": "vault/offsite"}


class Site:
    """A lab and the inventory of its hosts."""

    def __init__(self, lab: Lab, folder: Path) -> None:
        self.lab = lab
        self.inventory = write(folder, lab.info["control"], lab.info["nodes"], others=lab.info["others"])

    def copies(self, *arguments: str, **more: Any) -> Outcome:
        given = {**TARGET, **more}
        return play("pve.mobility.offsite_copies", self.lab, *arguments, variables=given, inventory=self.inventory)

    def restore(self, *arguments: str, **more: Any) -> Outcome:
        given = {**TARGET, "node": "pve3", "storage": "tank", **more}
        return play("pve.mobility.offsite_restore", self.lab, *arguments, variables=given, inventory=self.inventory)


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    with running_lab(CLUSTER) as lab:
        yield Site(lab, tmp_path)


@pytest.mark.long
def test_the_server_can_have_an_ipv6_address(site: Site) -> None:
    made = site.copies(address="2001:db8::9", guests={"vmids": [101]})
    assert made.code == 0, made.text
    again = site.copies("--check", address="2001:db8::9", guests={"vmids": [101]})
    assert again.code == 0, again.text
    assert set(re.findall(r" changed=(\d+) ", again.text)) == {"0"}, again.text


def test_a_selection_without_guests_does_not_remove_the_jobs(site: Site) -> None:
    refused = site.copies(guests={"tags": ["bd"]})
    assert refused.code != 0
    assert "offsite_copies_guests selects no guest" in refused


@pytest.mark.long
def test_guests_without_a_complete_copy_are_reported_with_the_reason(site: Site) -> None:
    planned = site.copies("--check", guests={"vmids": [102]})
    assert "would be done for 102: create the job" in planned
    made = site.copies("--limit", "pve2,pve3,backup1", guests={"vmids": [100, 102]})
    assert made.code != 0
    assert "100 db cannot be copied, because no host of this play is pve1." in made
    assert "102 files has no complete copy yet: it lacks scsi1." in made


def test_a_lost_guest_comes_back_from_its_copy(site: Site) -> None:
    made = site.copies(guests={"vmids": [101]})
    assert made.code == 0, made.text
    refused = site.restore(guest=101)
    assert refused.code != 0
    assert "101 exists in the cluster" in refused

    site.lab.delete("/nodes/pve2/qemu/101")
    site.lab.control("POST", "/advance", {"seconds": 60})
    back = site.restore(guest=101)
    assert back.code == 0, back.text
    assert "101 is on pve3 with its data of" in back
    assert site.lab.api("/nodes/pve3/qemu/101/config")["scsi0"] == "tank:vm-101-disk-0,size=4G"
    assert [row["name"] for row in site.lab.api("/nodes/pve3/qemu/101/snapshot")] == ["current"]
    site.lab.post("/nodes/pve3/qemu/101/status/start")
    site.lab.control("POST", "/advance", {"seconds": 30})
    assert site.lab.api("/nodes/pve3/qemu/101/status/current")["qmpstatus"] == "running"


def test_a_site_comes_back_by_one_command(site: Site, tmp_path: Path) -> None:
    made = site.copies(guests={"vmids": [101, 200]})
    assert made.code == 0, made.text
    site.lab.control("POST", "/node", {"node": "pve3", "action": "power-off"})
    site.lab.delete("/nodes/pve2/qemu/101")
    site.lab.control("POST", "/advance", {"seconds": 60})
    fence = tmp_path / "fence.yml"
    fence.write_text("- ansible.builtin.debug: {msg: 'fencing {{ fence_node }}'}\n", encoding="utf-8")
    back = site.restore(guests="all", node="pve1", start="all", fence=str(fence))
    assert back.code == 0, back.text
    assert "fencing pve3" in back
    assert "2 of 2 guests restored on pve1, 1 booted, 1 started without a health check." in back
    assert site.lab.api("/nodes/pve1/lxc/200/status/current")["status"] == "running"


@pytest.mark.long
def test_a_container_comes_back_with_its_limit(site: Site) -> None:
    made = site.copies(guests={"vmids": [200]})
    assert made.code == 0, made.text
    site.lab.post("/nodes/pve3/lxc/200/status/stop")
    site.lab.control("POST", "/advance", {"seconds": 30})
    site.lab.delete("/nodes/pve3/lxc/200")
    site.lab.control("POST", "/advance", {"seconds": 60})
    back = site.restore(guest=200, node="pve2")
    assert back.code == 0, back.text
    (volume,) = (row for row in site.lab.api("/nodes/pve2/storage/tank/content") if row["vmid"] == 200)
    assert volume["size"] == 2 * 2**30


@pytest.mark.long
def test_a_node_of_a_cluster_keeps_copies_too(site: Site) -> None:
    there = {"guests": {"vmids": [101]}, "host": "pve3", "dataset": "tank/offsite"}
    made = site.copies(**there)
    assert made.code == 0, made.text
    again = site.copies("--check", "--diff", **there)
    assert again.code == 0, again.text
    assert "Authorize the SSH key" not in again, "it may already"


def test_the_audit_fails_when_the_server_is_dead(site):
    site.lab.control("POST", "/node", {"node": "backup1", "action": "power-off"})
    audit = play("pve.mobility.replication_audit", site.lab, inventory=site.inventory)
    assert audit.code != 0
    assert "The offsite copies on backup1 cannot be read" in audit


@pytest.mark.long
def test_a_selection_changes_only_the_jobs_of_its_guests(site):
    def noted():
        return [place.vmid for place in noted_offsite_jobs(current_records(comments()))]

    def comments():
        return {row["poolid"]: row.get("comment", "") for row in site.lab.api("/pools")}

    for guest in (101, 200):
        made = site.copies(guests=guest)
        assert made.code == 0 and "is kept" not in made, made.text
    assert noted() == [101, 200]
    assert site.copies(guests=200, state="absent").code == 0
    assert noted() == [101]
