# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before a dataset is deleted with the ZFS snapshots of other tools."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import ApiError, Blocked, NodeUnreachable
from ansible_collections.pve.mobility.plugins.module_utils.execution import volume_gate
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output
from ansible_collections.pve.mobility.plugins.module_utils.execution.zfs import foreign_snapshots
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.datasets import Dataset, DatasetSnapshot
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.zfs_owner import Unread
from tests.unit.checks.made import CEPH, TANK, VM, job
from tests.unit.guards import FAILS, OK, refuses

DISK = "tank/data/vm-104-disk-0"
SANOID = "autosnap_2026-01-01_00:00:00_daily"
REPLICATED = "__replicate_104-0_1795000000__"
OFFSITE = "rep_nightly_2026-01-01_00:00:00"
ELSEWHERE = Storage("far", "zfspool", nodes=("pve3",), where="far")


def listed(*names, dataset=DISK, guid=1):
    return {dataset: Dataset(dataset, tuple(DatasetSnapshot(name, guid) for name in names))}


@pytest.mark.parametrize(
    ("has_shell", "answer", "found"),
    [
        (True, [OK], {}),
        (True, [Output(1, "cannot open 'tank/data': dataset does not exist")], {}),
        (True, [FAILS], None),
        (True, NodeUnreachable("no route"), None),
        (False, [OK], None),
    ],
)
def test_datasets_that_cannot_be_listed_are_unknown(has_shell, answer, found):
    host = Mock(run=Mock(side_effect=[answer, answer]))
    session = Mock(host_of=Mock(return_value=host) if has_shell else None, failed_logins={}, has_had_shell=True)
    assert foreign_snapshots.list_datasets(session, "pve1", "tank/data") == found


@pytest.mark.parametrize(
    ("datasets", "in_config", "offsite_of", "lost"),
    [
        (None, [], 104, Unread.NO_SHELL),
        ({}, [], 104, ()),
        (listed(REPLICATED, SANOID), [], 104, (SANOID,)),
        (listed("mine", "by-hand"), [{"name": "mine"}], 104, ("by-hand",)),
        (listed("mine"), ApiError("unreadable"), 104, ("mine",)),
        (listed(OFFSITE, SANOID), [], 104, (SANOID,)),
        (listed(OFFSITE), [], 105, (OFFSITE,)),
    ],
)
def test_only_snapshots_that_are_shown_to_be_ours_do_not_count(datasets, in_config, offsite_of, lost, monkeypatch):
    place = SimpleNamespace(job="nightly", vmid=offsite_of)
    monkeypatch.setattr(volume_gate.read, "storages", lambda _session: (ELSEWHERE, CEPH, TANK))
    monkeypatch.setattr(foreign_snapshots, "list_datasets", Mock(return_value=datasets))
    monkeypatch.setattr(foreign_snapshots, "Records", Mock())
    monkeypatch.setattr(foreign_snapshots, "noted_offsite_jobs", Mock(return_value=[place]))
    session = Mock(get=Mock(side_effect=[in_config]), failed_logins={})
    assert volume_gate.snapshots_lost_with(session, VM, "tank:vm-104-disk-0") == lost
    assert volume_gate.snapshots_lost_with(session, VM, "ceph:vm-104-disk-0") == ()


@pytest.mark.parametrize(
    ("replica", "original", "if_working", "otherwise"),
    [
        (listed(SANOID), listed(SANOID, guid=2), "as the next run", Blocked),
        (listed(SANOID), listed(SANOID), "", ""),
        (listed(REPLICATED), None, "", ""),
        (listed(SANOID, dataset="tank/data/vm-105-disk-0"), {}, "", ""),
        (None, {}, "", "It is unknown"),
        (listed(SANOID), None, "", "It is unknown"),
    ],
)
def test_a_replica_that_alone_keeps_snapshots_is_not_deleted(replica, original, if_working, otherwise, monkeypatch):
    datasets = {("pve1", TANK.where): original, ("pve2", TANK.where): replica}
    monkeypatch.setattr(volume_gate.read, "storages", lambda _session: (ELSEWHERE, CEPH, TANK))
    monkeypatch.setattr(volume_gate, "list_datasets", lambda _session, node, root, _vmid: datasets[node, root])
    guard = volume_gate.require_replica_snapshots_unneeded
    for removed, said in ((job(), if_working), (job(disabled=True), otherwise), (job(fail_count=1), otherwise)):
        if said is Blocked:
            assert refuses(Blocked, guard, Mock(), VM, removed, saying="cleanup=keep")
        else:
            assert [said in warning for warning in guard(Mock(), VM, removed)] == ([True] if said else [])


@pytest.mark.parametrize(("holder", "asked"), [(VM.vmid, [VM.vmid]), (None, [VM.vmid, None])])
def test_the_volumes_of_other_guests_are_only_listed_for_snapshots_that_the_guest_lacks(holder, asked, monkeypatch):
    list_datasets = Mock(side_effect=lambda _session, _node, _root, vmid: listed(SANOID) if vmid == holder else {})
    monkeypatch.setattr(volume_gate, "list_datasets", list_datasets)
    assert volume_gate.lacking_on_own_node(Mock(), VM, TANK.where, [DatasetSnapshot(SANOID, 1)]) == []
    assert [call.args[-1] for call in list_datasets.call_args_list] == asked


def test_without_a_shell_the_snapshots_of_a_replica_are_unknown_at_no_cost():
    session = Mock(host_of=None)
    (warning,) = volume_gate.require_replica_snapshots_unneeded(session, VM, job(disabled=True))
    assert "It is unknown" in warning
    assert not session.method_calls
