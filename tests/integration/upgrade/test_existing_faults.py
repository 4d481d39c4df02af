# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What was wrong before an upgrade is refused before a guest moves, or does not stop it."""

from __future__ import annotations

import ast
from functools import partial
from unittest import mock

import pytest

from pve_lab.pve.parts import set_state
from tests.helpers.by_token import sh
from tests.helpers.upgrade_job import Job, operator_state, outdated
from tests.integration.upgrade import steps
from tests.integration.upgrade.steps import CLUSTER, VM, job, killed
from tools.area import CHECKOUT

start = steps.start
EXECUTION = CHECKOUT / "plugins/module_utils/execution"
SMALL = {"guests": {100: VM | {"ha": True}}}
PBS = {"type": "pbs", "server": "10.0.0.9", "datastore": "main", "size": "5T", "online": False}
NO_BACKUPS = SMALL | {"storages": CLUSTER["storages"] | {"pbs": PBS}}
OFF = VM | {"name": "desk", "running": False, "onboot": 1}
GPU = {"guests": {120: CLUSTER["guests"][120]}}
TANK = {"tank": {"type": "zfspool", "pool": "tank", "size": "1T"}}
FINISHES = None


def fault(**given):
    return lambda lab: lab.cluster.faults.add(given)


def answers(path, change):
    """Change what the lab answers, for a state that it cannot get into."""

    def arrange(lab):
        usual = lab.request

        def request(method, asked, *arguments, **options):
            answer = usual(method, asked, *arguments, **options)
            if asked.endswith(path) and answer.status == 200:
                change(answer.body["data"])
            return answer

        lab.request = request

    return arrange


def stop_scheduler(rows):
    next(row for row in rows if row["service"] == "pvescheduler")["state"] = "dead"


def hide(rows):
    rows[:] = [row for row in rows if row.get("vmid") != 100]


def fail_replication(rows):
    for row in rows:
        row.update(fail_count=3, error="no route")


def power_off(lab):
    lab.cluster.power_off(lab.cluster.nodes["pve3"])
    lab.advance(30)


def download(lab):
    node = lab.cluster.nodes["pve1"]
    lab.cluster.tasks.fork_worker(node, "download", "", "root@pam", lambda _task: iter([lab.engine.sleep(3000)]))
    lab.advance(15)


def case(refusal, cluster=SMALL, arrange=lambda _lab: None, **variables):
    return refusal, cluster, arrange, variables


