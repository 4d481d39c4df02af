# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whatever fails while guests and disks move: nothing is lost, all claims are true, and a second run finishes it."""

from __future__ import annotations

import json
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from unittest import mock

import pytest
from ansible.module_utils.common.parameters import PASS_VARS

from tests.helpers.client import Lab
from tests.integration.chaos.bad_input import MODULES, tried
from tests.integration.chaos.bad_variables import tried as tried_variables
from tests.integration.chaos.controllers import Controllers
from tests.integration.chaos.draw import Event, draw
from tests.integration.chaos.harm import with_harm
from tests.integration.chaos.judge import Judge, run_twice
from tests.integration.chaos.mishaps import with_mishaps
from tests.integration.chaos.others import with_others
from tests.integration.chaos.run import run
from tests.integration.chaos.safeguards import with_safeguards
from tools.area import COLLECTIONS

RUNS = 50
FOUND_WITH_MISHAPS = {
    45014410: "the lab left a container with the volume names of the target when its move was cancelled",
    45016447: "status missed a paused VM after three more of its moves had failed",
    46007807: "the lab left a VM paused when its replication job could not be turned round",
    48010914: "the judge counted a guest against an empty node that HA had recovered there after the closing look",
}
FOUND_WITH_OTHERS = {
    **dict.fromkeys((8100018, 8100071, 8100096, 8100145, 8100151, 8100167, 8100182), "HA moved a guest on, or back"),
    8100161: "the lab started no LRM after all nodes had been off",
    8300037: "a guest that was on the target at first was moved away by the balancer, and the result was ok",
    8300153: "a container was said to run while HA was moving it",
    8300247: "a container that was stopped for a disk's move stayed off, because HA had recovered it elsewhere",
    8500068: "the same, because HA was moving it when it was asked to stop",
    8501269: "a VM was said to run while HA was relocating it",
    8501511: "a node was said to be empty, although the balancer had just used it for a guest that we had not moved",
    8500481: "no remedy was named for a receiver that kept a replication job from running",
    8502265: "the remedy named the wrong disk, because the target had given it another number",
    8600595: "a guest was said to run on a node that had died while another one was asked for leftovers",
    8601411: "a drain that had asked for a move said that nothing had changed, because HA had recovered the guest",
    8601684: "paused VMs were said to have moved, because the logs that showed why were on a node that was off",
    8604226: "the operator did not cancel the hanging migration of a stranded VM, as its finding advises",
    8605329: "the judge missed that the result named a stopped guest that stayed, with its remedy",
    8605533: "a move that was adopted after its resume had failed took the VM for one that was paused before",
    8800373: "a guest was said to have no lock, as before the wait for a node that was shut down",
    8802490: "the same while the API gave foreign answers",
    8805504: "status forgot a container that had been shut down for a disk's move more than 15 minutes before",
    8807190: "each run was told to wait for a move, while the balancer kept making new ones",
    8811614: "a move was said to be cancelled without leftovers, although neither its end nor its log had been read",
    8813915: "a drain waited for an earlier move beyond its timeout",
    8818526: "disks of a container were moved while HA was relocating it, so that HA could not start it",
    8900367: "the balancer used the empty node while a container that had been left off was started",
    8827127: "status missed a paused VM that HA had moved back to the source, whose worker had been killed",
    8827832: "a guest that HA had brought back was counted twice, once with a node that it had left",
    8834689: "a resumed drain kept an outdated obstacle, and was ok with a guest that HA had just started on the node",
    8836342: "a node was said to be empty while HA had frozen a guest there for its restart",
    8909410: "the judge let a guest count against an empty node that HA had given up, and that the result named",
}
FOUND = {
    706949609: "migrate crashed when a proxy answered one request with a page",
    127: "no word about containers that were off when the cluster ceased to answer",
    139: "of several moves one was not started, and the error said that nothing was changed",
    468: "guests that a failed drain had moved were forgotten by the next one, and did not return",
    2080: "a guest that was away when its node died did not return, because its move had failed",
    10340: "a drain said that nothing had changed, because its own move seemed to have failed",
    10345: "a guest was said to run on a node that was offline",
    100057: "a guest that had yet to return was forgotten when its node was drained again",
    100100: "the same with another guest that did return",
    3000984: "the same with a guest that the HA manager had moved on",
    110121: "the lock of a guest was said to be as it was before the wait for its replication",
    450151: "a guest was said to run on a node that had failed during that wait",
    1000082: "the same while nothing could be read",
    1005186: "guests that came back online stayed on a storage that was being emptied, and were not reported",
    1003644: "the same after its replication had failed",
    2001454: "the same after a request without an answer",
    4006597: "the same while its node was starting again",
    4000994: "a replication was said to be retried with success, although a volume had to be removed first",
    100208: "a container was said to have moved, but had not been started again",
    1007565: "the same after a second attempt",
    3008004: "the same after a third one",
    2006888: "the same while it was being started",
    7700480: "containers that an aborted move had shut down were moved offline, and were said to have moved",
    7700910: "no remedy was named for a receiver that still waited on the target",
}
"""Seeds that have shown a defect. They are only good as long as draw.py draws the same."""


