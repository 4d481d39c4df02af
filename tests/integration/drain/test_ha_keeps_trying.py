# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""No run waits for ever because HA keeps a guest in ``migrate`` or ``relocate``, and no slow run ends for that."""

import re
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import TimedOut
from ansible_collections.pve.mobility.plugins.module_utils.execution.locate import read_resources
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.admission import MustWait, admit
from ansible_collections.pve.mobility.plugins.module_utils.work.claims import Claims
from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from pve_lab.ha.lrm import Lrm
from tests.helpers.by_token import session_of, sh, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.upgrade_job import Job, outdated
from tests.helpers.wire import connected, scratch
from tests.integration.guest_faults import runs
from tests.integration.upgrade.steps import places

pytestmark = pytest.mark.own_lab

HOUR = 3600
TOKEN = {"features": ["everyday"]}
VM = {"node": "pve1", "memory": "1G", "disk": "shared:2G", "ha": True}
NO_KEY = {"task": "qmigrate", "vmid": 100, "effect": {"fail": "Host key verification failed"}}
MODE_ON = "ha-manager crm-command node-maintenance enable pve1"
PRINTED = re.compile(r"ha-manager migrate \S+ \w+")


@pytest.fixture(autouse=True)
def _own_folder():
    with scratch():
        yield


def start(guests, **more):
    """Return a lab whose long waits pass in larger steps, and that lets no test wait for ever."""
    cluster = {"node_defaults": {"release": "9.2"}, "nodes": ["pve1", "pve2", "pve3"], "ha": {"master": "pve3"}}
    lab = Lab.from_dict(cluster | {"guests": guests} | more)
    lab.advance(240)
    advance, began = lab.advance, lab.now

    def in_larger_steps(seconds):
        assert lab.now - began < 9 * HOUR, "the run is endless"
        advance(max(seconds, 97) if lab.now - began > 600 else seconds)

    lab.advance = in_larger_steps
    return lab


def together(*sids):
    return {
        "master": "pve3",
        "rules": {"shop": {"type": "resource-affinity", "affinity": "positive", "resources": list(sids)}},
    }


def three_partners():
    """If one of them fails once, HA wants the other two back, and the older node refuses them."""
    nodes = {"pve1": {"release": "9.2", "upgrade": "9.3"}, "pve2": {"release": "9.3"}, "pve3": {"release": "9.3"}}
    fault = {"task": "qmigrate", "vmid": 101, "effect": {"fail": "no luck"}, "count": 1}
    guests = dict.fromkeys((100, 101, 102), VM)
    return start(guests, nodes=nodes, ha=together("vm:100", "vm:101", "vm:102"), faults=[fault])


def stuck_in_maintenance(guests=None, fault=NO_KEY, **more):
    lab = start({100: VM, 101: VM | {"ha": False}} | (guests or {}), faults=[fault], **more)
    sh(lab, "pve1", MODE_ON)
    lab.advance(100)
    return lab


def times_out(lab, name, hours=1.5, **options):
    """Return the message of a task that has to wait for an hour, and then fail."""
    began = lab.now
    result = task(lab, name, **options)
    assert result["failure"]["kind"] == "timeout", result["msg"]
    assert HOUR <= lab.now - began < hours * HOUR
    return result["msg"]


def type_printed_command(lab, message):
    assert PRINTED.findall(message) == ["ha-manager migrate vm:101 pve2"]
    sh(lab, "pve3", PRINTED.search(message)[0])
    lab.advance(120)
    assert places(lab) == dict.fromkeys((100, 101, 102), "pve2")


def start_task(lab, kind, subject, seconds, then=lambda: None):
    def work(_task):
        yield lab.engine.sleep(seconds)
        then()

    lab.cluster.tasks.fork_worker(lab.cluster.nodes["pve1"], kind, subject, "root@pam", work)


# ---------------------------------------------------------------- runs that end


@pytest.mark.many_cases
def test_a_drain_names_the_partner_that_has_stayed_and_the_command_that_helps():
    lab = three_partners()
    message = times_out(lab, "drain", node="pve1", **TOKEN)
    assert "migrate 100 vm100, 102 vm102 from pve2 to pve1" in message and "no luck" in message
    assert all(runs(lab, vmid) for vmid in (100, 101, 102))
    type_printed_command(lab, message)
    assert succeeds(lab, "drain", node="pve1", **TOKEN)["empty"]


@pytest.mark.many_cases
def test_an_upgrade_ends_twice_and_is_then_finished():
    lab = three_partners()
    with connected(lab):
        first, second = Job(lab, pinned="auto").run(), Job(lab, pinned="auto").run()
        assert (first.kind, second.kind) == ("timeout", "timeout"), second.error
        type_printed_command(lab, second.error)
        Job(lab, pinned="auto").succeed()
    assert not outdated(lab)


