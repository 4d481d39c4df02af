# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""From declared nodes to jobs: what is created, changed, removed, and what must wait."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest, Node
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.jobs import ReplicationJob
from ansible_collections.pve.mobility.plugins.module_utils.model.replication.replica_failure import explain_failure
from ansible_collections.pve.mobility.plugins.module_utils.model.storage.disk import parse_vm_disk
from ansible_collections.pve.mobility.plugins.module_utils.model.verdicts.replica import Evidence, Replica
from ansible_collections.pve.mobility.plugins.module_utils.planning.replication.replica_set import (
    GuestPlan,
    Settings,
    describe_change,
    diff_of_jobs,
    job_ids_by_change,
    plan_guest_jobs,
)

ANY = Settings()
DISK = parse_vm_disk("scsi1", "tank:vm-100-disk-1")
SYNCED = 1_795_402_000
CLUSTER = {name: Node(name, "online") for name in ("pve1", "pve2", "pve3", "pve5")} | {"pve4": Node("pve4", "offline")}


def job(number: int, target: str, source: str = "pve1", **more: Any) -> ReplicationJob:
    values = {"last_sync": SYNCED, **more}
    return ReplicationJob(f"100-{number}", 100, source, target, **values)


def planned(replicas: list[str], jobs: list[ReplicationJob], home: str = "pve1", **more: Any) -> GuestPlan:
    found = plan_guest_jobs(Guest(100, "qemu", home), replicas, jobs, more.pop("settings", ANY), CLUSTER, **more)
    return replace(found, copies={item.id: copy_of(item) for item in found.wanted})


def copy_of(item: ReplicationJob, **more: Any) -> Replica:
    failure = explain_failure(item) if item.fail_count else None
    return Replica(**{"job": item, "evidence": Evidence.LOG, "synced_at": item.last_sync, "failure": failure} | more)


def created(found: GuestPlan) -> dict[str, str]:
    return {item.target: item.id for item in found.created}


def test_a_declared_set_gets_its_jobs_and_then_rests() -> None:
    first = planned(["pve1", "pve2", "pve3"], [])
    assert created(first) == {"pve2": "100-0", "pve3": "100-1"}
    assert not planned(["pve1", "pve2", "pve3"], list(first.after.values())).changes


def test_numbers_of_other_jobs_are_left_free() -> None:
    jobs = [job(0, "pve5"), job(2, "pve4", removing="full")]
    assert created(planned(["pve2", "pve3"], jobs, remove=())) == {"pve2": "100-1", "pve3": "100-3"}


def test_after_a_migration_to_a_replica_nothing_changes() -> None:
    flipped = [job(0, "pve1", source="pve2"), job(1, "pve3", source="pve2")]
    assert not planned(["pve1", "pve2", "pve3"], flipped, "pve2").changes


def test_after_a_recovery_the_job_to_the_guest_itself_counts_as_reversed() -> None:
    found = planned(["pve1", "pve2", "pve3"], [job(0, "pve2"), job(1, "pve3")], "pve2")
    assert {item.target for item in found.before.values()} == {"pve1", "pve3"}
    assert not found.changes


def test_after_a_migration_elsewhere_the_missing_and_the_superfluous_change() -> None:
    # The set was pve1, pve2; somebody moved the guest to pve5 and declared pve5, pve1 since.
    jobs = [job(0, "pve2", source="pve5")]
    found = planned(["pve5", "pve1"], jobs, "pve5")
    assert created(found) == {"pve1": "100-1"}
    assert found.removed == jobs
    assert [change.job.id for change in found.due] == ["100-1"]


@pytest.mark.parametrize(
    ("jobs", "waits"),
    [
        ([job(0, "pve3")], True),
        ([job(0, "pve3", last_sync=0)], False),
        ([job(0, "pve3", last_sync=0, seen=False)], True),
        ([job(0, "pve3"), job(1, "pve2")], False),
        ([job(0, "pve3"), job(1, "pve2", disabled=True)], True),
        ([job(0, "pve3"), job(1, "pve2", last_sync=0)], True),
        ([job(0, "pve3"), job(1, "pve2", fail_count=1)], True),
        ([job(0, "pve3"), job(1, "pve4")], True),
    ],
)
def test_the_only_usable_copy_stays_until_another_is_complete(jobs: list[ReplicationJob], waits: bool) -> None:
    assert planned(["pve2", "pve4"], jobs).wait_before_removal is waits


