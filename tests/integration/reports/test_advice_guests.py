# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is printed about a guest that is down, locked or in the way of HA is typed, and cures that."""

import re

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked, Locked, TaskFailed
from ansible_collections.pve.mobility.plugins.module_utils.execution.guest.closing import run_with_closing_look
from ansible_collections.pve.mobility.plugins.module_utils.execution.locate import read_resources
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.final_state import GuestStart
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.plan import drain_lines
from tests.helpers.by_token import fails, sh, succeeds
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabSession
from tests.helpers.wire import scratch
from tests.integration.advice import (
    in_audit,
    in_status,
    paste,
    printed,
    typed_what_the_census_says,
    variables_of,
    works,
)
from tests.integration.drift import identities
from tests.integration.move import dying_source

__all__ = ["typed_what_the_census_says"]
NAS = {"type": "nfs", "server": "10.0.0.9", "export": "/x", "content": "images,rootdir", "size": "1T"}
STORAGES = {"nas": NAS, "local": {"type": "dir", "path": "/var/lib/vz", "content": "iso", "size": "100G"}}
MOVE = {"guest": "100", "target": "pve2"}


def start(more=None, **guest):
    guests = {100: {"node": "pve1", "name": "web", "memory": "1G", "disk": "nas:1G"} | guest}
    document = {"nodes": ["pve1", "pve2", "pve3"], "storages": STORAGES, "guests": guests, "ha": {"settled": True}}
    lab = Lab.from_dict(document | (more or {}))
    lab.advance(30)
    return lab


def die(lab):
    del lab.cluster.nodes["pve1"].running[100]


def halt(status):
    return lambda lab: setattr(lab.cluster.nodes["pve1"].running[100], "qmpstatus", status)


def locked(mishap):
    def both(lab):
        mishap(lab)
        lab.cluster.set_lock(lab.cluster.guest(100), "migrate")

    return both


def exhaust_ha(lab):
    """Each start fails, until HA gives the guest up."""
    sh(lab, "pve1", "ha-manager set 100 --max_restart 0 --max_relocate 0")
    lab.cluster.faults.add({"task": "qmstart", "effect": {"fail": "no luck"}})
    die(lab)
    lab.advance(120)
    lab.cluster.faults.clear(None)
    assert lab.cluster.ha.status.services["vm:100"].state == "error"


MISHAPS = {
    "off": ({}, die),
    "container": ({"type": "ct"}, die),
    "locked": ({}, locked(die)),
    "io-error": ({}, halt("io-error")),
    "io-error-locked": ({}, locked(halt("io-error"))),
    "panic": ({}, halt("guest-panicked")),
    "panic-ha": ({"ha": True}, halt("guest-panicked")),
    "error": ({"ha": True}, exhaust_ha),
}


def failure_of_a_run(lab, mishap):
    """Return the message of a run during which that happens to guest 100."""
    session = LabSession(lab)

    def work():
        mishap(lab)
        lab.advance(15)
        return {"changed": True}

    with pytest.raises(TaskFailed) as failure:
        run_with_closing_look(session, GuestStart(read_resources(session).guest(100), ran=True), work)
    return failure.value.message


@pytest.mark.parametrize("case", MISHAPS)
def test_a_guest_that_is_down_at_the_end_of_a_run(case):
    guest, mishap = MISHAPS[case]
    lab = start(**guest)
    node, line = re.search(r"run on (\w+): (.*?)\.(?: |$)", failure_of_a_run(lab, mishap)).groups()
    paste(lab, node, line)
    assert works(lab, 100)
    assert in_status(lab, "guest-failed") == ""


@pytest.mark.parametrize("case", MISHAPS)
def test_a_guest_that_status_names_as_failed(case):
    guest, mishap = MISHAPS[case]
    lab = start(**guest)
    failure_of_a_run(lab, mishap)
    remedy = in_status(lab, "guest-failed")
    if "locked" in case:
        paste(lab, "pve1", printed(remedy.partition("so first")[2], "qm unlock"))
    paste(lab, "pve1", printed(remedy, "qm|pct|ha-manager"))
    assert works(lab, 100)
    assert in_status(lab, "guest-failed") == ""


