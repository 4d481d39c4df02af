# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The script by which a node shuts its guests down and reboots, in a real shell. Its programs only keep a log."""

import subprocess

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.power.reboot import reboot_script
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.together import Shutdown
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.startup import Startup

PROGRAMS = ("qm", "pct", "lxc-wait", "ha-manager", "systemctl", "systemd-run", "sleep")
STUB = """#!/bin/sh
line="${0##*/} $*"
echo "$line" >>"$LOG"
case "$line" in $FAILS | $FAILS_TOO) exit 1 ;; esac
"""


def shutdown(vmid, kind="qemu", hastate=None):
    guest = Guest(vmid, kind, "pve1", status="running", hastate=hastate)
    return Shutdown(guest, None, Startup(), chosen_s=0, servers=())


GROUPS = [[shutdown(101, hastate="started"), shutdown(200, "lxc")], [shutdown(100)]]


def run(folder, fails="", fails_too="", guest_runs=False):
    """Return the exit status, and the commands that change something. No program of this machine is on the path."""
    for program in PROGRAMS:
        (folder / program).write_text(STUB)
        (folder / program).chmod(0o755)
    (folder / "pgrep").write_text(f"#!/bin/sh\nexit {int(not guest_runs)}\n")
    (folder / "pgrep").chmod(0o755)
    settings = {"PATH": str(folder), "LOG": str(folder / "log"), "FAILS": fails, "FAILS_TOO": fails_too}
    status = subprocess.run(["/bin/sh", "-c", reboot_script(GROUPS)], env=settings, check=False).returncode
    lines = (folder / "log").read_text().splitlines()
    return status, [" ".join(line.split()[:3]) for line in lines if not line.startswith(("qm wait", "lxc", "sleep"))]


def test_the_groups_go_down_in_turn_and_the_node_reboots(tmp_path):
    status, log = run(tmp_path)
    assert (status, sorted(log[:2])) == (0, ["pct shutdown 200", "qm shutdown 101"])
    assert log[2:] == ["qm shutdown 100", "systemctl stop pve-ha-lrm", "ha-manager set vm:101", "systemctl reboot"]


def test_a_guest_that_stays_on_is_watched_and_no_later_group_is_touched(tmp_path):
    status, log = run(tmp_path, "lxc-wait*", "pct start*")
    assert status == 1
    assert {"ha-manager set vm:101", "systemd-run --unit=pve-mobility-start-200 --collect"} <= set(log)
    assert not [line for line in log if line.startswith("systemctl") or "100" in line]


def test_a_guest_that_ha_has_given_up_is_disabled_first(tmp_path):
    run(tmp_path, "lxc-wait*", "*--state started")
    states = [line.split()[-1] for line in (tmp_path / "log").read_text().splitlines() if "--state" in line]
    assert states == ["started", "disabled", "started"]


@pytest.mark.parametrize("failing", ["systemctl stop*", "systemctl reboot"])
def test_a_reboot_that_fails_starts_everything_again(tmp_path, failing):
    status, log = run(tmp_path, failing)
    assert status == 1
    assert log[-4:] == ["systemctl start pve-ha-lrm", "qm start 100", "ha-manager set vm:101", "pct start 200"]


def test_a_guest_that_has_come_meanwhile_prevents_the_reboot(tmp_path):
    status, log = run(tmp_path, guest_runs=True)
    assert status == 1 and "systemctl reboot" not in log
    assert log[-4:] == ["systemctl start pve-ha-lrm", "qm start 100", "ha-manager set vm:101", "pct start 200"]