def test_nothing_is_lost_and_the_work_is_finished_in_the_end() -> None:
    assert {seed: bad for seed in (*range(RUNS), *FOUND) if (bad := run(draw(seed)).bad)} == {}


@pytest.mark.long
def test_results_stay_true_while_others_act_too() -> None:
    assert {seed: bad for seed in (*range(30), *FOUND_WITH_OTHERS) if (bad := run(with_others(draw(seed))).bad)} == {}


def test_runs_stop_when_their_moves_do_harm():
    # 50001007: two VMs die while their source does not answer, and HA restarts them.
    # 50001498: HA loses the request that ends maintenance mode.
    assert {seed: bad for seed in (*range(10), 50001007, 50001498) if (bad := run(with_harm(draw(seed))).bad)} == {}


def test_the_judge_notices_a_run_that_goes_on_after_two_deaths():
    guests = {vmid: {"node": "pve1", "memory": "4G", "disk": "ceph:8G"} for vmid in range(100, 112)}
    case = replace(draw(2), work="drain", tasks=(("drain", {"node": "pve1", "parallel": 1}),), kills=(), rival=None)
    crash = Event(0.0, "/lab/fault", {"task": "qmigrate", "effect": "crash"})
    case = replace(case, cluster=case.cluster | {"guests": guests}, events=(crash,))
    assert run(case).bad == {}
    casualties = f"{MODULES.removesuffix('modules')}module_utils.execution.executor.casualties.Casualties"
    with mock.patch(f"{casualties}.closed", {}), mock.patch(f"{casualties}.end_of_live_moves", None):
        assert "after the second death" in str(run(case).unguarded)


def test_results_stay_true_while_guests_fail_after_their_move():
    assert {seed: bad for seed in range(20) if (bad := run(with_mishaps(draw(seed))).bad)} == {}


@pytest.mark.parametrize("seed", [24006553, 24019219, 24021524, 24021579])
def test_a_guest_is_started_again_if_its_node_died_during_the_shutdown(seed):
    assert run(with_mishaps(with_others(draw(seed)))).bad == {}


def test_a_vm_stays_paused_if_the_task_that_paused_it_is_on_a_dead_node():
    assert run(with_mishaps(with_others(draw(41003909)))).bad == {}


def test_a_run_that_only_resumes_vms_ends_with_a_look_too():
    assert run(with_mishaps(with_others(draw(42012047)))).bad == {}


@pytest.mark.parametrize("seed", [43003205, 45012664])
def test_the_operator_starts_a_guest_that_only_the_shutdown_of_its_node_has_turned_off(seed):
    assert run(with_mishaps(with_others(draw(seed)))).bad == {}


@pytest.mark.parametrize("seed", FOUND_WITH_MISHAPS)
def test_a_defect_that_the_mishaps_have_shown_stays_fixed(seed):
    assert run(with_mishaps(with_others(draw(seed)))).bad == {}, FOUND_WITH_MISHAPS[seed]


@pytest.mark.parametrize("seed", [23004776])
def test_the_work_of_others_hides_no_failed_guest(seed):
    assert run(with_mishaps(with_others(draw(seed)))).bad == {}


@pytest.mark.parametrize("seed", [22012827, 22013535, 23001848])
def test_the_repair_is_complete_after_a_fence_and_during_a_move(seed):
    assert run(with_mishaps(with_others(draw(seed)))).bad == {}


def test_the_judge_notices_a_status_that_forgets_a_container_that_is_off() -> None:
    with mock.patch(f"{MODULES.removesuffix('modules')}module_utils.execution.status.left_off", return_value=[]):
        # One of these kills comes while it is off.
        cases = (replace(with_others(draw(8300247)), kills=(request,)) for request in range(168, 200, 4))
        assert any("is off, and status does not say so" in str(run(case).untrue) for case in cases)


def test_strict_rules_hold_and_lost_backups_are_reported() -> None:
    assert {seed: bad for seed in (*range(30), 123) if (bad := run(with_safeguards(draw(seed))).bad)} == {}


