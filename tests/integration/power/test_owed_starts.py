# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest that a run has left off is started by the next one, and a start that fails is never green."""

import pytest

from tests.helpers.by_token import failing, fails, succeeds, task
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.wire import scratch

CONTAINER = {"node": "pve1", "type": "ct", "disk": "local-zfs:1G", "tags": ["dns"]}
VM = {"node": "pve1", "memory": "1G", "disk": "local-zfs:1G"}
NO_START = {"match": {"method": "POST", "path": "/status/start$"}, "effect": {"status": 500, "reason": "no luck"}}
NO_START_AFTER_THE_MOVE = {"task": "vzmigrate", "phase": "start", "effect": {"fail": "no luck"}}
RESTART = {"guest": "100", "target": "pve2", "mode": "restart"}


@pytest.fixture(autouse=True)
def _in_scratch():
    with scratch():
        yield


def start(guests):
    lab = Lab.from_dict({"nodes": ["pve1", "pve2", "pve3"], "guests": guests})
    lab.advance(60)
    return lab


def runs(lab, vmid):
    return lab.cluster.is_running(lab.cluster.guest(vmid))


def kill_after(lab, ending, module, **options):
    request = lab.request

    def dying(method, path, *given, **named):
        answer = request(method, path, *given, **named)
        if method == "POST" and path.endswith(ending):
            raise Killed
        return answer

    lab.request = dying
    with pytest.raises(Killed):
        task(lab, module, **options)
    lab.request = request
    lab.advance(200)


def test_a_resumed_migration_fails_until_its_guest_runs():
    lab = start({100: VM})
    kill_after(lab, "/100/migrate", "migrate", **RESTART)
    with failing(lab, NO_START):
        assert "no luck" in fails(lab, "migrate", **RESTART)
    succeeds(lab, "migrate", **RESTART)
    assert runs(lab, 100)


def test_giving_a_killed_drain_up_starts_a_container_that_its_migration_has_left_off():
    lab = start({200: CONTAINER})
    with failing(lab, NO_START_AFTER_THE_MOVE):
        kill_after(lab, "/200/migrate", "drain", node="pve1")
    assert not runs(lab, 200)
    succeeds(lab, "drain", node="pve1", state="abandoned", take_over=True)
    assert runs(lab, 200)


def test_restoring_after_a_killed_drain_fails_until_the_container_runs():
    lab, options = start({200: CONTAINER}), {"node": "pve1", "state": "restored", "take_over": True}
    with failing(lab, NO_START_AFTER_THE_MOVE):
        kill_after(lab, "/200/migrate", "drain", node="pve1")
    foreseen = succeeds(lab, "drain", check=True, **options)
    assert (foreseen["changed"], [row["vmid"] for row in foreseen["started"]], runs(lab, 200)) == (True, [200], False)
    with failing(lab, NO_START):
        assert "no luck" in fails(lab, "drain", **options)
    assert [row["vmid"] for row in succeeds(lab, "drain", **options)["started"]] == [200]
    assert runs(lab, 200)


def test_a_container_that_a_migration_by_hand_has_left_off_is_named():
    lab = start({200: CONTAINER})
    with failing(lab, NO_START_AFTER_THE_MOVE):
        lab.wait_task(lab.post("/nodes/pve1/lxc/200/migrate", {"target": "pve2", "restart": 1}))
    lab.advance(30)
    assert [row["guest"] for row in succeeds(lab, "status_info")["left_behind"]] == [200]


def test_a_disk_move_with_a_shutdown_waits_until_the_vm_has_booted():
    lab = start({100: VM | {"agent": 1, "boot_time": "2m", "tpm": "local-zfs"}})
    succeeds(lab, "move_disk", guest="100", disk="tpmstate0", storage="shared", allow_stop=True)
    assert lab.request("POST", "/nodes/pve1/qemu/100/agent/ping").status == 200


def test_a_saved_plan_does_not_get_around_max_down():
    lab = start({200: CONTAINER})
    plan = succeeds(lab, "drain", node="pve1", check=True)["plan"]
    assert "max_down" in fails(lab, "drain", node="pve1", plan=plan, max_down={"dns": 0})
    assert lab.cluster.guest(200).node == "pve1" and runs(lab, 200)
