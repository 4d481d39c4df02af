# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which variables apply refuses, and why a step of it is impossible or needs consent."""

import contextlib
from dataclasses import replace
from types import SimpleNamespace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import ApiError, Blocked
from ansible_collections.pve.mobility.plugins.module_utils.checks.disks import SNAPSHOTS_STAY
from ansible_collections.pve.mobility.plugins.module_utils.execution.drift.compare import compared_items
from ansible_collections.pve.mobility.plugins.module_utils.execution.drift.departure import DiskDeparture
from ansible_collections.pve.mobility.plugins.module_utils.execution.drift.read import why_unknown
from ansible_collections.pve.mobility.plugins.module_utils.execution.drift.resolve import (
    read_comparison,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.drift.run import (
    ApplyRun,
    ApplyStep,
    impossible_step,
    parse_allow,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.drift.wanted import NOTHING_WANTED, read_wanted
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.unknown import Unknown
from ansible_collections.pve.mobility.plugins.module_utils.model.records.record import (
    RecordOwner,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.drift.found import FoundCluster
from ansible_collections.pve.mobility.plugins.module_utils.planning.drift.storages import GuestOnStorage
from ansible_collections.pve.mobility.plugins.module_utils.work.record import Records
from tests.helpers.client import Lab
from tests.helpers.drift_case import run as run_module
from tests.helpers.inprocess import LabSession
from tests.unit.api.canned import CannedSession, Said, outcome
from tests.unit.placement.small import vm, wish, world

ROW = {"storage": "old", "type": "zfspool", "pool": "tank/old"}
ITEM = GuestOnStorage(guest=vm(101), source="old", target="new", renamed=False, keys=("scsi0",), rest=(), bytes=1)
STANDARD = {"tank": {"pool": "tank"}}
EMPTYING = {"zfs_storage_standard": STANDARD | {"old": {"state": "absent", "move_to": "tank"}}}


@pytest.fixture(autouse=True)
def state(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))


def found(records=(), **definitions):
    return FoundCluster(
        state=world(), definitions={"old": ROW} | definitions, options={}, networks=(), records=records, hidden={}
    )


def lab_with(guests=(), **more):
    storages = {name: {"type": "zfspool", "pool": name} for name in ("tank", "old")}
    return Lab.from_dict({"nodes": ["pve1", "pve2"], "storages": storages, "guests": dict(guests)} | more)


def applying(session=None, **more):
    fields = {
        "options": {},
        "accept": frozenset(),
        "policy": wish(),
        "seen": None,
        "report": Said(),
        "exits": contextlib.ExitStack(),
    }
    return ApplyRun(session=session or CannedSession(), **fields | more)


@pytest.mark.parametrize(
    "variables, expected",
    [
        (None, f"Invalid: {NOTHING_WANTED}"),
        ({"pve_cluster": "prod", "pve_exact": True}, f"Invalid: {NOTHING_WANTED}"),
        ({"replication_ha": "create"}, f"Invalid: {NOTHING_WANTED}"),
        ({"pve_cluster": "prod", "pve_exact": True, "pve_guests": {}}, {"name": "prod"}),
        ({"pve_cluster": {"name": "prod", "ca_fingerprint": ""}, "zfs_storage_standard": STANDARD}, {"name": "prod"}),
        (
            {"zfs_storage_standard": ["tank"]},
            "Invalid: zfs_storage_standard must be a dictionary, such as {tank: {pool: tank/vm}}.",
        ),
    ],
)
def test_a_file_has_to_say_something(variables, expected):
    assert outcome(lambda: read_wanted(variables).cluster) == expected


@pytest.mark.parametrize(
    "typed, expected",
    [
        (None, set()),
        ("Move,stops", {"moves", "stops"}),
        ("mvoes", "Invalid: allow takes moves, stops, removals, repairs, not mvoes. Did you mean moves?"),
    ],
)
def test_the_words_of_allow(typed, expected):
    assert outcome(parse_allow, typed) == expected


def test_a_run_keeps_all_warnings_the_first_reason_and_control_characters_out():
    def refuse():
        raise Blocked("second")

    work = applying(warnings=["a"])
    work.take(ApplyStep("", "one\x1btwo", lambda: {"warnings": ["b"]}, facts=()))
    work.rehearse(step := impossible_step("", "", "first"), refuse)
    assert (work.warnings, work.report.lines, step.why) == (["a", "b"], ["one two"], "first")


def reasons(result):
    return [step["why"] for step in result["steps"]]


CONTAINER = {"node": "pve1", "type": "ct", "name": "dns", "disk": "old:1G", "tags": "db"}


def test_a_container_is_not_stopped_against_its_budget():
    result = run_module(
        lab_with({101: CONTAINER}),
        "apply",
        check=True,
        wanted=EMPTYING,
        allow=["moves", "stops", "removals"],
        max_down={"db": 0},
    )
    move, removal = reasons(result)
    assert "max_down allows 0 of the guests with the tag db to be down, but 101 dns would be" in move
    assert removal.startswith("It needs a step that is not possible: Move rootfs of 101 dns from old to tank")


@pytest.mark.parametrize(
    "accept, why",
    [
        ([], ["old:vm-555-disk-7 on pve1 is in no configuration. Attach or delete it first."]),
        (["storage-in-use"], [""]),
    ],
)
def test_a_volume_that_its_guest_does_not_name_keeps_its_storage(accept, why):
    lab = lab_with(
        {555: {"node": "pve1", "disk": "tank:1G"}},
        volumes=[{"storage": "old", "node": "pve1", "volume": "vm-555-disk-7", "size": "1G"}],
    )
    result = run_module(
        lab, "apply", check=True, wanted=EMPTYING | {"zfs_storage_accept": accept}, allow=["moves", "stops", "removals"]
    )
    assert reasons(result) == why


@pytest.mark.parametrize("take_over", [False, True])
@pytest.mark.parametrize("damaged", [False, True])
def test_the_record_of_another_run_is_only_replaced_with_take_over(take_over, damaged):
    lab = lab_with()
    if damaged:
        lab.post("/pools", {"poolid": "pve-mobility"})
        lab.post("/pools", {"poolid": "pve-mobility/apply-r1", "comment": "edited"})
    else:
        Records(LabSession(lab)).acquire("apply", owner=RecordOwner("1", "them"))
    result = run_module(lab, "apply", wanted=EMPTYING, allow=["moves", "stops", "removals"], take_over=take_over)
    assert (result.get("failure", {}).get("kind"), "old" in {row["storage"] for row in lab.get("/storage")}) == (
        (None, False) if take_over else ("conflict", True)
    )
    assert any(step["what"].startswith("Discard the record") for step in result.get("steps", ())) is (
        take_over and damaged
    )


def test_a_guest_that_has_moved_since_the_plan_keeps_its_disks():
    session = CannedSession(lab=lab_with({101: {"node": "pve2", "disk": "old:1G"}}))
    assert outcome(DiskDeparture(applying(session), ITEM, False).leave).endswith(
        "has migrated to pve2 since the plan was made. Run this again."
    )
    assert session.writes == []


def test_only_a_gap_of_the_whole_cluster_hides_an_area():
    gaps = (
        Unknown("guests", "one guest", vmid=101),
        Unknown("guests", "one node", node="pve1"),
        Unknown("guests", "all"),
    )
    assert why_unknown(world(unknown=gaps), "guests") == "all"


def test_a_container_is_not_stopped_if_its_proof_cannot_run():
    result = run_module(
        lab_with({101: CONTAINER}),
        "apply",
        check=True,
        wanted=EMPTYING,
        allow=["moves", "stops"],
        proof_by_tag={"db": "true"},
    )
    assert reasons(result)[0] == (
        "The health check (proof) cannot run for 101 dns, because the API runs nothing in containers."
        " Give HOST:PORT, or use proof_by_tag."
    )


HA_RULE = {"pve_placement": [{"name": "pair", "guests": [101, 102], "keep": "apart", "ha": True}]}
REPLICATED = {"replication_rules": [{"guests": 101, "replicas": ["pve1", "pve2"]}], "replication_ha": "create"}
PAIR = {101: {"node": "pve1", "name": "a", "disk": "tank:1G"}, 102: {"node": "pve2", "name": "b", "disk": "tank:1G"}}


def compared(call, variables, answers=()):
    session = CannedSession(answers, lab_with(PAIR))
    return outcome(call, session, read_wanted(variables))


@pytest.mark.parametrize("variables, area", [(HA_RULE, "placement"), (REPLICATED, "replicas")])
def test_ha_rules_that_cannot_be_read_are_unknown(variables, area):
    seen = compared(read_comparison, variables, {"/cluster/ha/rules": ApiError("broken")})
    assert [(item.area, item.subject) for item in compared_items(seen, {}) if item.state == "unknown"] == [
        (area, "HA rules")
    ]


def test_a_rule_with_names_is_not_judged_while_a_name_is_unknown():
    seen = compared(read_comparison, {"pve_placement": [{"name": "pair", "guests": ["a", "b"], "keep": "apart"}]})
    state = replace(seen.found.state, guests=(*seen.found.state.guests, vm(103)))
    items = compared_items(replace(seen, found=replace(seen.found, state=state)), {})
    assert [(item.subject, item.state) for item in items] == [("pair", "unknown")]


def test_a_run_adds_the_warning_about_its_record_and_hides_that_snapshots_stay():
    shown = []
    work = applying(
        CannedSession(lab=lab_with()),
        options={"record": "file"},
        warnings=["a"],
        report=SimpleNamespace(findings=shown.extend),
    )
    with work.exits:
        work.require_lease()
    work.findings([{"id": SNAPSHOTS_STAY.id}, {"id": "other"}])
    assert (work.warnings, shown) == (["a", *work.lease.warnings], [{"id": "other"}])
    assert len(work.lease.warnings) == 1
