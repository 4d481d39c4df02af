# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node loses its power. This file comes late, because an unfinished recovery would block other work."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.acceptance.judge import dataset_path
from tests.acceptance.linux import EMPTY
from tests.acceptance.usual_guests import CONTROL, FILES, SHOP, UEFI, WEB

pytestmark = pytest.mark.usefixtures("zfs")


def runs(cluster, place):
    return cluster.get(f"{place}/status/current")["status"] == "running"


def runs_elsewhere(cluster, place, node):
    return place.split("/")[2] != node and runs(cluster, place)


@pytest.mark.covers("recover_node")
def test_recover_node_starts_the_replicas_and_keeps_what_the_dead_node_wrote(
    cluster, stage, guests, doomed, user, judge
):
    survivor = cluster.nodes[1]
    user.grant_for("recover_node")
    stage.write_marks(WEB)
    not_replicated = judge.guests()[WEB].marks["virtio0"]
    cluster.cut_power(doomed)
    if stage.survives_a_node:
        cluster.wait("HA to start its guest", lambda: runs_elsewhere(cluster, judge.places()[SHOP], doomed))
    command = f"recover_node -e node={doomed} -e exclude={UEFI}"
    votes = "" if stage.survives_a_node else "-e lower_expected_votes=true"
    user.playbook(f"{command} -e powered_off={doomed} {votes}")
    rebooted = guests | {SHOP: replace(guests[SHOP], memory=guests[SHOP].memory and EMPTY)}
    recovered = {vmid: replace(rebooted[vmid], node=survivor, replicas=[]) for vmid in (WEB, FILES, SHOP)}
    assert judge.guests() == {vmid: guest for vmid, guest in guests.items() if guest.node != doomed} | recovered

    cluster.restore_power(doomed)
    # HA now starts the guest that no other node could take. That is no change by the playbook.
    stage.wait_for_ha()
    if CONTROL[0] in guests:
        cluster.wait("HA to start the guest that it keeps apart", lambda: runs(cluster, judge.places()[CONTROL[0]]))
    user.playbook(f"recover_node -e node={doomed} -e state=returned")
    stage.wait_for_ha()
    after = judge.guests()
    assert after == guests | {SHOP: replace(rebooted[SHOP], node=after[SHOP].node)}
    kept = [name for name in judge.datasets(doomed, stage.dataset) if "/kept-" in name and f"-{WEB}-disk" in name]
    assert not_replicated in [judge.mark(doomed, dataset_path(name)) for name in kept]
    stage.wait_for_replicas()
    assert judge.marks_on(survivor, WEB) == guests[WEB].marks
    if guests[SHOP].memory:
        # The next test then finds the usual guests as they were.
        stage.fill_memory(judge.places()[SHOP], guests[SHOP].memory)
