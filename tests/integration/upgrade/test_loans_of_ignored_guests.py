# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests that an interrupted upgrade of release 1.6.0 has taken from HA go back when that is safe, and only then."""

from __future__ import annotations

import copy

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.work.record import Records
from tests.helpers.by_token import succeeds
from tests.helpers.inprocess import Killed
from tests.helpers.recovery_case import recover
from tests.helpers.upgrade_job import Job, records
from tests.helpers.wire import connected, scratch
from tests.integration.advice import paste, works
from tests.integration.drain.ways_case import hardware, start

SHARED = {"disk": "nas:1G", "memory": "24G", "memory_used": "24G", "ha": True}
REPLICATED = {"disk": "tank:1G", "ha": True, "replicate": ["pve2"]}
TANK = {"tank": {"type": "zfspool", "pool": "tank/vm", "content": "images,rootdir", "size": "1T"}}
PREFERRED = {"master": "pve2", "rules": {"home": {"type": "node-affinity", "resources": ["vm:100"], "nodes": ["pve1"]}}}


def interrupted(guest, **more):
    """Return a lab whose upgrade has stopped before the drain of pve1, with what 1.6.0 has done by then."""
    lab = start({100: guest}, {"link_speed": "1Gbit"}, nodes=["pve1", "pve2", "pve3"], ha=PREFERRED, **more)

    def die(_node, _guests):
        raise Killed

    with scratch(), connected(lab):
        job = Job(lab, pinned="auto", nodes=["pve1"], before_drain=die)
        with pytest.raises(Killed):
            job.run()
        with Records(job.session()).acquire("upgrade", take_over=True) as lease:
            data = copy.deepcopy(lease.record.data)
            data["nodes"]["pve1"] |= {"ha_states": {"vm:100": "started"}, "recoverable": [100]}
            lease.save(data=data)
    lab.put("/cluster/ha/resources/vm:100", {"state": "ignored"})
    lab.advance(60)
    lab.first_node = "pve2"
    return lab


def abandon(lab):
    with scratch(), connected(lab):
        return Job(lab, state="abandoned").run()


def resource(lab):
    return lab.get("/cluster/ha/resources/vm:100")


def test_not_while_its_node_is_silent():
    lab = interrupted(SHARED)
    # Without a service, its resource manager closes the watchdog.
    lab.advance(900)
    lab.cluster.leave(lab.cluster.nodes["pve1"])
    lab.advance(300)
    assert abandon(lab).kind == "task_failed"
    lab.advance(600)
    assert resource(lab)["state"] == "ignored" and records(lab)
    assert [name for name, node in lab.cluster.nodes.items() if 100 in node.running] == ["pve1"]


@pytest.mark.many_cases
def test_only_after_its_migration():
    lab = interrupted(SHARED)
    lab.post("/nodes/pve1/qemu/100/migrate", {"target": "pve3", "online": 1, "bwlimit": 30_000})
    lab.advance(5)
    assert abandon(lab).kind == "task_failed" and resource(lab)["state"] == "ignored"
    lab.advance(1200)
    assert not abandon(lab).error
    lab.advance(900)
    service = lab.get("/cluster/ha/status/manager_status")["manager_status"]["service_status"]["vm:100"]
    assert service["state"] == "started" and works(lab, 100)


@pytest.mark.parametrize(
    ("command", "state"),
    [("reboot", "started"), ("qm shutdown 100", "stopped"), ("qm shutdown 100; reboot", "stopped")],
)
def test_only_a_shutdown_by_its_owner_lasts(command, state):
    lab = interrupted(SHARED)
    for part in command.split("; "):
        paste(lab, "pve1", part)
        lab.advance(600)
    assert not abandon(lab).error
    lab.advance(120)
    assert resource(lab)["state"] == state and works(lab, 100) is (state == "started")


@pytest.mark.many_cases
@pytest.mark.parametrize("gives_up_first", [False, True])
def test_a_recovery_gives_it_back_without_the_failback_that_would_overwrite_its_old_disks(gives_up_first):
    lab = interrupted(REPLICATED, storages=TANK)
    node = lab.cluster.nodes["pve1"]
    lab.cluster.power_off(node)
    lab.advance(600)
    if gives_up_first:
        assert abandon(lab).error
    with scratch():
        recover(lab)
    assert (resource(lab)["state"], resource(lab)["failback"]) == ("started", 0)
    assert not abandon(lab).error
    lab.cluster.power_on(node)
    lab.advance(900)
    assert hardware(lab)[100][:2] == ("pve2", True)
    with scratch():
        recover(lab, state="returned", powered_off=[])
    assert hardware(lab)[100][:2] == ("pve1", True) and resource(lab).get("failback", 1) == 1
    assert not succeeds(lab, "status_info")["work"]
