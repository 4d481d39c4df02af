# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest cannot move. Each option that the refusal offers does what the refusal says, in the command that refused."""

import re

import pytest

from tests.helpers.drift_case import run
from tests.helpers.upgrade_job import outdated
from tests.integration.upgrade.steps import job, killed, places, start

__all__ = ["start"]


def offered(refusal):
    return re.findall(r"pinned=(\w+)", refusal)


def status_of_gpu(lab):
    return lab.get("/nodes/pve1/qemu/120/status/current")["status"]


@pytest.mark.many_cases
def test_a_drain_offers_a_shutdown_that_its_return_undoes(start):
    lab = start()
    refusal = run(lab, "drain", node="pve1")["msg"]
    assert offered(refusal) == ["auto", "stop", "skip"]
    assert "state=returned" in refusal
    assert "upgrade" not in refusal
    run(lab, "drain", node="pve1", pinned="stop")
    assert status_of_gpu(lab) == "stopped"
    run(lab, "drain", node="pve1", state="returned")
    assert status_of_gpu(lab) == "running"


def test_a_drain_offers_to_move_only_the_other_guests(start):
    lab = start()
    assert "skip" in offered(run(lab, "drain", node="pve1")["msg"])
    run(lab, "drain", node="pve1", pinned="skip")
    assert status_of_gpu(lab) == "running"
    assert "pve1" not in (places(lab)[100], places(lab)[200])


@pytest.mark.many_cases
def test_an_upgrade_offers_to_skip_the_node(start):
    lab = start()
    refusal = job(lab, pinned="fail").run().error
    assert offered(refusal) == ["auto", "stop", "skip"]
    assert "state=returned" not in refusal
    job(lab, pinned="skip").succeed()
    assert (outdated(lab), status_of_gpu(lab)) == (["pve1"], "running")


@pytest.mark.many_cases
def test_a_node_in_progress_is_not_offered_for_skipping(start):
    lab = start()
    hook = {"before_drain": lambda _node, _guests: None}
    lab.post("/nodes/pve1/qemu/120/status/stop")
    lab.advance(30)
    killed(lab, "empty", pinned="fail", **hook)
    lab.post("/nodes/pve1/qemu/120/status/start")
    lab.advance(30)
    refusal = job(lab, pinned="fail", take_over=True, **hook).run().error
    assert offered(refusal) == ["auto", "stop"]
    assert "state=returned" not in refusal
    job(lab, pinned="stop", **hook).succeed()
    assert (outdated(lab), status_of_gpu(lab)) == ([], "running")
