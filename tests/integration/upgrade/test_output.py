# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the plan of an upgrade says about versions, and what a failed or refused run prints first."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.upgrade.steps import run_step
from ansible_collections.pve.mobility.plugins.module_utils.failure import with_changes
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import parse_plan
from ansible_collections.pve.mobility.plugins.plugin_utils.reports import page, plan
from pve_lab.pve.repository import publish
from tests.helpers.upgrade_job import MobilityError
from tests.integration.upgrade import steps
from tests.integration.upgrade.steps import DPKG_FAILS, job
from tests.integration.upgrade.versions import NEWER, cluster

start = steps.start


def test_the_plan_and_its_page_list_versions_and_what_is_held_back(start, tmp_path):
    held = {"held": ["corosync"], "updates": {"corosync": "3.1.11-pve1"}}
    packages = {"lxc-pve": "6.0.5-1", "ceph-common": "19.2.3-pve1"}
    lab = cluster(start, {"pve1": {}, "pve2": {}, "pve3": held}, upgrade="9.3", packages=packages)
    shown = job(lab, goal="9.2", check=True).succeed()
    for line in (
        "packages, the versions for goal=9.2\n  Proxmox VE  9.1.4 → 9.2.11\n  kernel      6.17.4-1-pve → 7.0.",
        "corosync    3.1.9-pve2 → 3.1.10-pve1 on pve1, pve2\n  corosync    stays at 3.1.9-pve2 on pve3\n",
        "Unchanged: QEMU 10.1.2-4; LXC 6.0.5-1; ZFS 2.3.4-pve1; Ceph 19.2.3-pve1\n",
        "Held back by apt-mark hold on pve3: corosync 3.1.11-pve1\n",
        "Held back by goal=9.2: pve-manager 9.3.1, pve-qemu-kvm 11.1.3-4",
    ):
        assert line in shown.text
    plain = shown.planned.as_dict()
    assert parse_plan(plain).software == shown.planned.software
    page.write(str(tmp_path / "plan.md"), "plan", plan.values(plain, shown.state, 10), plain)
    text = (tmp_path / "plan.md").read_text()
    assert "| Proxmox VE | 9.1.4 | 9.2.11 | pve1, pve2, pve3 |" in text
    assert "| corosync | 3.1.11-pve1 | by apt-mark hold | pve3 |" in text
    assert "| qemu-server | 9.1.2 | 9.2.6 | pve1, pve2, pve3 |" in text
    assert "cached package lists" in text


def test_the_plan_says_where_the_versions_come_from(start):
    lab = cluster(start)
    assert "the newest versions of the package sources" in job(lab, max_nodes=1).succeed().text
    publish(lab.cluster, NEWER)
    text = job(lab, check=True).succeed().text
    assert "the versions that pve1 has got" in text and "Held back to match pve1: pve-manager 9.2.12" in text
    text = job(lab, check=True, versions={"pve-manager": "9.2.12"}).succeed().text
    assert "the versions of the file\n  Proxmox VE  9.1.4 → 9.2.12" in text


def test_versions_that_no_node_has_reported_are_unknown(start):
    lab = cluster(start)
    text = job(lab, check=True, needs={"pve2": {"upgrade": True}}).succeed().text
    assert "9.1.4 → 9.2.11 on pve1, pve3" in text and "The new versions of pve2 are unknown" in text
    assert "To be installed" not in job(lab, check=True, restart_only=True).succeed().text


@pytest.mark.parametrize(("pinned", "word"), [("fail", "cannot be drained"), ("skip", "skipped")])
def test_no_guest_of_a_node_that_is_left_out_moves(start, pinned, word):
    shown = job(start(), pinned=pinned, check=True).run()
    assert f"1. pve1 0 {word}" in " ".join(shown.text.split()) and "older QEMU" not in shown.text
    assert {move.source for move in shown.planned.moves} == {"pve2"}


@pytest.mark.many_cases
def test_the_headline_of_a_failed_run_says_where(start):
    lab = start()
    assert (
        job(lab, before=steps.refuse).run().report["headline"].startswith("Failed while preparing pve1. 0 of 2 nodes")
    )
    lab.cluster.faults.add(DPKG_FAILS)
    assert job(lab, drop_safeguards=["before"]).run().report["answer"].startswith("Failed while installing on pve1. ")
    assert job(lab).succeed().report["answer"].startswith("2 of 2 nodes done")


@pytest.mark.many_cases
def test_the_report_of_a_failed_run_does_not_say_that_nothing_was_changed(start):
    failing = job(start(), before=steps.refuse)
    failing.looked = failing.step("look")
    with pytest.raises(MobilityError):
        failing._upgrade()
    task = failing.task()
    result = run_step(task, failing, {"step": "close", "began": failing.looked["began"]})
    message = with_changes(result, task.session.written, refusal=True)["msg"]
    assert message == "The upgrade has failed while preparing pve1."
