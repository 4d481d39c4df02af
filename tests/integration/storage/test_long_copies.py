# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Long copies of disks and replicas get their time, and leave corosync room on its only link."""

import re

import pytest

from pve_lab.guests.replication.jobs import jobs
from tests.helpers.by_token import sh, succeeds, task
from tests.helpers.one_link import Watch
from tests.helpers.wire import scratch
from tests.integration.storage.replicated_case import VM, assert_job_works, job, kill, move, moves, start, watch

WITH_HA = {"ha": {"settled": True}}
ONE_LINK = WITH_HA | {
    "node_defaults": {
        "address": "10.0.0.1<n>",
        "network": {
            "eno1": {"speed": "1Gbit"},
            "vmbr0": {"address": "10.0.0.1<n>/24", "ports": "eno1", "speed": "1Gbit"},
        },
    }
}
MANAGED = VM | {"ha": True, "disks": {"scsi0": "tank:100G"}}
TASKS = [
    ("move_disk", {"guest": "100", "disk": ["all"], "storage": "fast", "delete": True}),
    ("drain_storage", {"storage": "tank", "targets": ["fast"]}),
]


@pytest.fixture(autouse=True)
def _controller():
    with scratch():
        yield


def in_large_steps(lab):
    advance = lab.advance
    lab.advance = lambda seconds: advance(max(seconds, 60))
    return lab


def rate(lab):
    return jobs(lab.cluster)["100-0"].rate


def test_an_unset_timeout_grows_by_the_copy_of_the_disks():
    lab = in_large_steps(start(MANAGED, replication={}, **WITH_HA))
    moves(lab, storage="ceph", bwlimit="8M")
    assert lab.now > 5000


@pytest.mark.main_path
def test_an_unset_timeout_grows_by_the_replicas():
    lab = in_large_steps(start(MANAGED, job={"rate": 8}, **WITH_HA))
    moves(lab)
    assert lab.now > 5000


def test_an_unset_timeout_grows_by_a_run_that_is_awaited():
    lab = in_large_steps(start(job={"rate": 8}))
    moves(lab, "scsi0")
    lab.advance(60)
    moves(lab, "scsi1")
    assert lab.now > 5000


def test_a_set_timeout_does_not_grow():
    lab = in_large_steps(start(MANAGED, job={"rate": 8}, **WITH_HA))
    assert "within 3600 s" in move(lab, timeout="1h")["msg"]


def test_an_unset_timeout_ends_a_replica_that_hangs_and_names_its_real_limit():
    lab = in_large_steps(start(MANAGED, **WITH_HA))

    def hang():
        if "pid" in lab.cluster.nodes["pve1"].replication_state["100-0"] and lab.now > 500:
            lab.cluster.network.hold(lab.cluster.nodes["pve1"].pipes.values(), dead=True)

    lab.cluster.engine.every(30, hang)
    limit_s = int(re.search(r"within (\d+) s", move(lab)["msg"])[1])
    assert 3600 < limit_s < lab.now < 3 * 3600


@pytest.mark.parametrize(("module", "options"), TASKS)
@pytest.mark.many_cases
def test_an_awaited_replica_borrows_the_safe_rate(module, options):
    limited, free = start(MANAGED, **ONE_LINK), start(MANAGED, **ONE_LINK)
    of_limited, of_free = Watch(limited), Watch(free)
    succeeds(limited, module, **options)
    succeeds(free, module, accept=["corosync-flooded"], **options)
    assert of_limited.full_s < 60 < of_free.full_s
    assert limited.now < 1.6 * free.now
    assert not rate(limited)
    assert_job_works(limited)


@pytest.mark.parametrize(
    ("cluster", "guest", "own"),
    [
        (ONE_LINK | {"job": {"rate": 120}}, MANAGED, 120),
        (ONE_LINK, MANAGED | {"disks": {"scsi0": "tank:4G"}}, None),
        (ONE_LINK | {"ha": {}}, VM, None),
    ],
    ids=["rate of the user", "short copy", "no HA"],
)
def test_other_jobs_keep_their_rate(cluster, guest, own):
    lab = start(guest, **cluster)
    seen = watch(lab, lambda: rate(lab) or None)
    moves(lab)
    assert set(seen) == {own}


def test_without_the_speed_of_the_link_the_task_warns():
    lab = start(MANAGED, **ONE_LINK)
    assert "corosync-flooded" in " ".join(moves(lab, shells=False)["warnings"])


def killed_with_the_rate():
    lab = start(MANAGED, **ONE_LINK)
    kill(lab, lambda: move(lab), lambda _method, _path: rate(lab))
    return lab


