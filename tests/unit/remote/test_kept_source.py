# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The source that a move to another cluster keeps is never started, and holds up no other work."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.connection import from_options
from ansible_collections.pve.mobility.plugins.module_utils.api.session import Session
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import (
    EVERYTHING,
    SnapshotParts,
    collect_snapshot,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.upgrade.planner import plan_upgrade
from tests.helpers.as_user import call
from tests.helpers.recovery_case import dead, recover, vm
from tests.helpers.two_clusters import TwoClusters, shipped
from tests.helpers.wire import ACCESS, connected, scratch


@pytest.fixture(params=["vm", "ct"])
def lab(request):
    small = {"node": "pve1", "memory": "1G", "disk": "tank:1G"}
    lab = TwoClusters(shipped(guests={100: small | {"type": request.param}, 101: small | {"replicate": ["pve2"]}}))
    assert lab.migrate(guests=100)["changed"]
    lab.advance(30)
    return lab


def test_a_drain_and_an_upgrade_leave_it_and_say_why(lab):
    with connected(lab):
        session = Session(from_options({**ACCESS, "api_host": ["pve1"]}))
        plan = plan_upgrade(collect_snapshot(session, SnapshotParts(EVERYTHING)))
    assert plan.ok and "another cluster" in plan.stays[0].why
    with scratch():
        result = call(lab, "drain", {"node": "pve1"}).result
    (left,) = result["left"]
    assert result["empty"] and not left["moving"] and "another cluster" in left["why"]


def test_nobody_is_told_to_unlock_it_without_a_warning(lab):
    message = call(lab, "migrate", {"guest": 100, "target": "pve2"}).result["msg"]
    assert message.index("run twice") < message.index("unlock 100")


@pytest.mark.parametrize("ran", [False, True])
@pytest.mark.parametrize("storage", ["nas", "tank"])
def test_a_recovery_neither_takes_it_nor_offers_its_backup(storage, ran):
    lab = dead({100: vm(disks={"scsi0": f"{storage}:8G"}, replicate=[], running=ran, lock="migrate", onboot=1)})
    (row,) = recover(lab, start="all")["guests"]
    assert "accept=moved-away" in row["problem"] and not row["notes"] and lab.cluster.guest(100).node == "pve1"


@pytest.mark.parametrize(("ran", "expected"), [(False, ("stopped", "migrate")), (True, ("running", None))])
def test_accepting_the_risk_only_starts_a_guest_that_ran(ran, expected):
    lab = dead({100: vm(disks={"scsi0": "nas:8G"}, replicate=[], running=ran, lock="migrate", onboot=1)})
    (row,) = recover(lab, start="all", accept=["moved-away"])["guests"]
    recover(lab, start="all", accept=["moved-away"])
    now = lab.request("GET", f"/nodes/{row['target']}/qemu/100/status/current", node="pve2").data
    assert (now["status"], now.get("lock")) == expected


def test_apply_gives_it_no_replica(lab):
    wanted = {"replication_rules": [{"guests": [100], "replicas": ["pve1", "pve2"]}]}
    with scratch():
        outcome = call(lab, "apply", {"wanted": wanted})
    assert "another cluster" in outcome.result["msg"] and "step done" not in outcome.said
