# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""No run shuts down a guest that cannot start again, or that the run itself needs. Each remedy works."""

from __future__ import annotations

import re
import socket

import pytest

from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.plan import drain_lines
from tests.helpers.by_token import fails, sh, succeeds, task
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch
from tests.integration.drain.ways_case import DISC, OTHER_VENDOR, STORAGES, WITH_DONGLE, hardware, start, tasks

AUTO = {"node": "pve1", "pinned": "auto"}
NETWORK = {
    "address": "10.0.0.1<n>",
    "network": {"eno1": {}, "vmbr0": {"address": "10.0.0.1<n>/24", "gateway": "10.0.0.1", "ports": "eno1"}},
}
ROUTER = {"agent": 1, "addresses": ["10.0.0.1/24"]}
CONTAINER = {"type": "ct", "disk": "nas:1G"}
ADMIN = {"name": "admin"}


@pytest.fixture(autouse=True)
def _controller_is_admin(monkeypatch):
    monkeypatch.setattr(socket, "gethostname", lambda: "Admin.example.org")


def upgrade(lab, check=True, **variables):
    with scratch(), connected(lab):
        return Job(lab, check=check, nodes=["pve1"], **{"pinned": "auto"} | variables).run()


def fates(plan):
    return {stay["guest"]: stay["fate"] for stay in plan["stays"]} | {
        row["guest"]: row["mode"] for row in plan["moves"]
    }


def offered(message):
    return re.search(r"accept=([\w,-]+)", message)[1].split(",")


def test_a_vm_only_restarts_where_its_mapped_device_is_plugged_in():
    nodes = {"pve1": {"usb": ["0529:0001"]}, "pve2": {"usb": ["1111:2222"]}, "pve3": {"usb": ["0529:0001"]}}
    mappings = {"usb": {"dongle": dict.fromkeys(nodes, "0529:0001")}}
    lab = start({100: {"disk": "nas:1G", "usb0": "mapping=dongle"}}, nodes=nodes, mappings=mappings)
    move = {"guest": 100, "target": "pve2", "mode": "restart"}
    assert "mapping-invalid" in fails(lab, "migrate", **move, features=["everyday"])
    assert succeeds(lab, "drain", **AUTO, check=True)["plan"]["moves"][0]["target"] == "pve3"
    task(lab, "migrate", **move, accept=["mapping-invalid"])
    assert "USB Mapping invalid" in tasks(lab, "qmstart", 100)[0]["status"]


def test_a_vm_with_a_directory_of_its_node_leaves_with_consent_and_returns_without():
    mappings = {"dir": {"files": dict.fromkeys(("pve1", "pve2", "pve3"), "/tank/files")}}
    lab = start({100: {"disk": "nas:1G", "virtiofs0": "dirid=files"}}, mappings=mappings)
    assert fates(succeeds(lab, "drain", **AUTO, check=True)["plan"]) == {100: "stop"}
    succeeds(lab, "drain", **AUTO, accept=["virtiofs-data"])
    assert hardware(lab)[100][0] != "pve1"
    succeeds(lab, "drain", node="pve1", state="returned")
    assert hardware(lab)[100][:2] == ("pve1", True)


def test_a_deleted_iso_is_refused_until_it_is_ejected():
    lab = start({100: WITH_DONGLE | {"iso": DISC, "missing": [DISC]}})
    assert "cannot-start" in fails(lab, "drain", **AUTO, features=["everyday"])
    assert "cannot-start" in upgrade(lab, check=False).error
    assert not tasks(lab, "qmshutdown", 100)
    sh(lab, "pve1", "qm set 100 --ide2 none,media=cdrom")
    assert not upgrade(lab, check=False).error
    assert hardware(lab)[100][:2] == ("pve1", True)


def test_a_saved_plan_is_judged_again():
    lab = start({100: WITH_DONGLE | {"iso": DISC}})
    plan = succeeds(lab, "drain", **AUTO, check=True)["plan"]
    lab.cluster.storages.free(DISC, "pve1")
    assert "cannot-start" in fails(lab, "drain", node="pve1", plan=plan)
    assert hardware(lab)[100][1]


def test_a_bridge_that_is_gone_is_found_by_the_shell():
    lab = start({100: WITH_DONGLE})
    lab.cluster.fs.write(path := lab.cluster.fs.vmlist[100].path, lab.cluster.fs.read(path).replace("vmbr0", "vmbr9"))
    assert "cannot-start" in fails(lab, "drain", **AUTO, check=True)


