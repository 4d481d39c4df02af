# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tasks that were written for an earlier release."""

from __future__ import annotations

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.compat.preflight import scope_of
from tests.helpers.as_user import call
from tests.helpers.client import Lab

DISKS = {"guest": "db", "disk": "all", "storage": "ceph"}
COPY = {"guest": "db", "replicas": ["pve1", "pve2"]}
STYLES = pytest.mark.parametrize("style", [{"wait": False}, {"for_seconds": 20}], ids=str)


def cluster(**more):
    content = {"content": "images,rootdir", "size": "2T"}
    return Lab.from_dict(
        {
            "nodes": ["pve1", "pve2", "pve3"],
            "node_defaults": {"link_speed": "1Gbit"},
            "storages": {
                "ceph": {"type": "rbd", "pool": "vms", **content},
                "tank": {"type": "zfspool", "pool": "tank", **content},
            },
            "guests": {
                100: {"node": "pve1", "name": "web", "memory": "8G", "disk": "ceph:8G", "ha": True},
                101: {
                    "node": "pve1",
                    "name": "db",
                    "memory": "4G",
                    "disks": {"scsi0": "tank:20G", "scsi1": "tank:20G"},
                },
                200: {"node": "pve1", "type": "ct", "name": "dns", "disk": "tank:8G"},
            },
            "ha": {"settled": True},
            **more,
        }
    )


@pytest.fixture
def lab(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    return cluster()


def in_short_calls(lab, module, options):
    """Return the first and the last result of a loop with ``until: result.follow is not defined``."""
    first = last = call(lab, module, options).result
    assert "follow" in first, first
    for _call in range(60):
        lab.advance(25)
        before = lab.now
        last = call(lab, module, {**options, "follow": last["follow"]}).result
        assert lab.now - before < 30
        if "follow" not in last:
            lab.advance(20)
            return first, last
    pytest.fail("the work does not end")


def guests(lab):
    return {row["vmid"]: (row["node"], row["status"]) for row in lab.get("/cluster/resources") if "vmid" in row}


@STYLES
def test_a_node_is_drained(lab, style):
    first, last = in_short_calls(lab, "drain", {"node": "pve1", "policy": {"parallel": 1, "to": "pve2"}, **style})
    assert (first["empty"], first["totals"]["guests"], len(first["progress"])) == (False, 3, 1)
    assert (last["empty"], last["changed"], len(last["moves"])) == (True, True, 3)
    assert set(guests(lab).values()) == {("pve2", "running")}


@STYLES
def test_a_storage_is_drained(lab, style):
    options = {"storage": "tank", "targets": "ceph", "allow_stop": True, **style}
    first, last = in_short_calls(lab, "drain_storage", options)
    assert first["progress"] and not first["empty"]
    assert (last["empty"], last["changed"], sorted(row["vmid"] for row in last["done"])) == (True, True, [101, 200])
    assert set(guests(lab).values()) == {("pve1", "running")}


@STYLES
def test_a_disk_move_with_a_shutdown_is_finished_by_the_first_call(lab, style):
    options = DISKS | {"guest": "200", "allow_stop": True, "bwlimit": "100M", **style}
    result = call(lab, "move_disk", options).result
    assert ("follow" in result) == ("wait" in style)
    assert (result["changed"], [row["disk"] for row in result["moves"]]) == (True, ["rootfs"])
    assert lab.get("/nodes/pve1/lxc/200/config")["rootfs"].startswith("ceph:")
    assert lab.get("/nodes/pve1/lxc/200/status/current")["status"] == "running"


@STYLES
def test_disks_are_moved(lab, style):
    path, disks = "qemu/101", ["scsi0", "scsi1"]
    options = DISKS | {"guest": path[-3:], "allow_stop": True, "bwlimit": "100M", **style}
    first, last = in_short_calls(lab, "move_disk", options)
    progress = first["progress"]
    assert (progress["disk"], progress["number"], progress["count"]) == (disks[0], 1, len(disks))
    assert progress["size"] > 0 and "elapsed_s" in progress and isinstance(progress["progress"], dict)
    assert (last["changed"], [row["disk"] for row in last["moves"]]) == (True, disks)
    assert all(lab.get(f"/nodes/pve1/{path}/config")[disk].startswith("ceph:") for disk in disks)
    assert set(guests(lab).values()) == {("pve1", "running")}


def test_a_failure_between_two_calls_is_reported():
    lab = cluster(faults=[{"task": "qmmove", "phase": "disks", "effect": {"fail": "no space left"}}])
    assert "no space left" in in_short_calls(lab, "move_disk", DISKS | {"wait": False})[1]["msg"]


def test_the_timeout_counts_from_the_first_call(lab):
    _first, last = in_short_calls(lab, "move_disk", DISKS | {"wait": False, "timeout": 60, "bwlimit": "1M"})
    assert last["failure"]["kind"] == "timeout"


@STYLES
def test_a_copy_is_awaited_and_then_renewed(lab, style):
    _first, made = in_short_calls(lab, "replication_job", COPY | {"wait_for_sync": True, **style})
    assert made["created"] == ["101-0"]
    lab.advance(70 - lab.now % 60)
    _first, renewed = in_short_calls(lab, "replication_job", COPY | {"sync_now": True, **style})
    assert renewed["jobs"][0]["last_sync"] > made["jobs"][0]["last_sync"] > 0


def test_handles_are_followed_for_a_while_and_to_the_end(lab):
    move = {"guest": "web", "target": "pve2"}
    handles = [
        call(lab, name, {**task, "wait": False}).result["follow"]
        for name, task in (("move_disk", DISKS), ("migrate", move))
    ]
    looked = call(lab, "follow", {"guests": handles, "for_seconds": 3}).result
    assert [(row["vmid"], row["state"]) for row in looked["guests"]] == [(101, "running"), (100, "running")]
    moved = call(lab, "migrate", move | {"follow": looked["guests"][1]["follow"]})
    assert (moved.result["moved"], moved.result["node"], moved.writes) == (True, "pve2", [])
    (disk,) = call(lab, "follow", {"guests": handles[:1]}).result["guests"]
    assert (disk["disk"], disk["state"]) == ("scsi0", "done")
    assert "follow is not" in call(lab, "move_disk", DISKS | {"follow": handles[1]}).result["msg"]


@pytest.mark.parametrize(
    ("given", "scope", "ignored"),
    [
        ({}, "cluster", []),
        ({"guest": "web", "target": "pve2"}, "move", []),
        (
            {"scope": "cluster", "node": "pve1"},
            "cluster",
            ["node is for scope: drain, and ignored with scope: cluster."],
        ),
        (
            {"node": "a", "target": "b"},
            "drain",
            ["target is ignored: preflight checks no migration without a guest. Did you mean targets?"],
        ),
        ({"guest": "web"}, "cluster", ["guest is ignored: preflight checks no migration without a target."]),
        ({"targets": ["pve2"]}, "cluster", ["targets is ignored: preflight checks no drain without a node."]),
        (
            {"guest": "web", "target": "pve2", "node": "pve1"},
            "move",
            ["node is ignored: with guest and target, preflight checks their migration, and no drain."],
        ),
    ],
)
def test_the_scope_of_preflight_follows_from_its_options(given, scope, ignored):
    unset = dict.fromkeys(("scope", "guest", "target", "node", "targets")) | {"mode": "auto"}
    assert scope_of(unset | given) == (scope, ignored)