LATE_CHECKS = {
    "storages": case(FINISHES, NO_BACKUPS),
    "services": case(FINISHES, arrange=answers("/services", stop_scheduler)),
    "require_running": case(FINISHES, {"guests": {100: VM | {"running": False}}}),
    "require_stayers_in_place": case(FINISHES, {"guests": {100: VM | {"ha": True}}}, stay=["100"]),
    "boot": case(FINISHES, {"nodes": {"pve1": {"uptime": "1s"}, "pve2": {}, "pve3": {}}} | SMALL),
    "kernel": case(FINISHES, {"nodes": {"pve1": {"pinned_kernel": "6.17.4-1-pve"}, "pve2": {}, "pve3": {}}} | SMALL),
    "version": case("can only be upgraded to 9.2.11", goal="9.3"),
    "quorum": case("lose its quorum", arrange=power_off, accept_checks=["nodes", "ceph"]),
    "fencing": case("reset", arrange=power_off, accept_checks=["nodes", "ceph", "quorum"]),
    "nodes": case("pve3 is offline", arrange=power_off, accept_checks=["quorum", "fencing"]),
    "backups": case("accept_checks=backups", arrange=partial(steps.back_up, vmid=100), backup_timeout="1m"),
    "tasks": case("accept_checks=tasks", arrange=download, backup_timeout="1m"),
    "groups": case("HA groups", arrange=answers("/ha/resources", lambda rows: rows[0].update(group="old"))),
    "ceph": case("HEALTH_ERR", SMALL | {"ceph": {"health": "HEALTH_ERR"}}),
    "ceph, old daemons": case(
        FINISHES, {"nodes": {"pve1": {"updates": {"ceph": "19.2.9-pve1"}}, "pve2": {}, "pve3": {}}}, reboot="never"
    ),
    "ceph, silent": case(
        FINISHES, arrange=fault(match={"path": "/ceph"}, effect={"status": 500}), accept_checks=["ceph"]
    ),
    "replication": case(
        "replication job 100-0 to pve2 fails",
        {"storages": TANK, "guests": {100: VM | {"disk": "tank:1G", "replicate": ["pve2"]}}},
        answers("/pve1/replication", fail_replication),
    ),
    "require_serving": case(FINISHES, {"guests": {100: VM}}, proof="systemctl is-active missing"),
    "require_health_restored": case(
        FINISHES, SMALL, lambda lab: set_state(lab.cluster, lab.cluster.nodes["pve1"], "link:0", "down")
    ),
    "require_no_guests": case("120 gpu cannot leave", GPU, pinned="fail"),
    "require_no_guest_processes": case("running on it: 100", arrange=answers("/cluster/resources", hide)),
    "handle_onboot": case("101 desk off, because it has a backup lock", {"guests": {101: OFF | {"lock": "backup"}}}),
    "handle_onboot, hibernated": case(FINISHES, {"guests": {101: OFF | {"lock": "suspended"}}}),
    "handle_onboot, locked": case(FINISHES, {"guests": {101: OFF | {"lock": "snapshot"}}}),
    "return_to_service": case(
        "could not start again without isos",
        {
            "storages": CLUSTER["storages"]
            | {"isos": {"type": "nfs", "server": "10.0.0.5", "export": "/iso", "content": "iso", "online": False}},
            "guests": {120: CLUSTER["guests"][120] | {"iso": "isos:iso/debian.iso"}},
        },
    ),
}
"""Each check that follows an installation, with a cluster in which it would fail, and the refusal if there is one."""
BY_THEIR_CHECKS = {"require_healthy_as_before", "require_ready", "require_dispensable"}
NOT_LATE = {"require_offered", "require_lease"}
BY_THE_NEW_KERNEL = {"require_modules"}
"""Only the installation shows whether a module builds. Missing headers are refused at the start."""


@pytest.mark.parametrize("name", LATE_CHECKS)
@pytest.mark.many_cases
def test_a_late_check_compares_or_has_a_twin(start, name):
    refusal, cluster, arrange, variables = LATE_CHECKS[name]
    lab = start(**cluster)
    arrange(lab)
    before, homes = operator_state(lab), steps.places(lab)
    done = job(lab, nodes=["pve1"], **variables).run()
    assert operator_state(lab) == before
    if refusal is FINISHES:
        assert (done.error, lab.cluster.nodes["pve1"].version) == ("", "9.2.11")
    else:
        assert refusal in done.error
        assert (steps.places(lab), lab.cluster.nodes["pve1"].release[:2]) == (homes, (9, 1))


def calls(path):
    return [node for node in ast.walk(ast.parse((EXECUTION / path).read_text())) if isinstance(node, ast.Call)]


def test_the_table_has_every_late_check():
    found = {
        call.args[0].value
        for call in calls("node/ready.py")
        if ast.unparse(call.func) == "Problem" and isinstance(call.args[0], ast.Constant)
    }
    for call in (*calls("upgrade/round.py"), *calls("upgrade/node.py")):
        if (name := ast.unparse(call.func).rpartition(".")[2]).startswith("require_"):
            found.add(name)
    # The loss of the quorum, and tasks, name their own checks.
    found |= {"fencing", "backups", "tasks", "handle_onboot", "return_to_service"}
    assert found - BY_THEIR_CHECKS - NOT_LATE - BY_THE_NEW_KERNEL == {name.partition(",")[0] for name in LATE_CHECKS}


@pytest.mark.many_cases
def test_a_storage_that_was_offline_before_is_reported_and_lets_the_upgrade_be_given_up(start):
    lab = start(**NO_BACKUPS)
    before = operator_state(lab)
    assert "Already before the upgrade, pbs is not active on pve1" in killed(lab, "wait").text
    Job(lab, state="abandoned", take_over=True).succeed()
    assert operator_state(lab) == before


@pytest.mark.many_cases
def test_an_earlier_release_has_recorded_no_faults(start):
    lab = start(**NO_BACKUPS)
    with mock.patch(f"{steps.UPGRADE}.round.remember_faults"):
        killed(lab, "wait")
    job(lab, take_over=True).succeed()
    assert outdated(lab) == []


