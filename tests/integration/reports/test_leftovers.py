# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``status`` and the audit name what a recovery or a move to another cluster has left, until it is dealt with."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import NotFound
from ansible_collections.pve.mobility.plugins.module_utils.checks.left_behind import check_left_behind
from ansible_collections.pve.mobility.plugins.module_utils.checks.scope import Scope
from ansible_collections.pve.mobility.plugins.module_utils.execution import status
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import (
    SnapshotParts,
    collect_snapshot,
)
from ansible_collections.pve.mobility.plugins.module_utils.model.records.left_behind import recorded_leftovers
from ansible_collections.pve.mobility.plugins.module_utils.model.records.notes import NoteKind
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import REMINDER, RecordFlag, WorkRecord
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.zfs_facts import parse_zfs_facts
from ansible_collections.pve.mobility.plugins.module_utils.work.record import Records
from tests.helpers.by_token import session_of
from tests.helpers.inprocess import LabSession
from tests.helpers.lab_host import LabHost
from tests.helpers.recovery_case import DISK, alive, bring_back, datasets, dead, kill, recover, running, vm
from tests.integration.node_shell import type_on


def told(lab, shell=True):
    session = LabSession(lab, node="pve2")
    return status.run(session, (lambda _session, node: LabHost(lab.cluster, node)) if shell else None)


def left(lab, kind):
    """Return the remedies by guest, on which status and the audit agree."""
    lab.advance(15)
    session = LabSession(lab, node="pve2")
    online = [node.name for node in lab.cluster.nodes.values() if node.up]
    zfs = {
        node: parse_zfs_facts({"datasets": [{"name": f"tank/{name}"} for name in datasets(lab, node)]})
        for node in online
    }
    parts = frozenset({"nodes", "guests", "guest_configs", "storages", "tasks", "ha"})
    audit = check_left_behind(Scope(collect_snapshot(session, SnapshotParts(parts)), zfs=zfs))
    result = told(lab)
    assert result["left_behind"] == [finding.as_dict() for finding in audit]
    assert all(row["message"] in str(result["lines"]) for row in result["left_behind"])
    return {row["guest"]: row["remedy"] for row in result["left_behind"] if row["evidence"]["what"] == kind}


@pytest.mark.parametrize("others", [{}, {100: vm()}])
def test_a_guest_that_was_not_recovered_starts_when_its_node_returns(others):
    lab = dead(others | {101: vm(replicate=[]), 102: vm(replicate=[], running=False), 103: vm()})
    recover(lab, exclude="103")
    assert list(left(lab, "guest")) == [101, 103]
    bring_back(lab)
    assert "state=returned" in left(lab, "guest")[101]
    assert recover(lab, state="returned")["problems"] == []
    assert running(lab) == [(vmid, "pve1") for vmid in (*others, 101, 103)]
    assert (left(lab, "guest"), told(lab)["work"]) == ({}, [])


def test_a_guest_that_the_operator_has_restored_elsewhere_is_left_alone():
    lab = dead({101: vm(replicate=[])})
    recover(lab)
    type_on(lab, "pve2", "mv /etc/pve/nodes/pve1/qemu-server/101.conf /etc/pve/nodes/pve1/qemu-server/101.conf.lost")
    lab.wait_task(lab.post("/nodes/pve2/qemu", {"vmid": 101}, node="pve2"))
    assert left(lab, "guest") == {}
    bring_back(lab)
    recover(lab, state="returned")
    assert (running(lab), told(lab)["work"]) == ([], [])


@pytest.mark.many_cases
def test_a_kept_dataset_is_named_until_it_is_destroyed():
    lab = dead({100: vm()})
    recover(lab)
    bring_back(lab)
    recover(lab, state="returned")
    assert told(lab)["lines"][0] == "No work is in progress."
    type_on(lab, "pve1", left(lab, "dataset")[100].rpartition(": ")[2])
    assert left(lab, "dataset") == {}
    assert "unless it was removed" in told(lab, shell=False)["lines"][-1]
    recover(lab, state="returned")
    assert told(lab, shell=False)["left_behind"] == []