def test_status_names_the_rate_of_a_killed_task_with_a_command_that_works():
    lab = killed_with_the_rate()
    (found,) = succeeds(lab, "status_info")["left_behind"]
    sh(lab, "pve1", found["remedy"].rpartition(": ")[2])
    assert not rate(lab)
    assert succeeds(lab, "status_info")["left_behind"] == []


@pytest.mark.parametrize(("module", "options"), TASKS)
def test_the_next_task_gives_the_rate_back(module, options):
    lab = killed_with_the_rate()
    link = Watch(lab)
    succeeds(lab, module, **options)
    assert link.full_s < 60 and "rate" not in job(lab)


def test_a_rate_that_the_user_sets_after_the_kill_stays():
    lab = killed_with_the_rate()
    lab.put("/cluster/replication/100-0", {"rate": 50})
    task(lab, TASKS[0][0], **TASKS[0][1])
    assert rate(lab) == 50


FIRST_COPIES = [
    ("replication_job", {"guest": "100", "replicas": ["pve1", "pve2", "pve3"], "wait_for_sync": True}),
    ("replication_job", {"guest": "100", "replicas": ["pve1", "pve3"]}),
    ("guest_layout", {"guest": "100", "replicas": ["pve2", "pve3"]}),
    ("guest_layout", {"guest": "100", "node": "pve3"}),
]


def rates(lab):
    return [job.rate for job in jobs(lab.cluster).values() if job.rate]


@pytest.mark.parametrize(("module", "options"), FIRST_COPIES)
def test_an_awaited_first_copy_leaves_corosync_room(module, options):
    limited, free = start(MANAGED, "*/15", **ONE_LINK), start(MANAGED, "*/15", **ONE_LINK)
    of_limited, of_free = Watch(limited), Watch(free)
    accept = ["ha-failover-lost"]
    result = succeeds(limited, module, accept=accept, **options)
    succeeds(free, module, accept=[*accept, "corosync-flooded"], **options)
    assert of_limited.full_s < 60 < of_free.full_s
    assert limited.now < 1.6 * free.now
    assert rates(limited) == [] and not any(row["rate"] for row in result.get("jobs", ()))


@pytest.mark.parametrize(("module", "options"), FIRST_COPIES)
def test_the_rate_of_a_new_job_goes_after_a_kill(module, options):
    lab, options = start(MANAGED, "*/15", **ONE_LINK), options | {"accept": ["ha-failover-lost"]}
    kill(lab, lambda: task(lab, module, **options), lambda _method, _path: rates(lab))
    link = Watch(lab)
    succeeds(lab, module, **options)
    assert link.full_s < 60 and rates(lab) == []


@pytest.mark.parametrize("options", [{"rate": 0, "wait_for_sync": True}, {}], ids=["no limit", "not awaited"])
def test_other_new_jobs_get_no_rate(options):
    lab = start(MANAGED, **ONE_LINK)
    seen = watch(lab, lambda: rates(lab))
    succeeds(lab, "replication_job", guest="100", target="pve3", **options)
    lab.advance(120)
    assert seen and not any(seen)


@pytest.mark.parametrize(("module", "options"), [FIRST_COPIES[0], FIRST_COPIES[2]])
def test_an_unset_timeout_grows_by_a_first_copy(module, options):
    lab = in_large_steps(start(MANAGED, **WITH_HA))
    succeeds(lab, module, rate=8, **options)
    assert lab.now > 5000


RULE = {"name": "all", "guests": {"vmids": [100]}, "replicas": ["pve1", "pve3"]}


@pytest.mark.parametrize(
    ("module", "options"),
    [("replication_policy", {"rules": [RULE], "ha": "create"}), ("apply", {"wanted": {"replication_rules": [RULE]}})],
)
def test_the_first_copies_that_rules_await_leave_corosync_room(module, options):
    lab = start(MANAGED, "*/15", **ONE_LINK)
    succeeds(lab, "replication_job", guest="100", state="absent", accept=["ha-failover-lost"])
    link = Watch(lab)
    succeeds(lab, module, **options)
    assert link.full_s < 60 and rates(lab) == []
    assert [row["target"] for row in lab.get("/nodes/pve1/replication") if row["last_sync"]] == ["pve3"]


@pytest.mark.parametrize("layouts", [False, True])
def test_an_export_does_not_keep_a_borrowed_rate(layouts):
    assert "only has for its first copy" in task(killed_with_the_rate(), "export_info", layouts=layouts)["msg"]
