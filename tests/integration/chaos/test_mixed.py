# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A few runs of :mod:`mixed`, and that its judge can fail."""

import random
from unittest import mock

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.guest import debts
from ansible_collections.pve.mobility.plugins.module_utils.execution.power import recorded
from tests.helpers.wire import scratch
from tests.integration.chaos import drift_operator, mixed


def calm():
    play = mixed.Run(0)
    play.calm = True
    return play


@pytest.mark.parametrize("seed", [17, 22, 151, 10121, 10177, 10345, 30029])
def test_no_guest_loses_anything(seed):
    mixed.one(seed)


def test_the_judge_sees_a_stranger_that_is_started(monkeypatch):
    monkeypatch.setattr(recorded, "stopped_by_owners", lambda *_given: set())
    play = calm()
    play.drain("pve1")
    mixed.world.delete_guest(play.lab, mixed.ERP)
    play.judge.deleted(mixed.ERP)
    mixed.world.create_guest(play.lab, mixed.ERP, "new", "pve4", storage="nas")
    with mock.patch.object(debts, "why_void", return_value=""), pytest.raises(mixed.Wrong, match="stranger started"):
        play.finish()


def test_a_replicated_guest_goes_back_the_way_it_came():
    play = calm()
    for vmid in (mixed.DB, mixed.MAIL):
        play.lab.wait_task(play.lab.post(f"/nodes/pve1/qemu/{vmid}/status/stop"))
    play.lab.advance(20)
    for node, target in (("pve1", "pve2"), ("pve2", "pve3")):
        assert play.module("drain", node=node, to=[target])["empty"]
    left = play.module("drain", node="pve1", state="returned")["failure"]["left"]
    assert {row["vmid"] for row in left} == {mixed.DB, mixed.MAIL}
    assert "finish or abandon the drain of pve2 first" in left[0]["why"]
    for node in ("pve2", "pve1"):
        assert play.module("drain", node=node, state="returned")["left"] == []
    assert play.judge.places()[mixed.DB] == "pve1"
    assert set(mixed.world.replica_sets(play.lab)[mixed.DB]) == {"pve1", "pve2"}


def test_a_guest_that_was_left_off_is_shown_until_its_return_starts_it():
    play = calm()
    play.drain("pve1")
    play.lab.cluster.faults.add(mixed.FAULTS[-1])
    play.move_disk()
    assert "pct start 104" in play.status()
    play.drain("pve1", "returned")
    assert play.lab.cluster.is_running(play.lab.cluster.fs.vmlist[104])
    assert "104" not in play.status()


def test_apply_plans_no_replica_of_a_guest_that_ha_has_parted_from_its_disk():
    with scratch():
        drift_operator.one(random.Random(2983))
