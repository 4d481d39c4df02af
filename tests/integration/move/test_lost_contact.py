# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``migrate`` when the controller, the API host or the time gives out while a guest is on its way."""

from __future__ import annotations

import re
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import NodeUnreachable
from ansible_collections.pve.mobility.plugins.module_utils.execution.executor.batch import migrate_one
from ansible_collections.pve.mobility.plugins.module_utils.execution.move.request import MoveRequest
from tests.helpers import client
from tests.helpers.clusters import VARIABLES, cluster
from tests.helpers.harness import INTEGRATION, Lab, Outcome, play, running_lab
from tests.helpers.inprocess import LabSession


def run(name: str, lab: Lab, environment: dict[str, str] | None = None, **variables: Any) -> Outcome:
    path = INTEGRATION / "playbooks" / f"{name}.yml"
    return play(path, lab, variables={**VARIABLES, **variables}, environment=environment)


@contextmanager
def in_mid_move(lab: Lab, node: str, action: str) -> Iterator[None]:
    """Do something to a node ten seconds after the first write."""

    over = threading.Event()

    def villain() -> None:
        while not lab.writes():
            if over.wait(0.05):
                return
        lab.control("POST", "/advance", {"seconds": 10})
        lab.control("POST", "/node", {"node": node, "action": action})

    thread = threading.Thread(target=villain)
    thread.start()
    yield
    over.set()
    thread.join()


def test_a_timeout_leaves_the_move_running_and_the_next_run_adopts_it() -> None:
    with running_lab(cluster(datacenter={"bwlimit": {"migration": 20480}})) as lab:
        outcome = run("timeout", lab)
        assert outcome.code == 0, outcome.text


def test_progress_is_shown_while_disks_travel() -> None:
    with running_lab(cluster(datacenter={"bwlimit": {"migration": 20480}})) as lab:
        outcome = run("plain_move", lab)
        assert outcome.code == 0, outcome.text
        assert re.search(
            r"  102 disks  pve1 → pve2  disks \d+ %  [\d.]+ of 8 GiB  [\d.]+ MiB/s  .* left\n", outcome.text
        )
        assert re.search(r"  102 disks  pve1 → pve2  done in \d+ min( \d+ s)?, paused for \d+ ms plus", outcome.text)


def test_a_move_to_another_node_is_a_conflict() -> None:
    with running_lab(cluster(datacenter={"bwlimit": {"migration": 20480}})) as lab:
        outcome = run("conflict", lab)
        assert outcome.code == 0, outcome.text


def test_cancelled_on_timeout() -> None:
    with running_lab(cluster(datacenter={"bwlimit": {"migration": 20480}})) as lab:
        outcome = run("cancelled", lab)
        assert outcome.code == 0, outcome.text


@pytest.mark.parametrize("cut", ["before", "after"])
def test_a_request_without_an_answer_is_never_sent_twice(cut: str) -> None:
    fault = {"match": {"method": "POST", "path": "/migrate$"}, "effect": {"cut": cut}, "count": 1}
    with running_lab(cluster(faults=[fault])) as lab:
        outcome = run("unanswered", lab, started=cut == "after")
        assert outcome.code == 0, outcome.text
        posts = [row for row in lab.requests() if row["method"] == "POST" and row["path"].endswith("/migrate")]
        assert len(posts) == 1


def test_an_answer_lost_between_two_nodes_is_no_refusal() -> None:
    fault = {"match": {"method": "POST", "path": "/migrate$"}, "effect": {"status": 596, "reason": "timed out"}}
    with running_lab(cluster(faults=[fault])) as lab:
        outcome = run("unanswered", lab, started=False)
        assert outcome.code == 0, outcome.text
        assert len([row for row in lab.requests() if row["path"].endswith("/migrate") and row["write"]]) == 1


@pytest.mark.parametrize("action", ["power-off", "cut", "proxy-stop"])
def test_the_api_host_dies_in_mid_move(action: str) -> None:
    # pve3 is asked first; it is neither source nor target.
    with running_lab(cluster(datacenter={"bwlimit": {"migration": 20480}})) as lab:
        hosts = lab.info["hosts"]
        environment = {"PVE_MOBILITY_HOSTS": f"{hosts[2]},{hosts[0]}", "PROXMOX_API_TIMEOUT": "10"}
        with in_mid_move(lab, "pve3", action):
            outcome = run("plain_move", lab, environment=environment)
        assert outcome.code == 0, outcome.text


def test_the_target_loses_power_in_mid_move() -> None:
    expected = {
        "move": {"guest": 102, "target": "pve2"},
        "same_in_check_mode": False,
        "kind": "task_failed",
        "words": ["pve2 went offline", "on pve1 and runs", "no lock remains", "tank:vm-102-disk-0 on pve2"],
    }
    with running_lab(cluster(datacenter={"bwlimit": {"migration": 20480}})) as lab:
        with in_mid_move(lab, "pve2", "power-off"):
            outcome = run("refused", lab, **expected)
        assert outcome.code == 0, outcome.text


class Slow(LabSession):
    """On a machine that is busy, half a minute passes before tasks are looked for."""

    def _ask(self, method: str, path: str, params: Mapping[str, Any]) -> Any:
        if path.endswith("/tasks"):
            self._lab.advance(30)
        return super()._ask(method, path, params)


class Stuck(LabSession):
    """After the move has started, no API host answers one request, and that takes ten minutes."""

    started = False

    def _ask(self, method: str, path: str, params: Mapping[str, Any]) -> Any:
        if self.started and method == "GET":
            self.started = False
            self._lab.advance(600)
            raise NodeUnreachable("No API host answers.")
        self.started = method == "POST"
        return super()._ask(method, path, params)


@pytest.mark.parametrize("vmid", ["102", "110"], ids=["plain", "under HA"])
def test_one_request_without_an_answer_does_not_lose_a_move(vmid: str) -> None:
    lab = client.Lab.from_dict(cluster())
    session = Stuck(lab)
    result = migrate_one(session, MoveRequest(vmid, ("pve3",)))
    assert (result["changed"], result["node"]) == (True, "pve3")


def test_a_move_under_ha_that_is_over_between_two_looks_has_worked() -> None:
    lab = client.Lab.from_dict(cluster())
    session = Slow(lab)
    result = migrate_one(session, MoveRequest("110", ("pve3",)))
    assert (result["changed"], result["node"]) == (True, "pve3")
