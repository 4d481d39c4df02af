# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A drain with the account of ``api_access``: no node is in the inventory, and nobody starts ssh."""

from __future__ import annotations

import json
import os
import shlex
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.helpers.ha_rules import prefers
from tests.helpers.harness import Lab, Outcome, inventory_of, play, running_lab

GUESTS = {
    100: {"node": "pve1", "name": "web", "memory": "2G", "disk": "ceph:8G", "ha": True},
    102: {"node": "pve1", "name": "app", "memory": "2G", "disk": "ceph:8G"},
}


def cluster(*versions: str) -> dict[str, Any]:
    return {
        "nodes": {f"pve{number}": {"version": version} for number, version in enumerate(versions, 1)},
        "storages": {"ceph": {"type": "rbd", "pool": "vms", "content": "images,rootdir", "size": "1T"}},
        "guests": GUESTS,
        "ha": {"settled": True},
    }


def state(lab: Lab, node: str) -> str:
    """Return the mode of the node's resource manager. The HA manager's list of nodes is up to a round behind."""
    return str(lab.api("/cluster/ha/status/manager_status")["lrm_status"][node]["mode"])


@pytest.fixture
def ssh(tmp_path: Path) -> dict[str, str]:
    """An environment in which the use of ssh leaves a trace."""
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin" / "ssh").write_text(f"#!/bin/sh\necho used >>{tmp_path}/ssh.log\nexit 255\n", encoding="utf-8")
    (tmp_path / "bin" / "ssh").chmod(0o755)
    return {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}"}


def evacuate(
    lab: Lab, folder: Path, environment: dict[str, str], inventory: Path, *arguments: str, **more: Any
) -> Outcome:
    variables = {"node": "pve1", "maintenance": True, "journal": str(folder / "journal.jsonl"), **more}
    how: dict[str, Any] = {"variables": variables, "environment": environment, "inventory": inventory}
    return play("pve.mobility.evacuate_node", lab, *arguments, **how)


def test_a_drain_on_9_3_needs_the_api_alone(tmp_path: Path, ssh: dict[str, str]) -> None:
    controller = tmp_path / "hosts"
    controller.write_text(f"localhost ansible_connection=local ansible_python_interpreter={sys.executable}\n")
    with running_lab(cluster("9.3.1", "9.3.1", "9.3.1"), speed=60.0) as lab:
        secret = tmp_path / "secret"
        account = {"features": "drain", "secret_file": str(secret)}
        made = play("pve.mobility.api_access", lab, variables=account, inventory=controller)
        assert made.code == 0, made.text
        own = {**ssh, "PROXMOX_USER": "mobility@pve", "PROXMOX_TOKEN_ID": "ansible"}
        own["PROXMOX_TOKEN_SECRET"] = secret.read_text().strip()
        refused = evacuate(lab, tmp_path, own, controller)
        assert refused.code != 0
        assert "Sys.Modify on / is needed to change HA maintenance mode" in refused, refused.text
        assert {row["node"] for row in lab.api("/cluster/resources?type=vm")} == {"pve1"}, "it says so before it moves"

        account["features"] = "drain,maintenance"
        assert play("pve.mobility.api_access", lab, variables=account, inventory=controller).code == 0
        done = evacuate(lab, tmp_path, own, controller)
        assert done.code == 0, done.text
        assert state(lab, "pve1") == "maintenance"
        assert "pve1" not in {row["node"] for row in lab.api("/cluster/resources?type=vm")}

        foretold = evacuate(lab, tmp_path, own, controller, "--check", state="returned")
        assert foretold.code == 0, foretold.text
        assert "Migrating guests back: 2 guests → pve1" in foretold, "it will not be in maintenance mode by then"
        assert state(lab, "pve1") == "maintenance"
        back = evacuate(lab, tmp_path, own, controller, state="returned")
        assert back.code == 0, back.text
        assert {row["node"] for row in lab.api("/cluster/resources?type=vm")} == {"pve1"}
    assert not (tmp_path / "ssh.log").exists()


