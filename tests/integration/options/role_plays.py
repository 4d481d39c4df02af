# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs a role with ``ansible-playbook``, and keeps what it has left behind, so that several rows can share the play."""

import json
import re
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.helpers.harness import inventory_of, play, running_lab
from tests.helpers.uneven import with_domain

PLAN_FILE = "plan.json"
_SPEED = 100.0
_FINDING = re.compile(r"^\s*(?:BLOCK|warn|info) +([a-z-]+)  (.*)", re.MULTILINE)
_TASK = re.compile(r"^TASK \[pve\.mobility\.\w+ : (.*)\]", re.MULTILINE)


@dataclass(frozen=True, eq=False)
class Play:
    """One run of a role on a lab of its own.

    :ivar variables: without the name of the role before them.
    :ivar refused_by: the task that fails; empty if the play succeeds.
    :ivar has_inventory: whether the inventory has the nodes. That takes twice as long.
    :ivar before: commands for the shell of pve1. :ivar asks: more of them, whose output is kept after the play.
    """

    role: str
    cluster: dict
    variables: dict
    refused_by: str = ""
    has_inventory: bool = False
    check: bool = False
    before: tuple = ()
    asks: tuple = ()


@dataclass(frozen=True)
class Played:
    """:ivar findings: the messages in the role's report, by ID. :ivar disks: the storages of each guest's disks."""

    text: str
    refused_by: str
    findings: dict
    storages: dict
    options: dict
    disks: dict
    shutdowns: list
    answers: list = field(default_factory=list)
    plan: dict | None = None


@cache
def played(wanted: Play) -> Played:
    with TemporaryDirectory() as name, running_lab(wanted.cluster, _SPEED) as lab:
        folder = Path(name)
        for line in wanted.before:
            _type(lab, line)
        outcome = _run_role(wanted, lab, folder)
        plan = folder / PLAN_FILE
        return Played(
            text=outcome.text,
            refused_by=_failed_task(outcome),
            findings=_findings(outcome.text),
            storages={row["storage"]: row for row in lab.api("/storage")},
            options=lab.api("/cluster/options"),
            disks=_disks(lab),
            shutdowns=sorted(int(row["id"]) for row in lab.api("/cluster/tasks") if row["type"].endswith("shutdown")),
            answers=[_type(lab, line) for line in wanted.asks],
            plan=json.loads(plan.read_bytes()) if plan.exists() else None,
        )


def _run_role(wanted, lab, folder):
    role = {"role": f"pve.mobility.{wanted.role}"}
    role |= {f"{wanted.role}_{name}": value for name, value in wanted.variables.items()}
    if hosts := [name for name in wanted.variables.get("nodes", ()) if name in lab.info["nodes"]]:
        role[f"{wanted.role}_nodes"] = list(with_domain(dict.fromkeys(hosts)))
    playbook = folder / "play.yml"
    playbook.write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "roles": [role]}]))
    inventory = inventory_of(lab, folder) if wanted.has_inventory else None
    arguments = ["--check"] if wanted.check else []
    return play(playbook, lab, *arguments, inventory=inventory, folder=folder)


def _type(lab, line):
    answer = lab.control("POST", "/shell", {"node": "pve1", "argv": line.split()})
    assert answer["exit"] == 0, answer["output"]
    return answer["output"].strip()


def _failed_task(outcome):
    if outcome.code == 0:
        return ""
    tasks = _TASK.findall(outcome.text)
    return tasks[-1] if tasks else "the start"


def _findings(text):
    found = {}
    for finding, message in _FINDING.findall(text):
        found.setdefault(finding, []).append(message)
    return found


def _disks(lab):
    found = {}
    for guest in lab.api("/cluster/resources?type=vm"):
        config = lab.api(f"/nodes/{guest['node']}/{guest['id']}/config")
        keys = sorted(key for key in config if re.fullmatch(r"(scsi|unused|mp)\d+|rootfs", key))
        found[guest["vmid"]] = [config[key].partition(":")[0] for key in keys]
    return found
