# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before ``apply`` takes a step: the right cluster, the reviewed plan, consent, and a second look."""

from types import SimpleNamespace as Fake
from unittest.mock import Mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked, Conflict, Invalid
from ansible_collections.pve.mobility.plugins.module_utils.execution.drift import (
    consent,
    departure,
    disks,
    identity,
    plan,
    replicas,
)
from ansible_collections.pve.mobility.plugins.module_utils.execution.drift.run import ApplyStep
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest

from . import refuses

CLUSTER = Fake(name="prod", ca_fingerprint="BB", local="pve1")
WEB = Guest(100, "qemu", "pve2", "web")


def step(what="a step", facts=("kind", 1), needs=(), **more):
    return ApplyStep("area", what, print, facts=facts, needs=frozenset(needs), **more)


def seen(jobs=0, **wanted):
    state = Fake(name="prod", replication_jobs=[Fake(removing=None)] * jobs + [Fake(removing="full")])
    return Fake(found=Fake(state=state), wanted=Fake(**{"rules": ["rule"]} | wanted))


def test_the_id_of_a_plan_is_of_its_cluster_and_its_data_but_not_of_its_words():
    own = plan.plan_id(CLUSTER, [step()])
    assert own[0].isalpha() and len(own) == 8
    assert plan.plan_id(CLUSTER, [step("in other words"), step(why="impossible")]) == own
    assert own not in {
        plan.plan_id(Fake(name="test", ca_fingerprint="BB"), [step()]),
        plan.plan_id(Fake(name="prod", ca_fingerprint="CC"), [step()]),
        plan.plan_id(CLUSTER, [step(facts=("kind", 2))]),
        plan.plan_id(CLUSTER, [step(needs=["stops"])]),
    }
    assert len({plan.plan_id(CLUSTER, [step(facts=(dict.fromkeys(keys),))]) for keys in ("ab", "ba")}) == 1


@pytest.mark.parametrize(
    ("cluster", "environment", "refused"),
    [
        ({}, "", False),
        ({"name": "prod", "ca_fingerprint": "bb"}, "", False),
        ({"name": "dev"}, "", True),
        ({"name": "test"}, "PVE_MOBILITY_REHEARSAL", True),
        ({"ca_fingerprint": "AA"}, "", True),
        ({"ca_fingerprint": "CC"}, "MOLECULE_SCENARIO_DIRECTORY", True),
        ({"ca_fingerprint": "CC"}, "PVE_MOBILITY_SPEED", True),
        ({"ca_fingerprint": "CC"}, "MOLECULE_SCENARIO_DIRECTORY PVE_MOBILITY_SPEED", False),
        ({"ca_fingerprint": "CC"}, "PVE_MOBILITY_REHEARSAL", False),
    ],
)
def test_only_a_simulated_copy_may_have_another_ca(cluster, environment, refused, monkeypatch):
    monkeypatch.setattr(identity, "os", Fake(environ=dict.fromkeys(environment.split(), "1")))
    assert refuses(Invalid, identity.require_own_cluster, Fake(cluster=cluster), CLUSTER) is refused


@pytest.mark.parametrize(
    ("key", "said"), [("name", "leads to prod"), ("ca_fingerprint", "prod has the fingerprint BB")]
)
def test_the_refusal_of_a_file_names_the_cluster_that_was_reached(key, said, monkeypatch):
    monkeypatch.setattr(identity, "os", Fake(environ={}))
    assert refuses(Invalid, identity.require_own_cluster, Fake(cluster={key: "other"}), CLUSTER, saying=said)


def test_a_step_needs_each_of_its_words():
    steps = [step(needs=["moves"]), step(needs=["moves", "stops"]), step(needs=["stops"], why="no")]
    consent.judge_steps(steps, ["moves"])
    assert [item.state for item in steps] == ["planned", "not allowed", "impossible"]
    assert not consent.has_destructive_step(steps)
    assert consent.has_destructive_step([*steps, step(needs=["stops"])]) and consent.has_destructive_step(
        [step(needs=["removals"])]
    )


