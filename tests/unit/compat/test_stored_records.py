# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Work that a release has started is finished from its record in the cluster."""

import pytest

from tests.helpers.by_token import succeeds
from tests.helpers.ha_rules import places, without_failback
from tests.helpers.recovery_case import bring_back, recover
from tests.helpers.recovery_case import running as running_on
from tests.helpers.two_clusters import TwoClusters, running
from tests.releases.stored import RECORD_FORMATS, WITH_RECORD, releases_with, unpack
from tests.unit.remote.watching import records, ties


@pytest.fixture(params=WITH_RECORD)
def release(request):
    return request.param


@pytest.fixture
def stored(release, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    return lambda scene: unpack(release, scene, tmp_path)


@pytest.mark.parametrize(
    ("release", "scene"),
    [(release, scene) for scene in ("recovery-starting", "recovery-finished") for release in releases_with(scene)],
)
def test_a_recovery_is_finished_and_its_guests_return(stored, release, scene):
    lab = stored(scene)
    lab.first_node = "pve2"
    assert [record.format for record in records(lab)] == [RECORD_FORMATS[release]]
    recover(lab, exclude="120", take_over=True)
    assert {100, 101, 102} <= {vmid for vmid, _node in running_on(lab)}
    bring_back(lab)
    rows = {row["vmid"]: row for row in recover(lab, state="returned", powered_off=[])["guests"]}
    for vmid, node in running_on(lab):
        if vmid in (101, 102):
            # pve3 runs a newer release, from which no guest can return.
            assert node == "pve1" or (node == "pve3" and rows[vmid]["problem"])
    assert not any(job.get("disable") for job in lab.get("/cluster/replication"))


@pytest.mark.parametrize("release", releases_with("partners-drain"))
@pytest.mark.parametrize("work", ["drain", "recovery"])
def test_borrowed_failback_is_given_back(stored, release, work):
    lab = stored(f"partners-{work}")
    lab.first_node = "pve2"
    lab.advance(60)
    assert [record.format for record in records(lab)] == [9]
    assert without_failback(lab) == [100, 101]
    if work == "drain":
        succeeds(lab, "drain", node="pve1", state="returned")
    else:
        bring_back(lab)
        recover(lab, state="returned", powered_off=[])
    lab.advance(300)
    assert (places(lab), without_failback(lab)) == ({100: "pve1", 101: "pve1"}, [])


@pytest.mark.parametrize("release", releases_with("limited-drain"))
def test_the_options_of_a_killed_drain_are_in_its_command(stored, release):
    lab = stored("limited-drain")
    assert [record.format for record in records(lab)] == [11]
    (work,) = succeeds(lab, "status_info")["work"]
    assert "-e pinned=stop -e parallel=1 -e bwlimit=102400" in work["command"]
    assert succeeds(lab, "drain", node="pve1", pinned="stop", take_over=True)["empty"]
    succeeds(lab, "drain", node="pve1", state="returned")
    # 101 is on pve3, which runs a newer release.
    assert {vmid for vmid, node in places(lab).items() if node == "pve1"} == {100, 102, 120}


@pytest.mark.parametrize("release", releases_with("balanced-drain"))
def test_a_paused_balancer_is_resumed(stored, release):
    lab = stored("balanced-drain")
    lab.advance(60)
    assert [record.format for record in records(lab)] == [10]
    assert str(lab.get("/cluster/options")["crs"]["ha-auto-rebalance"]) == "0"
    succeeds(lab, "drain", node="pve1", pinned="auto", take_over=True)
    succeeds(lab, "drain", node="pve1", state="returned")
    assert str(lab.get("/cluster/options")["crs"]["ha-auto-rebalance"]) == "1"
    assert (places(lab), without_failback(lab)) == ({100: "pve1"}, [])


@pytest.mark.parametrize("scene", ["remote-detached", "remote-moving", "remote-finished"])
def test_a_move_between_clusters_is_finished_and_its_sources_are_deleted(stored, release, scene):
    lab = TwoClusters(stored(scene).cluster)
    unfinished = [record.format for record in records(lab) if record.kind == "remote"]
    assert unfinished == ([] if scene == "remote-finished" else [RECORD_FORMATS[release]])
    result = lab.migrate(guests="web,db", delete=True, take_over=True)
    assert [row["source_copy"] for row in result["guests"]] == ["deleted"] * 2, result["printed"]
    assert {"web", "db"} <= running(lab.target) and all(ties(lab.target, 100).values()) and not records(lab)
