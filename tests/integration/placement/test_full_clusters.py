# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Full and busy clusters: what counts as room, who stays up, what the plan says of downtime, and ``stay``."""

import copy

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.snapshot import deserialize_snapshot
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import check_cluster
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.plan import drain_lines
from tests.bench.downtime import run
from tests.bench.least_outage import downtimes
from tests.helpers.by_token import succeeds, task
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.upgrade_job import killed_when_the_node_takes_over, outdated
from tests.helpers.wire import scratch
from tests.integration.chaos import full
from tests.integration.drain.ways_case import OTHER_VENDOR, STORAGES, start, tasks
from tests.integration.placement.full_clusters import MOVES, TOKEN, cluster, places, upgrade, vm


def printed(result):
    return "\n".join(text for text, _colour in drain_lines(result["plan"]))


# ---------------------------------------------------------------- memory

PAIR = {100: vm(24), 200: vm(24, node="pve2")}


@pytest.mark.parametrize("name", MOVES)
def test_what_a_node_needs_itself_leaves_no_room_unless_that_is_accepted(name):
    lab = cluster(PAIR, nodes=("pve1", "pve2"), memory_used="20G")
    assert "memory" in task(lab, name, **MOVES[name], **TOKEN)["msg"]
    assert (
        task(lab, name, **MOVES[name], accept=["no-memory"] if name == "drain" else [])["failure"]["kind"] == "blocked"
    )
    assert places(lab)[100] == "pve1"
    succeeds(lab, name, **MOVES[name], accept=["memory"], **TOKEN)
    assert places(lab)[100] == "pve2"


def test_the_refusal_has_the_worst_figure():
    lab = cluster(PAIR, memory_used="20G")
    assert "106 %" in task(lab, "migrate", **MOVES["migrate"])["msg"]


def test_an_accepted_shortage_is_the_last_resort():
    nodes = {"pve1": {}, "pve2": {"memory_used": "20G"}, "pve3": {}}
    lab = cluster(PAIR | {300: vm(60, used=20, node="pve3")}, nodes=nodes)
    succeeds(lab, "drain", node="pve1", accept=["memory"])
    assert places(lab)[100] == "pve3"


@pytest.mark.parametrize("name", MOVES)
@pytest.mark.parametrize("release", [8.4, 9.1])
def test_a_node_that_is_full_of_its_zfs_cache_has_room(name, release):
    lab = cluster(PAIR, storages=STORAGES, zfs_cache="30G", release=release, upgrade=None)
    succeeds(lab, name, **MOVES[name], **({"to": ["pve2"]} if name == "drain" else {}), **TOKEN)
    assert places(lab)[100] == "pve2"


def test_a_cache_that_is_only_assumed_is_named_with_the_worst_figure():
    lab = cluster(PAIR, storages=STORAGES, memory_used="20G", release=8.4, upgrade=None)
    findings = succeeds(lab, "migrate", **MOVES["migrate"], check=True)["findings"]
    assert any(found["id"] == "memory" and "up to 106 %" in found["message"] for found in findings)


def test_a_reported_cache_does_not_hide_what_else_the_node_needs():
    lab = cluster(PAIR, storages=STORAGES, zfs_cache="4G", memory_used="20G")
    assert task(lab, "migrate", **MOVES["migrate"], **TOKEN)["failed"]


@pytest.mark.many_cases
@pytest.mark.parametrize("pinned", ["fail", "auto"])
def test_memory_that_guests_do_not_use_costs_no_refusal_and_no_shutdown(pinned):
    lab = cluster({100: vm(48, used=10), 200: vm(48, used=10, node="pve2")}, nodes=("pve1", "pve2"))
    succeeds(lab, "drain", node="pve1", pinned=pinned)
    assert places(lab) == {100: "pve2", 200: "pve2"}
    succeeds(lab, "drain", node="pve1", state="returned")
    assert places(lab) == {100: "pve1", 200: "pve2"}


