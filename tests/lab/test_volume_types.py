# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Storages in 9.3: parts of content types, parameters of each type, what follows a failed activation."""

from __future__ import annotations

from typing import Any

import pytest

from tests.helpers.client import Answer, Lab

STORAGES: dict[str, Any] = {
    "tank": {"type": "zfspool", "pool": "tank", "size": "500G"},
    "disks": {"type": "dir", "path": "/srv/disks", "content": "vm-vol", "size": "500G", "shared": True},
    "boxes": {"type": "dir", "path": "/srv/boxes", "content": "ct-vol", "size": "500G"},
    "files": {"type": "dir", "path": "/srv/files", "content": "iso", "size": "500G"},
}


def cluster(old: str = "9.3") -> Lab:
    return Lab.from_dict({
        "nodes": {"new": {"release": "9.3"}, "old": {"release": old}},
        "storages": STORAGES,
        "guests": {
            100: {"node": "new", "disk": "tank:8G", "snapshots": {"one": {"ram": True}}, "running": False},
            200: {"node": "new", "type": "ct", "disk": "tank:4G", "running": False},
        },
    })  # fmt: skip


@pytest.fixture
def lab() -> Lab:
    return cluster()


def move(lab: Lab, vmid: int, storage: str) -> Answer:
    if vmid == 100:
        return lab.request("POST", "/nodes/new/qemu/100/move_disk", {"disk": "scsi0", "storage": storage})
    return lab.request("POST", "/nodes/new/lxc/200/move_volume", {"volume": "rootfs", "storage": storage})


def test_a_part_is_enough_for_disks(lab: Lab) -> None:
    assert [move(lab, 100, storage).status for storage in ("boxes", "files")] == [400, 400]
    assert lab.wait_task(move(lab, 100, "disks").data) == "OK"
    assert lab.wait_task(move(lab, 200, "boxes").data) == "OK"
    (row,) = lab.get("/nodes/new/storage/disks/content")
    assert (row["content"], row["vtype"]) == ("images", "vm-vol")
    (row,) = lab.get("/nodes/new/storage/boxes/content", {"content": "ct-vol"})
    assert (row["content"], row["vtype"]) == ("rootdir", "ct-vol")


def test_images_lists_both_kinds_of_volumes(lab: Lab) -> None:
    def listed(content: str) -> list[str]:
        return sorted(row["vtype"] for row in lab.get("/nodes/new/storage/tank/content", {"content": content}))

    assert listed("images") == ["vm-state", "vm-vol"]
    assert listed("vm-state") == ["vm-state"]
    assert listed("rootdir") == ["ct-vol"]


def test_content_is_written_without_what_it_includes(lab: Lab) -> None:
    lab.put("/storage/disks", {"content": "images,vm-state"})
    assert lab.get("/storage/disks")["content"] == "images"


def test_an_old_node_takes_the_defaults_of_the_type() -> None:
    lab = cluster("9.2")
    assert lab.get("/storage/disks", node="new")["content"] == "vm-vol"
    assert set(lab.get("/storage/disks", node="old")["content"].split(",")) == {"images", "rootdir"}
    assert lab.request("PUT", "/storage/files", {"content": "vm-vol"}, node="old").status == 400
    refused = lab.request("PUT", "/storage/files", {"content": "vm-vol"}, node="new")
    assert refused.status == 500 and "'old' runs 9.2.11" in refused.reason
    assert lab.request("PUT", "/storage/disks", {"content": "vm-vol,iso"}, node="new").status == 200, (
        "it has it already"
    )
    lab.put("/storage/files", {"disable": 1}, node="old")
    assert set(lab.get("/storage/disks", node="new")["content"].split(",")) == {"images", "rootdir"}


def test_an_old_node_loses_storages_that_it_does_not_know() -> None:
    lab = cluster("9.2")
    fabric = {"storage": "fabric", "type": "nvmeof", "portals": "10.0.0.7", "subsysnqn": "nqn.2026-11.example:lab"}
    assert lab.request("POST", "/storage", fabric, node="old").status == 400
    lab.post("/storage", {**fabric, "nodes": "old"}, node="new")
    assert [row["storage"] for row in lab.get("/storage", {"type": "nvmeof"}, node="new")] == ["fabric"]
    assert "fabric" not in [row["storage"] for row in lab.get("/storage", node="old")]
    lab.put("/storage/files", {"disable": 1}, node="old")
    assert "fabric" not in [row["storage"] for row in lab.get("/storage", node="new")]


def test_each_type_has_its_parameters(lab: Lab) -> None:
    answer = lab.request("PUT", "/storage/tank", {"pool": "tank", "sparse": 1})
    assert (answer.status, list(answer.body["errors"])) == (400, ["pool"])
    answer = lab.request("POST", "/storage", {"storage": "more", "type": "zfspool", "pool": "tank", "krbd": 1})
    assert (answer.status, list(answer.body["errors"])) == (400, ["krbd"])
    assert lab.request("PUT", "/storage/tank", {"type": "zfspool", "sparse": 1}).status == 200
    assert "expected 'zfspool', got 'dir'" in lab.request("PUT", "/storage/tank", {"type": "dir"}).reason
    assert lab.request("DELETE", "/storage/tank", {"digest": "0" * 40}).status == 500
    assert lab.request("DELETE", "/storage/tank", {"digest": lab.get("/storage/tank")["digest"]}).status == 200


def test_a_storage_that_cannot_be_activated_is_removed_again(lab: Lab) -> None:
    wanted = {"storage": "more", "type": "zfspool", "pool": "missing"}
    assert lab.request("POST", "/storage", wanted).reason.startswith("create storage failed: ")
    assert "more" not in [row["storage"] for row in lab.get("/storage")]

    def meddle() -> Any:
        yield lab.engine.sleep(0.5)
        lab.cluster.fs.write("storage.cfg", (lab.cluster.fs.read("storage.cfg") or "") + "\tsparse 1\n")

    lab.engine.spawn(meddle())
    assert lab.request("POST", "/storage", wanted).reason.startswith(
        "storage 'more' was added, but its activation failed - "
    )
    assert "more" in [row["storage"] for row in lab.get("/storage")]