@pytest.mark.many_cases
def test_a_drain_does_not_wait_for_ever_for_the_request_of_somebody_else():
    lab = three_partners()
    lab.post("/nodes/pve1/qemu/100/migrate", {"target": "pve2", "online": 1})
    lab.advance(600)
    type_printed_command(lab, times_out(lab, "drain", node="pve1"))


@pytest.mark.many_cases
def test_maintenance_mode_with_a_vm_that_cannot_migrate_ends_each_run():
    lab = stuck_in_maintenance()
    for _run in range(2):
        message = times_out(lab, "drain", node="pve1", **TOKEN)
        assert "Last error of 100 vm100: Host key verification failed" in message
        assert runs(lab, 100) and runs(lab, 101)
    lab.cluster.faults.clear()
    assert succeeds(lab, "drain", node="pve1", **TOKEN)["empty"]


@pytest.mark.many_cases
def test_partners_that_have_left_are_not_sent_back_to_the_vm_that_cannot_follow():
    lab = stuck_in_maintenance({102: VM}, ha=together("vm:100", "vm:102"))
    message = times_out(lab, "drain", node="pve1")
    assert places(lab)[102] != "pve1" and not PRINTED.search(message)


@pytest.mark.many_cases
def test_no_partner_is_sent_to_a_node_in_maintenance_mode():
    """The VM has once come from the node of its partner."""
    earlier = {"node": "pve2", "type": "qmigrate", "id": 100, "ago": "2d", "duration": "45s", "status": "OK"}
    lab = start({100: VM, 102: VM | {"node": "pve2"}}, faults=[NO_KEY], tasks=[earlier])
    sh(lab, "pve1", MODE_ON)
    lab.advance(30)
    lab.post(
        "/cluster/ha/rules",
        {"rule": "shop", "type": "resource-affinity", "affinity": "positive", "resources": "vm:100,vm:102"},
    )
    lab.advance(100)
    message = times_out(lab, "drain", node="pve1")
    assert "from pve1 to pve2" in message and not PRINTED.search(message)


@pytest.mark.many_cases
@pytest.mark.parametrize("guest", ["100", ["100", "102"]])
def test_migrate_without_a_timeout_ends_too(guest):
    lab = three_partners()
    began = lab.now
    result = task(lab, "migrate", guest=guest, target="pve2", timeout="0")
    assert result["failed"] and HOUR <= lab.now - began < 1.5 * HOUR
    type_printed_command(lab, " ".join(dict.fromkeys(PRINTED.findall(result["msg"]))))


@pytest.mark.many_cases
def test_so_does_the_wait_of_a_disk_move_for_its_turn():
    lab = stuck_in_maintenance()
    session = session_of(lab)
    seen = read_resources(session)

    def wait_for_others(_seen, others):
        raise MustWait(others.moves, "they share the link")

    with pytest.raises(TimedOut, match="Host key verification failed"):
        claims = Claims(session.clock, ["pve1", "pve2", "pve3"])
        admit(session, claims, seen.guest(101), wait_for_others, seen=seen, timeout=0, report=SILENT)


@pytest.mark.many_cases
def test_a_console_and_routine_work_do_not_keep_the_run_waiting():
    replicated = VM | {"disk": "local-zfs:2G", "replicate": {"pve2": {"schedule": "*/5"}, "pve3": {"schedule": "*/5"}}}
    lab = stuck_in_maintenance({100: replicated})
    start_task(lab, "vncproxy", "100", 24 * HOUR)

    def back_up():
        start_task(lab, "vzdump", "", 900, then=lambda: start_task(lab, "aptupdate", "", 1800, then=back_up))

    back_up()
    times_out(lab, "drain", node="pve1", hours=2.5)


@pytest.mark.many_cases
def test_attempts_that_fail_late_do_not_keep_the_run_waiting():
    slow = VM | {"disk": "local-zfs:8G"}
    lab = stuck_in_maintenance({100: slow}, NO_KEY | {"phase": "memory"}, datacenter={"bwlimit": "migration=8192"})
    times_out(lab, "drain", node="pve1", hours=3)
    assert any(task.endtime and task.endtime - task.starttime > 400 for task in lab.cluster.tasks.of_node("pve1"))


