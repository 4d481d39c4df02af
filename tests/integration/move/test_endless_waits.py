# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Waits end if a copy hangs, or HA keeps a request and never acts. Slow work still ends well."""

import re
from contextlib import contextmanager
from unittest import mock

import pytest
import simpy

from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.request import ModeOptions
from ansible_collections.pve.mobility.plugins.module_utils.planning.access import AccessScope, least_grants
from pve_lab.guests.migrate.worker import Signal, Steps
from tests.helpers import by_token
from tests.helpers.as_user import grant
from tests.helpers.by_token import fails, sh, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.ha_rules import places, tasks, together
from tests.helpers.inprocess import Killed
from tests.helpers.upgrade_job import Job
from tests.helpers.wire import connected, scratch
from tests.integration.advice import paste, printed, typed_what_the_census_says

__all__ = ["typed_what_the_census_says"]
HOUR = 3600
NODES = {"pve1": {"release": "9.2", "upgrade": "9.3"}, "pve2": {"release": "9.3"}, "pve3": {"release": "9.3"}}
STORAGES = {
    "tank": {"type": "zfspool", "pool": "tank", "content": "images,rootdir", "size": "1T"},
    "thin": {"type": "lvmthin", "vgname": "pve", "thinpool": "data", "content": "images,rootdir", "size": "1T"},
    "shared": {"type": "nfs", "server": "10.0.0.9", "export": "/x", "content": "images,rootdir", "size": "1T"},
}
CT = {"node": "pve1", "type": "ct", "name": "dns", "disk": "tank:4G"}
VM = {"node": "pve1", "name": "web", "memory": "1G", "disk": "shared:2G", "ha": True}
RESTARTING_VM = {"node": "pve1", "name": "erp", "memory": "1G", "disk": "tank:2G", "snapshots": ["before"]}


@contextmanager
def cluster(guests, *, within_s=3 * HOUR, **more):
    """Yield a lab on which long waits pass in larger steps, and that ends a run which takes longer than allowed."""
    lab = Lab.from_dict({"nodes": NODES, "storages": STORAGES, "guests": guests} | more)
    lab.advance(240)
    advance, began = lab.advance, lab.now

    def wait(seconds):
        assert lab.now - began < within_s, "it still waits"
        advance(max(seconds, 21) if lab.now - began > 900 else seconds)

    with scratch(), mock.patch.object(lab, "advance", wait):
        yield lab


@contextmanager
def hanging_copies(lab):
    """Let no byte arrive of a guest that is off. The nodes stay online."""
    carry = Steps.carry

    def stalled(steps, pipes, size, cap=None):
        if not any(task.type.endswith("migrate") for task in lab.cluster.tasks.running()):
            return carry(steps, pipes, size, cap)
        return carry(steps, pipes, max(size, 4096), 0.0)

    with mock.patch.object(Steps, "carry", stalled):
        yield


def is_locked(lab, vmid=200):
    return "lock" in lab.cluster.config(lab.cluster.guest(vmid)).current


def run(lab, command, **options):
    """Return the message of a command that has to fail."""
    if command == "upgrade":
        with connected(lab):
            return Job(lab, nodes=["pve1"], to=["pve2"], **options).run().error
    if command == "drain":
        return fails(lab, "drain", node="pve1", to=["pve2"], **options)
    return fails(lab, "migrate", guest=str(min(lab.cluster.fs.vmlist)), target="pve2", timeout=0, **options)


@pytest.mark.many_cases
@pytest.mark.parametrize(
    ("command", "guest"),
    [
        ("migrate", {}),
        ("drain", {"replicate": ["pve2"]}),
        ("drain", {"disk": "thin:4G"}),
        ("drain", {"replicate": ["pve2"], "ha": True}),
        ("upgrade", {"replicate": ["pve2"]}),
    ],
    ids=str,
)
def test_a_copy_that_hangs_is_cancelled_and_its_container_started(command, guest):
    with cluster({200: CT | guest}, within_s=HOUR) as lab, hanging_copies(lab):
        assert "pve2 has received no data for 30 min (the task was cancelled)" in run(lab, command)
        lab.advance(60)
        assert places(lab) == {200: "pve1"} and not is_locked(lab) and len(tasks(lab, "vzmigrate")) == 1


def test_no_other_container_is_shut_down_for_a_target_on_which_a_copy_has_hung():
    with cluster({200: CT, 201: CT | {"name": "proxy"}}, within_s=HOUR) as lab, hanging_copies(lab):
        run(lab, "drain")
        assert places(lab) == {200: "pve1", 201: "pve1"} and len(tasks(lab, "vzmigrate")) == 1


@pytest.mark.parametrize(
    ("command", "guest", "options"),
    [("migrate", CT, {}), ("drain", CT, {}), ("upgrade", CT, {}), ("drain", RESTARTING_VM, {"pinned": "auto"})],
    ids=["migrate", "drain", "upgrade", "VM"],
)
def test_another_controller_ends_the_copy_of_a_killed_run(command, guest, options):
    with cluster({200: guest}, within_s=HOUR) as lab, hanging_copies(lab):
        wait = lab.advance

        def die(seconds):
            if any(lab.cluster.engine.now - task.starttime > 60 for task in tasks(lab, "vzmigrate", "qmigrate")):
                raise Killed
            wait(seconds)

        with scratch(), mock.patch.object(lab, "advance", die), pytest.raises(Killed):
            run(lab, command, **options)
        message = run(lab, command, **options, **{} if command == "migrate" else {"take_over": True})
        assert "has received no data" in message and places(lab) == {200: "pve1"} and not is_locked(lab)


