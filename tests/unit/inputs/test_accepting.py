# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options that make no sense: refused before anything is asked of the cluster."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.connection import Connection
from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.execution.drain import request as drain_request
from ansible_collections.pve.mobility.plugins.module_utils.execution.move import request
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import drain_storage
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import request as disk_request
from ansible_collections.pve.mobility.plugins.module_utils.model.moves.storage_map import format_storage_map
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import storage_map


def migrate(accept: list[str]) -> Any:
    return request.from_options({"guest": "100", "target": ["pve2"], "accept": accept}, Connection(("pve1",), "a@pve"))


def drain(accept: list[str]) -> Any:
    return drain_request.from_options({"node": "pve1", "accept": accept})


def move_disk(accept: list[str]) -> Any:
    return disk_request.from_options({"guest": "100", "disk": ["scsi0"], "storage": "ceph", "accept": accept})


def empty_storage(accept: list[str]) -> Any:
    return drain_storage.from_options({"storage": "nfs", "accept": accept})


@pytest.mark.parametrize(
    ("ask", "wrong", "right"),
    [
        (migrate, "replica-stael", "replica-stale"),
        (drain, "guest-loked", "guest-locked"),
        (move_disk, "disk-leave-replication", "disk-leaves-replication"),
        (empty_storage, "disk-leave-replication", "disk-leaves-replication"),
    ],
)
def test_an_id_that_there_is_not_is_no_acceptance(ask: Callable[[list[str]], Any], wrong: str, right: str) -> None:
    ask([right])
    with pytest.raises(Invalid) as refused:
        ask([right, wrong])
    assert str(refused.value).endswith(f"list of findings in the documentation. Did you mean {right}?")


@pytest.mark.parametrize("limits", [{"memory_headroom": 150}, {"memory_headroom": -5}, {"cpu_overcommit": -1}])
def test_limits_that_no_cluster_can_keep_are_refused(limits: dict[str, float]) -> None:
    with pytest.raises(Invalid, match="thresholds"):
        drain_request.from_options({"node": "pve1", "thresholds": limits})


def test_a_storage_map_means_the_same_everywhere() -> None:
    """Proxmox VE's own spelling, in which the last one is for all other storages."""
    wanted = {"tank": "other", "": "nfs"}
    request = drain_request.from_options({"node": "pve1", "target_storage": "tank:other,nfs"})
    assert (request.move.storage_map, request.policy.judge.storage_map) == (wanted, wanted)
    assert storage_map("tank:other,nfs") == wanted


@pytest.mark.parametrize(
    ("value", "parsed"),
    [
        (None, {}),
        ("1", {}),
        ("tank", {"": "tank"}),
        ("a:b,c", {"a": "b", "": "c"}),
        ({"a": "b"}, {"a": "b"}),
    ],
)
def test_storage_maps(value: Any, parsed: dict[str, str]) -> None:
    assert storage_map(value) == parsed
    assert storage_map(format_storage_map(parsed)) == parsed


@pytest.mark.parametrize("value", ["a:b,a:c", "a,b", "a:", {"a": ""}, ["a"]])
def test_wrong_storage_maps(value: Any) -> None:
    with pytest.raises(Invalid, match="target_storage"):
        storage_map(value)
