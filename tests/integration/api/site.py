# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A lab with its inventory, for tests of the login."""

import json
from pathlib import Path

from pve_lab.handout import write_inventory
from tests.helpers.harness import HUNG, Outcome, controller
from tests.helpers.ready import run
from tests.helpers.uneven import with_domain


class Site:
    """A lab, its inventory, and a user who has nothing else."""

    def __init__(self, lab, folder):
        self.lab, self.folder = lab, folder
        groups = json.loads(write_inventory(lab.info, folder).read_bytes())
        self.hosts, self.others = groups["pve_nodes"]["hosts"], groups.get("pve_offsite", {}).get("hosts", {})
        self.forget()
        for name, host in self.hosts.items():
            ssh = Path(host["ansible_ssh_executable"])
            note = f'case "$*" in *assemble_ticket*) echo {name} >>{folder}/asked ;; esac'
            ssh.write_text(ssh.read_text().replace("\n", f"\n{note}\n", 1))

    def forget(self):
        (self.folder / "asked").write_text("")
        self.lab.control("DELETE", "/requests")

    @property
    def asked(self):
        return (self.folder / "asked").read_text().split()

    def write(self, name, content):
        (self.folder / name).write_text(json.dumps(content))
        return str(self.folder / name)

    def run(self, *words, nodes=None, others=None, environment=None):
        nodes = with_domain(self.hosts) if nodes is None else nodes
        groups = {"pve_nodes": {"hosts": nodes}, "others": {"hosts": others or {}}}
        command = ["ansible-playbook", "-i", self.write("inventory.json", groups), *words]
        return self.type(command, environment)

    def type(self, command, environment=None):
        """Run a command in a shell that knows nothing of the lab."""
        known = controller(self.lab).items()
        bare = {name: value for name, value in known if not name.startswith(("PROXMOX_", "PVE_MOBILITY_HOSTS"))}
        done = run(command, self.folder, bare | (environment or {}), HUNG)
        return Outcome(done.returncode, done.stdout + done.stderr)

    def play(self, *tasks, on="localhost", **more):
        return self.run(self.write("play.yml", [{"hosts": on, "gather_facts": False, "tasks": tasks}]), **more)


def reads(name, **options):
    """Return a task that fails unless it reads that cluster."""
    task = {"pve.mobility.cluster_info": {"subset": ["cluster"], **options}, "register": "got"}
    return task | {"failed_when": f"got.name | default('') != '{name}'"}


def refused(kind, **options):
    return reads("", **options) | {"failed_when": f"got.failure.kind | default('') != '{kind}'"}


def ok(outcome):
    assert outcome.code == 0, outcome.text
    return outcome.text
