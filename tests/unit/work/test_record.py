# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""One run at a time owns a record, and no debt that was saved is lost."""

from __future__ import annotations

import base64
import contextlib
import json
import subprocess
import zlib
from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Conflict, MaybeSent, Unsupported
from ansible_collections.pve.mobility.plugins.module_utils.model.record import OwnerProcess, RecordedGuest, RecordOwner
from ansible_collections.pve.mobility.plugins.module_utils.work.owner import NotOwner, task_owner
from ansible_collections.pve.mobility.plugins.module_utils.work.record import LEASE_S, Records
from tests.conformance.client import Lab
from tests.integration.inprocess import LabSession

LAPTOP, AWX = RecordOwner("1", "büro on laptop"), RecordOwner("2", "runner on awx")
DEBT = (RecordedGuest(107, "pve1"),)


@pytest.fixture
def lab(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    return Lab.from_dict({"nodes": ["pve1"]})


def records(lab, place="cluster", **hooks):
    return Records(LabSession(lab, **hooks), place=place)


def pools(lab):
    return [row["poolid"] for row in lab.get("/pools") if "/" in row["poolid"]]


@pytest.mark.parametrize("place", ["cluster", "file"])
def test_debts_outlive_their_run_and_a_settled_record_is_removed(lab, place):
    with records(lab, place).acquire("drain", "pve1") as first:
        first.save(stopped=DEBT, data={"options": [1, None]})
    assert (len(pools(lab)), len(first.warnings)) == ((1, 0) if place == "cluster" else (0, 1))
    with records(lab).acquire("drain", "pve1") as second:
        assert (second.record.stopped, second.record.data, second.warnings) == (DEBT, {"options": [1, None]}, ())
        second.save(stopped=(), data={})
    assert records(lab).all() == []


def test_a_second_run_is_refused_until_the_lease_has_run_out(lab):
    records(lab).acquire("upgrade", owner=LAPTOP).save(step="installing on pve1")
    for _task in range(2):
        lab.advance(LEASE_S - 10)
        with pytest.raises(Conflict, match=r"büro on laptop is at work, since 20.*installing on pve1.*take_over=true"):
            records(lab).acquire("upgrade", owner=AWX)
        records(lab).attach("upgrade", owner=LAPTOP)
    lab.advance(LEASE_S + 2)
    assert records(lab).acquire("upgrade", owner=AWX).previous.owner == LAPTOP
    with pytest.raises(NotOwner, match="taken over by runner on awx"):
        records(lab).attach("upgrade", owner=LAPTOP)


def test_a_dead_owner_on_this_machine_is_not_waited_for(lab):
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
        owner = replace(task_owner(), processes=(OwnerProcess(process.pid),))
        records(lab).acquire("upgrade", owner=owner)
        with pytest.raises(Conflict):
            records(lab).acquire("upgrade")
    assert records(lab).acquire("upgrade").previous.owner == owner


@pytest.mark.parametrize("finishes", [False, True])
@pytest.mark.parametrize("paused_at", range(1, 13))
def test_a_takeover_between_any_two_requests_has_one_winner(lab, paused_at, finishes):
    taken = []

    def take_over(number):
        if number == paused_at:
            if finishes:
                records(lab).acquire("upgrade", owner=AWX, take_over=True).close()
                lab.advance(10)
            taken.append(records(lab).acquire("upgrade", owner=AWX, take_over=True))
            taken[0].save(away=DEBT)

    with contextlib.suppress(Conflict):
        records(lab, before=take_over).acquire("upgrade", owner=LAPTOP).save(stopped=DEBT)
        assert finishes or taken[0].record.stopped == DEBT
    taken[0].check()
    assert (records(lab).find("upgrade").away, len(pools(lab))) == (DEBT, 1)


@pytest.mark.parametrize("lost", range(4))
def test_a_lost_answer_to_a_write_changes_nothing(lab, lost):
    writes = []

    def lose(_number):
        (last,) = lab.gateway.log.since(lab.gateway.log.requests - 1)
        if last.write:
            writes.append(last)
            if len(writes) == lost + 1:
                raise MaybeSent("no answer")

    store = records(lab, after=lose)
    store.acquire("upgrade").save(stopped=DEBT)
    assert len(writes) > lost
    assert (records(lab).find("upgrade").stopped, len(pools(lab))) == (DEBT, 1)


def packed(**values):
    return "[format 1] " + base64.b64encode(zlib.compress(json.dumps({"kind": "upgrade", **values}).encode())).decode()


@pytest.mark.parametrize(
    "text",
    [
        "what is this?",
        packed()[:-4],
        packed(kind="drain"),
        packed(cordoned=["../access"]),
        packed(stopped=[{"vmid": "107", "node": "pve1"}]),
        packed(step="\x1b[2J"),
        packed(since=10**30),
        packed(data={"big": "x" * 3_000_000}),
        "[format 2] anything",
    ],
    ids=range(9),
)
def test_an_unreadable_record_is_kept_until_it_is_discarded(lab, text):
    records(lab).acquire("upgrade").release(stopped=DEBT)
    lab.request("PUT", "/pools", {"poolid": pools(lab)[0], "comment": text})
    with pytest.raises(Unsupported if "format 2" in text else Conflict, match=r"cannot be read.*state=abandoned"):
        records(lab).acquire("upgrade", take_over=True)
    records(lab).acquire("upgrade", take_over=True, discard=True).release()
    assert pools(lab) == []


def test_the_owner_repairs_its_edited_record(lab):
    lease = records(lab).acquire("upgrade")
    lease.save(stopped=DEBT)
    lab.request("PUT", "/pools", {"poolid": pools(lab)[0], "comment": "edited"})
    lease.check()
    assert records(lab).find("upgrade").stopped == DEBT


def test_all_records_together_stay_small(lab):
    away = tuple(RecordedGuest(vmid, "pve1") for vmid in range(100, 12_000))
    records(lab).acquire("drain", "pve1").save(away=away)
    with pytest.raises(Conflict, match="would exceed 64 KB"):
        records(lab).acquire("drain", "pve2").save(away=away)


def test_a_full_user_configuration_is_explained():
    reason = "create pool failed: unable to write '/etc/pve/user.cfg.tmp.1' - File too large"
    fault = {"match": {"method": "POST", "path": "/pools"}, "effect": {"status": 500, "reason": reason}}
    with pytest.raises(Conflict, match=r"user\.cfg.*record=file"):
        records(Lab.from_dict({"nodes": ["pve1"], "faults": [fault]})).acquire("drain", "pve1")
