# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A loop over ``migrate`` stops shutting guests down when one has not come back, as a list does."""

import json

import pytest

from tests.helpers.harness import play, running_lab

pytestmark = pytest.mark.own_lab
NO_START = {"fail": "startup failed"}


@pytest.mark.parametrize(
    ("guest", "keywords"),
    [({"type": "ct"}, {}), ({}, {}), ({"type": "ct", "ha": True}, {}), ({"type": "ct"}, {"async": 300, "poll": 1})],
    ids=["container", "vm", "ha", "async"],
)
def test_one_guest_shows_that_none_would_start(guest, keywords, tmp_path):
    guests = {vmid: {"node": "pve1", "disk": "shared:1G", "running": vmid != 203, **guest} for vmid in range(200, 204)}
    guests[203].pop("ha", None)
    faults = [{"task": task, "effect": NO_START} for task in ("vzstart", "qmstart")]
    if "ha" not in guest:
        faults.append({"task": "vzmigrate", "phase": "start", "effect": NO_START})
    cluster = {"nodes": ["pve1", "pve2", "pve3"], "guests": guests, "faults": faults, "ha": {"settled": True}}
    task = {"pve.mobility.migrate": {"guest": "{{ item }}", "target": "pve2", "mode": "restart"}, "loop": list(guests)}
    playbook = tmp_path / "loop.yml"
    playbook.write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [task | keywords]}]))
    with running_lab(cluster) as lab:
        outcome = play(playbook, lab)
        now = {row["vmid"]: (row["node"], row["status"]) for row in lab.api("/cluster/resources?type=vm")}
    assert now[200][1] == "stopped", outcome.text
    assert now[201] == now[202] == ("pve1", "running"), outcome.text
    assert now[203] == ("pve2", "stopped"), outcome.text
