# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest that its owner shuts down stays off, whichever command has had it off before."""

from unittest import mock

import pytest

from tests.helpers.by_token import succeeds
from tests.helpers.client import Lab
from tests.helpers.inprocess import Killed
from tests.helpers.wire import connected, scratch
from tests.integration.advice import works
from tests.integration.power.ways import (
    CLUSTER,
    DRAIN,
    VMID,
    WAYS,
    Screen,
    interrupted_after_the_start,
    lab_for,
    module,
)

ENDS = {
    "migrate": [None],
    "move_disk": [None],
    "move_disk-no-wait": [None],
    "drain-restart": [None, "restored", "abandoned"],
    "drain-stop": ["returned", "restored", "abandoned"],
    "upgrade": [None, "abandoned"],
}
"""The states with which the work of each way can be ended; None runs it again."""


@pytest.mark.many_cases
@pytest.mark.parametrize("ha", [False, True], ids=["plain", "ha"])
@pytest.mark.parametrize("kind", ["vm", "ct"])
@pytest.mark.parametrize(("way", "state"), [(way, state) for way, states in ENDS.items() for state in states])
def test_a_guest_that_its_owner_has_shut_down_stays_off(way, state, kind, ha):
    with scratch():
        lab = interrupted_after_the_start(way, kind, ha)
        guest = lab.cluster.guest(VMID)
        lab.post(f"/nodes/{guest.node}/{guest.type}/{VMID}/status/shutdown")
        lab.advance(120)
        status = succeeds(lab, "status_info")
        with connected(lab):
            assert not WAYS[way].runs[0](lab, again=True, **({"state": state} if state else {}))
    lab.advance(120)
    assert not works(lab, VMID)
    assert VMID not in [row["vmid"] for work in status["work"] for row in work["stopped"]]
    assert VMID not in [row["guest"] for row in status["left_behind"]]


@pytest.mark.parametrize("ha", [False, True], ids=["plain", "ha"])
@pytest.mark.parametrize("kind", ["vm", "ct"])
@pytest.mark.parametrize("way", WAYS)
@pytest.mark.many_cases
def test_a_guest_that_its_owner_is_shutting_down_stays_off(way, kind, ha):
    lab = lab_for(way, kind, ha, shutdown="55s")
    lab.advance(300)
    lab.post(f"/nodes/pve1/{lab.cluster.guest(VMID).type}/{VMID}/status/shutdown")
    lab.advance(2)
    with scratch(), connected(lab):
        messages = [run(lab) for run in WAYS[way].runs]
    lab.advance(120)
    assert not works(lab, VMID), messages


def test_a_move_that_is_finished_in_spite_of_no_wait_has_no_task_to_follow():
    lab = lab_for("move_disk", "ct", ha=False)
    options = {"guest": str(VMID), "disk": "all", "storage": "san", "allow_stop": True, "wait": False}
    with scratch():
        assert succeeds(lab, "move_disk", **options)["task"] is None
        assert works(lab, VMID)


@pytest.mark.parametrize("phase", ["prepare", "disks"])
@pytest.mark.parametrize("state", ["abandoned", "drained"])
def test_a_container_that_ran_on_after_a_failed_migration_is_its_owners_to_stop(state, phase):
    storages = {"own": {"type": "dir", "path": "/srv/own", "content": "rootdir"}}
    lab = Lab.from_dict(CLUSTER | {"storages": storages, "guests": {VMID: {"type": "ct", "disk": "own:1G"}}})
    lab.cluster.faults.add({"task": "vzmigrate", "phase": phase, "effect": {"fail": "it broke"}, "count": 1})
    send = lab.request

    def dying(method, path, *more, **options):
        answer = send(method, path, *more, **options)
        if method == "POST" and path.endswith("/migrate"):
            raise Killed
        return answer

    with scratch():
        with mock.patch.object(lab, "request", dying), connected(lab), pytest.raises(Killed):
            DRAIN(lab)
        lab.advance(7200)
        assert works(lab, VMID)
        lab.post(f"/nodes/pve1/lxc/{VMID}/status/shutdown")
        lab.advance(120)
        assert not succeeds(lab, "status_info")["left_behind"]
        with connected(lab):
            DRAIN(lab, again=True, state=state)
    assert not works(lab, VMID)


def test_a_storage_drain_stops_at_the_first_guest_that_does_not_start():
    lab = Lab.from_dict(CLUSTER | {"guests": {vmid: {"type": "ct"} for vmid in (200, 201, 202)}})
    lab.cluster.faults.add({"task": "vzstart", "effect": {"fail": "it broke"}, "count": 9})
    with scratch(), connected(lab):
        assert module("drain_storage", lab, storage="nas", targets=["san"], allow_stop=True, parallel=1)
    assert sum(works(lab, vmid) for vmid in (200, 201, 202)) == 2


def test_only_equal_errors_are_called_the_same():
    screen = Screen()
    for vmid, storage in ((200, "ssd1"), (201, "nas2"), (202, "nas2")):
        row = {"vmid": vmid, "name": "ct", "state": "missed", "source": "pve1", "target": "pve2"}
        screen.show([row | {"msg": f"{storage}:subvol-{vmid}-disk-0 is not online"}])
    assert ["not online" in line for line in screen.lines] == [True, True, False]
