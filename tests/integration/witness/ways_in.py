# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs everyday work through ``ansible-playbook`` with each login, before and after pve-manager 9.2.33."""

import os
import tempfile
from pathlib import Path

from pve_lab.node_hosts import write
from tests.helpers.harness import HUNG, running_lab
from tests.helpers.ready import run
from tests.integration.witness.logins import LOGINS
from tests.integration.witness.outcome import REFUSED, RIGHT, WRONG, Outcome
from tools.area import CHECKOUT, COLLECTIONS

SOFTWARE = {"9.1": {"release": 9.1, "upgrade": 9.2}, "9.3": {"release": 9.3}}
"""Only the newer one has maintenance mode in its API."""
ROWS = [f"{release}/{login}/{work}" for release in SOFTWARE for login in LOGINS for work in ("readme", "drain", "plan")]
CLUSTER = {
    "nodes": ["pve1", "pve2", "pve3"],
    "storages": {
        "nas": {"type": "nfs", "server": "10.0.0.5", "export": "/pve", "content": "images"},
        "tank": {"type": "zfspool", "pool": "tank/vm", "content": "images", "size": "1T"},
    },
    "guest_defaults": {"node": "pve1", "memory": "1G", "disk": "nas:1G"},
    "guests": {
        100: {"ha": True},
        101: {"ha": True},
        102: {"name": "mail", "disk": "tank:1G"},
        103: {"name": "build", "node": "pve3"},
    },
    "ha": {
        "settled": True,
        "rules": {"home": {"type": "node-affinity", "resources": "vm:100,vm:101", "nodes": "pve1:2,pve2:1"}},
    },
}


class Failed(Exception):
    """A playbook exits with a status other than 0."""


class Operator:
    """Somebody with one login, in a folder of their own."""

    def __init__(self, lab, folder, collections):
        self.lab, self.folder = lab, folder
        api_hosts = dict(zip(lab.info["nodes"], lab.info["hosts"], strict=True))
        inventory = write(folder / "nodes", lab.info["control"], lab.info["nodes"], api_hosts=api_hosts)
        self.arguments = ["-i", str(inventory)]
        self.environment = os.environ | {
            "ANSIBLE_COLLECTIONS_PATH": str(collections),
            "COLUMNS": "2000",
            "PVE_MOBILITY_SPEED": str(lab.speed),
            "XDG_STATE_HOME": str(folder / "state"),
        }

    def log_in(self, login):
        if login.features:
            self.play("pve.mobility.api_access", features=",".join(login.features), secret_file="secret")
            token = {"PROXMOX_USER": "mobility@pve", "PROXMOX_TOKEN_ID": "ansible"}
            token["PROXMOX_TOKEN_SECRET"] = (self.folder / "secret").read_text().strip()
            self.environment |= self.lab.environment | token
        if not login.has_inventory:
            self.arguments = []
            ssh = self._write_ssh(self.lab.info["nodes"] if login.has_ssh else ())
            self.environment |= {"ANSIBLE_SSH_EXECUTABLE": str(ssh), "ANSIBLE_SSH_ARGS": "", "ANSIBLE_SSH_USETTY": "0"}

    def _write_ssh(self, nodes):
        """Return a program that only knows these nodes of the lab."""
        ssh = self.folder / "ssh"
        known = "".join(f'{node}) exec "{self.folder}/nodes/bin/ssh-{node}" "$@" ;;\n' for node in nodes)
        ssh.write_text(f"#!/bin/sh\nfor word; do case $word in\n{known}esac; done\necho unknown host >&2; exit 255\n")
        ssh.chmod(0o755)
        return ssh

    def play(self, playbook, *arguments, **variables):
        command = ["ansible-playbook", *self.arguments, playbook, *arguments]
        command += [word for name, value in variables.items() for word in ("-e", f"{name}={value}")]
        done = run(command, self.folder, self.environment, HUNG)
        if done.returncode:
            raise Failed(done.stdout + done.stderr)
        return done.stdout

    def running_on(self, node):
        return sorted(row["vmid"] for row in self.lab.api(f"/nodes/{node}/qemu") if row["status"] == "running")

    def tasks(self, *types):
        rows = (row for node in self.lab.info["nodes"] for row in self.lab.api(f"/nodes/{node}/tasks?limit=500"))
        return [int(row["id"]) for row in rows if row["type"] in types]

    # Each kind of work returns whether it has reached its goal.

    def readme(self):
        (self.folder / "site.yml").write_text((CHECKOUT / "tests/releases/2.1.0/readme.yml").read_text())
        self.play("site.yml")
        is_moved = self.lab.api("/nodes/pve3/qemu/103/config")["scsi0"].startswith("tank:")
        return is_moved and self.running_on("pve2") == [102] and len(self.lab.api("/cluster/replication")) == 1

    def drain(self):
        self.play("pve.mobility.evacuate_node", node="pve1", parallel=1, pinned="auto")
        was_empty = not self.running_on("pve1")
        self.play("pve.mobility.evacuate_node", node="pve1", parallel=1, state="returned")
        return was_empty and self.running_on("pve1") == [100, 101, 102]

    def plan(self):
        writes = len(self.lab.writes())
        printed = self.play("pve.mobility.rolling_upgrade", "--check", pinned="auto", homing="end", restart_only=True)
        return "of 3 nodes" in printed and len(self.lab.writes()) == writes


def play_row(name, collections=COLLECTIONS):
    """Return the outcome of one of ``ROWS``."""
    release, login, work = name.split("/")
    cluster = CLUSTER | {"node_defaults": SOFTWARE[release]}
    with running_lab(cluster) as lab, tempfile.TemporaryDirectory() as folder:
        operator = Operator(lab, Path(folder), collections)
        operator.log_in(LOGINS[login])
        try:
            is_true = getattr(operator, work)()
        except Failed as failure:
            text = str(failure).partition("PLAY RECAP")[0]
            # Only the collection's own refusals say so.
            is_refusal = "Nothing was changed" in text and not operator.tasks("qmigrate", "qmmove", "qmshutdown")
            return Outcome(name, REFUSED if is_refusal else WRONG, False, operator.tasks("qmshutdown"), text[-700:])
        why = "" if is_true else "untrue: it exits with 0, but has not reached its goal"
        return Outcome(name, RIGHT if is_true else WRONG, True, operator.tasks("qmshutdown"), why)