@pytest.mark.parametrize(("own", "is_short"), [("20G", True), ("2G", False)])
def test_the_audit_has_the_same_account(own, is_short):
    guests = {100: vm(24, ha=True), 200: vm(24, node="pve2", ha=True), 300: vm(24, node="pve3", ha=True)}
    state = deserialize_snapshot(succeeds(cluster(guests, memory_used=own), "cluster_info", subset=["all"]))
    found = {finding.id for finding in check_cluster(state, Options()).findings}
    assert ("failover-no-room" in found) == is_short


@pytest.mark.many_cases
def test_a_guest_returns_to_a_home_that_was_fuller_than_the_headroom():
    lab = cluster({100: vm(30), 101: vm(30)})
    succeeds(lab, "drain", node="pve1")
    succeeds(lab, "drain", node="pve1", state="returned")
    assert set(places(lab).values()) == {"pve1"}


@pytest.mark.parametrize(("used", "is_refused"), [(55, True), (45, True), (20, False)])
def test_maintenance_mode_gets_no_guest_that_ha_might_send_to_a_full_node(used, is_refused):
    rule = {"type": "node-affinity", "resources": ["vm:100", "vm:101"], "nodes": "pve1"}
    guests = {100: vm(12, ha=True), 101: vm(12, ha=True), 200: vm(used, node="pve2")}
    lab = start(guests, {"cpu": "xeon-gold-6148"}, ha={"settled": True, "rules": {"prefer": rule}})
    result = task(lab, "drain", node="pve1", maintenance=True, check=True)
    assert ("memory" in result.get("msg", "") and bool(result.get("failed"))) == is_refused


# ---------------------------------------------------------------- who stays up

SERVICES = {vmid: vm(4, ha=True) for vmid in range(101, 106)}
NEARLY_FULL = {200: vm(36, node="pve2"), 300: vm(61, node="pve3")}


@pytest.mark.many_cases
@pytest.mark.parametrize("pinned", ["auto", "stop"])
@pytest.mark.parametrize(
    ("guests", "options", "down"),
    [
        ({100: vm(24), **SERVICES}, {}, {100}),
        ({100: vm(24, tags=["critical"]), **SERVICES}, {"max_down": {"critical": 0}}, set(SERVICES)),
        (
            {100: vm(24, tags=["pair"]), 110: vm(1, node="pve3", tags=["pair"]), **SERVICES},
            {"max_down": {"pair": 1}},
            {100},
        ),
        ({100: vm(24, ha=True), 101: vm(4), 102: vm(4)}, {}, {101, 102}),
        ({100: vm(24), 101: vm(4), 102: vm(4)}, {}, {100}),
        ({100: vm(24), 101: vm(20, tags=["critical"])}, {"max_down": {"critical": 0}}, {100}),
    ],
)
def test_budgets_come_first_then_ha_then_the_least_downtime(pinned, guests, options, down):
    lab = cluster(guests | NEARLY_FULL)
    succeeds(lab, "drain", node="pve1", pinned=pinned, **options, **TOKEN)
    assert guests.keys() - places(lab).keys() == down


def test_a_budget_refuses_if_no_choice_keeps_it():
    guests = {100: vm(24, tags=["critical"]), 101: vm(20, tags=["critical"])}
    lab = cluster(guests | NEARLY_FULL)
    assert task(lab, "drain", node="pve1", pinned="auto", max_down={"critical": 0})["failure"]["kind"] == "blocked"
    assert places(lab)[100] == places(lab)[101] == "pve1"


@pytest.mark.many_cases
def test_an_upgrade_makes_the_same_choice():
    lab = cluster({100: vm(24), **SERVICES, **NEARLY_FULL})
    with scratch():
        assert not upgrade(lab, pinned="auto", nodes=["pve1"], restart_only=True).error
    assert [vmid for vmid in (100, *SERVICES) if tasks(lab, "qmshutdown", vmid)] == [100]


@pytest.mark.parametrize(("load", "target"), [(1.0, "pve3"), (0.01, "pve2")])
def test_only_a_busy_vm_avoids_a_saturated_node(load, target):
    nodes = {"pve1": {}, "pve2": {"load": 0.97}, "pve3": {}}
    lab = cluster({100: vm(4, cores=2, cpu_load=load), 300: vm(24, node="pve3")}, nodes=nodes)
    succeeds(lab, "drain", node="pve1")
    assert places(lab)[100] == target


