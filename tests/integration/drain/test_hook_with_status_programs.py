# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A hook that asks a node of the lab for its quorum and its guests, as procedures by hand do."""

import pytest

from tests.helpers.harness import running_lab
from tests.integration.api.site import Site, ok

pytestmark = pytest.mark.own_lab

CLUSTER = {"nodes": ["pve1", "pve2", "pve3"], "guests": {100: {"node": "pve1", "memory": "1G", "disk": "shared:1G"}}}
SCRIPT = "pvecm status | grep Quorate:; qm list | grep -c running; pct list | grep -c running; true"
TASKS = [
    {"shell": SCRIPT, "delegate_to": "pve1", "register": "seen"},
    {"debug": {"msg": "seen {{ seen.stdout.split() | join(' ') }}"}},
]


@pytest.mark.plain_cluster("names")
def test_a_hook_reads_the_quorum_and_the_guests_of_a_node(tmp_path):
    with running_lab(CLUSTER, speed=60.0) as lab:
        site = Site(lab, tmp_path)
        site.write("hook.yml", TASKS)
        options = ("-e", "node=pve1", "-e", f"before_drain={tmp_path / 'hook.yml'}")
        said = ok(site.run("pve.mobility.evacuate_node", *options, environment={"XDG_STATE_HOME": str(tmp_path)}))
        assert "seen Quorate: Yes 1 0" in said

        for node in ("pve2", "pve3"):
            lab.control("POST", "/node", {"node": node, "action": "power-off"})
        lab.control("POST", "/advance", {"seconds": 10})
        site.write("alone.yml", [{"hosts": "localhost", "gather_facts": False, "tasks": TASKS}])
        assert "seen Quorate: No 0 0" in ok(site.run("alone.yml"))