@pytest.mark.parametrize(
    ("verdict", "waits"),
    [
        ({}, False),
        ({"missing": (DISK,)}, True),
        ({"unsure": (DISK,)}, True),
        ({"locked_by": ("tank",)}, True),
        ({"synced_at": 0}, True),
        ({"disks_known": False}, True),
        ({"restarted": True}, True),
        ({"restarted": True, "evidence": Evidence.VOLUMES}, False),
        (None, True),
    ],
)
def test_only_a_proven_copy_replaces_another(verdict: dict[str, Any] | None, waits: bool) -> None:
    staying = job(1, "pve2")
    copies = {} if verdict is None else {staying.id: copy_of(staying, **verdict)}
    assert replace(planned(["pve2"], [job(0, "pve3"), staying]), copies=copies).wait_before_removal is waits


def test_the_only_copy_stays_if_no_other_can_be_made() -> None:
    found = planned(["pve1", "pve2"], [job(0, "pve3")], refused=frozenset({"pve2"}))
    assert (found.created, found.due) == ([], [])


def test_nothing_waits_when_no_copy_is_declared() -> None:
    assert not planned([], [job(0, "pve2")]).wait_before_removal


def test_only_jobs_to_the_given_nodes_are_removed() -> None:
    jobs = [job(0, "pve2"), job(1, "pve3")]
    assert not planned(["pve2"], jobs, remove=()).changes
    assert [item.target for item in planned([], jobs, remove=["pve3"]).removed] == ["pve3"]


def test_a_removal_is_cancelled_when_the_copy_is_wanted() -> None:
    found = planned(["pve2"], [job(0, "pve2", removing="full"), job(1, "pve3", removing="local")])
    assert [change.job for change in found.changes] == [job(0, "pve2")]
    assert [item.target for item in found.superfluous] == ["pve3"]


@pytest.mark.parametrize(
    ("settings", "present", "after"),
    [
        (Settings(schedule="0/15"), {}, {}),
        (Settings(schedule="*/20"), {}, {"schedule": "*/20"}),
        (Settings(rate=80), {"rate": 80.0}, {"rate": 80.0}),
        (Settings(rate=80), {}, {"rate": 80}),
        (Settings(rate=0), {"rate": 80.0}, {}),
        (Settings(comment=""), {"comment": "x"}, {}),
        (Settings(comment="y"), {"comment": "x"}, {"comment": "y"}),
        (
            Settings(),
            {"comment": "x", "rate": 5.0, "schedule": "*/2"},
            {"comment": "x", "rate": 5.0, "schedule": "*/2"},
        ),
        (Settings(), {"disabled": True}, {}),
        (Settings(enabled=False), {}, {"disabled": True}),
        (Settings(enabled=None), {"disabled": True}, {"disabled": True}),
    ],
)
def test_only_what_is_given_is_changed(settings: Settings, present: dict[str, Any], after: dict[str, Any]) -> None:
    assert settings.applied(job(0, "pve2", **present)) == job(0, "pve2", **after)


NODES = ["pve1", "pve2", "pve3", "pve4", "pve5"]


@given(
    st.sampled_from(NODES),
    st.sets(st.sampled_from(NODES), min_size=1),
    st.dictionaries(st.sampled_from(NODES), st.tuples(st.integers(0, 9), st.sampled_from([None, "full"]))),
)
def test_carrying_it_out_makes_it_true(
    home: str, replicas: set[str], before: dict[str, tuple[int, str | None]]
) -> None:
    jobs, used = [], set()
    for target, (number, removing) in before.items():
        if target != home and number not in used:
            used.add(number)
            jobs.append(job(number, target, source=home, removing=removing))
    after = list(planned(sorted(replicas), jobs, home).after.values())
    assert sorted(item.target for item in after) == sorted(replicas - {home})
    assert not planned(sorted(replicas), after, home).changes


def test_each_change_is_listed_and_a_removal_waits_for_the_new_copy():
    found = planned(["pve1", "pve3"], [job(0, "pve2")])
    other = replace(planned(["pve1", "pve5"], []), guest=Guest(101, "qemu", "pve1"))
    assert job_ids_by_change(found.changes) == {"created": ["100-1"], "updated": [], "removed": ["100-0"]}
    assert [item.seen for item in found.created] == [False]
    assert list(diff_of_jobs([found, other])["after"]) == ["100 to pve3", "101 to pve5"]
    assert [list(diff_of_jobs([found], wait=wait)["before"]) for wait in (False, True)] == [[], ["100 to pve2"]]


def test_settings_only_reach_the_declared_jobs():
    found = planned(["pve1", "pve2"], [job(0, "pve2"), job(1, "pve3")], settings=Settings(schedule="*/5"), remove=())
    (change,) = found.changes
    assert describe_change(found, change).startswith("change job 100-0 to pve2: ")
