# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A ``guest_layout`` that a release has begun is finished."""

import pytest
import yaml

from tests.helpers.by_token import succeeds
from tests.helpers.recovery_case import kill, running
from tests.releases.stored import releases_with, unpack


@pytest.fixture(autouse=True)
def _own_folder(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))


def jobs(lab, vmid):
    return [(job["target"], job.get("rate")) for job in lab.get("/cluster/replication") if int(job["guest"]) == vmid]


@pytest.mark.parametrize(
    ("release", "scene"),
    [(release, scene) for scene in ("layout-moved", "layout-copying") for release in releases_with(scene)],
)
def test_a_guest_that_has_left_shared_storage_gets_its_failover(release, scene, tmp_path):
    lab = unpack(release, scene, tmp_path)
    lab.advance(300)
    succeeds(lab, "guest_layout", guest="web", storage="tank", replicas=["pve2"])
    assert jobs(lab, 100) == [("pve2", None)] and not succeeds(lab, "status_info")["left_behind"]
    assert (100, "pve2") in running(kill(lab, seconds=600))


@pytest.mark.parametrize("release", releases_with("layout-migrating"))
def test_the_job_that_only_served_a_migration_goes(release, tmp_path):
    lab = unpack(release, "layout-migrating", tmp_path)
    lab.advance(300)
    succeeds(lab, "guest_layout", guest="db", node="pve3")
    assert (101, "pve3") in running(lab) and jobs(lab, 101) == [("pve2", None)]


@pytest.mark.parametrize("release", releases_with("pools-paused"))
def test_a_paused_job_and_the_rule_come_back(release, tmp_path):
    lab = unpack(release, "pools-paused", tmp_path)
    assert lab.get("/cluster/replication/100-0")["disable"]
    succeeds(lab, "guest_layout", guest="web", storage="fast")
    assert not lab.get("/cluster/replication/100-0").get("disable") and not succeeds(lab, "status_info")["left_behind"]
    assert (100, "pve2") in running(kill(lab, seconds=600))


@pytest.mark.parametrize("release", releases_with("pools-exported"))
def test_exported_layouts_match_their_cluster_and_show_drift(release, tmp_path):
    lab = unpack(release, "pools-exported", tmp_path)
    (layouts,) = yaml.safe_load((tmp_path / "exported.yml").read_text(encoding="utf-8")).values()
    assert not succeeds(lab, "guest_layout", layouts=layouts)["changed"]
    succeeds(lab, "migrate", guest="web", target="pve2")
    assert succeeds(lab, "guest_layout", layouts=layouts)["changed"] and (100, "pve1") in running(lab)
