# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""After an upgrade, nothing runs old code unless the result says so."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.plugin_utils.reports import maintenance
from pve_lab.control import execute
from tests.helpers.upgrade_job import operator_state, records
from tests.integration.upgrade import steps
from tests.integration.upgrade.old_code import GUESTS, REVISION, cluster, old_vms, restarted
from tests.integration.upgrade.steps import CLUSTER, VM, job, places

start = steps.start
MICROCODE = {"packages": {"intel-microcode": "3.1"}, "updates": {"intel-microcode": "3.2"}}


@pytest.mark.many_cases
@pytest.mark.plain_cluster("versions")
def test_vms_move_once_for_a_new_qemu_and_nothing_else_is_disturbed(start):
    lab = cluster(start, REVISION, GUESTS | {120: CLUSTER["guests"][120]})
    others = {vmid: lab.cluster.nodes["pve1"].running[vmid] for vmid in (120, 200)}
    done = job(lab, pinned="fail").succeed()
    assert "its VMs would keep an older QEMU" in done.text
    assert "120 gpu  keeps an older QEMU until started again: hostpci0" in done.text
    assert (old_vms(lab), restarted(lab), done.report["totals"]["moves"]) == ([120], [], 2)
    assert all(lab.cluster.nodes["pve1"].running[vmid] is process for vmid, process in others.items())
    assert "Not in effect: 120 gpu runs an older QEMU than pve1 has." in done.report["answer"]
    assert done.report["title"] == "Rolling upgrade of 3 nodes on 9.2.11"
    page = maintenance.values(done.report, done.result["journal"]["plan"], None)
    assert (page["mood"], all(row["when"] for row in page["timeline"])) == ("warn", True)
    lab.gateway.log.clear()
    assert "120 gpu  keeps an older QEMU" in job(lab).succeed().text
    assert lab.gateway.log.writes == 0


def test_a_vm_returns_to_the_only_node_with_the_new_qemu(start):
    lab = cluster(start, updates={"pve-qemu-kvm": "11.0.9-1"})
    homes = places(lab)
    job(lab).succeed()
    assert (places(lab), lab.cluster.nodes["pve1"].running[100].qemu) == (homes, "11.0.9")


@pytest.mark.many_cases
def test_only_the_vms_move_that_an_earlier_installation_has_left_behind(start):
    lab = cluster(start, guests=GUESTS | {111: VM | {"running": {"qemu": "10.1.2"}}})
    homes = places(lab)
    assert "Only migrations are left to do: 1 migration" in job(lab, check=True).succeed().text
    assert job(lab).succeed().report["totals"]["nodes"] == 0
    assert (old_vms(lab), [vmid for vmid in homes if homes[vmid] != places(lab)[vmid]]) == ([], [111])


def test_a_vm_that_ha_would_bring_back_is_named(start):
    lab = cluster(start, REVISION)
    lab.post("/cluster/ha/rules", {"rule": "home", "type": "node-affinity", "resources": "vm:100", "nodes": "pve1"})
    lab.advance(30)
    done = job(lab).succeed()
    assert "an HA rule keeps it on pve1" in done.text
    assert (old_vms(lab), done.report["outstanding"]) == ([100], ["100 web runs an older QEMU than pve1 has."])


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("node", "reason"),
    [
        (MICROCODE, "intel-microcode"),
        ({"reboot_required": True}, "/run/reboot-required"),
        ({"kernels": ["7.0.9-1-pve"]}, "kernel 7.0.9-1-pve"),
    ],
)
def test_a_node_restarts_once_and_the_plan_says_why(start, node, reason):
    lab = cluster(start, **node)
    assert f"pve1 reboots for {reason}\n" in job(lab).succeed().text
    assert "No node will be upgraded" in job(lab).succeed().text
    assert restarted(lab) == ["pve1"]


@pytest.mark.many_cases
def test_what_reboot_never_leaves_is_named_and_found_by_the_next_run(start):
    lab = cluster(start, **MICROCODE | {"updates": MICROCODE["updates"] | REVISION})
    done = job(lab, reboot="never").succeed()
    assert done.report["outstanding"] == [
        "pve1 needs a reboot for intel-microcode.",
        "100 web runs an older QEMU than pve1 has.",
    ]
    assert done.report["totals"]["moves"] == 0
    assert "it needs a reboot for intel-microcode" in job(lab, reboot="never").succeed().text
    assert (job(lab).succeed().report["outstanding"], restarted(lab), old_vms(lab)) == ([], ["pve1"], [])


@pytest.mark.many_cases
def test_services_with_old_code_are_named(start):
    lab = cluster(start, {"libssl3t64": "3.5.9"}, packages={"needrestart": "3.6"})
    done = job(lab).succeed()
    assert done.report["outstanding"] == [
        "pve1 runs old code in the services pveproxy, ssh (systemctl restart pveproxy ssh)."
    ]
    assert "pve2  It has not rebooted. Without needrestart, it is unknown" in done.text
    assert "pve1: It runs old code in the services pveproxy, ssh" in job(lab).succeed().text


def test_no_advice_restarts_containers_corosync_or_osds(start):
    lab = cluster(start, {"zlib1g": "1.3.2"}, packages={"needrestart": "3.6"})
    (advice,) = job(lab).succeed().report["outstanding"]
    assert advice == (
        "pve1 runs old code in the service ssh (systemctl restart ssh), and in ceph-osd@0, corosync, pve-container@200,"
        " for which the node has to reboot (restart_only=true)."
    )


@pytest.mark.many_cases
def test_microcode_that_a_boot_has_not_loaded_restarts_no_node(start):
    lab = cluster(start, {"libfoo": "2"}, packages={"needrestart": "3.6"}, down=["microcode"])
    assert (job(lab).succeed().report["outstanding"], restarted(lab)) == ([], [])


@pytest.mark.many_cases
def test_a_restart_that_shows_only_after_the_installation_strands_no_node(start):
    lab = cluster(start, updates={"libfoo": "2"})
    before, files = operator_state(lab), lab.cluster.nodes["pve1"].files
    done = job(lab, before=lambda _node: files.update({"/run/reboot-required": ""})).succeed()
    assert (done.report["outstanding"], records(lab)) == (["pve1 needs a reboot for /run/reboot-required."], {})
    job(lab).succeed()
    assert (operator_state(lab), restarted(lab)) == (before, ["pve1"])


@pytest.mark.many_cases
def test_restart_only_installs_nothing_and_needs_no_repository(start):
    lab = cluster(start, REVISION)
    lab.cluster.faults.add({"shell": "apt-get", "effect": {"fail": "E: no network"}})
    installed = []
    assert "Leave out goal" in job(lab, restart_only=True, goal="9.2").run().error
    job(lab, restart_only=True, max_nodes=1, install=installed.append).succeed()
    job(lab, install=installed.append).succeed()
    assert (restarted(lab), installed) == (["pve1", "pve2", "pve3"], [])
    assert all(node.packages_pending == REVISION for node in lab.cluster.nodes.values())


@pytest.mark.many_cases
def test_old_vms_are_named_by_their_version_if_their_node_has_no_shell(start):
    lab = cluster(start, {"pve-qemu-kvm": "11.0.9-1"})
    execute(lab.cluster, lab.cluster.nodes["pve2"], ["apt-get", "-y", "full-upgrade"])
    lab.cluster.faults.add({"shell": "^ssh ", "effect": {"fail": "Connection refused"}})
    assert job(lab, nodes=["pve1"]).succeed().report["outstanding"] == ["110 app runs an older QEMU than pve2 has."]
