# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Upgrades and drains are only resumed with the safeguards that they had, unless those are dropped by name."""

from __future__ import annotations

import re

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.work.record import Records
from tests.helpers import drain_case
from tests.helpers.as_user import call
from tests.helpers.upgrade_job import Job, outdated
from tests.helpers.wire import connected, scratch
from tests.integration.upgrade import steps
from tests.integration.upgrade.health_checks import GUESTS, set_failing
from tests.integration.upgrade.steps import job, killed
from tests.releases.stored import unpack

start = steps.start
POLICY = {"proof_by_tag": {"dns": "secret-command", "web": "serves"}, "boot_timeout": "20s", "max_pause": "5s"}


def work(lab):
    (row,) = call(lab, "status_info", {}).result["work"]
    return row


@pytest.mark.many_cases
def test_an_upgrade_is_refused_until_each_is_given_or_dropped(start):
    lab = start(guests=GUESTS | {110: GUESTS[110] | {"tags": "dns"}}, ceph=None)
    failed = job(lab, policy=POLICY, before=lambda _node: set_failing(lab, 110, "secret-command")).run()
    assert "110 app" in failed.error and "health check" in failed.error
    assert work(lab)["safeguards"] == ["max_pause", "proof_by_tag:dns", "proof_by_tag:web", "before"]
    assert "secret-command" not in str(Records(Job(lab).session()).all())
    lab.gateway.log.clear()
    partly = POLICY | {"proof_by_tag": {"web": "serves"}}
    refused = job(lab, policy=partly).run().error
    assert ("drop_safeguards=proof_by_tag:dns,before." in refused, lab.gateway.log.writes) == (True, 0)
    assert "Did you mean proof?" in job(lab, drop_safeguards=["proofs"]).run().error
    advised = re.search(r"drop_safeguards=(\S+)\.", refused)[1].split(",")
    job(lab, policy=partly, drop_safeguards=advised).succeed()
    assert outdated(lab) == []


def test_what_was_dropped_stays_dropped_and_what_was_added_counts(start):
    lab = start(ceph=None)
    killed(lab, "begin_round", after=print)
    killed(lab, "begin_round", take_over=True, drop_safeguards=["after"], before=print)
    assert work(lab)["safeguards"] == ["before"]
    Job(lab, state="abandoned", take_over=True).succeed()


def test_a_record_of_format_2_shows_that_a_proof_was_in_use(tmp_path):
    lab = unpack("1.0.0", "upgrade-proof", tmp_path)
    with scratch(), connected(lab):
        assert work(lab)["safeguards"] == ["proof"]
        assert "started with the safeguard proof" in Job(lab).run().error
        # It does not say which kind.
        Job(lab, policy={"proof_by_tag": {"dns": "true"}}, check=True).succeed()
        Job(lab, drop_safeguards=["proof"]).succeed()
    assert outdated(lab) == []


@pytest.fixture
def drained_in_part(tmp_path, monkeypatch):
    """Two name servers, of which the first no longer serves after its move, and the second has not moved."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    server = {"node": "pve1", "memory": "1G", "disk": "ceph:4G", "agent": 1, "tags": ["dns"]}
    lab = drain_case.start(guests={100: server, 101: server})

    def fail_elsewhere():
        while lab.cluster.fs.vmlist[100].node == "pve1":
            yield lab.engine.sleep(0.1)
        set_failing(lab, 100, "serves")

    lab.engine.spawn(fail_elsewhere())
    options = {"node": "pve1", "proof": "serves", "boot_timeout": "20s", "hooks": ["after_drain"], "parallel": 1}
    lab.cluster.faults.add({"task": "qmigrate", "vmid": 101, "phase": "memory", "effect": {"fail": "no luck"}})
    assert call(lab, "drain", options).failed
    lab.cluster.faults.clear(None)
    return lab, options


@pytest.mark.many_cases
@pytest.mark.parametrize("state", ["drained", "returned"])
def test_a_drain_that_a_proof_has_stopped_does_not_continue_without(drained_in_part, state):
    lab, _options = drained_in_part
    assert work(lab)["safeguards"] == ["proof", "after_drain"]
    refused = call(lab, "drain", {"node": "pve1", "state": state})
    assert ("add drop_safeguards=proof,after_drain." in refused.result["msg"], refused.writes) == (True, [])
    assert not call(lab, "drain", {"node": "pve1", "state": state, "drop_safeguards": ["proof", "after_drain"]}).failed


@pytest.mark.many_cases
def test_after_a_finished_drain_guests_return_without(drained_in_part):
    lab, options = drained_in_part
    set_failing(lab, 100)
    assert not call(lab, "drain", options).failed
    assert work(lab)["safeguards"] == []
    assert not call(lab, "drain", {"node": "pve1", "state": "returned"}).failed