# ---------------------------------------------------------------- stay

WORKERS = {100: vm(4), 301: vm(4, name="k8s-a", tags=["k8s"], onboot=1), 302: vm(4, node="pve2", tags=["k8s"], ha=True)}


@pytest.mark.many_cases
@pytest.mark.parametrize("pinned", ["fail", "auto", "skip"])
def test_a_drain_shuts_down_what_stay_selects_and_the_return_starts_it(pinned):
    lab = cluster(WORKERS)
    succeeds(lab, "drain", node="pve1", stay=["tags=k8s"], pinned=pinned, **TOKEN)
    assert places(lab).keys() == {100, 302}
    succeeds(lab, "drain", node="pve1", state="returned", **TOKEN)
    assert places(lab) == {100: "pve1", 301: "pve1", 302: "pve2"}


@pytest.mark.many_cases
@pytest.mark.parametrize("stay", ["tags=k8s", ["k8s-a", 302], {"tags": ["k8s"]}])
def test_an_upgrade_reboots_them_with_their_nodes(stay):
    lab = cluster(WORKERS)
    with scratch():
        job = upgrade(lab, stay=stay, homing="end")
    assert (job.error, outdated(lab)) == ("", [])
    assert places(lab) == {100: "pve1", 301: "pve1", 302: "pve2"}
    assert [vmid for vmid in WORKERS if tasks(lab, "qmigrate", vmid)] == [100]
    assert all(row["outage_s"] < 200 for node in job.report["nodes"] for row in node["stopped"])


def test_the_plan_counts_that_an_ha_managed_stayer_shuts_down_last():
    rule = {"type": "node-affinity", "resources": ["vm:100"], "nodes": "pve1"}
    guests = {100: vm(1, ha=True), 301: vm(1, ha=True), 302: vm(1)}
    lab = start(guests, ha={"settled": True, "rules": {"prefer": rule}})
    with scratch():
        managed, plain = upgrade(lab, check=True, nodes=["pve1"], stay="301,302").planned.stays
    assert plain.downtime - managed.downtime == 20


@pytest.mark.many_cases
def test_a_busy_disk_gets_its_time_while_another_disk_of_the_vm_takes_the_link():
    busy = {"storage": "local-lvm", "size": "4G", "write_rate": "70M"}
    lab = start({100: {"scsi0": "local-lvm:40G", "scsi1": busy}}, {"link_speed": "1Gbit"})
    succeeds(lab, "drain", node="pve1")
    assert len(tasks(lab, "qmigrate", 100)) == 1


@pytest.mark.many_cases
def test_a_resumed_upgrade_remembers_stay():
    lab = cluster(WORKERS)
    with scratch():
        with pytest.raises(Killed), killed_when_the_node_takes_over():
            upgrade(lab, stay="tags=k8s")
        lab.advance(900)
        assert not upgrade(lab, take_over=True).error
    assert not tasks(lab, "qmigrate", 301) and not tasks(lab, "qmigrate", 302)
    assert places(lab).keys() == WORKERS.keys()


def test_stay_is_no_consent_for_other_guests_and_a_typing_error_is_refused():
    lab = start({100: {"disk": "nas:1G"}, 101: {"disk": "nas:1G", "usb0": "host=0529:0001"}})
    assert task(lab, "drain", node="pve1", stay=["100"])["failure"]["kind"] == "blocked"
    assert task(lab, "drain", node="pve1", stay=["tags=k9s"], pinned="auto")["failure"]["kind"] == "invalid"
    with scratch():
        assert "k9s" in upgrade(lab, stay="tags=k9s", pinned="auto").error
    assert places(lab) == {100: "pve1", 101: "pve1"}


def test_a_partner_of_a_guest_that_stays_is_not_shut_down_without_consent():
    guests = {100: {"disk": "nas:1G", "ha": True}, 101: {"disk": "nas:1G", "ha": True}}
    rule = {"type": "resource-affinity", "resources": ["vm:100", "vm:101"], "affinity": "positive"}
    lab = start(guests, ha={"settled": True, "rules": {"together": rule}})
    assert task(lab, "drain", node="pve1", stay=["100"])["failure"]["kind"] == "blocked"
    assert places(lab) == {100: "pve1", 101: "pve1"}


