# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A long wait names its cause and its setting."""

from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.common.quantity import format_size
from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.progress import line
from tests.helpers import by_token
from tests.helpers.as_user import grant
from tests.helpers.by_token import sh, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.ha_rules import places, tasks
from tests.helpers.recovery_case import STORAGES
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import ACCESS, connected, scratch
from tests.helpers.worker import run_task

POOL = {"type": "zfspool", "content": "images,rootdir", "size": "1T"}
CALLS = {
    "one guest": ("migrate", {"guest": "200", "target": "pve2", "timeout": "1h"}),
    "a list": ("migrate", {"guest": ["200", "201"], "target": "pve2", "timeout": "1h"}),
    "drain": ("drain", {"node": "pve1", "timeout": "1h"}),
    "move_disk": ("move_disk", {"guest": "200", "disk": "all", "storage": "fast", "allow_stop": True, "timeout": "1h"}),
}


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def containers(of_storage=None, **more):
    storages = {"tank": POOL | {"pool": "tank"} | (of_storage or {}), "fast": POOL | {"pool": "fast"}}
    guests = {vmid: {"node": "pve1", "type": "ct", "disk": "tank:8G"} for vmid in (200, 201)}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "storages": storages, "guests": guests, **more})
    lab.advance(60)
    return lab


@pytest.mark.parametrize("call", CALLS)
@pytest.mark.parametrize(
    ("cluster", "options", "where"),
    [
        ({"datacenter": {"bwlimit": {"default": 100}}}, {}, "in the datacenter options"),
        ({"of_storage": {"bwlimit": "default=100"}}, {}, "of storage tank"),
        ({}, {"bwlimit": "100K"}, "of the task"),
    ],
    ids=["datacenter", "storage", "task"],
)
def test_a_limit_that_outlasts_the_timeout_is_named(call, cluster, options, where):
    module, given = CALLS[call]
    (warning,) = succeeds(containers(**cluster), module, check=True, **given, **options)["warnings"]
    assert f"100 KiB/s (bwlimit {where})" in warning
    assert ("downtime" in warning) == (call == "move_disk") != ("only waits" in warning)


@pytest.mark.parametrize("call", CALLS)
def test_a_copy_without_a_limit_has_no_warning(call):
    module, given = CALLS[call]
    assert succeeds(containers(), module, **given)["warnings"] == []


def test_the_warning_comes_before_the_shutdown_and_stays_in_the_failure():
    lab, early = containers(datacenter={"bwlimit": {"migration": 100}}), []
    with mock.patch.object(SILENT, "say", lambda text, _colour=None: early.append((text, tasks(lab, "vzmigrate")))):
        result = task(lab, "migrate", guest="200", target="pve2", timeout="5m")
    assert "bwlimit" in early[0][0] and early[0][1] == []
    assert "raise timeout" in result["msg"] and "bwlimit" in result["warnings"][0]


def test_check_mode_names_the_limit_instead_of_an_assumed_rate():
    with mock.patch.object(SILENT, "show") as show:
        succeeds(
            containers(datacenter={"bwlimit": {"migration": 51200}}), "migrate", check=True, **CALLS["one guest"][1]
        )
    text = line(show.call_args.args[0][0])
    assert "at 50 MiB/s (bwlimit in the datacenter options)" in text and "assumed" not in text


@pytest.mark.many_cases
def test_a_slow_boot_names_its_option():
    lab = containers(node_defaults={"release": 9.1, "upgrade": 9.2, "boot": "25m"})
    with connected(lab):
        assert "raise back_timeout" in Job(lab, nodes=["pve3"]).run().error


