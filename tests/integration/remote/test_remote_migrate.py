# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The playbook ``remote_migrate`` between two served clusters."""

from __future__ import annotations

import re

import pytest

from pve_lab.__main__ import main
from pve_lab.handout import write_inventory
from tests.helpers.harness import Lab, play, running_lab
from tests.helpers.two_clusters import MAPS, shipped


@pytest.mark.always
@pytest.mark.plain_cluster("backups", "disks")
def test_one_guest_moves_and_one_fails_between_clusters_with_the_same_node_names(tmp_path):
    there = {"nodes": ["pve1"], "guests": {}, "backup_jobs": {}}
    guests = {vmid: {"node": "pve1", "memory": "1G", "disk": "tank:1G"} for vmid in (100, 101)}
    faults = [{"task": "qmigrate", "vmid": 101, "phase": "memory", "effect": "kill"}]
    with running_lab(shipped(there, guests=guests, faults=faults)) as lab:
        target = Lab(lab.info["remote"], lab.speed)
        given = {"guests": "100-101", "target_cluster": "new", "delete": True, "report": "move.html", **MAPS}
        inventory = write_inventory(lab.info, tmp_path)
        said = play("pve.mobility.remote_migrate", lab, "-vvv", variables=given, inventory=inventory, folder=tmp_path)
        assert said.code and "1 guest migrated to pve1, 1 guest stayed in old." in said, said.text
        for side, vmid in ((lab, 101), (target, 100)):
            assert [(row["vmid"], row.get("lock")) for row in side.api("/cluster/resources?type=vm")] == [(vmid, None)]
    report = (tmp_path / "move.html").read_text(encoding="utf-8")
    assert "the task was killed" in report and target.info["token_secret"] not in said.text + report


def test_a_rehearsal_moves_a_guest_to_its_own_second_cluster(capfd):
    given = "guests=db,dns target_cluster=new target_storage=fast target_bridge=vmbr1 target_vmid=200:300 delete=true"
    playbook = ["ansible-playbook", "pve.mobility.remote_migrate", "-e", given]
    code, printed = main(["rehearse", "--cluster=two-clusters", "--", *playbook]), capfd.readouterr().out
    assert code == 0 and "on pve3 is deleted" in printed and "No guest and no disk was lost." in printed, printed
    assert re.search(r"101 db +pve2 → new\d +\d+ ms +live migration\n", printed), printed


def test_a_target_with_an_untrusted_certificate_gets_nothing(tmp_path):
    with running_lab(shipped()) as lab:
        given = {"guests": "web", "target_cluster": "new", "pve_ca_path": lab.info["ca"], **MAPS}
        said = play("pve.mobility.remote_migrate", lab, variables=given, inventory=write_inventory(lab.info, tmp_path))
        assert "In the target cluster: The certificate" in said, said.text
        assert not lab.writes() and not Lab(lab.info["remote"], lab.speed).requests()
