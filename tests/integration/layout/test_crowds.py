# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each judge of ``crowds`` notices a task that does harm, or reports what is not so."""

from dataclasses import dataclass
from unittest import mock

import pytest

from tests.integration.layout import crowds
from tests.integration.layout.draw_crowds import Crowd
from tests.integration.layout.wishes import ZFS

pytestmark = pytest.mark.plain_cluster("disks")

VM = {"memory": "512M", "scsi0": "tank:1G", "running": False}
CLUSTER = {
    "nodes": ["pve1", "pve2", "pve3"],
    "storages": {"tank": ZFS | {"pool": "tank"}},
    "guests": {
        100: VM | {"node": "pve1"},
        101: VM | {"node": "pve2", "replicate": ["pve3"], "ha": True, "running": True},
    },
    "ha": {"settled": True},
}
AS_IT_IS = {"node": "pve2", "storage": "tank", "replicas": ["pve3"]}
OK, CHANGED = {"changed": False, "steps": []}, {"changed": True, "steps": []}
REFUSED = {"changed": False, "failed": True, "msg": "No."}


@dataclass(frozen=True)
class ByHand(Crowd):
    """A task for guest 101 that takes a step, and has these results."""

    step: object = None
    row: object = None
    foreseen: object = None

    def run(self, lab, check=False):
        if self.step and not check:
            self.step(lab)
        return {"guests": {"101": self.foreseen if check and self.foreseen else self.row}}


def faults(wish=AS_IT_IS, row=OK, placement=(), **more):
    return crowds.judge(ByHand(CLUSTER, {101: wish}, {"placement": placement}, {}, row=row, **more))[1]


def migrate_the_other(lab):
    lab.wait_task(lab.post("/nodes/pve1/qemu/100/migrate", {"target": "pve2"}))


def test_a_task_that_rightly_does_nothing_has_no_fault():
    assert faults() == []


def test_an_unfulfilled_wish_is_noticed():
    assert faults(AS_IT_IS | {"replicas": ["pve1"]}) == ["101: it is on pve2 and ['tank'], with jobs to ['pve3']"]


def test_a_choice_of_ha_without_the_disks_is_noticed():
    assert "101: HA may choose pve1, which lacks a disk" in faults(row=CHANGED)


def test_a_change_of_another_guest_and_a_broken_placement_rule_are_noticed():
    rule = {"name": "pair", "guests": [100, 101], "keep": "apart"}
    assert faults(placement=[rule], step=migrate_the_other) == [
        "the placement rule pair is broken",
        "100: it was not listed, but has changed",
    ]


def test_a_refused_guest_that_loses_its_replica_is_noticed():
    found = faults(row=REFUSED, step=lambda lab: lab.delete("/cluster/replication/101-0"))
    assert found[:2] == ["101: it was refused, but has changed", "101: no replica works any more"]


def test_lost_data_of_any_guest_is_noticed():
    found = faults(step=lambda lab: lab.cluster.storages.free("tank:vm-100-disk-0", "pve1"))
    assert "100: the newest data is gone: scsi0@0, scsi0@1 of pve1" in found


@pytest.mark.parametrize(("row", "foreseen", "who"), [(OK, REFUSED, "--check"), (REFUSED, OK, "the run")])
def test_a_refusal_that_check_mode_and_the_run_do_not_share_is_noticed(row, foreseen, who):
    assert faults(row=row, foreseen=foreseen) == [f"only {who} refuses 101: No."]


def test_an_exported_file_that_changes_something_is_noticed():
    with mock.patch.object(crowds, "safe_load", return_value={"pve_layouts": {"100": {"node": "pve3"}}}):
        assert faults() == ["the exported file changes ['100']"]