@pytest.mark.many_cases
def test_a_storage_that_the_upgrade_has_lost_stops_it_until_it_is_accepted(start):
    lab = start(**SMALL)
    lose = answers("/pve1/storage", lambda rows: rows[0].update(active=0))
    failed = job(lab, before=lambda _node: lose(lab), back_timeout="3m").run()
    assert "not active on pve1; see pvesm status, or accept the check storages" in failed.error
    assert operator_state(lab)["maintenance"] == ["pve1"]
    job(lab, accept_checks=["storages"], drop_safeguards=["before"]).succeed()


@pytest.mark.many_cases
def test_the_plan_says_what_a_restart_does_to_locked_guests(start):
    lab = start(guests={101: OFF | {"lock": "suspended"}, 102: OFF | {"lock": "snapshot"}})
    text = job(lab, keep_stopped=False, nodes=["pve1"]).succeed().text
    assert "101 desk  it is hibernated and has onboot, so the reboot of pve1 will resume it" in text
    assert operator_state(lab)["running"] == [101]


@pytest.mark.parametrize("more", [{"ha": True}, {"type": "ct"}, {"hostpci0": "0000:41:00.0"}])
def test_a_running_guest_with_a_lock_is_refused_because_it_cannot_be_shut_down(start, more):
    lab = start(guests={100: VM | {"name": "web", "lock": "snapshot"} | more})
    refused = job(lab).run()
    assert refused.kind == "blocked"
    assert f"{'pct' if 'type' in more else 'qm'} unlock 100" in refused.text
    assert lab.gateway.log.writes == 0


def test_no_guest_is_said_to_stay_off_after_a_shutdown_has_failed(start):
    stuck = {"task": "qmshutdown", "vmid": 120, "effect": {"fail": "no luck"}}
    lab = start(faults=[stuck], guests=GPU["guests"] | {121: VM | {"usb0": "host=1-1"}})
    before, error = operator_state(lab), job(lab).run().error
    assert "120 gpu: it could not be shut down: no luck" in error
    assert ("state=restored" in error, operator_state(lab)) == (False, before)


def test_onboot_is_not_said_to_be_off_for_a_guest_that_was_locked_meanwhile(start):
    lab = start(guests={101: OFF})
    failed = job(lab, before=lambda _node: lab.cluster.set_lock(lab.cluster.guest(101), "backup")).run()
    assert "VM is locked (backup)" in failed.error
    assert "onboot is turned off" not in failed.error


def test_noout_that_cannot_be_cleared_is_named(start):
    lab = start(**SMALL)
    silence = fault(shell="ceph .*unset", effect={"fail": "timed out"})
    done = job(lab, nodes=["pve1"], after=lambda _node: silence(lab), accept_checks=["ceph"]).succeed()
    assert "Run later: ceph osd unset-group noout osd.0" in done.text
    assert operator_state(lab)["flags"] != ([], {})
    lab.cluster.faults.clear()
    sh(lab, "pve1", done.text.partition("Run later: ")[2].splitlines()[0])
    assert operator_state(lab)["flags"] == ([], {})


def test_replication_that_failed_during_the_restart_runs_again_at_once(start):
    lab = start(storages=TANK, ceph=None, guests={110: VM | {"node": "pve2", "disk": "tank:1G", "replicate": ["pve1"]}})
    state = lab.cluster.nodes["pve2"].replication_state

    def fail(_node):
        state["110-0"].update(fail_count=3, error="no route", last_try=int(lab.cluster.engine.now))

    (node,) = job(lab, nodes=["pve1"], after=fail).succeed().report["nodes"]
    assert node["times"]["checks"] < 150, "by itself, it waits for 15 minutes"


def test_a_vm_above_max_pause_on_the_second_node_is_refused_before_the_first(start):
    lab = start(guests={110: VM | {"node": "pve2", "migrate_downtime": 90}}, ceph=None)
    assert "pause-above-limit" in job(lab, policy={"max_pause": "1s"}).run().error
    assert (lab.gateway.log.writes, outdated(lab)) == (0, ["pve1", "pve2"])
