# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""How the guests of a record are shut down together, and started again in their order."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.power import reboot, recorded
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.together import Shutdown
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.startup import Startup
from tests.unit.checks.made import CT, VM
from tests.unit.move.canned import Canned

OFF_CT = replace(CT, status="stopped")


@pytest.mark.parametrize(("vmids", "waits"), [([104, 200], True), ([104], False), ([], False)])
def test_the_list_of_guests_has_to_show_the_starts(vmids, waits):
    session = Canned(guests=[VM, OFF_CT])
    recorded.wait_until_listed_as_running(session, vmids)
    assert (session.clock.monotonic() > 0, bool(session.asked)) == (waits, bool(vmids))


def item(guest=VM, config=None, servers=(), **startup):
    return Shutdown(guest, config, Startup(**startup), 0, servers)


def later(command, vmid):
    return f"systemd-run --unit=pve-mobility-start-{vmid} --collect sh -c '{command}'"


def test_the_script_starts_each_group_again_unless_the_node_reboots():
    start_vm = f"qm start 104 || {later('qm wait 104 --timeout 900 && qm start 104', 104)}; sleep 7"
    start_ct = f"pct start 200 || {later('lxc-wait -n 200 -s STOPPED -t 900 && pct start 200', 200)}"
    inner = (
        "pct shutdown 200 --timeout 180 & lxc-wait -n 200 -s STOPPED -t 375 && wait &&"
        f" {{ systemctl reboot && exit 0; }}; {start_ct}"
    )
    assert (
        reboot.reboot_script([[item(up_s=7)], [item(CT)]])
        == f"qm shutdown 104 --timeout 180 & qm wait 104 --timeout 375 && wait && {{ {inner}; }}; {start_vm}; exit 1"
    )