def test_a_vm_that_stayed_paused():
    lab = start()
    lab.cluster.faults.add(
        {"task": "qmigrate", "phase": "switchover", "effect": {"fail": "resume failed - got timeout"}}
    )
    lab.cluster.faults.add({"match": {"path": "/status/resume$"}, "effect": {"status": 403, "reason": "no"}})
    command = printed(fails(lab, "migrate", **MOVE), "qm resume")
    lab.cluster.faults.clear(None)
    lab.advance(15)
    assert printed(in_status(lab, "guest-left-paused"), "qm resume") == command
    paste(lab, "pve2", command)
    assert works(lab, 100)
    assert in_status(lab, "guest-left-paused") == ""


def test_a_container_that_a_move_of_disks_has_left_off():
    lab = identities.container()
    lab.cluster.faults.add(identities.NO_START)
    with scratch():
        fails(lab, "move_disk", **identities.MOVE)
        lab.cluster.faults.clear(None)
        paste(lab, "pve1", printed(in_status(lab, "guest-left-off"), "pct start"))
        assert works(lab, 100)
        assert in_status(lab, "guest-left-off") == ""


def test_a_vm_that_waits_for_a_dead_source():
    lab = dying_source.start(**dying_source.SLOW)
    with pytest.raises(TaskFailed) as failure:
        dying_source.migrate(lab, "pve2", dying_source.power_cut(lab, lambda: dying_source.arriving(lab)))
    for beginning in ("qm stop", "qm start"):
        paste(lab, "pve2", printed(failure.value.message, beginning))
    assert works(lab, 130)


def test_a_move_whose_source_died_after_the_handover():
    lab = dying_source.start(guest={"ha": False})
    dying_source.handed_over(lab)
    with pytest.raises(TaskFailed) as failure:
        dying_source.migrate(lab, "pve2")
    paste(lab, *re.search(r"Finish the migration on (\w+): (.*)\.", failure.value.message).groups())
    assert dying_source.migrate(lab, "pve3")["moved"]


def test_an_ha_manager_that_is_stuck():
    lab = dying_source.start()
    dying_source.handed_over(lab)
    with pytest.raises(TaskFailed):
        dying_source.migrate(lab, "pve2")
    lab.advance(500)
    with pytest.raises(Blocked) as refusal:
        dying_source.migrate(lab, "pve2")
    for beginning in ("qm unlock", "ha-manager remove"):
        paste(lab, "pve2", printed(refusal.value.message, beginning))
    assert "vm:130" not in paste(lab, "pve2", "ha-manager status")
    paste(lab, "pve2", printed(refusal.value.message, "ha-manager add"))
    assert dying_source.migrate(lab, "pve3")["moved"]


def test_a_guest_that_may_be_another():
    lab = start(type="ct")
    with scratch():
        succeeds(lab, "drain", node="pve1")
        away = lab.cluster.nodes[lab.cluster.guest(100).node]
        lab.advance(30)
        lab.cluster.tasks.fork_worker(away, "vzrestore", "100", "root@pam", lambda _task: iter(()))
        lab.put(f"/nodes/{away.name}/lxc/100/config", identities.NEW_ADDRESS)
        succeeds(lab, "drain", node="pve1", state="returned")
        succeeds(lab, "migrate", **variables_of(in_status(lab, "guest-unsure"), "migrate"))
        lab.advance(15)
        assert (lab.cluster.guest(100).node, in_status(lab, "guest-unsure")) == ("pve1", "")


def test_a_guest_that_may_be_another_and_is_off():
    lab = start(type="ct", mp0="/mnt/media,mp=/media")
    with scratch():
        succeeds(lab, "drain", node="pve1", pinned="stop")
        lab.advance(30)
        lab.cluster.tasks.fork_worker(lab.cluster.nodes["pve1"], "vzrestore", "100", "root@pam", lambda _task: iter(()))
        lab.put("/nodes/pve1/lxc/100/config", identities.NEW_ADDRESS)
        succeeds(lab, "drain", node="pve1", state="returned")
        line, node = re.search(r"run (.*) on (\w+)", in_status(lab, "guest-unsure")).groups()
        paste(lab, node, line)
        assert (works(lab, 100), in_status(lab, "guest-unsure")) == (True, "")


