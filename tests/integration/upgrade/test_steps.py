# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Rolling upgrades in virtual time. Each job has a new folder, as in AWX."""

from __future__ import annotations

import itertools
import re
from functools import partial

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import NodeUnreachable
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.privileges import FEATURES, needs_of
from ansible_collections.pve.mobility.plugins.module_utils.work.record import Records
from ansible_collections.pve.mobility.plugins.plugin_utils.reports import maintenance
from pve_lab.pve.ceph import Ceph
from tests.helpers.as_user import grant
from tests.helpers.by_token import succeeds
from tests.helpers.inprocess import Killed, together
from tests.helpers.lab_host import LabHost
from tests.helpers.upgrade_job import Job, operator_state, outdated, records
from tests.helpers.wire import connected, scratch
from tests.integration.upgrade.steps import (
    CLUSTER,
    DPKG_FAILS,
    VM,
    assert_finished,
    back_up,
    job,
    killed,
    places,
    refuse,
    start,
)
from tests.releases.stored import RECORD_FORMATS, WITH_RECORD, releases_with, unpack

__all__ = ["start"]

STAGES = ("installing", "before-restart", "restarted", "verifying", "releasing", "settling", "canary", "homing")


@pytest.mark.many_cases
@pytest.mark.plain_cluster("versions")
def test_an_upgrade_and_its_report(start, tmp_path):
    lab = start()
    before = operator_state(lab)
    shown = job(lab, check=True).succeed()
    assert "from 9.1.4 to 9.2.11" in shown.text
    assert {row.guest for row in (*shown.planned.moves, *shown.planned.stays) if row.downtime} == {120, 200}
    assert lab.gateway.log.writes == 0
    done = job(lab).succeed()
    assert_finished(lab, before)
    assert done.report["title"] == "Rolling upgrade of 2 nodes from 9.1.4 to 9.2.11"
    assert "Shut down: 120 gpu. Restart migration: 200 dns. Downtime: " in done.report["answer"]
    done.report["nodes"][0]["kept_files"] = ["/etc/<b>.conf"]
    maintenance.write(str(tmp_path / "r.md"), done.report, done.result["journal"]["plan"])
    assert "| pve-manager | 9.1.4 | 9.2.11 | pve1, pve2 |" in (tmp_path / "r.md").read_text()
    assert "| pve1 | /etc/&lt;b&gt;.conf |" in (tmp_path / "r.md").read_text()
    assert re.search(r"\| pve1 \| \d{4}-\d\d-\d\d \d\d:\d\d to \d\d:\d\d UTC \|", (tmp_path / "r.md").read_text())
    pauses = {row["vmid"]: row["pause"] for row in done.report["guests"]}
    assert pauses[200] >= 1000 > done.report["totals"]["downtime_ms"], "the container is no running VM"
    lab.gateway.log.clear()
    assert "No node will be upgraded" in job(lab).succeed().text
    assert lab.gateway.log.writes == 0


@pytest.mark.long
def test_killed_after_each_change_and_finished_by_a_new_job(start):
    """A change is a write to the API or the start of a step."""
    options = {"nodes": ["pve1"], "homing": "end"}
    for number in itertools.count(1):
        steps, armed = [], [True]

        def kill():
            if armed and len(steps) + lab.gateway.log.writes >= number:  # noqa: B023
                raise Killed

        lab = start(kill, ceph={"osds": 2})
        Ceph(lab.cluster).set_flag("noout", True, "0")
        before, homes = operator_state(lab), places(lab)
        try:
            job(lab, before_step=lambda step, _node, steps=steps: steps.append(step), **options).succeed()
            break
        except Killed:
            armed.clear()
        job(lab, take_over=True, **options).succeed()
        assert (operator_state(lab), places(lab), records(lab), outdated(lab)) == (before, homes, {}, ["pve2"]), number
        assert lab.cluster.nodes["pve1"].daemon_starts == 2, "it was restarted once"
    assert number > 30