@pytest.mark.parametrize(("disk", "suggested"), [("local-lvm:400G", True), ("nas:400G", False)])
def test_the_plan_suggests_stay_for_guests_that_take_most_of_its_time(disk, suggested):
    guests = {100: {"disk": "nas:1G"}, 301: {"disk": disk}}
    lab = start(guests, {"link_speed": "1Gbit"})
    assert ("stay=301" in printed(succeeds(lab, "drain", node="pve1", check=True))) == suggested
    with scratch():
        assert ("stay=301" in upgrade(lab, check=True, homing="end").text) == suggested


# ---------------------------------------------------------------- downtime

SLOW = OTHER_VENDOR | {"shutdown": "90s", "boot_time": "150s", "agent": 1}


def planned_move(lab):
    (move,) = succeeds(lab, "drain", node="pve1", pinned="auto", check=True, **TOKEN)["plan"]["moves"]
    return move


@pytest.mark.many_cases
@pytest.mark.parametrize("ha", [False, True])
def test_the_plan_assumes_usual_times_until_it_knows_those_of_the_guest(ha):
    lab = start({100: SLOW | {"ha": ha}})
    assert planned_move(lab)["assumed"] == ["shutdown", "boot"]
    (moved,) = succeeds(lab, "drain", node="pve1", pinned="auto", **TOKEN)["moves"]
    assert 150 <= moved["boot_s"] <= 160
    real = downtimes(lab)[100]
    succeeds(lab, "drain", node="pve1", state="returned", **TOKEN)
    move = planned_move(lab)
    assert (move["assumed"], move["downtime"]) == ([], pytest.approx(real, rel=0.15))


def test_the_shutdown_of_a_container_is_read_from_its_migration():
    lab = start({200: {"type": "ct", "disk": "nas:1G", "shutdown": "100s"}})
    succeeds(lab, "drain", node="pve1")
    succeeds(lab, "drain", node="pve1", state="returned")
    move = planned_move(lab)
    assert move["assumed"] == ["boot"] and 100 <= move["outage"] <= 120


@pytest.mark.many_cases
def test_a_slow_guest_reboots_with_its_node_once_instead_of_restarting_twice():
    lab = start({100: SLOW | {"onboot": 1}})
    with scratch():
        assert not upgrade(lab, pinned="auto", homing="end", restart_only=True).error
        before = len(tasks(lab, "qmshutdown", 100))
        job = upgrade(lab, pinned="auto", homing="end")
    assert (job.error, len(tasks(lab, "qmshutdown", 100)) - before) == ("", 1)


@pytest.mark.many_cases
def test_the_report_counts_boots_and_says_which_it_has_not_seen():
    lab = start({100: SLOW | {"name": "seen"}, 101: OTHER_VENDOR | {"name": "unseen"}})
    with scratch():
        report = upgrade(lab, stay="100,101", nodes=["pve1"], restart_only=True).report
    assert report["boot_not_seen"] == ["101 unseen"]
    assert 150 <= report["totals"]["downtime_s"] - report["totals"]["outage_s"] <= 160


# ---------------------------------------------------------------- the plan is carried out


@pytest.mark.parametrize(("homing", "advised"), [("never", True), ("end", False)])
def test_the_plan_shows_a_lopsided_end_and_the_option_that_avoids_it(homing, advised):
    lab = cluster({100 + number: vm(12, node=f"pve{number % 3 + 1}") for number in range(9)})
    with scratch():
        text = upgrade(lab, check=True, homing=homing).text
    assert "At the end: pve1" in text
    assert ("homing=end" in text) == advised


@pytest.mark.parametrize("kind", full.KINDS)
@pytest.mark.plain_cluster("versions")
@pytest.mark.many_cases
def test_a_full_cluster_is_upgraded_as_planned(kind):
    described = full.draw(kind, 1)
    lab = Lab.from_dict(copy.deepcopy(described))
    lab.advance(240)
    with scratch():
        found = run(lab)
    assert not (found.refused or found.unfinished)
    assert found.peak <= min(100, found.planned_peak + 3)
