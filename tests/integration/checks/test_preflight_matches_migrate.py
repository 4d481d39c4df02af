# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``migrate --check``, ``migrate`` and ``preflight`` judge a move alike, ``target_storage`` included."""

from __future__ import annotations

from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked, Invalid
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.batch import migrate_one
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import (
    SnapshotParts,
    collect_snapshot,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.drain import plan_drain
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options, storage_map
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Pinned, Policy
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabSession
from tests.helpers.one_move import check_move

pytestmark = pytest.mark.main_path

ZFS = {"type": "zfspool", "content": "images,rootdir", "sparse": True, "size": "1T"}
CLUSTER: dict[str, Any] = {
    "nodes": ["pve1", "pve2", "pve3"],
    "storages": {
        "tank": {**ZFS, "pool": "tank"},
        "fast": {**ZFS, "pool": "fast"},
        "here": {**ZFS, "pool": "here", "nodes": ["pve1"]},
        "cts": {**ZFS, "pool": "cts", "content": "rootdir"},
        "vms": {**ZFS, "pool": "vms", "content": "images"},
        "iso": {"type": "dir", "path": "/srv/iso", "content": "iso,snippets", "size": "100G"},
    },
}
DISK = {"storage": "tank", "size": "2G", "used": "1G"}
CASES: dict[str, tuple[dict[str, Any], Any, str | None]] = {
    "nothing": ({"disk": DISK}, None, None),
    "a missing bridge": ({"disk": DISK, "net": "vmbr7"}, None, "bridge-missing"),
    "a hook script on local storage": (
        {"disk": DISK, "config": {"hookscript": "iso:snippets/hook.pl"}},
        None,
        "hookscript-local",
    ),
    "a bind mount": ({"type": "ct", "rootfs": "tank:4G", "mp0": "/srv/data,mp=/data"}, None, "local-path"),
    "a storage that does not exist": ({"disk": DISK}, "nowhere", "storage-missing"),
    "a storage that does not exist, for another source": ({"disk": DISK}, "fast:nowhere", "storage-missing"),
    "a storage that the target has not": ({"disk": DISK}, "here", "storage-not-on-target"),
    "a storage for containers": ({"disk": DISK}, "cts", "storage-content"),
    "a storage for VMs, for a container": ({"type": "ct", "rootfs": "tank:4G"}, "vms", "storage-content"),
    "another storage": ({"disk": DISK}, {"tank": "fast"}, None),
}


def stage(guest: dict[str, Any], **more: Any) -> Lab:
    lab = Lab.from_dict({**CLUSTER, "guests": {100: {"node": "pve1", "name": "web", "memory": "1G", **guest}}, **more})
    lab.advance(200.0)
    return lab


def migrate(lab: Lab, target_storage: Any = None, check: bool = True, **more: Any) -> dict[str, Any]:
    """The result; of a refusal its findings."""
    session = LabSession(lab)
    request = MoveRequest("100", ("pve2",), storage_map=storage_map(target_storage), timeout=0.0, **more)
    try:
        return migrate_one(session, request, check=check)
    except Blocked as refusal:
        return refusal.details | {"refused": True}


def preflight(lab: Lab, target_storage: Any = None) -> set[tuple[str, str]]:
    session = LabSession(lab)
    state = collect_snapshot(session, SnapshotParts())
    verdict = check_move(state, 100, "pve2", options=Options(storage_map=storage_map(target_storage)))
    return {(item.id, item.severity.value) for item in verdict.findings}


def found(result: dict[str, Any]) -> set[tuple[str, str]]:
    return {(row["id"], row["severity"]) for row in result["findings"]}


@pytest.mark.parametrize("case", CASES)
def test_all_three_say_the_same(case: str) -> None:
    guest, target_storage, blocking = CASES[case]
    lab = stage(guest)
    expected = preflight(lab, target_storage)
    assert {name for name, severity in expected if severity == "block"} == ({blocking} if blocking else set())
    for check in (True, False):
        result = migrate(lab, target_storage, check)
        assert found(result) == expected
        assert result.get("refused", False) is (blocking is not None)


def test_a_misspelt_source_is_not_ignored() -> None:
    lab = stage({"disk": DISK})
    words = r"target_storage: the cluster has no storage tankk\. Did you mean tank\?"
    for judge in (preflight, migrate):
        with pytest.raises(Invalid, match=words):
            judge(lab, {"tankk": "fast"})
    session = LabSession(lab)
    state = collect_snapshot(session, SnapshotParts())
    with pytest.raises(Invalid, match=words):
        plan_drain(state, "pve1", Policy(Options(storage_map={"tankk": "fast"}), pinned=Pinned.STOP))
    # Otherwise its guests would stay, and be shut down.
    with pytest.raises(Invalid, match="no storage nowhere"):
        plan_drain(state, "pve1", Policy(Options(storage_map={"": "nowhere"}), pinned=Pinned.STOP))


def test_replicated_disks_keep_their_storage_and_that_is_said() -> None:
    lab = stage({"disk": DISK, "replicate": ["pve2"]})
    result = migrate(lab, "fast")
    assert ("mapping-ignored", "warn") in found(result)
    assert found(result) == preflight(lab, "fast")
    assert migrate(lab, "fast", check=False)["moved"]
    assert lab.cluster.config(lab.cluster.fs.vmlist[100]).current["scsi0"].startswith("tank:")


def test_a_template_with_linked_clones_stays() -> None:
    guests = {100: {"node": "pve1", "disk": DISK, "template": True}, 101: {"node": "pve1", "clone_of": 100}}
    lab = stage({}, guests=guests)
    assert ("has-clones", "block") in found(migrate(lab))
    assert found(migrate(lab)) == preflight(lab)


def test_a_move_reads_of_other_nodes_and_guests_only_what_it_needs() -> None:
    """Guests are moved one by one, by the hundred."""
    lab = stage({"disk": DISK})
    asked: list[str] = []
    session = LabSession(lab)
    original = session._send_to_any_host

    def ask(method: str, path: str, params: dict[str, Any]) -> Any:
        asked.append(path)
        return original(method, path, params)

    session._send_to_any_host = ask  # type: ignore[method-assign]
    request = MoveRequest("100", ("pve2",), timeout=0.0)
    migrate_one(session, request, check=True)
    assert not [path for path in asked if path.startswith("/nodes/pve3")]
    assert len(asked) < 45, "with the earlier migrations, which check mode reads for its estimate"
