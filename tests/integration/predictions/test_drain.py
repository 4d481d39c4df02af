# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``preflight scope=drain`` shows the plan that ``drain`` carries out, and both say the same about safety."""

from __future__ import annotations

from pathlib import Path

import pytest
from hypothesis import given

from ansible_collections.pve.mobility.plugins.module_utils.checks.judge import move_kinds
from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.drain import run as drain
from ansible_collections.pve.mobility.plugins.module_utils.execution.drain.request import DrainRequest, from_options
from ansible_collections.pve.mobility.plugins.module_utils.execution.snapshot.collect import (
    SnapshotParts,
    collect_snapshot,
)
from ansible_collections.pve.mobility.plugins.module_utils.planning.drain import plan_drain
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.options import Options
from ansible_collections.pve.mobility.plugins.module_utils.planning.placement.policy import Policy
from ansible_collections.pve.mobility.plugins.module_utils.planning.preflight import check_drain
from ansible_collections.pve.mobility.plugins.plugin_utils import preflight_result
from tests.helpers.client import Lab
from tests.helpers.inprocess import LabSession
from tests.integration.predictions.check_mode import check_mode
from tests.integration.predictions.draw import draw
from tests.integration.predictions.run import BEFORE, BEFORE_WITH_HA
from tests.unit.placement.samples import SEEDS, WISHES, clusters
from tests.unit.placement.world import Wish
from tests.unit.placement.world import draw as draw_state
from tools.area import CHECKOUT


@pytest.mark.parametrize("first", range(180, 300, 30))
def test_preflight_shows_what_drain_would_do(first: int, tmp_path: Path) -> None:
    for seed in range(first, first + 30):
        case = draw(seed)
        lab = Lab.from_dict(case.cluster)
        lab.advance(BEFORE_WITH_HA if "ha" in case.cluster else BEFORE)
        node = next(node.name for node in lab.cluster.nodes.values() if node.up and lab.cluster.quorate(node))
        options = Options(with_local_disks=case.with_local_disks, storage_map=case.storage_map)
        session = LabSession(lab, node=node)
        source = case.cluster["guests"][case.guest]["node"]
        verdict = check_drain(collect_snapshot(session, SnapshotParts()), source, options=options)
        begins, result = check_mode(session, lab, DrainRequest(source, Policy(options), journal=tmp_path / "none"))
        moves = {move["guest"]: move["target"] for move in result["plan"]["moves"]}
        assert verdict.ok is begins, case.text()
        assert {item.guest.vmid: item.target for item in verdict.proposals if item.target} == moves, case.text()
        assert {item.guest.vmid for item in verdict.proposals if not item.target} == {
            row["vmid"] for row in result["left"]
        }


def test_drain_carries_out_the_plan_that_preflight_returned(tmp_path: Path) -> None:
    lab = Lab.from_file(CHECKOUT / "lab" / "pve_lab" / "clusters" / "five-nodes.yml")
    lab.advance(BEFORE_WITH_HA)
    session = LabSession(lab)
    state = collect_snapshot(session, SnapshotParts())
    shown = preflight_result.result(state, check_drain(state, "pve1"), {})
    options = {"node": "pve1", "plan": shown["plan"], "journal": tmp_path / "journal"}
    done = drain(session, from_options(options))
    assert done["empty"]
    assert {row["vmid"]: row["target"] for row in done["moves"]} == {
        row["guest"]: row["target"] for row in shown["moves"]
    }


@clusters(60)
@given(SEEDS, WISHES)
def test_a_plan_is_ok_when_nothing_blocks(seed: int, wish: Wish) -> None:
    """Also when everything that was found is accepted."""
    state = draw_state(seed, wish)
    node = state.guests[0].node if state.guests else state.nodes[0].name
    for accept in (frozenset[str](), frozenset({"pinned"}), frozenset(move_kinds())):
        options = Options(accept)
        verdict = check_drain(state, node, options=options)
        assert verdict.ok is plan_drain(state, node, Policy(options)).ok
        assert {item.guest.vmid for item in verdict.proposals} >= {guest.vmid for guest in state.guests_on(node)}
