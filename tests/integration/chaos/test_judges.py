# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The shared judges fail when something is wrong. The other judges are tried beside their runs."""

from __future__ import annotations

import random
from collections.abc import Iterator
from typing import Any
from unittest.mock import Mock

import pytest

from ansible_collections.pve.mobility.plugins.modules import drain, migrate
from tests.helpers import by_token, drift_case, drill_kill, truth
from tests.helpers.client import Lab
from tests.helpers.clusters import cluster
from tests.helpers.harness import running_lab
from tests.helpers.schema import Schema
from tests.helpers.two_clusters import TwoClusters
from tests.helpers.wire import ACCESS, connected, scratch
from tests.integration.chaos import (
    bad_input,
    bad_variables,
    drift,
    drift_operator,
    drift_year,
    newcomer,
    remote,
    tokens,
)
from tests.integration.chaos.controllers import Controllers
from tests.integration.chaos.upgrades import UpgradeChaos

MOVE = {"guest": "100", "target": "pve2"}


@pytest.fixture(autouse=True)
def own_folder() -> Iterator[None]:
    with scratch():
        yield


@pytest.fixture
def crashing(monkeypatch: pytest.MonkeyPatch) -> Lab:
    """Return a lab on which ``migrate`` has an internal error."""
    monkeypatch.setattr(migrate, "migrate", Mock(side_effect=KeyError("planted")))
    return Lab.from_dict(cluster())


def test_a_crash_is_not_the_failure_that_a_test_expects(crashing: Lab) -> None:
    with pytest.raises(AssertionError, match="planted"):
        by_token.fails(crashing, "migrate", **MOVE)


def test_a_crash_is_not_the_refusal_of_a_token(crashing: Lab) -> None:
    with pytest.raises(AssertionError, match="planted"):
        list(tokens.one_run(8))


def test_a_crash_is_no_answer_to_bad_input(crashing: Lab) -> None:
    with connected(crashing):
        answer = bad_input._tried(crashing, "migrate", MOVE | ACCESS | {"api_host": "pve1"})
    assert answer.kind == "internal" and answer.wrong


def test_a_request_that_is_not_published_is_found(tmp_path, monkeypatch) -> None:
    (tmp_path / "paths").write_text("/version GET\n")
    monkeypatch.setattr("tests.helpers.schema.PATHS", tmp_path / "paths")
    requests = [{"method": "GET", "path": path, "params": {}} for path in ("/version", "/versions")]
    assert len(list(Schema().violations(requests))) == 1


def test_a_drain_that_moves_nothing_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(drain, "leave_service", lambda *_given, **_named: {"changed": True, "empty": True})
    assert "stuck" in dict(next(newcomer.visit(0)).wrong)
    assert "wrongly_empty" in Controllers(0).run().bad


def test_a_guest_that_a_drill_leaves_behind_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    def leave_guest(lab: Lab, *_step: Any) -> None:
        lab.request("POST", "/nodes/pve1/qemu", {"vmid": 9999})

    monkeypatch.setattr(drill_kill, "drill", leave_guest)
    assert drill_kill.killed(0, 1)[0]


def test_the_reboot_of_a_node_with_guests_is_found() -> None:
    chaos = UpgradeChaos(0)
    node = next(node for node in chaos.cluster.nodes.values() if node.running)
    chaos.restart(chaos.cluster, node, "reboot")
    assert chaos.wrong


def test_a_guest_that_is_not_in_the_other_cluster_is_found() -> None:
    file, _options = remote.draw(random.Random(0))
    found = remote._judge(TwoClusters(file), file["guests"][100], 100, 9999, {"current_disks": "target"}, power=False)
    assert "lost" in dict(found)


def test_drift_that_is_missed_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (drift, drift_year):
        monkeypatch.setattr(module, "not_in_order", lambda *_given: {})
    with pytest.raises(AssertionError):
        drift.one(0)
    with pytest.raises(AssertionError):
        drift_year.live(7, seed=0)


def test_a_check_of_apply_that_writes_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    def write_and_run(lab: Lab, name: str, **options: Any) -> dict[str, Any]:
        lab.put("/cluster/options", {"description": "planted"})
        return drift_case.run(lab, name, **options)

    monkeypatch.setattr(drift_operator, "run", write_and_run)
    with pytest.raises(AssertionError, match="has written"):
        drift_operator.one(random.Random(0))


@pytest.mark.parametrize(("printed", "is_wrong"), [("fatal: 'item' is undefined", True), ("fatal: Set node.", False)])
def test_an_error_of_a_template_is_no_answer_to_a_bad_variable(printed, is_wrong, monkeypatch, tmp_path):
    monkeypatch.setattr(bad_variables, "play", Mock(return_value=Mock(code=2, text=printed)))
    assert bool(bad_variables._tried(Mock(writes=list), tmp_path, "audit", "", {}).wrong) is is_wrong


def test_a_migration_that_is_only_claimed_is_found(monkeypatch):
    monkeypatch.setattr(truth, "migrate_one", Mock(return_value={"moved": True}))
    with running_lab(cluster(), 50.0) as lab:
        assert truth.move(lab, 110)[1] == {"claimed": True, "true": False, "why": ""}