@pytest.mark.many_cases
def test_a_second_job_waits_for_the_lease_and_keeps_the_choices(start):
    lab = start()
    before = operator_state(lab)
    first = killed(lab, "wait")
    lab.gateway.log.clear()
    refusal = Job(lab).run().error
    assert f"{first.owner.who} is at work" in refusal
    assert "0 of 2 nodes done, rebooting pve1" in refusal
    lab.advance(900)
    assert "other values of targets" in Job(lab, homing="end", to=["pve2"]).run().error
    assert "pve1 would be finished first" in Job(lab, check=True).succeed().text
    assert lab.gateway.log.writes == 0
    assert Job(lab).succeed().report["shut_down"] == ["120 gpu"]
    assert_finished(lab, before)


@pytest.mark.many_cases
def test_a_paused_job_starts_nothing_after_a_takeover(start):
    lab = start()

    def pause(_node):
        job(lab, take_over=True, max_nodes=1, drop_safeguards=["before"]).succeed()
        lab.gateway.log.clear()

    assert "was taken over by" in job(lab, before=pause).run().error
    assert (lab.gateway.log.writes, outdated(lab)) == (0, ["pve2"])


@pytest.mark.many_cases
@pytest.mark.parametrize("cause", ["installation", "install", "after", "ssh"])
def test_a_node_that_is_not_proven_healthy_stays_out_of_service(start, monkeypatch, cause):
    lab = start()
    before = operator_state(lab)

    def no_route(*_commands):
        raise NodeUnreachable("pve1 cannot be reached by SSH (No route to host).")

    def trouble(step, _node):
        if (cause, step) == ("installation", "start_installation"):
            lab.cluster.faults.add(DPKG_FAILS)
        elif (cause, step) == ("ssh", "finish_installation"):
            monkeypatch.setattr(LabHost, "run", no_route)

    failed = job(lab, before_step=trouble, **({cause: refuse} if cause in ("install", "after") else {})).run()
    held = "pve1 stays out of service: HA maintenance mode stays on; 120 gpu is shut down; "
    if cause == "after":
        assert not lab.get("/nodes/pve1/qemu/101/config").get("onboot")
        held += "onboot is turned off for 101 retired on pve1; "
    held += "noout is set for osd.0"
    assert held in failed.error
    assert held in failed.report["answer"]
    assert not failed.report["good"]
    assert operator_state(lab)["maintenance"] == ["pve1"]
    assert not lab.cluster.nodes["pve1"].running
    assert "pve2" in outdated(lab)
    monkeypatch.undo()
    checked = []
    job(lab, after=checked.append, drop_safeguards=["install"]).succeed()
    assert checked == ["pve1", "pve2"]
    assert_finished(lab, before)


@pytest.mark.many_cases
def test_a_node_that_could_not_be_emptied_returns_to_service(start):
    lab = start(faults=[{"task": "vzmigrate", "phase": "prepare", "effect": {"fail": "no luck"}}])
    before = operator_state(lab)
    assert "pve1 is in service again; nothing was installed on it." in job(lab).run().error
    assert operator_state(lab) == before


@pytest.mark.many_cases
def test_a_goal_may_have_space_around_it(start):
    lab = start()
    job(lab, goal="9.2.11\n").succeed()
    assert (outdated(lab), records(lab)) == ([], {})


@pytest.mark.many_cases
def test_a_failure_before_the_installation_is_undone(start):
    lab = start()
    before = operator_state(lab)
    assert "the fan is broken.\npve1 is in service again" in job(lab, before=refuse).run().error
    assert operator_state(lab) == before


@pytest.mark.many_cases
def test_the_wrong_kernel_has_to_be_pinned(start):
    lab = start()
    node = lab.cluster.nodes["pve1"]
    old = node.kernel
    killed(lab, "wait")
    lab.advance(300)
    node.kernel = old
    assert f"pve1 has booted kernel {old}, not 7.0.2-1-pve" in job(lab, take_over=True).run().error
    node.pinned_kernel = old
    job(lab).succeed()