def test_a_copy_that_the_token_may_not_cancel_ends_with_the_printed_commands():
    guests = {200: CT | {"replicate": ["pve2"], "ha": True}}
    with cluster(guests, within_s=HOUR) as lab, hanging_copies(lab):
        message = run(lab, "drain", features=["drain"])
        assert "200 dns is off" in message and not places(lab)
        paste(lab, "pve1", printed(message, "pvesh delete"))
        assert places(lab) == {200: "pve1"} and not is_locked(lab)


def die_of_signal(_steps, _signal):
    """A worker that needs more than five seconds for its clean-up is killed."""
    raise simpy.Interrupt(Signal.KILL)


@pytest.mark.many_cases
def test_a_lock_that_the_cancelled_task_leaves_ends_with_the_printed_commands():
    with cluster({200: CT}, within_s=HOUR) as lab, hanging_copies(lab):
        with mock.patch.object(Steps, "_signal", die_of_signal):
            message = run(lab, "drain")
        assert "200 dns is off" in message and is_locked(lab)
        paste(lab, "pve1", printed(message.partition("is off. ")[2], "pct unlock"))
        assert places(lab) == {200: "pve1"}


@pytest.mark.many_cases
@pytest.mark.parametrize("storage", ["tank", "thin"])
def test_a_slow_copy_ends_well(storage):
    with cluster({200: CT | {"disk": {"storage": storage, "size": "4G", "used": "4G"}}}) as lab:
        succeeds(lab, "drain", node="pve1", to=["pve2"], bwlimit="1M")
        assert places(lab) == {200: "pve2"} and lab.now > HOUR


@pytest.mark.parametrize("command", ["drain", "upgrade"])
@pytest.mark.parametrize("has_partner", [False, True])
@pytest.mark.many_cases
def test_a_request_that_ha_keeps_and_never_acts_on_ends_the_run(command, has_partner):
    guests = {100: VM, 101: VM | {"name": "db"}}
    ha = {"master": "pve3", "rules": {"pair": together("vm:100,vm:101")} if has_partner else {}}
    with cluster(guests, within_s=HOUR, ha=ha, faults=[{"ha": "never-acts"}]) as lab:
        if command == "drain":
            message = fails(lab, "drain", node="pve1")
        else:
            with connected(lab):
                message = Job(lab, nodes=["pve1"]).run().error
        assert "accepted the request but did not act on it" in message
        assert places(lab)[100] == "pve1" and 101 in places(lab)


def test_a_drain_waits_for_ha_that_needs_minutes():
    with cluster({100: VM}, faults=[{"ha": "never-acts"}]) as lab:

        def recover():
            yield lab.engine.sleep(300)
            lab.cluster.faults.clear(None)

        lab.engine.spawn(recover())
        succeeds(lab, "drain", node="pve1")
        assert places(lab)[100] != "pve1"


def token_without_nodes(lab, *features):
    grants = (item for item in least_grants(features, AccessScope(), "") if item.path != "/nodes")
    return grant(lab, ((item.path, name) for item in grants for name in item.privileges))


SLOW_VM = VM | {"memory": "8G", "dirty_rate": 0}


def test_a_long_migration_whose_task_the_token_cannot_see_ends_well():
    with (
        cluster({100: SLOW_VM}, datacenter={"bwlimit": "migration=900"}) as lab,
        mock.patch.object(by_token, "token_for", token_without_nodes),
    ):
        succeeds(lab, "migrate", guest="100", target="pve2", timeout="8h", features=["everyday"])
        assert places(lab) == {100: "pve2"} and lab.now > 1.3 * HOUR


def test_with_that_token_a_run_still_ends_if_ha_tries_in_vain():
    with cluster({100: VM}) as lab, mock.patch.object(by_token, "token_for", token_without_nodes):
        lab.cluster.set_lock(lab.cluster.guest(100), "migrate")
        sh(lab, "pve1", "ha-manager crm-command node-maintenance enable pve1")
        lab.advance(100)
        assert task(lab, "migrate", guest="100", target="pve2", timeout=0, features=["everyday"]).get("failed")


@pytest.mark.long
@pytest.mark.parametrize("mode", [None, ModeOptions(wanted=True)], ids=["module", "role"])
def test_a_healthy_drain_of_five_hours_ends_well_with_ha_and_the_documented_token(mode):
    container = CT | {"replicate": ["pve2", "pve3"], "ha": True}
    archive = CT | {"name": "archive", "disk": {"storage": "tank", "size": "8G", "used": "3G"}}
    guests = {100: SLOW_VM, 101: SLOW_VM | {"name": "db"}, 200: container, 201: archive}
    with cluster(guests, within_s=8 * HOUR, datacenter={"bwlimit": "migration=600"}) as lab:
        of_action = {"mode": mode} if mode else {}
        result = succeeds(lab, "drain", node="pve1", parallel=1, features=["drain"], of_action=of_action)
        assert result["empty"] and sorted(places(lab)) == sorted(guests) and "pve1" not in places(lab).values()
        assert lab.now > 5 * HOUR


def test_a_relocation_that_came_just_before_the_request_is_no_live_migration():
    with cluster({100: VM}) as lab:
        request = lab.request

        def overtaken(method, path, *args, **how):
            if method == "POST" and re.search(r"/100/migrate$", path):
                sh(lab, "pve1", "ha-manager crm-command relocate vm:100 pve2")
                while lab.cluster.ha.status.services["vm:100"].state != "relocate":
                    lab.advance(1)
            return request(method, path, *args, **how)

        with mock.patch.object(lab, "request", overtaken):
            result = succeeds(lab, "migrate", guest="100", target="pve2")
        assert tasks(lab, "qmshutdown", "qmstop") and result["mode"] == "restart"