@pytest.mark.many_cases
@pytest.mark.parametrize("guest", [{}, {"type": "ct", "disk": "tank:40G"}, {"ha": True}], ids=str)
def test_a_drain_gives_up_on_its_dead_source_within_six_minutes(guest):
    busy = {"node": "pve1", "memory": "20G", "memory_used": "16G", "disk": "shared:8G"}
    guests = {100: busy | guest, 101: busy, 102: busy}
    storages = {
        "tank": POOL | {"pool": "tank"},
        "shared": {"type": "nfs", "server": "10.0.0.9", "export": "/x", "content": "images"},
    }
    cluster = {"nodes": ["pve1", "pve2", "pve3"], "node_defaults": {"memory": "256G"}, "storages": storages}
    lab, died = Lab.from_dict(cluster | {"guests": guests}), []
    lab.advance(240)

    def cut_power():
        if not died and any(
            move.running and lab.cluster.engine.now - move.starttime > 10
            for move in tasks(lab, "qmigrate", "vzmigrate")
        ):
            died.append(lab.now)
            lab.cluster.power_off(lab.cluster.nodes["pve1"])

    lab.cluster.engine.every(1, cut_power)
    with connected(lab):
        result = run_task(
            "drain", {**ACCESS, "api_host": ["pve2", "pve3"], "node": "pve1", "parallel": 1, "order": [100]}
        )
    assert result["failed"] and lab.now - died[0] < 360
    assert all(word in result["msg"] for word in ("vm101", "vm102", "recover_node")), result["msg"]
    assert places(lab).keys().isdisjoint({101, 102})


def test_the_lock_of_a_local_migration_is_to_be_removed():
    lab = containers(datacenter={"bwlimit": {"migration": 100}})
    task(lab, "migrate", guest="200", target="pve2", timeout="5m")
    lab.cluster.power_off(lab.cluster.nodes["pve1"])
    lab.cluster.power_on(lab.cluster.nodes["pve1"])
    lab.advance(400)
    message = task(lab, "migrate", guest="200", target="pve2")["msg"]
    assert "pct unlock 200" in message and "another cluster" not in message


def test_a_token_that_only_sees_its_own_tasks_is_warned_of_another_cluster():
    lab = containers(faults=[{"task": "vzmigrate", "phase": "disks", "effect": {"fail": "no space"}}])
    rights = [("/vms", "VM.Audit"), ("/vms", "VM.Migrate"), ("/storage", "Datastore.Audit")]
    rights.append(("/storage", "Datastore.AllocateSpace"))
    lab.post("/nodes/pve1/lxc/200/status/stop", {})
    lab.advance(60)
    with mock.patch.object(by_token, "token_for", lambda *_: grant(lab, rights)):
        assert task(lab, "migrate", guest="200", target="pve2", features=["everyday"])["failed"]
        assert len(tasks(lab, "vzmigrate")) == 1
        lab.cluster.set_lock(lab.cluster.guest(200), "migrate")
        lab.advance(60)
        assert "another cluster" in task(lab, "migrate", guest="200", target="pve2", features=["everyday"])["msg"]


@pytest.mark.parametrize("asks_first", [False, True])
@pytest.mark.many_cases
def test_a_container_that_was_off_when_its_source_died_is_started_by_the_return(asks_first):
    lab = containers(datacenter={"bwlimit": {"migration": 50_000}})
    node, access = lab.cluster.nodes["pve1"], {**ACCESS, "api_host": ["pve2", "pve3"], "node": "pve1"}
    died = []

    def cut_power():
        if not died and any(lab.cluster.engine.now - move.starttime > 20 for move in tasks(lab, "vzmigrate")):
            died.append(lab.now)
            lab.cluster.power_off(node)

    lab.cluster.engine.every(1, cut_power)
    with connected(lab):
        assert run_task("drain", access | {"exclude": ["201"]})["failed"]
        lab.cluster.power_on(node)
        lab.advance(400)
        if asks_first:
            assert "pct unlock 200 on pve1" in run_task("drain", access | {"state": "returned"})["msg"]
        sh(lab, "pve1", "pct unlock 200")
        lab.advance(30)
        run_task("drain", access | {"exclude": ["201"]})
        run_task("drain", access | {"state": "returned"})
    assert places(lab).get(200) == "pve1"