def test_an_edited_record_cannot_advise_to_destroy_something_else():
    names = ("tank/vm-100-disk-0", "tank/kept-20261123-060000-vm-100-disk-0;reboot", "tank")
    assert (
        recorded_leftovers([WorkRecord("reminder", flags=tuple(RecordFlag("dataset", f"pve1 {one}") for one in names))])
        == ()
    )


@pytest.mark.parametrize("wanted", [True, False])
def test_a_failback_that_release_1_7_advised_is_named_while_it_is_off(wanted):
    lab = alive({100: vm(ha=True)}, ha={"settled": True})
    lab.post(
        "/cluster/ha/rules", {"rule": "home", "type": "node-affinity", "resources": "vm:100", "nodes": "pve1:2,pve2"}
    )
    with Records(session_of(lab)).acquire(REMINDER, NoteKind.LEFT_BEHIND.subject()) as lease:
        lease.save(step="waiting for the administrator", flags=(RecordFlag("failback", "pve1 100"),))
    kill(lab)
    assert left(lab, "failback") == {}
    type_on(lab, "pve2", "ha-manager set vm:100 --failback 0")
    recover(lab)
    assert left(lab, "failback")[100].startswith("when that has ended")
    lab.advance(400)
    bring_back(lab, seconds=400)
    assert "ha-manager set vm:100 --failback 1" in str(recover(lab, state="returned")["lines"])
    assert left(lab, "failback")[100].startswith("run ha-manager set vm:100 --failback 1")
    if wanted:
        type_on(lab, "pve2", "ha-manager set vm:100 --failback 1")
    else:
        recover(lab, state="abandoned")
    assert left(lab, "failback") == {}


def test_a_kept_source_is_named_but_no_guest_that_is_moving():
    off = {"replicate": [], "running": False, "disks": {"scsi0": DISK | {"size": "500G", "used": "500G"}}}
    lab = alive({100: vm(lock="migrate", replicate=[], running=False), 101: vm(**off)})
    lab.post("/nodes/pve1/qemu/101/migrate", {"target": "pve2"})
    assert list(left(lab, "source")) == [100]
    assert lab.cluster.config(lab.cluster.guest(101)).current["lock"] == "migrate"


def test_a_retired_node_is_not_waited_for_and_can_be_retired_after_its_removal():
    lab = dead({100: vm(), 101: vm(replicate=[]), 102: vm(), 103: vm()})
    recover(lab, guests="100")
    assert "pvecm qdevice setup" in str(recover(lab, state="retired")["warnings"])
    recover(lab, guests="102")
    assert told(lab)["work"][0]["command"].endswith("state=retired")
    type_on(lab, "pve2", "pvecm delnode pve1")
    recover(lab, guests="103", powered_off=["pve1"])
    assert [vmid for vmid, _node in running(lab)] == [100, 102, 103]
    assert list(left(lab, "guest")) == [101]
    type_on(lab, "pve2", "mv /etc/pve/nodes/pve1/qemu-server/101.conf /etc/pve/nodes/pve1/qemu-server/101.conf.lost")
    for _again in range(2):
        result = recover(lab, state="retired")
        assert result["problems"] == [] and "Only pve2 and pve3 remain" in result["warnings"][-1]
        assert result["warnings"][-1] not in result["lines"]
    assert [row["command"] for row in result["leftovers"]] == ["rm -r /etc/pve/nodes/pve1"]
    assert (result["changed"], told(lab)["work"]) == (False, [])


def test_a_removed_node_is_told_from_a_mistyped_one():
    lab = dead({100: vm()})
    recover(lab)
    type_on(lab, "pve2", "pvecm delnode pve1")
    assert told(lab)["work"][0]["command"].endswith("state=retired")
    lab.advance(400)
    assert [recover(lab, state="retired")["changed"] for _again in range(2)] == [True, False]
    with pytest.raises(NotFound, match="no node pve9"):
        recover(lab, state="retired", node="pve9", powered_off=[])
