# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A plan that is older than the cluster's present state, or that belongs to another cluster of the same name."""

from __future__ import annotations

from pathlib import Path

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Conflict
from pve_lab.api.certificates import CA
from tests.helpers.client import Lab
from tests.helpers.drain_case import drain, running, session, where
from tests.helpers.inprocess import Killed
from tests.integration.drain.passthrough import with_gpu


@pytest.fixture
def lab() -> Lab:
    return with_gpu()


@pytest.fixture
def twin() -> Lab:
    """Everything has the same name there."""
    lab = with_gpu()
    lab.cluster.fs.write(CA, "-----BEGIN CERTIFICATE-----\nb3RoZXI=\n-----END CERTIFICATE-----\n")
    return lab


def refused(twin: Lab, journal: Path, **options: object) -> None:
    twin.gateway.log.clear()
    before = running(twin)
    for check in (True, False):
        with pytest.raises(Conflict, match="another cluster"):
            drain(twin, journal, pinned="stop", check=check, **options)
    assert (twin.gateway.log.writes, running(twin)) == (0, before)


def test_a_plan_of_another_cluster_is_refused(lab: Lab, twin: Lab, tmp_path: Path) -> None:
    plan = drain(lab, tmp_path / "a", pinned="stop", check=True)["plan"]
    refused(twin, tmp_path / "b", plan=plan)


def test_work_on_another_cluster_is_not_resumed(lab: Lab, twin: Lab, tmp_path: Path) -> None:
    def kill(number: int) -> None:
        if number == 95:
            raise Killed

    with pytest.raises(Killed):
        drain(lab, tmp_path / "a", session(lab, after=kill), pinned="stop")
    refused(twin, tmp_path / "a")


@pytest.mark.many_cases
def test_guests_stopped_on_another_cluster_are_not_started(lab: Lab, twin: Lab, tmp_path: Path) -> None:
    drain(lab, tmp_path / "a", pinned="stop")
    refused(twin, tmp_path / "a", restore=True)
    refused(twin, tmp_path / "a")


@pytest.mark.many_cases
@pytest.mark.parametrize("crash", [False, True])
def test_a_guest_that_can_move_by_now_is_not_shut_down(lab: Lab, tmp_path: Path, crash: bool) -> None:
    """When the plan was made, a card kept it on its node."""

    def kill(_number: int) -> None:
        if set(where(lab).values()) != places:
            raise Killed

    places = set(where(lab).values())
    plan = drain(lab, tmp_path / "a", pinned="stop", check=True)["plan"]
    assert [stay["guest"] for stay in plan["stays"] if stay["fate"] == "stop"] == [120]
    if crash:
        with pytest.raises(Killed):
            drain(lab, tmp_path / "a", session(lab, after=kill), pinned="stop", plan=plan)
    lab.wait_task(lab.post("/nodes/pve1/qemu/120/status/stop"))
    lab.put("/nodes/pve1/qemu/120/config", {"delete": "hostpci0"})
    lab.wait_task(lab.post("/nodes/pve1/qemu/120/status/start"))
    lab.advance(15.0)
    result = drain(lab, tmp_path / "a", pinned="stop", plan=plan)
    assert (result["empty"], result["stopped"], result["resumed"]) == (True, [], crash)
    assert where(lab)[120] != "pve1"
    assert 120 in running(lab)
