# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Clones of replicas, and what nodes say to each other: as recorded on the shell of a genuine cluster."""

from __future__ import annotations

import re

import pytest

from pve_lab.errors import ApiFault
from pve_lab.remote_shell import run_line
from tests.helpers.client import Lab

CLUSTER = {
    "nodes": ["pve1", "pve2"],
    "storages": {"tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "8G"}},
    "guests": {110: {"node": "pve1", "disk": "tank:128M", "replicate": {"pve2": {"schedule": "*/1"}}}},
}
LIST = "zfs list -H -o name,origin -t filesystem,volume && zfs list -H -o name -t snapshot"


def there(lab: Lab, line: str) -> str:
    return run_line(lab.cluster, lab.cluster.nodes["pve2"], line)


def listed(lab: Lab) -> list[str]:
    """Volumes with their origins and snapshots on pve2; \N{HORIZONTAL ELLIPSIS} stands for numbers that differ."""
    text = re.sub(r"_\d{10}__|-\d+-1$", "…", there(lab, LIST), flags=re.MULTILINE)
    return [line for line in text.splitlines() if line != "tank\t-"]


def run_now(lab: Lab) -> None:
    lab.post("/nodes/pve1/replication/110-0/schedule_now")
    lab.advance(60.0)


def failures(lab: Lab) -> int:
    return int(lab.get("/nodes/pve1/replication/110-0/status")["fail_count"])


def test_a_clone_of_a_replica_fails_every_run_but_the_first() -> None:
    lab = Lab.from_dict(CLUSTER)
    lab.advance(75.0)
    name = there(lab, "zfs list -H -o name -t snapshot").strip()
    there(lab, f"zfs clone {name} tank/vm-9110-disk-0")
    replica, clone = "tank/vm-110-disk-0", "tank/vm-9110-disk-0"
    snapshot, renamed = f"{replica}@__replicate_110-0…", f"{replica}@recv…"
    lab.advance(60.0)
    # drill-1-replication-1-snapshots
    assert listed(lab) == [f"{replica}\t-", f"{clone}\t{snapshot}", snapshot, snapshot]
    assert failures(lab) == 0
    for run in (1, 2):
        run_now(lab)
        # As on OpenZFS: the stream arrives, zfs recv fails, and Proxmox VE takes the stream back.
        assert listed(lab) == [f"{replica}\t-", f"{clone}\t{renamed}", renamed, snapshot]
        assert failures(lab) == run
    lab.cluster.storages.free("tank:vm-9110-disk-0", "pve2")
    assert listed(lab) == [f"{replica}\t-", snapshot]
    run_now(lab)
    assert (listed(lab), failures(lab)) == ([f"{replica}\t-", snapshot], 0)


def test_the_copy_stays_when_its_job_is_deleted_with_a_clone_left() -> None:
    lab = Lab.from_dict(CLUSTER)
    lab.advance(75.0)
    there(lab, f"zfs clone {there(lab, 'zfs list -H -o name -t snapshot').strip()} tank/vm-9110-disk-0")
    lab.delete("/cluster/replication/110-0")
    lab.advance(75.0)
    assert lab.get("/cluster/replication") == []
    # drill-3-datasets
    assert len(listed(lab)) == 3


@pytest.mark.parametrize(
    ("line", "why"),
    [
        ("zfs clone tank/vm-110-disk-0@gone tank/vm-9-disk-0", "dataset does not exist"),
        ("ssh root@10.0.0.99 uname -n", "No route to host"),
        ("printf %s x | tee /etc/pve/nodes/pve2/lxc/110.conf", "File exists"),
        ("printf %s x | tee /etc/passwd", "Permission denied"),
        ("pct exec 110 -- true", "does not exist"),
    ],
)
def test_what_a_shell_refuses(line: str, why: str) -> None:
    with pytest.raises(ApiFault, match=why):
        there(Lab.from_dict(CLUSTER), line)


def test_nodes_reach_each_other_by_the_keys_of_the_cluster() -> None:
    lab = Lab.from_dict(CLUSTER)
    option = "-o UserKnownHostsFile=/etc/pve/nodes/pve1/ssh_known_hosts"
    assert there(lab, f"ssh {option} root@10.0.0.11 'uname -n && uname -r'").startswith("pve1\n")
