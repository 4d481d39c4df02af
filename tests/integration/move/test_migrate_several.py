# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``migrate`` for several guests: a few at a time, and each has its own result."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.batch import migrate_all, migrate_one
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.attach import attach
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import ParallelLimits
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Policy
from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT, Report, Row
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.progress import line
from tests.helpers.client import Lab
from tests.helpers.drain_case import moves, session, start, where

GUESTS = ["web", "102", "app1", "dns"]


def migrate(lab: Lab, guests: list[str], check: bool = False, **options: Any) -> dict[str, Any]:
    used = session(lab)
    return migrate_all(
        used, MoveRequest("", ("pve2",), **options), SILENT, guests, Policy(limits=ParallelLimits(2, 2, 2)), check
    )


def test_all_move_two_at_a_time() -> None:
    lab = start()
    foretold = migrate(lab, GUESTS, check=True)
    assert [(row["changed"], row["moved"]) for row in foretold["guests"]] == [(True, False)] * 4
    assert foretold["diff"] == {"before": dict.fromkeys(GUESTS, "pve1"), "after": dict.fromkeys(GUESTS, "pve2")}
    assert moves(lab) == []
    result = migrate(lab, GUESTS)
    assert [(row["name"], row["moved"], row["node"]) for row in result["guests"]] == [
        (name, True, "pve2") for name in GUESTS
    ]
    assert {where(lab)[vmid] for vmid in (100, 102, 104, 200)} == {"pve2"}
    rows = moves(lab)
    assert max(sum(other["starttime"] <= row["starttime"] < other["endtime"] for other in rows) for row in rows) == 2
    assert migrate(lab, GUESTS)["changed"] is False


def test_one_that_fails_does_not_stop_the_others() -> None:
    lab = start(faults=[{"task": "qmigrate", "vmid": 102, "effect": {"fail": "no luck"}}])
    result = migrate(lab, ["102", "nobody", "app1", "app2"])
    rows = {row["name"]: row for row in result["guests"]}
    assert (result["failed"], result["changed"], result["failure"]["kind"]) == (True, True, "task_failed")
    assert (rows["102"]["failure"]["kind"], rows["102"]["failure"]["node"]) == ("task_failed", "pve1")
    assert rows["nobody"]["failure"]["kind"] == "not_found"
    assert rows["app1"]["moved"] and rows["app2"]["moved"]
    assert result["diff"]["after"] == {"app1": "pve2", "app2": "pve2"}


def test_guests_that_the_ha_manager_keeps_together_both_arrive() -> None:
    near = {"type": "resource-affinity", "resources": ["vm:100", "ct:201"], "affinity": "positive"}
    lab = start(ha={"settled": True, "rules": {"near": near}})
    result = migrate(lab, ["web", "metrics"])
    assert [(row["name"], row["node"]) for row in result["guests"]] == [("web", "pve2"), ("metrics", "pve2")]
    assert "failed" not in result


def test_a_guest_that_went_elsewhere_is_where_it_is_now() -> None:
    home = {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["pve1:1", "pve2:1", "pve3:2"], "strict": True}
    lab = start(ha={"settled": True, "rules": {"home": home}})
    (row, _other) = migrate(lab, ["web", "102"])["guests"]
    assert (row["failed"], row["node"], row["failure"]["node"], where(lab)[100]) == (True, "pve3", "pve3", "pve3")


def test_what_the_time_does_not_suffice_for_is_listed() -> None:
    lab = start()
    rows = migrate(lab, GUESTS, timeout=1.0)["guests"]
    assert {row["failure"]["kind"] for row in rows if row.get("failed")} == {"timeout"}
    lab.advance(600.0)
    assert where(lab)[102] == "pve2", "what was started continues"


class Shown(Report):
    last: list[str]

    def show(self, rows: Iterable[Row]) -> None:
        self.last = [line(row) for row in rows]


def test_whoever_follows_moves_sees_how_each_ended() -> None:
    lab, report = start(faults=[{"task": "qmigrate", "vmid": 102, "effect": {"fail": "no luck"}}]), Shown()
    used = session(lab)
    moving = [
        migrate_one(used, MoveRequest(guest, ("pve2",)), SILENT, check=False, wait=False) for guest in ("102", "104")
    ]
    attach(used, [row["follow"] for row in moving], [], report, wait=True)
    failed, done = sorted(report.last)
    assert failed.startswith("  102 mail  pve1 → pve2  failed: ") and "no luck" in failed
    assert done.startswith("  104 app1  pve1 → pve2  done in ")


def test_guests_on_their_way_take_memory_on_the_target() -> None:
    lab = Lab.from_dict(
        {
            "name": "narrow",
            "nodes": {"pve1": {"memory": "128G"}, "pve2": {"memory": "64G"}, "pve3": {"memory": "64G"}},
            "storages": {"ceph": {"type": "rbd", "pool": "vms", "content": "images", "size": "1T"}},
            "guests": {vmid: {"node": "pve1", "memory": "24G", "disk": "ceph:8G"} for vmid in (100, 101, 102)},
        }
    )
    lab.advance(30.0)
    for check in (True, False):
        used = session(lab)
        result = migrate_all(used, MoveRequest("", ("pve2", "pve3")), SILENT, ["100", "101", "102"], Policy(), check)
        assert [row["target"] for row in result["guests"]] == ["pve2", "pve3", "pve2"]