def test_the_shell_is_used_only_with_old_api_hosts(tmp_path: Path, ssh: dict[str, str]) -> None:
    with running_lab(cluster("9.2.11", "9.3.1", "9.2.11"), speed=60.0) as lab:
        nodes = inventory_of(lab, tmp_path / "nodes")
        old = {**ssh, "PVE_MOBILITY_HOSTS": lab.info["hosts"][0]}
        done = evacuate(lab, tmp_path, old, nodes)
        assert done.code == 0, done.text
        assert state(lab, "pve1") == "maintenance"
        assert not [row for row in lab.writes() if row["path"].endswith("/maintenance")]


@pytest.mark.always
def test_the_switch_is_delegated_for_a_host_without_shells(tmp_path: Path) -> None:
    with running_lab(cluster("9.2.11", "9.2.11", "9.2.11"), speed=60.0) as lab:
        nodes = inventory_of(lab, tmp_path / "nodes")
        done = evacuate(lab, tmp_path, {}, nodes, pve_run_on_host=True)
        assert done.code == 0, done.text
        assert state(lab, "pve1") == "maintenance"
        back = evacuate(lab, tmp_path, {}, nodes, pve_run_on_host=True, state="returned")
        assert back.code == 0, back.text
        assert {row["node"] for row in lab.api("/cluster/resources?type=vm")} == {"pve1"}


def drain_on_other_host(folder, *, of_host, of_controller, environment=None, state=None):
    """Run the role on a host that is not a node, and whose Python has its own connection in the environment."""
    assignments = shlex.join(f"{name}={value}" for name, value in of_host.environment.items())
    scripts = {"python": f'exec env {assignments} {sys.executable} "$@"', "ssh": 'for last; do :; done; sh -c "$last"'}
    for name, line in scripts.items():
        (folder / name).write_text(f"#!/bin/sh\n{line}\n")
        (folder / name).chmod(0o755)
    host = {
        "ansible_connection": "ssh",
        "ansible_host": "127.0.0.1",
        "ansible_ssh_executable": str(folder / "ssh"),
        "ansible_pipelining": True,
        "ansible_python_interpreter": str(folder / "python"),
    }
    inventory = inventory_of(of_controller, folder / "nodes")
    inventory.write_text(json.dumps(json.loads(inventory.read_text()) | {"others": {"hosts": {"jump": host}}}))
    variables = {"drain_node_name": "pve1", "drain_node_maintenance": True, "pve_run_on_host": True}
    role = {"name": "pve.mobility.drain_node"}
    if state:
        variables["drain_node_state"], role["tasks_from"] = state, "restore"
    plays = [{"hosts": "jump", "gather_facts": False, "vars": variables, "tasks": [{"import_role": role}]}]
    (folder / "play.yml").write_text(json.dumps(plays))
    return play(folder / "play.yml", of_controller, inventory=inventory, environment=environment or {}, folder=folder)


@pytest.mark.plain_cluster("names")
def test_the_switch_is_only_delegated_to_the_same_cluster(tmp_path):
    old = cluster("9.2.11", "9.2.11", "9.2.11")
    with running_lab(old, speed=60.0) as lab, running_lab(old, speed=60.0) as twin:
        refused = drain_on_other_host(tmp_path, of_host=lab, of_controller=twin)
        assert refused.code != 0 and "pve1 is a node of another cluster" in refused, refused.text
        assert lab.writes() == twin.writes() == []
        assert state(twin, "pve1") == "active"


def test_the_controller_needs_no_way_to_the_api_for_the_switch(tmp_path):
    old = cluster("9.2.11", "9.2.11", "9.2.11")
    old["ha"]["rules"] = {"home": prefers("vm:100")}
    no_token = {"PROXMOX_TOKEN_ID": "", "PROXMOX_TOKEN_SECRET": ""}
    with running_lab(old, speed=60.0) as lab:
        done = drain_on_other_host(tmp_path, of_host=lab, of_controller=lab, environment=no_token)
        assert done.code == 0, done.text
        assert state(lab, "pve1") == "maintenance" and lab.api("/nodes/pve1/qemu") == []
        back = drain_on_other_host(tmp_path, of_host=lab, of_controller=lab, environment=no_token, state="returned")
        assert back.code == 0, back.text
        assert state(lab, "pve1") == "active" and len(lab.api("/nodes/pve1/qemu")) == 2
