# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Linux servers that shut down slowly, or use their ISO. After a boot, each tells if its shutdown was clean."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.acceptance.stage import FILES, FILES_PATH, NAME
from tests.acceptance.usual_guests import USUAL

DIRECTORY, ONLY_HERE = f"{NAME}-test-directory", f"{NAME}-test-only-here"
SLOW_S = 75
"""HA kills a VM after 60 s, unless it is told otherwise."""


@pytest.fixture
def node(cluster, stage):
    """The first node, without guests."""
    if not (stage.has_kernel and stage.survives_a_node):
        pytest.skip("these tests need the kernel of a node, and a third vote")
    node = cluster.nodes[0]
    stage.remove_guests(*USUAL)
    options = {"type": "dir", "content": "images"}
    cluster.change("POST", "/storage", storage=DIRECTORY, path=f"{FILES_PATH}/disks", **options)
    cluster.change("POST", "/storage", storage=ONLY_HERE, path=f"{FILES_PATH}/only-here", nodes=node, **options)
    return node


def create_restarting(stage, vmid, shutdown_s):
    """A snapshot in a local file prevents a live migration."""
    place = stage.create_server(vmid, "restarting", DIRECTORY, shutdown_s=shutdown_s)
    stage.cluster.change("POST", f"{place}/move_disk", disk="virtio0", storage=DIRECTORY, format="qcow2", delete=1)
    stage.cluster.change("POST", f"{place}/snapshot", snapname="forgotten")
    return place


def create_with_iso(stage, vmid, name):
    stage.cluster.build_iso(stage.nodes[0], f"{FILES_PATH}/template/iso/{name}.iso")
    return stage.create_server(vmid, name, stage.shared or DIRECTORY, ide2=f"{FILES}:iso/{name}.iso,media=cdrom")


def grant_for_pinned_auto(user, playbook):
    user.grant(*user.manual.features(playbook, "pinned=stop", "eject", "ha"))


def boot_in_turn(stage, *places):
    """On a node without KVM, systems that boot together make further starts time out."""
    for place in places:
        stage.start(place)


def node_of(stage, vmid):
    return stage.judge.places()[vmid].split("/")[2]


def is_back_from_a_clean_shutdown(stage, vmid):
    return stage.cluster.has_shut_down_cleanly(node_of(stage, vmid), vmid)


def is_running(stage, vmid):
    return stage.cluster.get(f"{stage.judge.places()[vmid]}/status/current")["status"] == "running"


@pytest.mark.covers("evacuate_node")
def test_slow_servers_under_ha_get_their_time_and_a_mounted_iso_stays_in(stage, node, user, judge):
    restarting, staying, mounted, forgotten = range(9180, 9184)
    boot_in_turn(
        stage,
        create_restarting(stage, restarting, SLOW_S),
        stage.create_server(staying, "staying", ONLY_HERE, shutdown_s=SLOW_S),
        create_with_iso(stage, mounted, "mounted"),
        create_with_iso(stage, forgotten, "forgotten"),
    )
    stage.add_to_ha(restarting, staying)
    before = judge.guests()
    grant_for_pinned_auto(user, "evacuate_node")

    output = user.run(f"evacuate_node -e node={node} -e pinned=auto")
    assert node_of(stage, restarting) != node and is_back_from_a_clean_shutdown(stage, restarting)
    drained = judge.guests()
    assert drained[mounted].settings["ide2"] == before[mounted].settings["ide2"]
    assert (drained[forgotten].settings["ide2"], drained[forgotten].memory) == (
        "none,media=cdrom",
        before[forgotten].memory,
    )
    assert "forgotten.iso" in output

    user.run(f"evacuate_node -e node={node} -e state=returned")
    assert all(is_back_from_a_clean_shutdown(stage, vmid) for vmid in (restarting, staying, mounted))
    returned = judge.guests()
    assert {vmid: (guest.node, guest.settings) for vmid, guest in returned.items()} == {
        vmid: (node, guest.settings) for vmid, guest in before.items()
    }