@pytest.mark.many_cases
def test_a_guest_that_was_shut_down_for_its_migration_is_left_to_ha_as_started():
    """The resource manager takes no command for two hours. Nobody runs anything after that."""
    lab = start({100: VM, 101: VM}, ha=together("vm:100", "vm:101"))
    manage, until = Lrm._manage, lab.now + 2 * HOUR

    def unless_it_relocates(lrm):
        services = lab.get("/cluster/ha/status/manager_status")["manager_status"]["service_status"].values()
        if lab.now > until or all(item["state"] != "relocate" for item in services):
            yield from manage(lrm)

    with mock.patch.object(Lrm, "_manage", unless_it_relocates):
        result = task(lab, "migrate", guest="100", target="pve2", mode="restart", stop_timeout="10m")
        assert result["failure"]["kind"] == "timeout" and lab.now < until, result["msg"]
        lab.advance(until + 600 - lab.now)
    assert runs(lab, 100) and runs(lab, 101)


# ---------------------------------------------------------------- runs that go on


@pytest.mark.many_cases
@pytest.mark.parametrize(("count", "memory"), [(1, "16G"), (16, "1G"), (100, "160M")])
def test_a_healthy_drain_of_five_hours_ends_well(count, memory):
    """HA has one worker, so its guests wait for hours in the state ``migrate``."""
    guests = {100 + number: VM | {"memory": memory, "dirty_rate": 0} for number in range(count)}
    lab = start(guests, datacenter={"max_workers": 1, "bwlimit": "migration=540"})
    began = lab.now
    sh(lab, "pve1", MODE_ON)
    lab.advance(60)
    assert succeeds(lab, "drain", node="pve1", **TOKEN)["empty"]
    assert lab.now - began > 5 * HOUR


@pytest.mark.many_cases
def test_a_long_migration_counts_while_the_api_of_its_node_is_silent():
    lab = start({100: VM | {"memory": "8G", "dirty_rate": 0}}, datacenter={"bwlimit": "migration=540"})

    def go_silent():
        yield lab.engine.sleep(400)
        lab.cluster.faults.add({"match": {"path": "^/nodes/pve1/"}, "effect": {"status": 595}})
        yield lab.engine.sleep(1.5 * HOUR)
        lab.cluster.faults.clear()

    lab.engine.spawn(go_silent())
    assert succeeds(lab, "drain", node="pve1")["empty"]


@pytest.mark.many_cases
def test_ha_may_try_in_vain_while_a_long_backup_locks_the_vm():
    lab = start({100: VM})
    lab.cluster.set_lock(lab.cluster.guest(100), "backup")
    start_task(lab, "vzdump", "", 5 * HOUR, then=lambda: lab.cluster.set_lock(lab.cluster.guest(100), None))
    sh(lab, "pve1", "ha-manager migrate vm:100 pve2")
    sh(lab, "pve1", MODE_ON)
    lab.advance(60)
    assert succeeds(lab, "drain", node="pve1", **TOKEN)["empty"]


def nightly_replica(last_sync):
    disk = {"storage": "local-zfs", "size": "400G", "used": "220G", "write_rate": "900K"}
    job = {"schedule": "22:30", "rate": 5, "last_sync": last_sync}
    return start({100: VM | {"disk": disk, "replicate": {"pve2": job}}}, start="2026-11-23 06:00:00")


@pytest.mark.many_cases
def test_a_slow_replication_is_waited_for():
    lab = nightly_replica("7h30m")
    began = lab.now
    assert succeeds(lab, "drain", node="pve1", **TOKEN)["empty"]
    assert lab.now - began > 1.25 * HOUR


@pytest.mark.many_cases
def test_ha_may_try_in_vain_while_a_replication_has_the_lock():
    lab = nightly_replica("15h")
    began = lab.now
    sh(lab, "pve1", MODE_ON)
    lab.advance(60)
    assert succeeds(lab, "drain", node="pve1", **TOKEN)["empty"]
    assert lab.now - began > 2 * HOUR


@pytest.mark.many_cases
@pytest.mark.parametrize("timeout", ["0", "10m"])
def test_a_drain_that_gives_up_behind_a_replication_names_its_rate(timeout):
    result = task(nightly_replica("15h"), "drain", node="pve1", timeout=timeout)
    assert result["failed"] and re.search("rate of 100-0 limits .* to 5 MB/s", result["msg"])


def test_migrate_is_not_done_while_ha_takes_the_vm_back():
    lab = start({100: VM})
    advance, rules = lab.advance, []

    def add_rule(seconds):
        advance(seconds)
        services = lab.get("/cluster/ha/status/manager_status")["manager_status"]["service_status"]
        if not rules and services["vm:100"]["state"] == "migrate":
            home = {"rule": "home", "type": "node-affinity", "resources": "vm:100", "nodes": "pve1"}
            rules.append(lab.post("/cluster/ha/rules", home))

    lab.advance = add_rule
    assert task(lab, "migrate", guest="100", target="pve2")["failed"]
    assert rules