@pytest.mark.many_cases
def test_there_is_a_report_without_quorum(start):
    lab = start(guests={100: VM})

    def lose_two(_node):
        for name in ("pve2", "pve3"):
            lab.cluster.power_off(lab.cluster.nodes[name])
        lab.advance(30)

    failed = job(lab, after=lose_two).run()
    assert "quorum" in failed.report["answer"]
    assert "pve1 stays out of service" in failed.report["answer"]


@pytest.mark.many_cases
def test_no_restart_with_a_guest_or_without_quorum(start):
    lab = start()
    before = operator_state(lab)
    crowded = job(lab, before=lambda _node: lab.post("/nodes/pve1/qemu/120/status/start")).run()
    assert crowded.kind == "blocked" and "120 gpu" in crowded.error
    alone = job(lab, before=lambda _node: lab.cluster.leave(lab.cluster.nodes["pve2"])).run()
    assert "would lose its quorum" in alone.error
    assert lab.cluster.nodes["pve1"].daemon_starts == 1
    lab.cluster.reconnect(lab.cluster.nodes["pve2"])
    lab.advance(600)
    job(lab, drop_safeguards=["before"]).succeed()
    assert_finished(lab, before)


@pytest.mark.many_cases
def test_no_restart_when_another_node_fails_at_the_last_moment(start):
    lab = start()
    nodes = lab.cluster.nodes
    failed = job(lab, before_step=lambda step, _node: step == "restart" and lab.cluster.leave(nodes["pve2"])).run()
    assert "would lose its quorum" in failed.error
    assert (nodes["pve1"].shutting_down, nodes["pve1"].daemon_starts) == (False, 1)


@pytest.mark.many_cases
def test_a_node_that_does_not_come_back(start):
    lab = start()
    before, node = operator_state(lab), lab.cluster.nodes["pve1"]
    lost = job(lab, restart=lambda _node: lab.cluster.power_off(node), back_timeout="2m").run()
    assert "pve1 is not back after" in lost.error
    lab.cluster.power_on(node)
    assert "It continues without restart" in job(lab, drop_safeguards=["restart"]).succeed().text
    assert_finished(lab, before)


@pytest.mark.many_cases
@pytest.mark.parametrize("vmid", [200, 110])
def test_a_guest_that_died_stops_the_upgrade(start, vmid):
    lab = start()
    failed = job(lab, before=lambda _node: lab.cluster.nodes[places(lab)[vmid]].running.pop(vmid)).run()
    for error in (failed.error, job(lab, drop_safeguards=["before"]).run().error):
        assert error.startswith(f"pve1: {vmid} ")
        assert "ran before and does not run now" in error
    assert outdated(lab) == ["pve2"]
    job(lab, accept_checks=["guests"]).succeed()


@pytest.mark.many_cases
def test_users_may_stop_guests_on_other_nodes(start):
    lab = start()
    job(lab, nodes=["pve1"], after=lambda _node: lab.post("/nodes/pve2/qemu/110/status/stop")).succeed()
    assert 110 not in operator_state(lab)["running"]


@pytest.mark.many_cases
def test_onboot_is_announced(start):
    lab = start()
    done = job(lab, keep_stopped=False).succeed()
    assert "101 retired  it is stopped and has onboot, so the reboot of pve1 will start it; to prevent" in done.text
    assert 101 in operator_state(lab)["running"]
    assert "101 retired was stopped and has onboot, so the reboot starts it." in done.report["nodes"][0]["notes"]


