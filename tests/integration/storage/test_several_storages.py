# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The disks of one guest move to several storages in one go."""

import itertools
from functools import partial

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage import move_disk
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.prepare import decide_disks
from ansible_collections.pve.mobility.plugins.module_utils.execution.storage.request import DiskRequest
from tests.helpers.by_token import session_of
from tests.helpers.wire import scratch
from tests.integration.storage.replicated_case import CONTAINER, VM, assert_job_works, config, kill, start

APART = {"rootfs": "fast", "mp0": "vault"}


@pytest.fixture(autouse=True)
def _controller():
    with scratch():
        yield


def move(lab, storages, **options):
    requests = [DiskRequest("100", name, (key,), delete=True, allow_stop=True) for key, name in storages.items()]
    session = session_of(lab)
    return move_disk.run_together(session, requests, **options)


def storages_of(lab, keys):
    return {key: config(lab)[key].partition(":")[0] for key in keys}


def shutdowns(lab):
    return sum(row["type"].endswith("shutdown") for row in lab.get("/nodes/pve1/tasks"))


@pytest.mark.parametrize(
    ("guest", "storages", "stops"),
    [
        (CONTAINER, APART, 1),
        (VM, {"scsi0": "fast", "scsi1": "ceph"}, 0),
        (CONTAINER, {"rootfs": "tank", "mp0": "fast"}, 1),
    ],
)
def test_the_guest_restarts_once_at_most_and_its_job_survives(guest, storages, stops):
    lab = start(guest)
    assert move(lab, storages, check=True)["changed"] and not shutdowns(lab)
    assert move(lab, storages)["changed"]
    assert (storages_of(lab, storages), shutdowns(lab)) == (storages, stops)
    assert 100 in lab.cluster.nodes["pve1"].running
    assert not move(lab, storages)["changed"]
    assert_job_works(lab)


def test_one_refused_storage_stops_all_moves():
    lab = start(CONTAINER)
    lab.put("/storage/vault", {"content": "images"})
    with pytest.raises(Blocked):
        move(lab, APART)
    assert not shutdowns(lab) and config(lab)["rootfs"].startswith("tank:")


def test_disks_that_swap_their_pools_do_not_meet_an_old_replica():
    lab = start(VM | {"disks": {"scsi0": "tank:100G", "scsi1": "fast:100G"}}, "*/15")
    storages = {"scsi0": "fast", "scsi1": "tank"}
    move(lab, storages)
    assert storages_of(lab, storages) == storages
    assert_job_works(lab)


def test_a_later_request_of_a_rehearsal_leaves_out_the_restart():
    session = session_of(start(CONTAINER))
    request = partial(DiskRequest, "100", "fast", allow_stop=True)
    alone, shared = (decide_disks(session, request(shares_shutdown=shares)).work.cost for shares in (False, True))
    assert alone.downtime_s - shared.downtime_s == pytest.approx(30)


@pytest.mark.long
def test_after_a_kill_before_any_write_the_same_call_finishes():
    for number in itertools.count():
        lab, writes = start(CONTAINER), itertools.count()
        try:
            kill(lab, partial(move, lab, APART), lambda method, _path: method != "GET" and next(writes) == number)  # noqa: B023
        except pytest.fail.Exception:
            break
        move(lab, APART)
        assert (storages_of(lab, APART), shutdowns(lab)) == (APART, 1)
        assert 100 in lab.cluster.nodes["pve1"].running
        assert_job_works(lab)
    assert number > 5


def test_a_move_in_progress_is_adopted_whichever_storage_it_goes_to():
    lab, storages = start(replication={}), {"scsi0": "fast", "scsi1": "vault"}
    lab.post("/nodes/pve1/qemu/100/move_disk", {"disk": "scsi1", "storage": "vault", "delete": 1})
    lab.advance(5)
    move(lab, storages)
    assert storages_of(lab, storages) == storages
    assert [row["status"] for row in lab.get("/nodes/pve1/tasks") if row["type"] == "qmmove"] == ["OK", "OK"]
