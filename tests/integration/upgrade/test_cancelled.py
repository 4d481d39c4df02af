# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""An upgrade under the real ansible-runner, with a new home folder for each job, and at a real terminal."""

from __future__ import annotations

import signal

import ansible_runner
import pexpect
import pytest

from tests.helpers.harness import HUNG, controller, inventory_of, running_lab
from tests.integration.upgrade.playbook import CLUSTER, RUNS, guests, node_states


def job(lab, folder, cancel_at=None, **variables):
    """Return the runner. :param cancel_at: the name of a task."""
    (folder / "project").mkdir(parents=True)
    seen = set()
    return ansible_runner.run(
        private_data_dir=str(folder),
        playbook="pve.mobility.rolling_upgrade",
        inventory=str(inventory_of(lab, folder)),
        extravars=variables,
        envvars={**lab.environment, "HOME": str(folder), "XDG_STATE_HOME": "", "ANSIBLE_PIPELINING": "1"},
        settings={"pexpect_timeout": 0.1},
        event_handler=lambda event: seen.add(event.get("event_data", {}).get("task", "")) or True,
        cancel_callback=lambda: cancel_at in seen,
        quiet=True,
    )


def events(runner, name):
    return [event["event_data"] for event in runner.events if event["event"] == name]


def test_a_cancelled_upgrade_is_finished_by_a_new_job(tmp_path):
    with running_lab(CLUSTER, speed=60.0) as lab:
        (refusal,) = events(job(lab, tmp_path / "unasked"), "runner_on_failed")
        assert refusal["task"] == "Check the variables, and look for an unfinished upgrade"
        assert "auto=true" in refusal["res"]["msg"]
        assert lab.writes() == []

        first = job(lab, tmp_path / "first", "Wait for the installation", auto=True, pinned="stop", nodes="PVE1")
        assert first.status == "canceled"
        assert guests(lab)[120]["status"] != "running"

        second = job(lab, tmp_path / "second", auto=True)
        assert [event["res"] for event in events(second, "runner_on_failed")] == []
        (stats,) = events(second, "playbook_on_stats")
        assert stats["artifact_data"]["pve_mobility"]["localhost"]["upgrade_step"]["finished"] is True
        assert {vmid for vmid, row in guests(lab).items() if row["status"] == "running"} == RUNS
        assert node_states(lab) == {"online"}
        assert lab.api("/nodes/pve1/status")["current-kernel"]["release"] == "7.0.2-1-pve"
        assert [row["poolid"] for row in lab.api("/pools")] == ["pve-mobility"]


@pytest.mark.long
def test_a_later_job_can_forbid_to_shut_guests_down(tmp_path):
    with running_lab(CLUSTER, speed=60.0) as lab:
        first = job(lab, tmp_path / "first", auto=True, pinned="stop", max_nodes=1, rolling_upgrade_last=["pve1"])
        assert first.status == "successful"
        (refusal,) = events(job(lab, tmp_path / "second", auto=True, pinned="fail"), "runner_on_failed")
        assert "120" in refusal["res"]["msg"]
        assert guests(lab)[120]["status"] == "running"


@pytest.mark.parametrize(("answer", "outcome"), [("no", "The answer was not yes"), ("yes", "Upgrading pve2")])
def test_the_plan_is_confirmed_at_a_terminal(tmp_path, answer, outcome):
    with running_lab(CLUSTER, speed=60.0) as lab:
        inventory = inventory_of(lab, tmp_path)
        given = '{"nodes": "pve2", "rolling_upgrade_needs": {"pve2": {"reboot": false}}}'
        arguments = ["-i", str(inventory), "pve.mobility.rolling_upgrade", "-e", given, "-e", f"folder={tmp_path}"]
        with pexpect.spawn("ansible-playbook", arguments, env=controller(lab), timeout=HUNG) as terminal:
            terminal.expect("Type yes to start")
            assert lab.writes() == []
            # Ansible drops what is typed until just after it has printed the question.
            while terminal.expect([outcome, pexpect.TIMEOUT], timeout=1):
                terminal.send(f"{answer}\r")
            # pexpect itself only waits a moment for the end of the process.
            terminal.kill(signal.SIGKILL)
            terminal.wait()
        assert answer == "yes" or lab.writes() == []
