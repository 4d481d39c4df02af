# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""All nodes get the versions that were tested, while the repository changes. tests/system/programs has the real apt."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.plugin_utils.versions_file import read_versions_file
from pve_lab.pve.repository import publish
from tests.helpers.lab_host import LabHost
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch
from tests.integration.upgrade import steps
from tests.integration.upgrade.steps import VM, job, killed, places
from tests.integration.upgrade.versions import NEWER, cluster
from tests.releases.stored import unpack

start = steps.start
TESTED, NEWEST = ("9.2.11", "11.0.0-2", "7.0.2-1-pve"), ("9.2.12", "11.0.1-1", "7.0.3-1-pve")


def versions(lab):
    return [(node.version, node.packages["pve-qemu-kvm"], node.kernel) for node in lab.cluster.nodes.values()]


@pytest.mark.many_cases
def test_the_nodes_after_a_canary_get_its_versions_and_the_newest_of_debian(start):
    lab = cluster(start)
    job(lab, max_nodes=1).succeed()
    publish(lab.cluster, NEWER | {"openssl": "3.5.2"})
    done = job(lab).succeed()
    assert versions(lab) == [TESTED] * 3
    assert [node.packages["openssl"] for node in lab.cluster.nodes.values()] == ["3.5.1", "3.5.2", "3.5.2"]
    assert "differ" not in done.report["answer"]
    assert not [path for node in lab.cluster.nodes.values() for path in (*node.files, *node.sources) if "pref" in path]


@pytest.mark.many_cases
@pytest.mark.parametrize("when", ["between the runs", "between the rounds"])
def test_a_version_that_has_gone_is_refused_before_a_guest_moves(start, when):
    lab, seen = cluster(start), {}

    def prune(step="end_round", _node=None):
        if step == "end_round" and not seen:
            publish(lab.cluster, NEWER, prune=True)
            seen.update(places(lab))

    if when == "between the runs":
        job(lab, max_nodes=1).succeed()
        prune()
    refused = job(lab, before_step=prune).run().error
    assert "no longer have pve-manager 9.2.11, kernel 7.0.2-1-pve, pve-qemu-kvm 11.0.0-2" in refused
    assert ("add versions=newest" in refused, "out of service" in refused, places(lab)) == (True, False, seen)
    done = job(lab, versions="newest").succeed()
    assert versions(lab) == [TESTED, NEWEST, NEWEST]
    assert "Versions differ: " in done.report["answer"] and "have pve-manager 9.2.12, kernel" in done.report["answer"]


@pytest.mark.many_cases
def test_an_upgrade_that_has_installed_nothing_is_bound_to_nothing(start):
    lab = cluster(start)
    killed(lab, "begin_round")
    publish(lab.cluster, NEWER, prune=True)
    job(lab, take_over=True).succeed()
    assert versions(lab) == [NEWEST] * 3


@pytest.mark.many_cases
def test_nodes_with_other_sources_are_named_before_the_start(start):
    lab = cluster(start, {"pve1": {}, "pve2": {"updates": {"corosync": "3.1.11-pve1"}}, "pve3": {}})
    said = "pve2 will have corosync 3.1.11-pve1, where earlier nodes have corosync 3.1.10-pve1."
    assert said in job(lab, max_nodes=1).succeed().text
    assert "pve2 has corosync 3.1.11-pve1" in job(lab).succeed().report["answer"]


@pytest.mark.many_cases
def test_production_gets_what_staging_has_saved(start, tmp_path):
    path = tmp_path / "tested.yml"
    staging = cluster(start)
    job(staging, save_versions=str(path), check=True).succeed()
    assert job(staging, save_versions=str(path), after=steps.refuse).run().error and not path.exists()
    job(staging, save_versions=str(path), drop_safeguards=["after"]).succeed()
    text = path.read_text()
    path.unlink()
    job(staging, save_versions=str(path)).succeed()
    assert path.read_text() == text, "also from a cluster that has nothing to upgrade"

    production = cluster(start, packages={"lxcfs": "6.0.4-pve1"})
    publish(production.cluster, NEWER)
    first = job(production, versions=read_versions_file(str(path)), max_nodes=1).succeed()
    assert "The file of versions lacks lxcfs (LXC)" in first.text
    job(production).succeed()
    assert versions(production) == [TESTED] * 3


@pytest.mark.many_cases
def test_the_step_to_9_gets_the_versions_of_a_file_and_keeps_what_is_left_of_8(start):
    lab = start(
        nodes=["pve1", "pve2", "pve3"],
        node_defaults={"release": "8.4", "packages": {"proxmox-kernel-6.8": "6.8.12-15"}},
        ceph=None,
        ha=None,
        guests={100: VM},
    )
    tested = dict(zip(("pve-manager", "pve-qemu-kvm", "kernel"), TESTED, strict=True))
    assert "do not say which packages belong to 9.2.11" in job(lab, major=True, goal="9.2").run().error
    done = job(lab, major=True, versions=tested | {"proxmox-kernel-6.8": "6.8.12-16"}).succeed()
    assert versions(lab) == [TESTED] * 3
    assert "It does not get proxmox-kernel-6.8 6.8.12-16" in done.text


@pytest.mark.many_cases
@pytest.mark.parametrize("goal", ["9.2.11", "9.2"])
def test_a_goal_is_not_passed(start, goal):
    lab = cluster(start, upgrade="9.3")
    assert "to 9.2.11" in job(lab, goal=goal).succeed().report["title"]
    found = {(node.version, node.packages["qemu-server"], node.qemu) for node in lab.cluster.nodes.values()}
    assert found == {("9.2.11", "9.2.6", "10.1.2")}


@pytest.mark.many_cases
def test_a_node_that_runs_the_goal_shows_what_belongs_to_it(start):
    lab = cluster(start, {"pve1": {}, "pve2": {}, "pve3": {"release": "9.2"}}, upgrade="9.3")
    job(lab, goal="9.2.11").succeed()
    assert {version[:2] for version in versions(lab)} == {TESTED[:2]}


def test_a_goal_that_the_repository_lacks_is_refused(start):
    lab = cluster(start, upgrade="9.3")
    assert "do not have Proxmox VE 9.2.12; their newest is 9.3.1" in job(lab, goal="9.2.12").run().error
    assert lab.gateway.log.writes == 0


def test_own_tasks_that_pass_the_goal_stop_the_upgrade(start):
    lab = cluster(start, upgrade="9.3")

    def install(node):
        LabHost(lab.cluster, node).read("apt-get", "-y", "dist-upgrade")

    assert "9.3.1" in job(lab, goal="9.2", install=install).run().error
    assert lab.cluster.nodes["pve2"].release < (9, 2) and lab.cluster.nodes["pve1"].release > (9, 2)


@pytest.mark.many_cases
@pytest.mark.parametrize("scene", ["upgrade-canary", "upgrade-second-node"])
def test_a_record_of_format_2_gets_the_versions_of_its_finished_node(scene, tmp_path):
    lab = unpack("1.0.0", scene, tmp_path)
    publish(lab.cluster, NEWER)
    with scratch(), connected(lab):
        Job(lab, take_over=True).succeed()
    assert versions(lab) == [TESTED] * 3