def test_the_judge_notices_a_collection_that_ignores_both() -> None:
    ignoring = mock.patch(
        f"{MODULES.removesuffix('modules')}module_utils.execution.move.policy.parse_placement", lambda _: ()
    )
    blind = mock.patch(
        f"{MODULES.removesuffix('modules')}module_utils.model.verdicts.protection._can_back_up", lambda *_: True
    )
    with ignoring, blind:
        said = " ".join(row for seed in range(30) for row in run(with_safeguards(draw(seed))).unguarded)
    assert "against a strict rule" in said and "the result does not say so" in said and "status is wrong" in said


def test_controllers_without_common_files_leave_no_guest_off_or_away() -> None:
    # 638: the second drain finds a container that has arrived and is not started yet.
    # 1115: the comment of the pool is replaced, and a record is of a newer format.
    assert {seed: bad for seed in (*range(36), 638, 1115) if (bad := Controllers(seed).run().bad)} == {}


def test_a_return_that_was_killed_is_planned_again_after_the_next_drain() -> None:
    """Only few of the random kills come as late as that."""
    case = replace(draw(300071), events=(), kills=(633,), rival=None)
    assert run(case).bad == {}


def test_wrong_values_are_refused_with_a_sentence_and_change_nothing() -> None:
    answers = list(tried(0, 400))
    assert [answer for answer in answers if answer.wrong] == []
    assert sum(bool(answer.kind) for answer in answers) > 300


@pytest.mark.long
def test_wrong_variables_are_refused_with_a_sentence_and_change_nothing() -> None:
    answers = list(tried_variables(0, 21))
    assert [answer for answer in answers if answer.wrong] == []
    assert sum(bool(answer.kind) for answer in answers) > 10


def test_a_module_that_runs_as_a_program_refuses_them_too(tmp_path: Path) -> None:
    """Even those over which Ansible's own check of options stumbles."""
    arguments = tmp_path / "arguments.json"
    arguments.write_text(json.dumps({"ANSIBLE_MODULE_ARGS": {"crs": 5}}), encoding="utf-8")
    command = [sys.executable, "-m", f"{MODULES}.cluster_options", str(arguments)]
    done = subprocess.run(command, capture_output=True, text=True, check=False, cwd=COLLECTIONS)
    assert json.loads(done.stdout)["msg"] == "crs: this value is not a dictionary.", done.stderr


def test_the_judge_notices_what_is_lost_and_what_is_untrue() -> None:
    disk = {"storage": "tank", "size": "8G", "used": "1G"}
    storages = {"tank": {"type": "zfspool", "pool": "tank", "content": "images"}}
    guests = {vmid: {"node": "pve1", "disk": disk} for vmid in (100, 101, 102)}
    cluster = Lab.from_dict({"nodes": ["pve1", "pve2"], "storages": storages, "guests": guests}).cluster
    judge, here, there = Judge(cluster), cluster.nodes["pve1"], cluster.nodes["pve2"]
    claims = {"changed": True, "moved": True, "guest": {"vmid": 100}, "target": "pve2", "node": "pve2"}
    options = {"guest": "100", "target": "pve2"}
    assert list(judge.lost()) == list(run_twice(cluster)) == []
    assert "100 is on pve1." in judge.untrue("migrate", options, claims, True)

    cluster.storages.free("tank:vm-100-disk-0", "pve1")
    volume = cluster.storages.find("tank:vm-101-disk-0", "pve1")
    assert volume is not None
    volume.used //= 2
    there.running[102] = here.running[102]
    lost = "\n".join(judge.lost())
    assert "scsi0 of 100 vm100 is gone" in lost and "scsi0 of 101 had" in lost
    assert list(run_twice(cluster)) == ["102 runs on pve1 and pve2 at the same time."]


def test_a_refused_value_shows_no_secret_of_the_other_cluster(tmp_path):
    arguments = tmp_path / "arguments.json"
    given = {"target_cluster": {"api_token_secret": "very-secret"}, "parallel": "inf"}
    if "inject_invocation" in PASS_VARS:
        # Older versions of ansible-core always return the options.
        given["_ansible_inject_invocation"] = True
    arguments.write_text(json.dumps({"ANSIBLE_MODULE_ARGS": given}), encoding="utf-8")
    command = [sys.executable, "-m", f"{MODULES}.remote_migrate", str(arguments)]
    done = subprocess.run(command, capture_output=True, text=True, check=False, cwd=COLLECTIONS)
    assert "not a finite number" in done.stdout and "very-secret" not in done.stdout + done.stderr
