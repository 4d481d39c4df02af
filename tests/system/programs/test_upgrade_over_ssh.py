# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The playbook upgrades a throw-away Debian over OpenSSH, through one fault after the other. The lab is the API."""

from __future__ import annotations

import json
from itertools import count

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.execution.node.restart import COMMAND
from pve_lab.node_hosts import write
from tests.helpers.harness import play, running_lab, webhook
from tests.system.programs.apt_node import NODE, hold_dpkg_lock, installed_root
from tests.system.programs.waiting import until

pytestmark = pytest.mark.long

CLUSTER = {
    "nodes": {"pve1": {}, "pve2": {**NODE, "boot": "20s"}, "pve3": {}},
    "ceph": {},
    "guests": {100: {"node": "pve2", "name": "web", "memory": "1G", "disk": "shared:1G", "ha": True}},
    "ha": {"settled": True},
}
# Ends the test's sshd with all its sessions, and holds up the installation.
CUT = """
kill $(cat /run/sshd.pid) $(ps -o pid= --ppid $(cat /run/sshd.pid)) || true
until [ -e /run/continue ]; do sleep 0.1; done
"""


@pytest.fixture
def lab():
    with running_lab(CLUSTER, speed=30.0) as running:
        yield running


@pytest.fixture
def root(tmp_path, lab):
    with installed_root(tmp_path, lab) as made:
        made.write(
            "/hooks/pve-manager.postinst",
            "[ $1 != configure ] || /usr/local/bin/lab apt-get -y dist-upgrade >/dev/null",
        )
        yield made


@pytest.fixture
def upgrade(tmp_path, lab, root):
    """Return a function that runs the playbook as a new job, expects some words, and returns the report."""
    inventory = write(tmp_path / "hosts", lab.info["control"], lab.info["nodes"])
    groups = json.loads(inventory.read_text(encoding="utf-8"))
    ssh, jobs = root.serve_ssh(tmp_path), count()

    def run(words, *arguments, fails=True, **login):
        groups["pve_nodes"]["hosts"]["pve2"] = ssh | login
        inventory.write_text(json.dumps(groups), encoding="utf-8")
        folder = tmp_path / f"job{next(jobs)}"
        folder.mkdir()
        report = folder / "report.md"
        with webhook() as (url, messages):
            variables = {"auto": True, "nodes": ["pve2"], "report": str(report), "pve_notify_url": url}
            outcome = play(
                "pve.mobility.rolling_upgrade",
                lab,
                *arguments,
                variables=variables,
                inventory=inventory,
                environment={"XDG_STATE_HOME": str(folder), "ANSIBLE_PIPELINING": "1"},
            )
        print(outcome.text)
        assert bool(outcome.code) == fails
        assert words in " ".join(outcome.text.split())
        assert len(messages) == ("--check" not in arguments)
        return report.read_text(encoding="utf-8") if report.exists() else ""

    return run


def held(lab):
    """Return the state of pve2 for HA, and the health checks of Ceph."""
    nodes = lab.api("/cluster/ha/status/manager_status")["manager_status"]["node_status"]
    return nodes["pve2"], list(lab.api("/cluster/ceph/status")["health"]["checks"])


def test_nothing_moves_if_the_installation_would_fail(lab, root, upgrade):
    root.mirror.status = 0
    upgrade("pve2 cannot read its package sources")
    root.mirror.status = 401
    upgrade("Enter a subscription key")
    root.mirror.status = 200
    root.sh("mount -t tmpfs -o size=4k tmpfs /boot")
    upgrade("free on /boot")
    root.sh("umount /boot")
    root.mirror.status = 401
    upgrade("Check mode has not asked the repositories", "--check", fails=False)
    assert lab.writes() == []


@pytest.mark.always
def test_a_user_with_sudo_upgrades_the_node(lab, root, upgrade):
    login = root.allow_sudo()
    upgrade("pve2 does not run commands (Missing sudo password)", **login | {"ansible_become_password": ""})
    assert lab.writes() == []
    upgrade("1 of 1 node done", fails=False, **login)
    assert "start-stop-daemon" in root.sh("cat /run/sudo.log")


def test_sudo_logs_no_token_and_a_restart_outlasts_its_session(tmp_path, lab, root):
    inventory, playbook = tmp_path / "hosts.json", tmp_path / "play.yml"
    inventory.write_text(json.dumps({"all": {"hosts": {"pve2": root.serve_ssh(tmp_path) | root.allow_sudo()}}}))
    task = {"pve.mobility.node_identity_info": {"node": "pve2"}, "environment": {**lab.environment, "SITE": "office"}}
    restart = {"ansible.builtin.raw": f"[ -e /throw-away ] || exit 99; {COMMAND}"}
    root.write("/usr/local/bin/systemctl", "#!/bin/sh\ntouch /run/$1\n")
    playbook.write_text(json.dumps([{"hosts": "pve2", "gather_facts": False, "tasks": [task, restart]}]))
    outcome = play(playbook, lab, inventory=inventory)
    assert outcome.code == 0, outcome.text
    logged = root.sh("cat /run/sudo.log")
    assert "SITE=office" in logged and lab.info["token_secret"] not in logged
    until((root.path / "run/reboot").exists, "the restart")


def test_the_node_stays_out_of_service_until_a_job_finishes_it(lab, root, upgrade):
    root.write("/etc/vzdump.conf", "mine\n")
    for script, words in (
        ("cat /dev/zero >/filler || true", "/ is full"),
        ("kill -9 $PPID", "dpkg exited unexpectedly"),
        ("exit 1", "pre-installation script"),
    ):
        root.write("/hooks/pve-manager.preinst", script)
        assert words in upgrade(words)
        assert held(lab) == ("maintenance", ["OSD_FLAGS"])
        root.sh("rm -f /filler")

    hold_dpkg_lock(root)
    root.write("/hooks/pve-manager.preinst", CUT)
    assert "cannot be reached by SSH" in upgrade("cannot be reached by SSH")
    assert held(lab) == ("maintenance", ["OSD_FLAGS"])

    # The installation only continues once the next job reads its log.
    root.write("/usr/local/bin/tail", '#!/bin/sh\ntouch /run/continue\nexec /usr/bin/tail "$@"\n')
    root.sh("/usr/sbin/sshd")
    report = upgrade("1 of 1 node done", fails=False)
    assert "/etc/vzdump.conf" in report and "pve-cluster" in report
    assert (
        root.sh("dpkg --audit; cat /etc/vzdump.conf; grep -c 'installing$' /var/log/pve-mobility/*.log") == "mine\n4\n"
    )
    assert lab.api("/nodes/pve2/status")["current-kernel"]["release"] == "7.0.2-1-pve"
    assert held(lab) == ("online", [])