def test_a_guest_that_an_abandoned_drain_leaves_away():
    lab = start()
    with scratch():
        succeeds(lab, "drain", node="pve1")
        (left,) = succeeds(lab, "drain", node="pve1", state="abandoned")["left"]
        variables = variables_of(left["remedy"], "migrate")
        succeeds(lab, "migrate", guest=variables["guests"], target=variables["target"])
    assert lab.cluster.guest(100).node == "pve1"


def insert_later(lab):
    """An image of the node waits to be inserted at the next start."""
    entry = lab.cluster.guest(100)
    config = lab.cluster.config(entry).copy()
    config.pending["ide2"] = "local:iso/debian.iso,media=cdrom"
    lab.cluster.write_config(lab.cluster.nodes["pve1"], entry, config)


REFUSALS = {
    "vm-lock": ({"lock": "snapshot"}, None, "qm unlock"),
    "ct-lock": ({"type": "ct", "lock": "backup"}, None, "pct unlock"),
    "mounted": ({"type": "ct", "lock": "mounted", "running": False}, None, "pct unmount"),
    "pending-image": ({}, insert_later, "qm set"),
    "ha-error": ({"ha": True}, exhaust_ha, "ha-manager set"),
    "maintenance": (
        {"ha": True},
        lambda lab: paste(lab, "pve1", "ha-manager crm-command node-maintenance enable pve2"),
        "ha-manager crm-command",
    ),
}


@pytest.mark.parametrize("case", REFUSALS)
def test_a_refused_move(case):
    guest, event, beginning = REFUSALS[case]
    lab = start({"volumes": [{"storage": "local", "volume": "iso/debian.iso", "node": "pve1"}]}, **guest)
    if event is not None:
        event(lab)
    paste(lab, "pve1", printed(fails(lab, "migrate", **MOVE), beginning))
    assert succeeds(lab, "migrate", **MOVE)["moved"]


def test_a_locked_iso_without_an_agent():
    lab = start(iso="local:iso/debian.iso")
    plan = succeeds(lab, "drain", node="pve1", pinned="auto", check=True)["plan"]
    assert [stay["fate"] for stay in plan["stays"]] == ["stop"]
    paste(lab, "pve1", printed("\n".join(line for line, _colour in drain_lines(plan)), "qm set"))
    assert succeeds(lab, "migrate", **MOVE)["moved"]


def test_a_lock_that_proxmox_ve_itself_reports():
    lab = start(lock="snapshot")
    with pytest.raises(Locked) as refusal:
        LabSession(lab).put("/nodes/pve1/qemu/100/config", {"onboot": 1})
    # It names the program for both types of guest, and no ID.
    paste(lab, "pve1", printed(refusal.value.message, "qm unlock").partition(" /")[0] + " 100")
    lab.put("/nodes/pve1/qemu/100/config", {"onboot": 1})


def test_no_advice_takes_a_guest_from_ha_for_an_option_that_ha_would_drop():
    assert "ha-manager" not in fails(start(ha=True), "migrate", bwlimit="10M", **MOVE)


def test_a_running_guest_that_ha_would_stop():
    lab = start(ha={"state": "stopped"}, running=False)
    lab.wait_task(lab.post("/nodes/pve1/qemu/100/status/start"))
    lab.advance(40)
    sh(lab, "pve1", "ha-manager set vm:100 --state stopped")
    findings = succeeds(lab, "migrate", check=True, preflight="warn", **MOVE)["findings"]
    paste(
        lab, "pve1", printed(next(row["remedy"] for row in findings if row["id"] == "ha-would-stop"), "ha-manager set")
    )
    succeeds(lab, "migrate", **MOVE)
    assert works(lab, 100)


def test_a_guest_that_ha_may_not_relocate():
    lab = start(ha={"max_relocate": 0})
    paste(lab, "pve1", printed(in_audit(lab, "ha-max-relocate"), "ha-manager set"))
    assert in_audit(lab, "ha-max-relocate") == ""
