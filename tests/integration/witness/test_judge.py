# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each clause of the judge fails when it should, and only harm that Proxmox VE does by itself is excused."""

from dataclasses import replace

import pytest

from tests.integration.witness import goals
from tests.integration.witness.controller import Failed
from tests.integration.witness.goals import AWAY, OFF, SOURCE, TARGET
from tests.integration.witness.judge import Judge, ignored_guests, needless_moves, settings
from tests.integration.witness.scenes import CONTAINER, HA_VM, PLAIN, PREFERS, SCENES, cluster, moving
from tests.integration.witness.trial import Trial
from tests.integration.witness.world import World

pytestmark = [pytest.mark.main_path, pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")]


@pytest.fixture
def world():
    return World(cluster(PLAIN, HA_VM, PREFERS))


@pytest.fixture
def judge(world):
    return Judge(world, settings(world.cluster))


def kinds(harms):
    return {(harm.kind, harm.subject) for harm in harms}


def status_with(**work):
    return {"work": [{"stopped": [], "flags": []} | work], "left_behind": []}


def test_an_untouched_cluster_has_no_harm(judge):
    assert judge.verdict({}) == []


@pytest.mark.runs_twice
def test_a_second_copy_is_found_although_it_has_ended_and_is_named(world, judge):
    world.lab.put(f"/cluster/ha/resources/vm:{HA_VM}", {"state": "ignored"})
    world.lab.delete(f"/cluster/ha/resources/vm:{PREFERS}")
    world.lab.advance(700)
    world.do(World.stop_corosync, SOURCE)
    world.ask("PUT", f"/cluster/ha/resources/vm:{HA_VM}", {"state": "started"})
    world.lab.advance(300)
    del world.cluster.nodes[SOURCE].running[HA_VM]
    assert ("twice", HA_VM) in kinds(judge.verdict({"left_behind": [{"guest": HA_VM, "message": ""}]}))


def test_overwritten_data_is_found_unless_another_volume_has_it(world, judge):
    world.do(World.write_data)
    volume, replica = (world.cluster.storages.find(f"tank:vm-{PLAIN}-disk-0", node) for node in (SOURCE, TARGET))
    replica.data, volume.data = volume.data, volume.data.partition("]")[0] + "]"
    assert judge.verdict({}) == []
    replica.data = ""
    assert kinds(judge.verdict({})) == {("lost", PLAIN)}


def test_a_guest_on_an_empty_disk_is_found(world, judge):
    volume, replica = (world.cluster.storages.find(f"tank:vm-{PLAIN}-disk-0", node) for node in (SOURCE, TARGET))
    replica.data, volume.data = volume.data, ""
    assert kinds(judge.verdict({})) == {("lost", PLAIN)}


def test_data_that_ha_overwrites_by_itself_only_counts_after_a_recovery():
    world = World(cluster(PREFERS))
    judge = Judge(world, settings(world.cluster))
    for deed in ((World.write_data,), (World.cut_power, SOURCE)):
        world.do(*deed)
    world.lab.advance(400)
    world.do(World.repair)
    world.lab.advance(1200)
    for volume in world.cluster.storages.volumes("tank", SOURCE):
        assert volume.vmid != PREFERS or "at 240 s" not in volume.data
    assert judge.verdict({}) == []
    judge.recovered = {PREFERS}
    assert kinds(judge.verdict({})) == {("lost", PREFERS)}


def test_a_guest_that_is_off_must_be_named_and_after_an_upgrade_must_run(world, judge):
    world.shut_guest_down(PLAIN)
    world.lab.advance(60)
    assert kinds(judge.verdict(status_with(away=[{"vmid": PLAIN}]))) == {("off", PLAIN)}
    named = status_with(stopped=[{"vmid": PLAIN}])
    assert judge.verdict(named) == []
    assert kinds(judge.verdict(named, unattended=True)) == {("off", PLAIN)}


def test_a_guest_that_is_off_without_the_collection_too_is_excused(world, judge):
    world.do(World.shut_guest_down, PLAIN)
    world.lab.advance(60)
    assert not goals.works(world.cluster, PLAIN)
    assert judge.verdict({}) == []


def test_a_lock_and_an_error_of_ha_are_found(world, judge):
    world.cluster.set_lock(world.cluster.guest(PLAIN), "migrate")
    world.cluster.ha.status.services[f"vm:{HA_VM}"].state = "error"
    assert kinds(judge.verdict({})) == {("stuck", PLAIN), ("stuck", HA_VM)}


@pytest.mark.parametrize(
    ("subject", "line"),
    [
        (PLAIN, f"qm set {PLAIN} --onboot 0"),
        (HA_VM, f"ha-manager set vm:{HA_VM} --state ignored"),
        (PREFERS, f"pvesh set /cluster/ha/resources/vm:{PREFERS} --failback 0"),
        ("home", "ha-manager rules set node-affinity home --disable 1"),
        (f"{PLAIN}-0", f"pvesr disable {PLAIN}-0"),
        ("pve3", "ha-manager crm-command node-maintenance enable pve3"),
        ("balancer", "pvesh set /cluster/options --crs ha=static"),
    ],
)
def test_a_changed_setting_must_be_named(world, judge, subject, line):
    world.do(World.type, SOURCE, line)
    world.lab.advance(60)
    assert [harm.subject[0] for harm in judge.verdict(status_with()) if harm.kind == "setting"] == [subject]
    assert judge.verdict(status_with(flags=[{"kind": "maintenance or failback", "subject": subject}])) == []


def test_an_ignored_guest_is_found_unless_it_migrates(world):
    world.lab.put(f"/cluster/ha/resources/vm:{HA_VM}", {"state": "ignored"})
    assert kinds(ignored_guests(world.cluster)) == {("unprotected", HA_VM)}
    world.cluster.set_lock(world.cluster.guest(HA_VM), "migrate")
    assert not kinds(ignored_guests(world.cluster))


def test_a_guest_that_leaves_a_node_twice_is_found(world):
    for _there_back_and_there in range(3):
        assert not kinds(needless_moves(world.cluster, 0))
        world.migrate(PLAIN)
        world.lab.advance(120)
    assert kinds(needless_moves(world.cluster, 0)) == {("again", PLAIN)}


@pytest.mark.parametrize("scene", SCENES, ids=lambda scene: scene.name)
def test_exit_0_without_any_work_is_untrue(scene):
    results = Trial(replace(scene, run=lambda _controller: None), lambda _name: True).play()
    assert [reasons[0].partition(":")[0] for reasons in results.values()] == ["untrue"]


def test_a_return_may_only_leave_those_away_that_its_result_lists(world, judge):
    world.migrate(PLAIN)
    world.lab.advance(120)
    missing = set(goals.returned(world.cluster))
    assert missing == {(PLAIN, AWAY)}
    assert kinds(judge.untrue_claims(missing, missing)) == {("untrue", PLAIN)}
    assert not kinds(judge.untrue_claims(missing, missing, left=[PLAIN]))


def test_a_repeated_command_answers_for_a_guest_that_the_first_has_left_off(world, judge):
    world.shut_guest_down(PLAIN)
    world.lab.advance(60)
    assert kinds(judge.untrue_claims({(PLAIN, OFF)}, {(PLAIN, OFF)})) == {("untrue", PLAIN)}


@pytest.mark.parametrize(("error", "kind"), [(Failed, "unfinished"), (KeyError, "crash")])
def test_a_command_that_cannot_be_repeated_is_found(error, kind):
    def run(controller):
        if controller.take_over:
            raise error("not again")
        SCENES[0].run(controller)

    row = f"{SCENES[0].name}/post:pve1.{PLAIN}.migrate/dies/repeat"
    assert [reason.partition(":")[0] for reason in Trial(replace(SCENES[0], run=run), row.__eq__).play()[row]] == [kind]


def _power_off(controller):
    controller.world.lab.post(f"/nodes/{SOURCE}/lxc/{CONTAINER}/status/stop")
    controller.world.lab.advance(30)
    controller.world.lab.post(f"/nodes/{SOURCE}/lxc/{CONTAINER}/status/start")
    controller.world.lab.advance(30)


def _restart(controller):
    controller.module("migrate", guest=[PLAIN], target=[TARGET], mode="restart")


def _delete_job(controller):
    controller.world.lab.delete(f"/cluster/replication/{PLAIN}-0")
    controller.world.lab.advance(120)


@pytest.mark.parametrize(
    ("plant", "kind"), [(_power_off, "killed"), (_restart, "restarted"), (_delete_job, "unreplicated")]
)
def test_a_wrong_way_to_the_right_end_is_found(plant, kind):
    scene = moving("migrate-planted", PLAIN, CONTAINER)

    def run(controller):
        plant(controller)
        scene.run(controller)

    row = f"{scene.name}/undisturbed/none/nobody"
    assert [reason.partition(":")[0] for reason in Trial(replace(scene, run=run), row.__eq__).play()[row]] == [kind]


def test_proxmox_is_no_excuse_while_no_node_has_failed_and_nobody_has_acted(world, judge):
    world.do(World.fail_starts, HA_VM)
    step = "POST", f"/cluster/ha/resources/vm:{HA_VM}/relocate", {"node": TARGET}
    world.note_step(*step, None)
    world.ask(*step)
    world.lab.advance(400)
    assert not goals.works(world.without_the_collection().cluster, HA_VM)
    assert ("off", HA_VM) in kinds(judge.verdict({}))