@pytest.mark.parametrize("call", CALLS)
def test_the_limits_of_storages_replace_that_of_the_datacenter(call):
    module, given = CALLS[call]
    lab = containers({"bwlimit": "default=500000"}, datacenter={"bwlimit": {"default": 100}})
    lab.put("/storage/fast", {"bwlimit": "default=500000"})
    assert succeeds(lab, module, **given)["warnings"] == []


@pytest.mark.parametrize("call", CALLS)
def test_a_higher_limit_of_the_task_replaces_the_others(call):
    module, given = CALLS[call]
    lab = containers({"bwlimit": "default=100"}, datacenter={"bwlimit": {"default": 100}})
    assert succeeds(lab, module, bwlimit="500M", **given)["warnings"] == []


@pytest.mark.parametrize(("of_target", "is_limited"), [("default=0", False), ("restore=5", True)])
def test_a_storages_limit_of_0_hides_that_of_the_datacenter_if_both_have_one(of_target, is_limited):
    lab = containers({"bwlimit": "default=0"}, datacenter={"bwlimit": {"default": 100}})
    lab.put("/storage/fast", {"bwlimit": of_target})
    assert bool(succeeds(lab, "move_disk", check=True, **CALLS["move_disk"][1])["warnings"]) == is_limited


def test_the_plan_of_drain_storage_counts_with_the_limit():
    lab = containers(datacenter={"bwlimit": {"move": 500}})
    with mock.patch.object(SILENT, "show") as show:
        succeeds(lab, "drain_storage", check=True, storage="tank", targets=["fast"], allow_stop=True)
        rows = list(show.call_args.args[0])
    assert [(row["rate"], row["downtime_s"] > 3600) for row in rows] == [(500 * 1024, True)] * 2


def test_the_timeout_of_a_replication_job_names_its_rate():
    result = task(
        containers(), "replication_job", guest="200", target="pve2", rate="1", wait_for_sync=True, timeout="5m"
    )
    assert result["failure"]["kind"] == "timeout" and "1 MB/s" in result["msg"]


def test_a_limit_below_one_mebibyte_is_not_zero():
    assert [format_size(size) for size in (0, 100, 256 * 1024, 2**20)] == ["0 MiB", "1 KiB", "256 KiB", "1 MiB"]


@pytest.mark.many_cases
@pytest.mark.parametrize("call", CALLS)
@pytest.mark.parametrize("features", [(), ("migrate", "drain", "move_disk", "stop")], ids=["root", "token"])
@pytest.mark.parametrize(
    "cluster", [{"datacenter": {"bwlimit": {"default": 100}}}, {"of_storage": {"bwlimit": "default=100"}}], ids=str
)
def test_a_higher_bwlimit_only_counts_for_an_account_that_may_exceed_the_limit(call, features, cluster):
    module, given = CALLS[call]
    lab = containers(**cluster)
    result = task(lab, module, features=features, **given | {"bwlimit": "500M", "timeout": "10m"})
    # The lab applies the limits by the privileges of the request.
    is_slow = lab.now > 600
    assert is_slow == any("100 KiB/s" in warning for warning in result["warnings"])
    assert is_slow == bool(features)


@pytest.mark.parametrize("options", [{}, {"sync_first": False}], ids=["before it", "as its first step"])
def test_a_migration_that_times_out_behind_a_replication_job_names_the_rate(options):
    disk = {"storage": "tank", "size": "100G", "used": "60G", "write_rate": "2M"}
    job = {"last_sync": "8h", "schedule": "5:00", "rate": 10}
    guests = {100: {"node": "pve1", "disks": {"scsi0": disk}, "replicate": {"pve2": job}}}
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "storages": STORAGES, "guests": guests})
    result = task(lab, "migrate", guest="100", target="pve2", timeout="10m", **options)
    assert result["failure"]["kind"] == "timeout" and "100-0 limits its copy to 10 MB/s" in result["msg"]