def test_rebalancing_is_refused_until_a_rule_keeps_the_guest_on_its_node():
    busy = {101: {"disk": "nas:1G", "ha": True}}
    lab = start({100: WITH_DONGLE | {"ha": True}} | busy, datacenter={"crs": {"ha-rebalance-on-start": 1}})
    assert "ha-rebalance" in fails(lab, "drain", **AUTO)
    rule = {"rule": "home", "type": "node-affinity", "resources": "vm:100", "nodes": "pve1", "strict": 1}
    lab.post("/cluster/ha/rules", rule)
    with scratch():
        succeeds(lab, "drain", **AUTO)
        succeeds(lab, "drain", node="pve1", state="restored")
    assert hardware(lab)[100][:2] == ("pve1", True)


def test_the_plan_names_pending_changes_time_limits_and_a_budget_without_proof():
    guests = {
        100: OTHER_VENDOR | {"pending": {"bios": "ovmf"}, "tags": ["dns"]},
        101: OTHER_VENDOR | {"ha": True, "startup": "down=600", "tags": ["dns"], "agent": 1},
        102: OTHER_VENDOR | {"ha": True, "pending": {"hostpci0": "0000:01:00.0"}},
    }
    lab = start(guests)
    options = AUTO | {"check": True, "max_down": {"dns": 1}, "stop_timeout": "4m"}
    result = succeeds(lab, "drain", **options)
    plan = result["plan"]
    assert fates(plan) == {100: "restart", 101: "restart", 102: "stop"}
    told = {row["guest"]: (row["pending"], row["killed_after"]) for row in (*plan["moves"], *plan["stays"])}
    assert told == {100: (["bios"], 0), 101: ([], 600), 102: (["hostpci0"], 240)}
    text = "\n".join(line for line, _colour in drain_lines(plan))
    assert ("bios" in text, text.count("HA kills")) == (True, 1)
    assert [row["guest"] for row in result["findings"] if row["id"] == "max-down-unproven"] == [100]
    moved = succeeds(lab, "migrate", guest=101, target="pve2", mode="restart", check=True)
    assert [row["evidence"] for row in moved["findings"] if row["id"] == "ha-shutdown-limit"] == [{"limit_s": 600}]


@pytest.mark.many_cases
def test_the_gateway_reboots_with_its_node_once_it_has_onboot():
    lab = start({100: OTHER_VENDOR | ROUTER, 101: OTHER_VENDOR}, NETWORK)
    assert offered(upgrade(lab).error) == ["connection-cut"]
    sh(lab, "pve1", "qm set 100 --onboot 1")
    for other_way in ({"pinned": "stop"}, {"restart": print}):
        assert offered(upgrade(lab, **other_way).error) == ["connection-cut"]
    assert offered(fails(lab, "drain", **AUTO)) == ["connection-cut"]
    assert not tasks(lab, "qmshutdown", 100)
    done = upgrade(lab, check=False)
    assert (done.error, fates(done.planned.as_dict())) == ("", {100: "stop", 101: "stop"})
    assert hardware(lab)[100][:2] == ("pve1", True)


def test_one_refusal_names_the_consents_for_all_guests():
    lab = start({100: WITH_DONGLE | ROUTER, 200: CONTAINER | ADMIN}, NETWORK)
    accept = offered(upgrade(lab, pinned="stop").error)
    assert accept == ["controller-stops", "connection-cut"]
    assert not upgrade(lab, pinned="stop", accept=accept).error


def test_the_controller_container_needs_one_consent_to_migrate_and_two_to_move_its_disk():
    spare = {"spare": {"type": "dir", "path": "/spare", "content": "rootdir"}}
    lab = start({200: CONTAINER | ADMIN | {"onboot": 1}}, storages=STORAGES | spare)
    assert offered(upgrade(lab, pinned="fail").error) == ["controller-stops"]
    assert fates(upgrade(lab, accept=["controller-stops"]).planned.as_dict()) == {200: "stop"}
    for name, options in (("drain", AUTO), ("migrate", {"guest": 200, "target": "pve2"})):
        assert offered(fails(lab, name, **options)) == ["controller-stops"]
        succeeds(lab, name, **options, accept=["controller-stops"], check=True)
    disk = {"guest": 200, "disk": "rootfs", "storage": "spare", "allow_stop": True}
    accept = offered(fails(lab, "move_disk", **disk))
    assert accept == ["controller-stops", "connection-cut"]
    assert not tasks(lab, "vzshutdown", 200)
    succeeds(lab, "move_disk", **disk, accept=accept, check=True)
