# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""When a run of a job counts, what a wait for it shows, and the options and rows of ``replication_job``."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import ApiError, Locked
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication.read import job_row
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication.replicator import (
    Replicator,
    awaited_targets,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication.request import (
    ReplicationRequest,
    from_options,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication.runs import AwaitedRun, RunOutcome
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication.writes import write_job_change
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.replica_failure import JobFailure
from ansible_collections.pve.mobility.plugins.module_utils.model.state import ClusterState
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.replica import judge_replica
from ansible_collections.pve.mobility.plugins.module_utils.planning.replication.replica_set import (
    JobChange,
    Settings,
    plan_guest_jobs,
)
from tests.unit.checks.made import NODES, NOW, VM, job
from tests.unit.move.canned import Canned, raised, refusal


@pytest.mark.parametrize(
    ("options", "begins"),
    [
        ({"replicas": ["pve1"], "target": "pve2"}, "Use either replicas"),
        ({}, "Set replicas or target"),
        ({"state": "absent"}, ""),
        ({"wait_for_sync": True}, ""),
        ({"sync_now": True}, ""),
        ({"replicas": []}, "replicas is empty"),
        ({"repair": True, "enabled": False}, "wait_for_sync, sync_now and repair cannot be used with enabled: false"),
        ({"target": "pve2", "enabled": False}, ""),
        ({"target": "pve2", "discard": [104]}, "discard only applies to a repair"),
        ({"target": "pve2", "rate": 0.5}, "rate must be at least 1 MB/s, or 0 for no limit, not 0.5."),
        ({"target": "pve2", "rate": 0}, ""),
    ],
)
def test_options_that_contradict_each_other_are_refused(options, begins):
    said = refusal(from_options, {"guest": 104, **options})
    assert (said.startswith(begins), bool(said)) == (True, bool(begins))


def test_each_option_reaches_the_request():
    options = {
        "guest": 104,
        "target": "pve2",
        "repair": True,
        "discard": [104],
        "schedule": " */5",
        "rate": 1,
        "comment": "a ",
        "enabled": True,
    }
    assert from_options(options) == ReplicationRequest(
        "104",
        ("pve2",),
        True,
        settings=Settings("*/5", 1.0, "a"),
        repair=True,
        discard=("104",),
        has_default_timeout=True,
    )


@pytest.mark.parametrize(
    ("state", "new_snapshot", "run"),
    [
        ({}, False, (0, 0, False)),
        ({}, True, (0, 0, True)),
        ({"last_sync": 5, "last_try": 9, "running": True}, False, (5, 0, True)),
        ({"last_sync": 5, "last_try": 9}, True, (9, 0, True)),
        ({"fail_count": 2}, False, (0, 2, True)),
        ({"fail_count": 2, "running": True}, False, (0, 3, True)),
    ],
)
def test_the_run_that_is_awaited(state, new_snapshot, run):
    found = AwaitedRun.next_of(job(**{"last_sync": 0, "last_try": 0} | state), new_snapshot=new_snapshot)
    assert (found.after, found.fails, found.ask) == run


@pytest.mark.parametrize(
    ("state", "answer", "outcome", "requests"),
    [
        ({"last_sync": 6}, None, RunOutcome.SUCCEEDED, 0),
        ({"last_sync": 6, "running": True}, None, RunOutcome.WAITING, 0),
        ({"last_sync": 6, "seen": False}, None, RunOutcome.WAITING, 0),
        ({"fail_count": 2}, None, RunOutcome.FAILED, 0),
        ({"fail_count": 1}, None, RunOutcome.WAITING, 1),
        ({}, Locked("no"), RunOutcome.WAITING, 2),
    ],
)
def test_a_run_is_requested_once_and_ends_with_a_newer_copy_or_one_more_failure(state, answer, outcome, requests):
    session, run = (
        Canned({"POST /nodes/pve1/replication/104-2/schedule_now": answer}),
        AwaitedRun(after=5, fails=1, ask=True),
    )
    assert [run.advance(session, job(**{"last_sync": 5} | state)) for _poll in range(2)] == [outcome] * 2
    assert len(session.writes) == requests


@pytest.mark.parametrize(
    ("after", "sent"),
    [
        ({"rate": 2.0}, {"rate": 2}),
        ({"rate": 2.5}, {"rate": 2.5}),
        ({"rate": None}, {"delete": "rate"}),
        ({"disabled": True}, {"disable": True}),
        ({"skip_freeze": False}, {"delete": "skip-freeze-fs"}),
    ],
)
def test_only_settings_that_change_are_sent(after, sent):
    session, before = Canned(), job(skip_freeze=True)
    write_job_change(session, JobChange(before, replace(before, **after)))
    assert repr(session.writes) == repr([("PUT /cluster/replication/104-2", sent)])


@pytest.mark.parametrize(
    ("answer", "kind", "requests"),
    [
        (Locked("no"), "locked", 5),
        (ApiError("no", reason="job already exists"), "conflict", 1),
        (ApiError("no", reason="other"), "invalid", 1),
    ],
)
def test_a_removal_is_tried_five_times_while_it_is_locked(answer, kind, requests):
    session = Canned({"DELETE /cluster/replication/104-2": answer})
    assert (raised(write_job_change, session, JobChange(job(), None), "keep").kind, len(session.writes)) == (
        kind,
        requests,
    )


@pytest.mark.parametrize(
    ("state", "failure", "differs"),
    [
        ({"duration": 0.0}, None, {"duration_s": None}),
        (
            {"error": "a\n b"},
            JobFailure(kind="", cause="why", cure="how"),
            {"error": "a b", "cause": "why", "cure": "how"},
        ),
    ],
)
def test_the_row_of_a_job(state, failure, differs):
    replica = replace(judge_replica(ClusterState(), job(**state)), failure=failure)
    settings = {"id": "104-2", "source": "pve1", "target": "pve2", "schedule": "*/15", "rate": 50.0, "enabled": True}
    seen = {"running": False, "last_sync": NOW - 300, "age_s": 300, "duration_s": 4.0, "fail_count": 0}
    verdict = {"complete": replica.complete, "missing": [], "skipped": [], "evidence": replica.evidence.value}
    assert job_row(replica, NOW) == settings | seen | verdict | dict.fromkeys(("error", "cause", "cure")) | differs


def waiting(replicas, *jobs, off=(), **options):
    nodes = {node.name: replace(node, status="offline") if node.name in off else node for node in NODES}
    return Replicator(
        Canned(), ReplicationRequest("104", **options), plan_guest_jobs(VM, replicas, jobs, Settings(), nodes), []
    )


BOTH = ["pve1", "pve2", "pve3"]
OLD = job("pve4")


@pytest.mark.parametrize(
    ("jobs", "more", "runs", "going"),
    [
        ([], {}, [], []),
        ([], {"wait_for_sync": True}, ["pve2", "pve3"], []),
        ([OLD, job()], {}, ["pve3"], ["104-4"]),
        ([OLD, job()], {"wait_for_sync": True}, ["pve2", "pve3"], ["104-4"]),
        ([OLD, job(), job("pve3")], {}, ["pve2", "pve3"], ["104-4"]),
        ([OLD, job()], {"off": ["pve3"]}, ["pve2"], ["104-4"]),
        ([replace(OLD, last_sync=0)], {}, [], ["104-4"]),
        ([replace(OLD, last_sync=0)], {"off": ["pve1"]}, [], []),
    ],
)
def test_an_old_copy_waits_for_the_new_jobs_or_else_for_any(jobs, more, runs, going):
    found = waiting(BOTH, *jobs, **more)
    assert (
        sorted(found.plan.after[id].target for id in found.runs),
        [*(item.id for item in found.held), *found.going],
    ) == (runs, going)
    assert found.session.written.warnings == found.warnings


def test_a_new_snapshot_is_asked_of_each_job():
    found = waiting(BOTH, job(last_try=NOW), sync_now=True)
    assert (awaited_targets(found.plan, found.request), found.runs["104-2"].after, found.runs["104-0"].ask) == (
        ["pve2", "pve3"],
        NOW,
        True,
    )


@pytest.mark.parametrize(
    ("found", "doing", "late"),
    [
        (
            waiting(["pve1", "pve2"], job(), job("pve3", rate=9.0)),
            "waiting for the copy on pve2 (runs start at full minutes, one after the other)",
            (
                "the copy on pve2 of 104 billing-db did not finish within 3600 s. Proxmox VE continues the work. The"
                " rate of 104-2 limits its copy to 50 MB/s. Until then, 104-3 to pve3 is kept."
            ),
        ),
        (
            waiting([], job()),
            "removing the replication to pve2",
            (
                "the removal of 104-2 to pve2 of 104 billing-db did not finish within 3600 s. Proxmox VE continues"
                " the work."
            ),
        ),
    ],
)
def test_a_wait_says_what_it_is_for(found, doing, late):
    assert found.wait.rows() == [
        {"vmid": 104, "name": "billing-db", "state": "running", "source": "pve1", "kind": "replication", "doing": doing}
    ]
    assert found._timeout_error().message == f"{late} Run this again to wait for it, or raise timeout."