@pytest.mark.parametrize("lacking", [(), ("record", "node_restart.api")])
@pytest.mark.many_cases
def test_the_privileges_of_the_feature_are_enough(start, monkeypatch, lacking):
    """The shell of a node does the rest: onboot, the lock pool, and restarts."""
    lab = start()
    before = operator_state(lab)
    needs = needs_of({*FEATURES["upgrade"], *FEATURES["stop"]}.difference(lacking))
    auth = grant(lab, {(need.path.partition("/{")[0], need.privilege) for need in needs})
    lab.post("/pools", {"poolid": "pve-mobility"})
    monkeypatch.setattr(lab, "request", partial(lab.request, auth=auth))
    assert ("only recorded on this machine" in job(lab, start_until="9h").succeed().text) == bool(lacking)
    monkeypatch.undo()
    assert_finished(lab, before)


@pytest.mark.many_cases
def test_a_guest_with_a_preferred_node_is_reported_as_moved(start):
    lab = start()
    lab.post("/cluster/ha/rules", {"rule": "home", "type": "node-affinity", "resources": "vm:100", "nodes": "pve1"})
    lab.advance(30)
    node, way_home = job(lab, nodes=["pve1"]).succeed().report["nodes"]
    assert [move["vmid"] for move in way_home["moves"]] == [100]
    assert {move["vmid"] for move in node["moves"] if move["state"] == "moved"} == {100, 200}
    assert ([item["vmid"] for item in node["left"]], places(lab)[100]) == ([101], "pve1")


@pytest.mark.many_cases
@pytest.mark.parametrize("vmid", [200, 120])
def test_a_backup_that_starts_during_the_drain_is_waited_for(start, vmid):
    lab = start()
    before, running = operator_state(lab), job(lab)
    running.say = lambda text, _colour=None: "Upgrading pve1" in text and back_up(lab, vmid)
    assert running.succeed().report["shut_down"] == ["120 gpu"]
    assert lab.now > 2000
    assert_finished(lab, before)


@pytest.mark.many_cases
def test_a_backup_is_waited_for(start):
    lab = start()
    before = operator_state(lab)
    back_up(lab)
    assert "accept_checks=backups" in job(lab, backup_timeout="1m").run().error
    assert job(lab, start_until="5m").succeed().result["remaining"] == ["pve1", "pve2"]

    done, rival = together(lab, job(lab).succeed, Job(lab).run, apart=900)
    assert "is at work" in rival.error, "the lease is renewed while the first job waits"
    assert (done.report["shut_down"], done.report["restarted"]) == (["120 gpu"], ["200 dns"])
    assert_finished(lab, before)


@pytest.mark.many_cases
@pytest.mark.parametrize("window", [{"max_nodes": 1}, {"start_until": "2m"}])
def test_a_window_ends_between_nodes(start, window):
    lab = start()
    before, homes = operator_state(lab), places(lab)
    assert "this run upgrades pve1 in about" in job(lab, check=True, **window).succeed().text
    first = job(lab, homing="end", **window).succeed()
    assert first.report["answer"].startswith("1 of 2 nodes done")
    assert first.report["answer"].endswith("Run this again to upgrade pve2.")
    assert (operator_state(lab), outdated(lab)) == (before, ["pve2"])
    lab.gateway.log.clear()
    assert "No node is started" in Job(lab, start_until="2001-01-01T00:00").succeed().text
    assert lab.gateway.log.writes == 0
    assert Job(lab, **window).succeed().report["answer"].startswith("2 of 2 nodes done")
    assert_finished(lab, before)
    assert places(lab) == homes


@pytest.mark.many_cases
@pytest.mark.parametrize("first", [{"max_nodes": 1}, {"nodes": ["pve1"]}, {}])
def test_homing_can_be_asked_for_by_a_later_run_and_afterwards(start, first):
    lab = start(ceph=None)
    homes = places(lab)
    load, advice = job(lab, **first).succeed().report["balance"]
    assert (load.count("%"), advice.endswith("rolling_upgrade -e homing=end"), places(lab) != homes) == (3, True, True)
    assert "homing" in job(lab, homing="end").succeed().text
    assert places(lab) == homes
    assert "reminder" not in str(lab.get("/pools"))


