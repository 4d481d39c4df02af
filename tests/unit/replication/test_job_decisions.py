# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options of ``replication_job``, its writes, its waits, and what a repair looks at before it acts."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import ApiError, MaybeSent, PermissionDenied
from ansible_collections.pve.mobility.plugins.module_utils.api.read import ANALYZE
from ansible_collections.pve.mobility.plugins.module_utils.execution.locate import read_resources
from ansible_collections.pve.mobility.plugins.module_utils.execution.node.host import Output
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication import (
    decide,
    read,
    repair,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication import (
    job as module,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication.replicator import Replicator
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication.request import (
    ReplicationRequest,
    from_options,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.replication.writes import (
    judge_deleted_replicas,
    refuse_enabling_held_jobs,
    write_job_change,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.time_limit import TimeLimit
from ansible_collections.pve.mobility.plugins.module_utils.model.records.recovery import with_holder
from ansible_collections.pve.mobility.plugins.module_utils.model.state import ClusterState
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.replica import judge_replica
from ansible_collections.pve.mobility.plugins.module_utils.model.zfs.datasets import Dataset
from ansible_collections.pve.mobility.plugins.module_utils.planning.replication.repair import OldVolume, ReplicaRepair
from ansible_collections.pve.mobility.plugins.module_utils.planning.replication.replica_set import (
    JobChange,
    Settings,
    plan_guest_jobs,
)
from ansible_collections.pve.mobility.plugins.module_utils.work.report import SILENT
from tests.unit.checks.made import NODES, VM, job
from tests.unit.guards import FAILS, OK
from tests.unit.move.canned import NOW, RIGHTS, Canned, Said, Shell, raised, refusal, rights, task


def row(target="pve2", **more):
    return {"id": f"104-{target[-1]}", "guest": 104, "source": "pve1", "target": target, "last_sync": 1, **more}


def cluster(*rows, answers=None, **more):
    listed = {
        path: list(rows) for path in ("/cluster/replication", *(f"/nodes/{node.name}/replication" for node in NODES))
    }
    return Canned(
        listed | {"/version": {"version": "9.1"}} | rights("VM.Audit", "VM.Replicate") | (answers or {}), **more
    )


def plan(replicas, *jobs, guest=VM, **more):
    return plan_guest_jobs(guest, replicas, jobs, Settings(), {node.name: node for node in NODES}, **more)


@pytest.mark.parametrize(
    ("options", "said"),
    [
        ({"state": "absent", "repair": True}, "wait_for_sync, sync_now and repair cannot be used with state: absent."),
        ({"schedule": " "}, 'schedule is empty. Use a calendar event such as "*/15", or omit the option.'),
        ({"schedule": "1" * 129}, "schedule is longer than 128 characters."),
        ({"comment": "a" * 4097}, "comment is longer than 4096 characters."),
        ({"schedule": "1" * 128, "comment": "a" * 4096}, ""),
    ],
)
def test_options_that_cannot_work_are_refused(options, said):
    assert refusal(from_options, {"guest": 104, "target": "pve2", **options}) == said


def test_blank_entries_of_lists_are_dropped():
    options = {"guest": 104, "replicas": [" pve1", " "], "discard": [" "], "skip_freeze": True}
    assert from_options(options) == ReplicationRequest(
        "104", ("pve1",), settings=Settings(enabled=None, skip_freeze=True), has_default_timeout=True
    )


OLD = replace(job(), rate=None)
NEW = replace(OLD, skip_freeze=True)
FROZEN = {"skip-freeze-fs": 1}


@pytest.mark.parametrize(
    ("after", "answer", "rows", "kind"),
    [
        (NEW, MaybeSent("lost"), [row("pve3"), row(**FROZEN)], None),
        (NEW, MaybeSent("lost"), [row()], "conflict"),
        (NEW, MaybeSent("lost"), [row(**FROZEN) | {"target": "pve3"}], "conflict"),
        (NEW, MaybeSent("lost"), [], "conflict"),
        (NEW, ApiError("no", reason="no such job"), [], "conflict"),
        (NEW, ApiError("no", reason="no such replication job"), [], "conflict"),
        (NEW, ApiError("no", reason="other"), [], "invalid"),
        (None, ApiError("no", reason="no such job"), [], None),
        (None, MaybeSent("lost"), [], None),
        (None, MaybeSent("lost"), [row(remove_job="local")], None),
        (None, MaybeSent("lost"), [row()], "conflict"),
    ],
)
def test_a_write_without_a_good_answer_counts_if_the_job_is_as_wanted(after, answer, rows, kind):
    write = (
        ("PUT /cluster/replication/104-2", FROZEN) if after else ("DELETE /cluster/replication/104-2", {"keep": True})
    )
    session = cluster(*rows, answers={write[0]: answer})
    error = raised(write_job_change, session, JobChange(OLD, after), "keep")
    assert (error and error.kind, session.writes) == (kind, [write])


def test_a_job_that_stays_disabled_needs_no_look_at_the_records():
    session, disabled = cluster(), job(disabled=True)
    refuse_enabling_held_jobs(session, [JobChange(disabled, replace(disabled, comment="new"))])
    assert session.asked == []


def test_each_deleted_replica_that_may_have_snapshots_gets_its_warning():
    warnings = judge_deleted_replicas(cluster(), plan([], job(disabled=True), job("pve3", disabled=True)))
    assert [text.partition("104 billing-db on ")[2][:4] for text in warnings] == ["pve2", "pve3"]


def draft(session, guest="104", **options):
    return decide.draft_jobs(session, read_resources(session), ReplicationRequest(guest, **options))


HELD = {"disable": 1, "comment": with_holder(job(), "pve3").comment}


@pytest.mark.parametrize(("third", "replicas"), [({}, 3), ({"disable": 1}, 2), ({"remove_job": "full"}, 2), (HELD, 3)])
def test_without_replicas_the_jobs_are_meant_that_are_enabled_or_held(third, replicas):
    assert draft(cluster(row(), row("pve3", **third))).replicas == ("pve1", "pve2", "pve3")[:replicas]


@pytest.mark.parametrize(
    ("guest", "granted", "kind"),
    [("999", ["VM.Audit"], None), ("999", [], "permission"), ("gone", ["VM.Audit"], "not_found")],
)
def test_jobs_are_only_removed_for_a_vmid_that_is_seen_to_be_gone(guest, granted, kind):
    error = raised(draft, cluster(answers=rights(*granted)), guest, present=False)
    assert (error and error.kind) == kind


def test_a_guest_on_its_target_is_not_copied_back_by_a_job_that_is_being_removed():
    session = cluster(
        row(remove_job="full"), row("pve3"), tasks=[task("qmigrate", 0, 9, node=node) for node in ("pve2", "pve3")]
    )
    assert draft(session, nodes=("pve1",), single=True).replicas == ("pve1", "pve3")


def decided(session, **options):
    return decide.decide_jobs(session, ReplicationRequest("104", **options))


@pytest.mark.parametrize(
    ("nodes", "said"),
    [
        (("pve1", "pve2"), ""),
        (("pve1", "pve3"), "Job 104-3 cannot run while a recovery holds it. See pve.mobility.status."),
    ],
)
def test_the_copy_of_a_held_job_cannot_be_awaited(nodes, said):
    session = cluster(*([] if said else [row()]), row("pve3", **HELD))
    assert refusal(decided, session, nodes=nodes, wait_for_sync=True) == said


@pytest.mark.parametrize(
    ("rows", "options", "kind"),
    [
        ([], {"nodes": ("pve1",), "sync_now": True}, None),
        ([row(last_sync=0)], {"wait_for_sync": True}, None),
        ([row(last_sync=0), row("pve3")], {"wait_for_sync": True}, "permission"),
    ],
)
def test_the_privilege_is_only_needed_if_a_job_is_written_or_run(rows, options, kind):
    error = raised(decided, cluster(*rows, answers={RIGHTS: {}}), **options)
    assert (error and error.kind) == kind


def test_a_schedule_that_one_job_has_needs_no_validation():
    session = cluster(row(schedule="22:30"), row("pve3"))
    decided(session, settings=Settings(schedule="22:30"))
    assert ANALYZE not in session.asked


@pytest.mark.parametrize(("version", "needed"), [(None, "VM.Replicate"), ({"version": "8.4"}, "Datastore.Allocate")])
def test_an_unknown_release_counts_as_the_newest(version, needed):
    error = raised(read.check_rights, Canned({"/version": version, RIGHTS: {}}), [VM])
    assert error.kind == "permission" and needed in error.message


def test_only_an_error_about_the_schedule_calls_it_invalid():
    denied = PermissionDenied("no")
    assert raised(read.check_schedule, Canned({ANALYZE: denied}), "*/5") is denied


def test_the_replicas_of_no_guest_are_none():
    session = cluster(row(), answers={f"{VM.path}/config": {}})
    assert read.read_replicas(session, []).guest_configs == ()


@pytest.mark.parametrize(("guests", "left"), [([VM], ["104-2"]), ([replace(VM, node="pve2")], []), ([], [])])
def test_volumes_on_the_target_of_a_removed_job_are_only_left_if_the_guest_is_elsewhere(guests, left):
    tank = [{"storage": "tank", "type": "zfspool", "pool": "tank", "active": 1, "enabled": 1, "content": "images"}]
    answers = {"/storage": tank} | rights("VM.Audit", "Sys.Audit", "Datastore.Audit", "Datastore.Allocate")
    for node in ("pve1", "pve2"):
        answers[f"/nodes/{node}/storage"] = tank
        answers[f"/nodes/{node}/storage/tank/content"] = [{"volid": "tank:vm-104-disk-0", "vmid": 104}]
        answers[f"/nodes/{node}/qemu/104/config"] = {"scsi0": "tank:vm-104-disk-0,size=1G"}
    session = Canned(answers, guests=guests)
    assert list(read.volumes_left_by_removal(session, [job()])) == left


@pytest.mark.parametrize(
    ("options", "removing"), [({}, []), ({"wait": False}, ["full"]), ({"wait": False, "cleanup": "keep"}, ["local"])]
)
def test_check_mode_shows_a_job_as_marked_if_its_removal_is_not_awaited(options, removing):
    session = cluster(row())
    result = module.run(session, ReplicationRequest("104", present=False, **options), check=True)
    assert ([item["removing"] for item in result["jobs"]], result["removed"], session.writes) == (
        removing,
        ["104-2"],
        [],
    )


def polled(session, todo, **options):
    replicator = Replicator(session, ReplicationRequest("104", **options), todo, [])
    replicator.time_limit = TimeLimit.of(replace(replicator.request, timeout=1))
    message = refusal(lambda: replicator.finish(0, SILENT))
    return "" if "did not finish within" in message else message, replicator


@pytest.mark.parametrize(
    ("given", "said"),
    [
        ({"guests": []}, "104 billing-db was deleted during its replication."),
        (
            {"offline": ["pve1"], "answers": {"/cluster/replication": [row(id="104-0")]}},
            "pve1, the node of 104 billing-db, went offline during its replication.",
        ),
        ({}, "The copy of 104 billing-db on pve2 is not complete: job 104-0 was removed meanwhile. Run this again."),
    ],
)
def test_the_wait_for_a_copy_ends_when_its_guest_node_or_job_is_gone(given, said):
    message, _replicator = polled(cluster(**given), plan(["pve1", "pve2"]), wait_for_sync=True)
    assert message == said


def test_a_guest_that_has_moved_to_the_awaited_node_has_its_copy():
    reversed_job = row("pve1", id="104-0", source="pve2")
    session = cluster(reversed_job, guests=[replace(VM, node="pve2")])
    message, replicator = polled(session, plan(["pve1", "pve2"]), wait_for_sync=True)
    assert (message, replicator.wait.over) == ("", True)


@pytest.mark.parametrize(
    ("now", "offline", "said", "warnings"),
    [
        (row(remove_job="full"), [], "", []),
        (
            row(),
            [],
            "Another user canceled the removal of replication job 104-2 of 104 billing-db to pve2. Run this again.",
            [],
        ),
        (
            row(remove_job="full", fail_count=1),
            ["pve2"],
            "",
            ["Replication job 104-2 is marked for removal. Proxmox VE removes it when pve2 is back."],
        ),
    ],
)
def test_a_removal_is_awaited_unless_it_is_cancelled_or_needs_a_node_that_is_off(now, offline, said, warnings):
    message, replicator = polled(cluster(now, offline=offline), plan([], job()))
    assert (message, replicator.warnings, replicator.wait.over) == (said, warnings, bool(warnings))


def test_the_old_copy_stays_if_the_job_of_the_new_one_fails():
    session = cluster(row(), row("pve3", id="104-0", last_sync=0, last_try=NOW + 60, fail_count=1))
    _message, replicator = polled(session, plan(["pve1", "pve3"], job()), cleanup="keep")
    assert [job.id for job in replicator.held] == ["104-2"]
    assert not [write for write, _parameters in session.writes if write.startswith("DELETE")]


def with_shell(session, shell):
    session.host_of = shell and (lambda _session, _node: shell)
    return session


DESTROY = "zfs destroy -r tank/vm-104-disk-0"
STOPPED = f"The repair of the replica of 104 billing-db stopped, because {DESTROY} failed on pve2: "


@pytest.mark.parametrize(
    ("config", "output", "said", "typed"),
    [
        ({}, OK, "", [DESTROY]),
        (
            {"lock": "migrate"},
            OK,
            "104 billing-db was locked (migrate) before its repair. Run this again afterwards.",
            [],
        ),
        ({}, None, "The inventory has no host for pve2.", []),
        ({}, FAILS, f"{STOPPED}no. Fix the cause and run this again.", [DESTROY]),
        (
            {},
            Output(1, "dataset is busy"),
            f"{STOPPED}dataset is busy. Fix the cause and run this again. A receiver",
            [DESTROY],
        ),
    ],
)
def test_an_old_volume_only_goes_if_its_guest_is_as_planned(config, output, said, typed):
    shell = Shell(output)
    session = with_shell(cluster(answers={f"{VM.path}/config": config}), output and shell)
    old = OldVolume(dataset=Dataset(name="tank/vm-104-disk-0"), kept_as=None)
    planned = ReplicaRepair(guest=VM, replica=judge_replica(ClusterState(), job()), old=(old,))
    assert (
        refusal(repair.clear_old_volumes, session, [planned], Said()).partition(" of an interrupted")[0],
        shell.typed,
    ) == (said, typed)
