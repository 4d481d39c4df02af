# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node that runs on outside the cluster: what it answers, when its watchdog resets it, and guests that run twice."""

import json

import pytest

from pve_lab.control import Control
from pve_lab.pve import twice
from pve_lab.state_dir import load_state, save
from tests.helpers.client import Lab
from tests.lab.ha_cluster import make, service, shell, tasks

MAINTENANCE = ("ha-manager", "crm-command", "node-maintenance", "enable", "pve1")


def with_guest():
    lab = make({100: {"node": "pve1", "ha": True}}, ha={"master": "pve2"})
    lab.advance(30)
    return lab


def leave(lab):
    lab.cluster.leave(lab.cluster.nodes["pve1"])
    lab.first_node = "pve2"


def comment(lab, node):
    return lab.get("/pools/work", node=node)["comment"]


def outside():
    lab = make({100: {"node": "pve2", "ha": True}}, ha={"master": "pve2"})
    lab.post("/pools", {"poolid": "work", "comment": "old"})
    lab.advance(30)
    leave(lab)
    lab.put("/pools/work", {"comment": "new"})
    return lab


def test_it_answers_with_what_it_saw_last_until_it_joins():
    lab = outside()
    lab.put("/cluster/ha/resources/vm:100", {"state": "stopped"})
    lab.advance(120)

    def seen(node):
        manager = lab.get("/cluster/ha/status/manager_status", node=node)["manager_status"]
        wanted = lab.get("/cluster/ha/resources/vm:100", node=node)["state"]
        return comment(lab, node), wanted, manager["service_status"]["vm:100"]["state"]

    assert seen("pve1") == ("old", "started", "started")
    assert seen("pve2") == ("new", "stopped", "stopped")
    assert lab.request("PUT", "/pools/work", {"comment": "mine"}, node="pve1").status == 500
    lab.cluster.reconnect(lab.cluster.nodes["pve1"])
    assert seen("pve1") == seen("pve2")


def test_what_it_saw_last_is_saved(tmp_path):
    save(outside().cluster, tmp_path)
    lab = Lab(load_state(tmp_path))
    assert (comment(lab, "pve1"), comment(lab, "pve2")) == ("old", "new")


def test_in_a_state_of_format_8_it_saw_the_saved_files_last(tmp_path):
    save(outside().cluster, tmp_path)
    values = json.loads((tmp_path / "lab.json").read_bytes())
    del values["file"]["last_read"]
    (tmp_path / "lab.json").write_text(json.dumps(values | {"format": 8}))
    lab = Lab(load_state(tmp_path))
    lab.put("/pools/work", {"comment": "newer"}, node="pve2")
    assert (comment(lab, "pve1"), comment(lab, "pve2")) == ("new", "newer")


def is_reset(lab):
    """Return whether pve1 boots anew after it has left the cluster."""
    booted = lab.cluster.nodes["pve1"].boot_time
    leave(lab)
    lab.advance(400)
    return lab.cluster.nodes["pve1"].boot_time != booted


def test_the_watchdog_resets_it_before_ha_starts_its_guest_elsewhere():
    lab = with_guest()
    assert is_reset(lab)
    assert not twice.listed(lab.cluster)


def test_it_has_no_watchdog_in_maintenance_mode_once_its_services_are_gone():
    lab = with_guest()
    shell(lab, *MAINTENANCE)
    lab.advance(120)
    assert not is_reset(lab)


@pytest.mark.parametrize(("seconds", "reset"), [(500, True), (700, False)])
def test_it_has_no_watchdog_after_ten_minutes_without_a_service(seconds, reset):
    lab = with_guest()
    lab.put("/cluster/ha/resources/vm:100", {"state": "ignored"})
    lab.advance(seconds)
    assert is_reset(lab) == reset


def test_a_frozen_guest_runs_on_and_is_not_started_elsewhere():
    lab = with_guest()
    shell(lab, "systemd-run", "--unit=freeze", "sh", "-c", "systemctl stop pve-ha-lrm")
    lab.advance(60)
    assert not is_reset(lab)
    assert service(lab, "vm:100")["state"] == "freeze"
    assert [name for name, node in lab.cluster.nodes.items() if 100 in node.running] == ["pve1"]


def run_twice():
    lab = with_guest()
    lab.put("/cluster/ha/resources/vm:100", {"state": "ignored"})
    shell(lab, *MAINTENANCE)
    lab.advance(60)
    leave(lab)
    lab.advance(30)
    lab.put("/cluster/ha/resources/vm:100", {"state": "started"})
    lab.advance(300)
    return lab


@pytest.mark.runs_twice
def test_the_lab_remembers_a_guest_that_ran_twice():
    lab = run_twice()
    lab.cluster.power_off(lab.cluster.nodes["pve1"])
    _status, body = Control(lab.cluster, lab.gateway).handle("GET", "/lab/twice", {})
    assert [sentence.partition(" at once")[0] for sentence in body["twice"]] == ["100 ran on pve1 and pve2"]


@pytest.mark.xfail(reason="the guest runs twice", raises=AssertionError)
def test_that_fails_a_test_which_does_not_look():
    run_twice()


def test_a_live_migration_is_no_second_copy():
    lab = make({100: {"node": "pve1"}})
    assert lab.wait_task(lab.post("/nodes/pve1/qemu/100/migrate", {"target": "pve2", "online": 1})) == "OK"
    assert not twice.listed(lab.cluster)


@pytest.mark.parametrize(
    ("moment", "refusal"), [("", "cluster not ready - no quorum?"), ("start remote tunnel", "no quorum on target node")]
)
def test_no_vm_migrates_live_to_it(moment, refusal):
    lab = make({100: {"node": "pve2"}})
    lab.post("/nodes/pve2/qemu/100/migrate", {"target": "pve1", "online": 1})
    [task] = tasks(lab, "qmigrate")
    while moment not in " ".join(task.lines):
        lab.advance(0.1)
    leave(lab)
    lab.advance(120)
    assert refusal in " ".join(task.lines)
    assert lab.cluster.guest(100).node == "pve2" and 100 in lab.cluster.nodes["pve2"].running