@pytest.mark.many_cases
def test_giving_up_undoes_what_is_safe(start):
    lab = start()
    before = operator_state(lab)
    killed(lab, "start_installation")
    assert "is at work" in Job(lab, state="abandoned").run().error
    lab.gateway.log.clear()
    Job(lab, state="abandoned", take_over=True, check=True).succeed()
    assert lab.gateway.log.writes == 0
    assert "Not upgraded: pve1, pve2." in Job(lab, state="abandoned", take_over=True).succeed().text
    assert (operator_state(lab), records(lab)) == (before, {})
    assert not Job(lab, state="abandoned").succeed().result["changed"]


@pytest.mark.many_cases
def test_giving_up_waits_for_a_node_that_restarts(start):
    lab = start()
    before = operator_state(lab)
    killed(lab, "wait")
    assert "Not upgraded: pve2." in Job(lab, state="abandoned", take_over=True).succeed().text
    assert (operator_state(lab), outdated(lab), records(lab)) == (before, ["pve2"], {})


@pytest.mark.many_cases
def test_giving_up_lists_what_is_not_safe(start):
    lab = start()
    before = operator_state(lab)
    job(lab, after=refuse).run()
    given_up = Job(lab, state="abandoned").run()
    text = given_up.text
    assert "120 gpu on pve1 is still off" in given_up.error
    assert "run there: ha-manager crm-command node-maintenance disable pve1" in text
    assert "run there: qm start 120" in text
    assert operator_state(lab) == before | {"maintenance": ["pve1"], "running": [100, 110, 200]}
    status = succeeds(lab, "status_info")
    assert not status["work"] and "node-maintenance disable pve1" in " ".join(status["lines"])
    assert [row["guest"] for row in status["left_behind"] if row["id"] == "guest-left-off"] == [120]
    for command in re.findall(r"run there: (.*)", text):
        assert LabHost(lab.cluster, "pve1").run_line(command).rc == 0
    lab.advance(120)
    assert operator_state(lab) == before


@pytest.mark.parametrize("edit", ["text", "data"])
@pytest.mark.many_cases
def test_an_edited_record_can_only_be_given_up(start, edit):
    lab = start()
    first = job(lab, install=refuse).run()
    if edit == "text":
        lab.put("/pools", {"poolid": "pve-mobility", "comment": lab.get("/pools")[0]["comment"][:-9]})
    else:
        with Records(first.session()).acquire("upgrade") as lease:
            lease.save(data={**lease.record.data, "id": "../x"})
    assert "state=abandoned" in job(lab).run().error
    text = Job(lab, state="abandoned").succeed().text
    assert "pve1 is in HA maintenance mode" in text
    assert "120 gpu" in text
    assert records(lab) == {}


@pytest.mark.many_cases
def test_a_record_in_a_file_locks_others_out_with_the_pool(start, tmp_path):
    lab = start()
    before = operator_state(lab)
    assert "only recorded on this machine" in job(lab, record="file", folder=tmp_path, max_nodes=1).succeed().text
    assert list(records(lab)) == ["pve-mobility-upgrade"]
    assert "Another upgrade of this cluster is not finished" in job(lab).run().error
    assert "only recorded on this machine" not in job(lab, folder=tmp_path).succeed().text
    assert_finished(lab, before)


