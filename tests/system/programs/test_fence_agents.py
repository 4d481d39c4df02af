# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The example for ``fence``, with Debian's ``fence_dummy``, whose power switch is a file."""

from __future__ import annotations

from pathlib import Path

from pve_lab import node_hosts
from tests.helpers.harness import play, running_lab
from tests.helpers.prerequisites import require
from tests.helpers.recovery_case import document, vm
from tools.area import CHECKOUT


def test_guests_start_only_after_the_agent_has_cut_the_power(tmp_path):
    require("fence-agents")
    if not Path("/usr/sbin/fence_dummy").exists():
        require("fence-agents-dummy")
    switch = tmp_path / "power"
    switch.write_text("on")
    (tmp_path / "empty.yml").write_text("---\n")
    with running_lab(document({100: vm()})) as lab:
        inventory = node_hosts.write(tmp_path, lab.info["control"], lab.info["nodes"])

        def recover(fence=CHECKOUT / "docs/examples/fencing/fence.yml", **options):
            device = {"agent": "fence_dummy", "options": {"status_file": str(switch), "power_timeout": 1} | options}
            given = {"node": "pve1", "fence": str(fence), "fence_devices": {"pve1": device}}
            return play("pve.mobility.recover_node", lab, variables=given, inventory=inventory, folder=tmp_path)

        assert "pve1 is online" in recover().text
        lab.control("POST", "/node", {"node": "pve1", "action": "power-off"})
        lab.control("POST", "/advance", {"seconds": 30})
        assert "fence must be a file with tasks" in recover("empty.yml").text
        assert "pve1 is not known to be off" in recover(type="fail").text
        assert (switch.read_text(), lab.writes()) == ("on", [])

        done = recover()
        assert done.code == 0, done.text
        assert switch.read_text() == "off"
        assert lab.api("/nodes/pve2/qemu/100/status/current", 1)["status"] == "running"
