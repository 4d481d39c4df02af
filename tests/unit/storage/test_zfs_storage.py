# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A ZFS storage as it should be: what is sent, what is never sent, and what would do harm."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from types import MappingProxyType
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import error_from_answer
from ansible_collections.pve.mobility.plugins.module_utils.checks.storage_loss import StorageLoss
from ansible_collections.pve.mobility.plugins.module_utils.common.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.disk_move import StoredVolume
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.storages import Storage
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.zfs_storage import (
    Fixed,
    StorageChange,
    block_bytes,
    parse_zfs_definition,
    plan_storage_change,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.storage.zfs_storage import (
    StorageOnNode,
    judge_storage_change,
    lost_content_by_node,
)

ROW: Mapping[str, Any] = MappingProxyType(
    {
        "storage": "tank",
        "type": "zfspool",
        "pool": "tank/vm",
        "content": "rootdir,images",
        "nodes": "pve2,pve1",
        "sparse": 1,
        "blocksize": "16k",
        "bwlimit": "move=1000,migration=2000",
        "mountpoint": "/tank/vm",
        "digest": "abc",
    }
)


def change(row: Mapping[str, Any] | None = ROW, absent: bool = False, **options: Any) -> StorageChange:
    return plan_storage_change(row, parse_zfs_definition({"storage": "tank", **options}), absent)


@pytest.mark.parametrize(
    "options",
    [
        {},
        {"pool": "tank/vm", "content": ["images", "rootdir"], "nodes": ["pve1", "pve2"], "sparse": True},
        {"blocksize": "16K"},
        {"blocksize": "16384"},
        {"bwlimit": {"move": 1000.0}},
        {"disable": False},
    ],
)
def test_what_is_so_already_is_not_sent(options: dict[str, Any]) -> None:
    found = change(**options)
    assert not found.changed
    assert (found.put, found.delete) == ({}, [])


def test_only_differences_are_sent_and_never_the_pool() -> None:
    found = change(pool="tank/vm", content=["images"], sparse=False, blocksize="8k", bwlimit={"move": 5, "clone": 7.5})
    assert found.put == {
        "content": "images",
        "sparse": "0",
        "blocksize": "8k",
        "bwlimit": "clone=7.5,migration=2000,move=5",
    }
    assert found.digest == "abc"


def test_an_empty_list_of_nodes_stands_for_all() -> None:
    found = change(nodes=[])
    assert (found.put, found.delete) == ({}, ["nodes"])
    assert not change({key: value for key, value in ROW.items() if key != "nodes"}, nodes=[]).changed


def test_a_new_storage() -> None:
    found = change(None, pool="tank/vm", sparse=True)
    assert found.creates
    assert found.after == {"pool": "tank/vm", "content": "images,rootdir", "sparse": "1"}
    assert found.lines(found.after) == "zfspool: tank\n\tpool tank/vm\n\tcontent images,rootdir\n\tsparse 1\n"
    assert found.lines(found.before) == ""


def test_what_is_fixed_is_not_changed_but_named() -> None:
    with pytest.raises(Fixed) as pool:
        change(pool="tank/other")
    assert (pool.value.key, pool.value.found, pool.value.wanted) == ("pool", "tank/vm", "tank/other")
    with pytest.raises(Fixed) as kind:
        change({**ROW, "type": "dir"})
    assert (kind.value.key, kind.value.found) == ("type", "dir")


@pytest.mark.parametrize(
    ("options", "says"),
    [
        ({"pool": "/tank/vm"}, "without a leading slash"),
        ({"pool": "tank vm"}, "is not a ZFS dataset"),
        ({"blocksize": "12k"}, "not a power of 2"),
        ({"blocksize": "32M"}, "not a power of 2"),
        ({"content": []}, "use disable"),
    ],
)
def test_nonsense_is_refused(options: dict[str, Any], says: str) -> None:
    with pytest.raises(Invalid, match=says):
        parse_zfs_definition({"storage": "tank", **options})


def test_a_new_storage_needs_its_dataset() -> None:
    with pytest.raises(Invalid, match="set pool to its dataset"):
        change(None)


def test_block_sizes() -> None:
    assert [block_bytes(text) for text in ("8k", "8K", "8192", "1m", "12k", "x", None)] == [
        8192, 8192, 8192, 2**20, None, None, None,
    ]  # fmt: skip


# ---------------------------------------------------------------- harm

GUESTS = {
    100: Guest(100, "qemu", "pve2", "web", "running"),
    101: Guest(101, "lxc", "pve1", "dns", "stopped"),
    102: Guest(102, "qemu", "pve1", "db", "running"),
}
VOLUMES = {
    "pve2": [StoredVolume("tank:vm-100-disk-0", 100), StoredVolume("tank:vm-102-disk-0", 102)],
    "pve1": [StoredVolume("tank:subvol-101-disk-0", 101, content="rootdir"), StoredVolume("tank:vm-102-disk-0", 102)],
}


def nodes(*without: str, pools: Iterable[str] = ()) -> list[StorageOnNode]:
    return [
        StorageOnNode(
            name,
            health="ONLINE" if name not in without or name in pools else None,
            dataset=name not in without,
            active=True,
        )
        for name in ("pve1", "pve2", "pve3")
    ]


def judged(found, states, volumes, guests, others, unseen=None):
    content = lost_content_by_node(found, [item.node for item in states])
    volumes = {node: volumes[node] for node in content if node in volumes}
    loss = StorageLoss(storage=found.id, content=content, guests=guests, volumes=volumes, unseen=unseen or {})
    return judge_storage_change(found, states, loss, others)


def ids(found: StorageChange, states: list[StorageOnNode] | None = None, others: Iterable[Storage] = ()) -> list[Any]:
    findings = judged(found, states or nodes(), VOLUMES, GUESTS, others)
    return [(item.id, item.severity.value, item.node, item.guest) for item in findings]


def test_a_node_is_not_taken_away_from_its_guests() -> None:
    assert ids(change(nodes=["pve1"])) == [
        ("storage-in-use", "block", "pve2", 100),
        ("storage-holds-copies", "warn", "pve2", None),
    ]


def test_content_is_not_taken_away_from_guests() -> None:
    assert lost_content_by_node(change(content=["images"]), ["pve1", "pve2", "pve3"]) == {
        "pve1": frozenset({"rootdir"}),
        "pve2": frozenset({"rootdir"}),
    }
    assert ids(change(content=["images"])) == [("storage-in-use", "block", "pve1", 101)]


@pytest.mark.parametrize("found", [change(disable=True), change(absent=True)], ids=["disabled", "removed"])
def test_a_storage_in_use_stays(found: StorageChange) -> None:
    assert {entry[3] for entry in ids(found) if entry[0] == "storage-in-use"} == {100, 101, 102}


def test_a_change_that_takes_nothing_away_blocks_nothing() -> None:
    assert ids(change(sparse=False)) == []


def test_another_mount_point_hides_containers() -> None:
    moved = change(mountpoint="/srv")
    assert lost_content_by_node(moved, ["pve1", "pve2"]) == {
        "pve1": frozenset({"rootdir"}),
        "pve2": frozenset({"rootdir"}),
    }
    assert ids(moved) == [("storage-in-use", "block", "pve1", 101)]
    assert lost_content_by_node(change(mountpoint="/tank/vm"), ["pve1", "pve2"]) == {}, (
        "that is where it is without the option"
    )


def test_volumes_that_nobody_could_list_block() -> None:
    found = judged(change(nodes=["pve1"]), nodes(), {}, GUESTS, (), {"pve2": "it is offline"})
    assert [(item.id, item.severity.value, item.node) for item in found] == [("storage-unproven", "block", "pve2")]


def test_a_node_needs_the_dataset_before_it_is_added() -> None:
    widened = change(nodes=[])
    assert ids(widened) == []
    assert ids(widened, nodes("pve3")) == [("dataset-missing", "block", "pve3", None)]
    no_pool = judged(widened, nodes("pve3"), {}, {}, ())[0]
    assert "pve3 has no pool tank" in no_pool.message
    only_pool = judged(widened, nodes("pve3", pools=["pve3"]), {}, {}, ())[0]
    assert "but not the dataset tank/vm" in only_pool.message
    assert "zfs create -p tank/vm" in only_pool.remedy


def test_what_nobody_can_tell_is_not_taken_for_good() -> None:
    states = [*nodes()[:2], StorageOnNode("pve3", dataset=None, why="it is offline")]
    assert ids(change(nodes=[]), states) == [("dataset-unproven", "block", "pve3", None)]


def test_a_sick_pool_is_mentioned() -> None:
    states = [*nodes()[:2], StorageOnNode("pve3", dataset=True, health="DEGRADED")]
    assert ids(change(nodes=[]), states) == [("pool-unhealthy", "warn", "pve3", None)]


def test_a_dataset_is_not_defined_twice() -> None:
    other = Storage("old", "zfspool", frozenset({"images"}), ("pve1",), where="tank/vm")
    assert ids(change(None, pool="tank/vm"), others=[other]) == [("storage-twice", "block", None, None)]
    elsewhere = change(None, pool="tank/vm", nodes=["pve3"])
    assert ids(elsewhere, others=[other]) == []


@pytest.mark.parametrize(
    ("reason", "kind"),
    [
        ("update storage failed: detected modified configuration - file changed by other user? Try again.", "conflict"),
        ("create storage failed: storage ID 'tank' already defined", "conflict"),
        (
            "could not activate storage 'x', zfs error: cannot import 'p': no such pool available",
            "not_found",
        ),
        ("create storage failed: cfs-lock 'file-storage_cfg' error: no quorum!", "no_quorum"),
    ],
)
def test_answers_to_writes(reason: str, kind: str) -> None:
    assert error_from_answer(500, reason, None, "PUT", "/storage/tank", "pve1:8006").kind == kind
