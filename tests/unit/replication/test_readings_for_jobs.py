# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is read about jobs and their targets before replication is changed, and what a request makes of the jobs."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import PermissionDenied
from ansible_collections.pve.mobility.plugins.module_utils.api.read import ANALYZE
from ansible_collections.pve.mobility.plugins.module_utils.execution.locate import read_resources
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication import decide, read
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication.first_copies import (
    count_first_copies,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication.job import run
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication.replicator import Replicator
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication.request import ReplicationRequest
from ansible_collections.pve.mobility.plugins.module_utils.planning.replication.replica_set import Settings
from tests.unit.checks.made import VM, cluster
from tests.unit.move.canned import RIGHTS, Canned, Said, raised, refusal, rights

ON_NODE = "/nodes/pve1/replication"
ROWS = [
    {"id": "104-2", "guest": 104, "source": "pve1", "target": "pve2"},
    {"id": "104-3", "guest": 104, "source": "pve1", "target": "pve3"},
    {"id": "105-0", "guest": 105, "source": "pve1", "target": "pve2"},
]


def replicated(answers=None, **more):
    listed = {"/cluster/replication": ROWS, ON_NODE: [row | {"last_sync": 7} for row in ROWS[:2]]}
    return Canned(
        listed | {"/version": {"version": "9.0"}} | rights("VM.Audit", "VM.Replicate") | (answers or {}), **more
    )


def draft(session, **options):
    return decide.draft_jobs(session, read_resources(session), ReplicationRequest("104", **options))


@pytest.mark.parametrize(("offline", "last_sync"), [([], 7), (["pve1"], 0)])
def test_the_state_of_the_jobs_of_a_guest_comes_from_its_node_if_that_is_online(offline, last_sync):
    jobs = draft(replicated(offline=offline)).before
    assert {name: job.last_sync or 0 for name, job in jobs.items()} == {"104-2": last_sync, "104-3": last_sync}


@pytest.mark.parametrize(
    ("options", "removed"),
    [
        ({"nodes": ("pve1", "pve2")}, ["pve3"]),
        ({"nodes": ("pve2",), "single": True}, []),
        ({"nodes": ("pve2",), "present": False}, ["pve2"]),
        ({"nodes": ("pve2",), "present": False, "single": True}, ["pve2"]),
        ({"nodes": ("gone",), "present": False}, []),
        ({"present": False}, ["pve2", "pve3"]),
    ],
)
def test_only_the_jobs_that_a_request_means_are_removed(options, removed):
    todo = draft(replicated(), **options)
    assert ([job.target for job in todo.removed], list(todo.created)) == (removed, [])


@pytest.mark.parametrize(
    ("options", "kind"),
    [
        ({"nodes": ("pve1", "gone")}, "not_found"),
        ({"discard": ("104", "billing-db")}, None),
        ({"discard": ("104", "105")}, "invalid"),
    ],
)
def test_a_request_names_only_nodes_that_exist_and_discards_only_its_own_guest(options, kind):
    error = raised(draft, replicated(), **options)
    assert (error and error.kind) == kind


BOTH = {"nodes": ("pve1", "pve2", "pve3")}


@pytest.mark.parametrize(
    ("options", "asked"),
    [
        (BOTH, set()),
        (BOTH | {"settings": Settings(schedule="*/5")}, {ANALYZE, RIGHTS}),
        (BOTH | {"settings": Settings(comment="new")}, {RIGHTS}),
        # The analysis of a schedule also tells the time.
        (BOTH | {"sync_now": True}, {ANALYZE, RIGHTS, "/storage"}),
        ({"nodes": ("gone",), "present": False, "settings": Settings(schedule="*/5")}, set()),
    ],
)
def test_a_request_only_reads_what_its_changes_need(options, asked):
    session = replicated({f"{VM.path}/config": {}})
    decide.decide_jobs(session, ReplicationRequest("104", **options))
    assert {ANALYZE, RIGHTS, "/storage"}.intersection(session.asked) == asked


@pytest.mark.parametrize(("guests", "who"), [([VM], "104 billing-db"), ([VM, replace(VM, vmid=105)], "2 guests")])
def test_a_missing_privilege_names_one_guest_and_counts_several(guests, who):
    assert f"to change or run the replication of {who}" in refusal(read.check_rights, replicated({RIGHTS: {}}), guests)


BASE = "tank:base-9000-disk-0"
CLONE = {"scsi0": f"{BASE}/vm-104-disk-0,size=1G"}


@pytest.mark.parametrize(
    ("content", "granted", "jobs", "lacks"),
    [
        ([], True, [], True),
        ([{"volid": BASE, "content": "images"}], True, [], False),
        ([], False, [], False),
        (PermissionDenied("no"), True, [], False),
        ([], True, [{"id": "9000-0", "guest": 9000, "target": "pve2"}], False),
        ([], True, [{"id": "9000-0", "guest": 9000, "target": "pve3"}, ROWS[2]], True),
    ],
)
def test_a_clone_lacks_its_base_if_that_is_seen_to_be_missing_and_no_job_brings_it(content, granted, jobs, lacks):
    answers = {"/nodes/pve2/storage/tank/content": content, "/cluster/replication": jobs}
    session = Canned(answers | rights(*["Datastore.Allocate"] * granted))
    assert [item.node for item in read.missing_base_findings(session, cluster(VM, CLONE), VM, ["pve2"])] == [
        "pve2"
    ] * lacks


def replicator_of(session, **options):
    request = ReplicationRequest("104", **options)
    return Replicator(session, request, draft(session, **options), [])


MARKED = [ROWS[0], ROWS[1] | {"remove_job": "full"}]


@pytest.mark.parametrize(
    ("options", "answers", "offline", "going", "warnings"),
    [
        ({}, {}, [], ["104-3"], 0),
        ({"cleanup": "force"}, {}, [], [], 0),
        ({}, {"/cluster/replication": MARKED}, [], ["104-3"], 0),
        ({}, {"/cluster/replication": MARKED}, ["pve3"], [], 1),
    ],
)
def test_a_removal_is_awaited_from_the_start_unless_it_is_forced_or_cannot_run(
    options, answers, offline, going, warnings
):
    found = replicator_of(replicated(answers, offline=offline), nodes=("pve3",), present=False, **options)
    assert (list(found.going), len(found.warnings)) == (going, warnings)


def test_work_that_is_over_reads_and_shows_nothing():
    session = replicated()
    found = replicator_of(session, **BOTH)
    session.asked.clear()
    found.wait.poll()
    assert (found.wait.over, found.wait.rows(), session.asked) == (True, [], [])


@pytest.mark.parametrize(("running", "shown"), [(0, "pve2"), (1, None)])
def test_only_the_run_of_an_awaited_job_is_shown_with_its_progress(running, shown):
    session = replicated({ON_NODE: [ROWS[running] | {"pid": 7}]})
    wait = replicator_of(session, nodes=("pve2",), single=True, sync_now=True).wait
    wait.poll()
    (row,) = wait.rows()
    assert (row["target"] if "progress" in row else None) == shown


@pytest.mark.parametrize(
    ("options", "offline", "asked"),
    [
        (BOTH, [], []),
        ({"nodes": ("pve1", "pve3")}, ["pve3"], []),
        ({"nodes": ("pve1", "pve3")}, [], ["/cluster/replication"]),
        ({"nodes": ("pve1", "pve2")}, [], ["/cluster/replication", "/nodes/pve3/replication"]),
    ],
)
def test_only_nodes_with_jobs_to_the_target_of_a_new_job_are_asked_for_coming_copies(options, offline, asked):
    rows = ROWS if options is BOTH else [{"id": "105-0", "guest": 105, "source": "pve3", "target": "pve2"}]
    session = replicated(
        {"/cluster/replication": rows}, guests=[VM, replace(VM, vmid=105, node="pve3")], offline=offline
    )
    resources, todo = read_resources(session), draft(session, **options)
    session.asked.clear()
    assert (count_first_copies(session, resources, cluster(), [todo]).taken, session.asked) == ({}, asked)


@pytest.mark.parametrize(
    ("options", "lines", "changed"),
    [(BOTH, 0, False), (BOTH | {"settings": Settings(comment="new")}, 2, True)],
)
def test_check_mode_prints_each_change_and_writes_nothing(options, lines, changed):
    session, report = replicated({"/cluster/replication": ROWS[::-1]}), Said()
    result = run(session, ReplicationRequest("104", **options), report, check=True)
    assert (result["changed"], [job["id"] for job in result["jobs"]]) == (changed, ["104-2", "104-3"])
    assert ([line[:17] for line in report.lines], session.writes) == (["  104 billing-db "] * lines, [])