@pytest.mark.parametrize("scene", ["upgrade-emptied", "upgrade-second-node"])
@pytest.mark.parametrize("release", releases_with("upgrade-emptied"))
@pytest.mark.many_cases
def test_an_upgrade_of_an_earlier_release_is_finished(release, scene, tmp_path):
    lab = unpack(release, scene, tmp_path)
    lab.advance(180)
    with scratch(), connected(lab):
        if release not in WITH_RECORD:
            assert "Another upgrade of this cluster is not finished" in Job(lab).run().error
        options = {"folder": tmp_path / "state/pve.mobility", "take_over": release in WITH_RECORD}
        if release in WITH_RECORD and scene == "upgrade-emptied":
            assert "started with the safeguard before" in Job(lab, **options).run().error
        done = Job(lab, before=lambda _node: None, **options).succeed()
    assert done.report["answer"].startswith("2 of 2 nodes done")
    assert done.report["totals"]["moves"] >= 4
    assert_finished(
        lab, {"running": [100, 101, 102, 110, 120, 200], "onboot": [], "maintenance": [], "flags": ([], {})}
    )


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("release", "scene"),
    [
        (release, scene)
        for scene in STAGES
        for release in releases_with(f"upgrade-{scene}")
        if release in RECORD_FORMATS
    ],
)
def test_a_record_of_an_earlier_release_is_enough_at_each_stage(release, scene, tmp_path):
    lab = unpack(release, f"upgrade-{scene}", tmp_path)
    lab.advance(60)
    # Some were killed within a write. Only their own machine knows that, so the operator removes the lock.
    for pool in records(lab):
        if pool.startswith("pve-mobility/lock."):
            lab.delete("/pools", {"poolid": pool})
    boots = {name: node.boot_time for name, node in lab.cluster.nodes.items() if name not in outdated(lab)}
    with scratch(), connected(lab):
        assert Job(lab, take_over=True, homing="end").succeed().report["answer"].startswith("2 of 2 nodes done")
    assert_finished(
        lab, {"running": [100, 101, 102, 110, 120, 200], "onboot": [], "maintenance": [], "flags": ([], {})}
    )
    assert places(lab) == {100: "pve1", 101: "pve1", 102: "pve1", 120: "pve1", 110: "pve2", 200: "pve2"}
    assert {name: lab.cluster.nodes[name].boot_time for name in boots} == boots, "no node was restarted twice"


@pytest.mark.parametrize("state", ["upgraded", "abandoned"])
@pytest.mark.parametrize("release", releases_with("upgrade-ha-ignored"))
@pytest.mark.many_cases
def test_a_guest_that_an_earlier_release_took_from_ha_is_given_back(release, state, tmp_path):
    lab = unpack(release, "upgrade-ha-ignored", tmp_path)
    lab.advance(60)
    assert lab.get("/cluster/ha/resources/vm:100")["state"] == "ignored"
    with scratch(), connected(lab):
        Job(lab, take_over=True, state=state).succeed()
    assert lab.get("/cluster/ha/resources/vm:100")["state"] == "started"
    assert 100 in operator_state(lab)["running"]
    assert (operator_state(lab)["onboot"], records(lab)) == ([], {})


@pytest.mark.many_cases
@pytest.mark.parametrize("state", ["upgraded", "abandoned"])
@pytest.mark.parametrize("release", releases_with("frozen-upgrade"))
def test_settings_of_ha_that_an_earlier_release_turned_off_are_given_back(release, state, tmp_path):
    def settings():
        failback = lab.get("/cluster/ha/resources/vm:101").get("failback", 1)
        return int(failback), int(lab.get("/cluster/options")["crs"].get("ha-rebalance-on-start", 0))

    lab = unpack(release, "frozen-upgrade", tmp_path)
    lab.advance(60)
    assert settings() == (0, 0)
    with scratch(), connected(lab):
        Job(lab, take_over=True, state=state).succeed()
    assert settings() == (1, 1)
    assert (operator_state(lab)["running"], records(lab)) == ([100, 101], {})


def test_the_pool_of_an_earlier_release_is_given_up(start):
    lab = start()
    lab.post("/pools", {"poolid": "pve-mobility-upgrade", "comment": "Upgrade 1-2-laptop by ops is in progress."})
    assert Job(lab, state="abandoned").succeed().result["changed"]
    assert records(lab) == {}


@pytest.mark.many_cases
def test_two_nodes_with_a_qdevice(start):
    lab = start(nodes={"pve1": CLUSTER["nodes"]["pve1"], "pve2": {}}, ceph=None, qdevice=True)
    before = operator_state(lab)
    job(lab).succeed()
    assert_finished(lab, before)