@pytest.mark.parametrize(
    ("removed", "cluster", "reviewed", "refused"),
    [
        (5, seen(5), "", False),
        (6, seen(18), "", False),
        (6, seen(19), "", False),
        (6, seen(17), "", True),
        (6, seen(17), "b1", False),
        (1, seen(9, rules=[]), "", True),
        (0, seen(9, rules=[]), "", False),
        (0, seen(), "a1", True),
        (0, seen(), "c1", True),
    ],
)
def test_the_reviewed_plan_or_nothing(removed, cluster, reviewed, refused):
    assert refuses(Blocked, consent.require_reviewed, cluster, [step(replicas=removed)], "b1", reviewed) is refused
    assert not refuses(Blocked, consent.require_reviewed, cluster, [step(state="not allowed")], "b1", reviewed)


@pytest.mark.parametrize(
    ("jobs", "exact", "blank", "refused"),
    [
        (1, True, "replication_rules", True),
        (0, True, "replication_rules", False),
        (1, False, "replication_rules", False),
        (1, True, "other", False),
    ],
)
def test_empty_rules_remove_no_replica(jobs, exact, blank, refused):
    assert refuses(Invalid, consent.refuse_empty_rules, seen(jobs, exact=exact, blank={blank})) is refused


@pytest.mark.parametrize("since", ["nothing", "used", "unread", "hidden", "gone"])
def test_a_second_look_before_a_storage_goes(since, monkeypatch):
    def read_found(_session, empties):
        assert [empties({"storage": name}) for name in ("new", "old", "tank")] == [False, True, False]
        return Fake(zfs={} if since == "gone" else {"old": {}}, hidden=since == "hidden")

    monkeypatch.setattr(disks, "read_found_cluster", read_found)
    monkeypatch.setattr(disks, "guests_leaving_storage", lambda *_given: [Fake(guest=WEB)] if since == "used" else [])
    monkeypatch.setattr(disks, "unread_guests", lambda *_given: [WEB] if since == "unread" else [])
    monkeypatch.setattr(disks.zfs_storage, "run", remove := Mock())
    run = Fake(session=None, seen=seen(storage_accept=()))
    saying = "Guests may" if since == "hidden" else "100 web may"
    assert refuses(Conflict, disks.remove_storage_id, run, "old", "new", True, saying=saying) is (
        since not in ("nothing", "gone")
    )
    assert remove.called is (since == "nothing")


@pytest.mark.parametrize(
    ("node", "name", "storage", "refused"),
    [
        ("pve2", "web", "old", False),
        ("pve2", "", "new", False),
        ("pve2", "db", "old", True),
        ("pve2", "www", "old", True),
        ("pve1", "web", "old", True),
        ("pve3", "web", "old", True),
        ("pve2", "web", "other", True),
    ],
)
def test_only_the_planned_disks_move(node, name, storage, refused, monkeypatch):
    config = Fake(disks=[Fake(key="scsi0", storage=storage), Fake(key="scsi1", storage="other")])
    monkeypatch.setattr(departure.read, "config", lambda *_given: config)
    leaving = departure.DiskDeparture(
        Fake(session=None), Fake(guest=WEB, keys=["scsi0"], source="old", target="new"), False
    )
    now = Fake(guest={100: Guest(100, "qemu", node, name)}.get)
    assert refuses(Conflict, leaving.require_as_planned, now) is refused


@pytest.mark.parametrize(
    ("now", "offline", "removes", "words"),
    [
        ({}, [], True, ""),
        ({"extra": [], "missing": []}, [], True, ""),
        ({"guest": Guest(100, "qemu", "pve2", "db")}, [], True, "is db now"),
        ({"guest": Guest(100, "qemu", "pve2")}, [], True, ""),
        ({}, ["pve2"], True, "last copy"),
        ({"extra": ["pve4"]}, ["pve2"], False, ""),
        ({"extra": ["pve4"]}, [], True, "since the plan"),
        ({"changed": ["pve4"]}, [], False, "since the plan"),
    ],
)
def test_only_the_planned_replicas_change(now, offline, removes, words):
    planned = {"guest": WEB, "extra": ["pve3"], "missing": ["pve1"], "changed": []}
    why = replicas.why_plan_is_outdated(
        Fake(state=Fake(offline=offline)), Fake(**planned), Fake(**planned | now), removes
    )
    assert words in why and bool(why) is bool(words)