@pytest.mark.covers("evacuate_node")
def test_a_kill_by_ha_fails_the_run_and_a_late_server_is_started_by_the_next(cluster, stage, node, user):
    killed, late = 9184, 9185
    drain = f"evacuate_node -e node={node} -e pinned=auto -e stop_timeout=10s"
    grant_for_pinned_auto(user, "evacuate_node")
    stage.start(stage.create_server(killed, "killed", ONLY_HERE, shutdown_s=SLOW_S))
    stage.add_to_ha(killed)
    assert "HA has killed it" in " ".join(user.run(drain, fails=True).split())
    assert is_running(stage, killed) and not is_back_from_a_clean_shutdown(stage, killed)
    user.run(f"evacuate_node -e node={node} -e state=returned")
    stage.remove_guests(killed)

    stage.start(create_restarting(stage, late, SLOW_S))
    assert f"qm start {late}" in " ".join(user.run(drain, fails=True).split())
    cluster.wait("the late shutdown", lambda: not is_running(stage, late))
    user.run(f"evacuate_node -e node={node} -e state=returned")
    assert is_back_from_a_clean_shutdown(stage, late)


@pytest.mark.covers("evacuate_node")
def test_a_server_that_has_just_started_shuts_down_cleanly(cluster, stage, node, user):
    booting = 9192
    place = stage.create_server(booting, "booting", ONLY_HERE)
    grant_for_pinned_auto(user, "evacuate_node")
    cluster.change("POST", f"{place}/status/start")
    user.run(f"evacuate_node -e node={node} -e pinned=stop")
    user.run(f"evacuate_node -e node={node} -e state=returned")
    assert is_back_from_a_clean_shutdown(stage, booting)


@pytest.mark.covers("rolling_upgrade")
def test_the_node_reboots_and_its_servers_come_back_without_the_controller(cluster, stage, node, user, judge):
    plain, managed = 9186, 9187
    boot_in_turn(
        stage,
        stage.create_server(plain, "plain", ONLY_HERE, shutdown_s=SLOW_S, onboot=1),
        stage.create_server(managed, "managed", ONLY_HERE, shutdown_s=SLOW_S),
    )
    stage.add_to_ha(managed)
    boot, before = judge.boot_id(node), judge.guests()
    grant_for_pinned_auto(user, "rolling_upgrade")
    command = f"rolling_upgrade -e auto=true -e nodes={node} -e restart_only=true -e pinned=auto"

    def shutdowns():
        rows = cluster.get(f"/nodes/{node}/tasks", typefilter="qmshutdown", source="all", limit=1000)
        return {row["upid"] for row in rows}

    earlier = shutdowns()
    user.kill(command, when=lambda: shutdowns() - earlier)
    cluster.wait(f"the reboot of {node}", lambda: judge.boot_id(node) != boot)
    cluster.wait("the start of the servers", lambda: is_running(stage, plain) and is_running(stage, managed))
    assert is_back_from_a_clean_shutdown(stage, plain) and is_back_from_a_clean_shutdown(stage, managed)

    boot, rebooted = judge.boot_id(node), judge.guests()
    user.run(command)
    rebooted[managed] = replace(rebooted[managed], settings=before[managed].settings, ha=before[managed].ha)
    assert (judge.boot_id(node), judge.guests()) == (boot, rebooted)
    assert cluster.get(f"/cluster/ha/resources/vm:{managed}")["state"] == "started"


@pytest.mark.covers("evacuate_node")
def test_a_server_stays_by_choice_and_the_next_plan_knows_its_shutdown(stage, node, user):
    slow = 9188
    stage.start(create_restarting(stage, slow, SLOW_S))
    grant_for_pinned_auto(user, "evacuate_node")
    user.run(f"evacuate_node -e node={node} -e stay=names=restarting")
    assert node_of(stage, slow) == node and not is_running(stage, slow)
    user.run(f"evacuate_node -e node={node} -e state=returned")
    assert is_back_from_a_clean_shutdown(stage, slow)

    plan = " ".join(user.run(f"evacuate_node -e node={node} -e pinned=auto --check").split())
    assert f"assumed for the boot of {slow}" in plan and "Peak memory" in plan
