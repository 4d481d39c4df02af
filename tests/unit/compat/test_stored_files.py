# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What released versions have stored opens whole, and their work resumes to the end."""

from __future__ import annotations

import json

import pytest
import yaml

from ansible_collections.pve.mobility.plugins.module_utils.compat.drain_journal import current_events
from ansible_collections.pve.mobility.plugins.module_utils.inputs.files import read_document
from ansible_collections.pve.mobility.plugins.module_utils.model.snapshot import (
    deserialize_snapshot,
    serialize_snapshot,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.plan import VERSION, parse_plan
from ansible_collections.pve.mobility.plugins.module_utils.work import owner
from ansible_collections.pve.mobility.plugins.plugin_utils.versions_file import read_versions_file
from pve_lab.cluster_file import load
from pve_lab.snapshot import document, read_snapshot
from pve_lab.state_dir import FORMAT, load_state, save
from tests.helpers.as_user import call
from tests.helpers.client import Lab
from tests.releases.stored import releases_with, unpack

HOME = {100: "pve1", 101: "pve1", 102: "pve1", 120: "pve1", 110: "pve2", 200: "pve2"}
DRAIN = {"node": "pve1", "policy": {"pinned": "stop", "parallel": 1}}


@pytest.fixture(params=releases_with("files"))
def stored(request, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    # On the machine that has stored them, the runs would be known to be dead.
    monkeypatch.setattr(owner, "_machine_id", lambda: "another")
    return lambda scene: unpack(request.param, scene, tmp_path)


def running(lab):
    lab.advance(30)
    rows = lab.get("/cluster/resources")
    return {row["vmid"]: row["node"] for row in rows if "vmid" in row and row["status"] == "running"}


def done(lab, module, options):
    outcome = call(lab, module, options)
    assert not outcome.failed, outcome.result["msg"]
    return outcome.result


def assert_nobody_is_forgotten(lab):
    """Guests cannot return from pve3, whose release is newer: the result has to name them."""
    result = done(lab, "drain", {"node": "pve1", "state": "returned"})
    assert running(lab) == HOME | {row["vmid"]: "pve3" for row in result["left"]}


def leaves(value, place=""):
    if not isinstance(value, dict | list):
        return {(place, value)}
    items = value.items() if isinstance(value, dict) else enumerate(value)
    return {leaf for key, item in items for leaf in leaves(item, f"{place}/{key}")}


@pytest.mark.parametrize("scene", ["drain-moving", "drain-stopping"])
def test_an_interrupted_drain_resumes_to_the_end(stored, scene):
    lab = stored(scene)
    result = done(lab, "drain", DRAIN)
    assert result["resumed"]
    assert sorted(row["vmid"] for row in result["moves"]) == [100, 101, 102]
    assert "pve1" not in running(lab).values()
    assert_nobody_is_forgotten(lab)


@pytest.mark.parametrize("first", [None, "drained", "restored"])
def test_a_finished_drain_blocks_nothing_and_forgets_nobody(stored, first):
    lab = stored("drain-finished")
    assert 120 not in running(lab)
    if first:
        done(lab, "drain", DRAIN | {"state": first})
    assert_nobody_is_forgotten(lab)


def test_failed_targets_of_a_journal_of_version_1_add_up():
    missed = [{"event": "miss", "move": 1, "targets": [node], "why": "full"} for node in ("pve2", "pve3")]
    *_, second, last = current_events([*missed, {"event": "give-up", "move": 1, "row": {"state": "failed"}}])
    assert second["now"]["failed"] == {"pve2": "full", "pve3": "full"}
    assert last["now"]["stage"] == "failed"


def test_a_plan_opens_whole_and_is_carried_out(stored, tmp_path):
    lab, path = stored("files"), tmp_path / "plan.json"
    saved = json.loads(path.read_bytes()) | {"version": VERSION}
    assert leaves(saved) <= leaves(read_document(path, "plan", parse_plan).as_dict())
    done(lab, "drain", {"node": "pve1", "plan": str(path)})
    assert "pve1" not in running(lab).values()


@pytest.mark.parametrize(("name", "guest"), [("office", "stranger"), ("branch", "web")])
def test_a_plan_is_refused_on_another_cluster(stored, tmp_path, name, guest):
    stored("files")
    guests = {100: {"node": "pve1", "name": guest}}
    other = Lab.from_dict({"name": name, "nodes": ["pve1", "pve2", "pve3"], "guests": guests})
    outcome = call(other, "drain", {"node": "pve1", "plan": str(tmp_path / "plan.json")})
    assert "another cluster" in outcome.result["msg"]
    assert outcome.writes == []


def test_a_snapshot_opens_whole_in_the_collection_and_in_the_lab(stored, tmp_path):
    stored("files")
    path = tmp_path / "snapshot.json"
    lost = leaves(json.loads(path.read_bytes())) - leaves(
        serialize_snapshot(read_document(path, "snapshot", deserialize_snapshot))
    )
    assert {place for place, _value in lost} <= {"/changed", "/failed", "/schema"}
    assert running(Lab(load(document(read_snapshot(path))[0]))) == HOME


def test_the_handle_of_a_move_is_followed(stored, tmp_path):
    lab = stored("files")
    (row,) = done(lab, "follow", {"guests": [json.loads((tmp_path / "follow.json").read_bytes())]})["guests"]
    assert (row["state"], row["node"]) == ("done", "pve3")


def test_the_output_of_the_replication_audit_gives_the_age_of_copies_of_a_dead_node(stored, tmp_path):
    lab, previous = stored("files"), json.loads((tmp_path / "replication.json").read_bytes())
    lab.cluster.power_off(lab.cluster.nodes["pve1"])
    lab.first_node = "pve2"
    lab.advance(30)
    (row,) = done(lab, "failover_info", {"guests": {"vmids": [101]}, "previous": previous})["guests"]
    assert row["copies"][0]["last_sync"] == previous["jobs"][0]["last_sync"]


def test_the_state_of_the_lab_is_saved_again_in_the_current_format(stored, tmp_path):
    save(stored("files").cluster, tmp_path / "lab")
    assert json.loads((tmp_path / "lab/lab.json").read_bytes())["format"] == FORMAT
    assert running(Lab(load_state(tmp_path / "lab"))) == HOME | {110: "pve3"}


@pytest.mark.parametrize("release", releases_with("upgrade-versions"))
def test_a_file_of_versions_opens_whole(release, tmp_path):
    unpack(release, "upgrade-versions", tmp_path)
    path = tmp_path / "versions.yml"
    assert read_versions_file(str(path)) == yaml.safe_load(path.read_bytes())["versions"]


@pytest.mark.parametrize("release", releases_with("disk-stopping"))
def test_the_note_of_a_disk_move_names_the_guest_that_it_left_off(release, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    lab = unpack(release, "disk-stopping", tmp_path)
    lab.advance(30)
    assert [row["guest"] for row in done(lab, "status_info", {})["left_behind"]] == [200]


@pytest.mark.parametrize("release", releases_with("pages-moving"))
def test_the_note_of_a_migration_names_the_node_that_has_to_drop_its_pages(release, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    lab = unpack(release, "pages-moving", tmp_path)
    lab.advance(30)
    (owed,) = done(lab, "status_info", {})["left_behind"]
    assert owed["guest"] == 200 and "SSH to pve1" in owed["remedy"]


@pytest.mark.parametrize("release", releases_with("auto-finished"))
def test_the_steps_of_pinned_auto_are_undone(release, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    lab = unpack(release, "auto-finished", tmp_path)
    assert "pve1" not in running(lab).values()
    done(lab, "drain", {"node": "pve1", "state": "returned"})
    assert lab.get("/nodes/pve1/qemu/100/config")["ide2"].startswith("local:iso/virtio-win.iso")
    assert lab.get("/nodes/pve1/qemu/101/config")["scsi0"].startswith("tank:")


def test_an_old_snapshot_gets_the_cause_of_what_is_unknown(tmp_path):
    unpack("1.3.0", "files", tmp_path)
    reasons = {
        "pve2 is offline.": "silent",
        "pve2 is unknown.": "no-state",
        "Sys.Audit on /nodes/pve2 is missing.": "denied",
        "Proxmox VE reported an error: Permission denied": "error",
        "pve2 does not answer in time: a storage is slow, or does not respond.": "slow-storage",
        "100 web moved while it was being read.": "other",
    }
    saved = json.loads((tmp_path / "snapshot.json").read_bytes())
    saved["unknown"] = [{"part": "storages", "why": why, "node": "pve2"} for why in reasons]
    assert {gap.why: gap.cause.value for gap in deserialize_snapshot(saved).unknown} == reasons
