# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The examples in the documentation of each module and each role run as they stand, on a cluster with all they name."""

from __future__ import annotations

import ast
from pathlib import Path
from typing import Any

import pytest
import yaml

from pve_lab.source import SHIPPED
from tests.helpers.examples import Reader
from tools.area import CHECKOUT
from tools.tree import sync

pytestmark = pytest.mark.own_lab

MODULES = sorted((CHECKOUT / "plugins" / "modules").glob("*.py"))
ROLES = sorted((CHECKOUT / "roles").glob("*/README.md"))
LAB = CHECKOUT / "docs" / "labs" / "reference.yml"

LVM = {104: {"node": "pve1", "name": "mail", "memory": "4G", "disk": "local-lvm:20G"}}
RAW = {
    103: {"node": "pve1", "name": "billing-db", "memory": "8G", "disk": "local-lvm:32G"},
    104: {"node": "pve1", "name": "mail", "memory": "4G", "disks": {"scsi0": "nfs:20G", "scsi1": "nfs:8G"}},
    200: {"node": "pve3", "type": "ct", "name": "dns", "memory": "512M", "disk": "nfs-old:4G"},
}
REPLICATED: dict[int, Any] = {
    vmid: {"node": node, "name": name, "agent": 1, "disk": "tank:8G", "tags": [name], "replicate": "pve3"}
    for vmid, node, name in ((100, "pve1", "web"), (101, "pve2", "web"), (103, "pve1", "db"))
}
LOST = {150: {"node": "pve1", "disk": "tank:1G", "running": False}}
PROXY = {210: {"node": "pve2", "name": "proxy", "memory": "1G", "disk": "nfs:1G"}}
OTHERWISE = {
    "offsite_restore": LOST,
    "failover_drill": REPLICATED,
    "migrate": LVM,
    "move_disk": RAW,
    "guest_layout": PROXY,
}
"""Guests that are otherwise for the examples of a module."""

BEFORE: dict[str, str] = {
    "follow": """
- name: A move to follow
  pve.mobility.migrate: {guest: billing-db, target: pve2, wait: false}
""",
    "import_wave": """
- name: A table of VMs
  ansible.builtin.copy: {dest: wave2.csv, content: "source,name\\nesx:shop2,shop\\n", mode: "644"}
""",
    "offsite_jobs": """
- name: Keys and the dataset
  ansible.builtin.include_role: {name: pve.mobility.offsite_copies, tasks_from: connect.yml}
  vars: {offsite_copies_host: backup1.example.org, offsite_copies_dataset: vault/offsite}
""",
    "offsite_restore": """
- name: A copy
  ansible.builtin.include_role: {name: pve.mobility.offsite_copies}
  vars:
    offsite_copies_host: backup1.example.org
    offsite_copies_dataset: vault/offsite
    offsite_copies_guests: {vmids: [150]}
- name: The guest is lost
  ansible.builtin.command: pvesh delete /nodes/pve1/qemu/150
- name: Its removal takes a moment
  pve.mobility.cluster_info: {subset: [guests]}
  delegate_to: localhost
  register: left
  until: 150 not in left.guests | map(attribute='vmid')
  retries: 30
  delay: 1
""",
    "preflight": """
- name: A snapshot
  pve.mobility.cluster_info: {subset: [all, history]}
  register: snapshot
""",
    "recover_node": """
- name: The node goes off
  ansible.builtin.command: pvesh create /nodes/pve4/status --command shutdown
  delegate_to: pve2
- name: The others notice
  pve.mobility.cluster_info: {subset: [nodes]}
  register: left
  until: left.nodes[3].status == 'offline'
  retries: 60
  delay: 1
""",
    "upgrade_plan": """
- name: A snapshot
  pve.mobility.cluster_info: {subset: [all, history]}
  register: snapshot
""",
    "upgrade_report": """
- name: The first drain
  pve.mobility.drain: {node: pve1}
  register: first
- name: The second drain
  pve.mobility.drain: {node: pve2}
  register: second
""",
    "variables": """
- name: What somebody types
  ansible.builtin.set_fact: {node: pve1}
""",
}
"""Tasks whose results the examples of a module use."""

HOSTS = {
    "node_maintenance": "pve3",
    "offsite_jobs": "pve1",
    "offsite_restore": "pve1",
    "zfs_info": "pve1:pve2:pve3:pve4",
}
"""Where modules run that look at a node itself."""


@pytest.fixture(scope="module", autouse=True)
def collection() -> None:
    sync()


def examples_of(module: Path) -> str:
    for item in ast.parse(module.read_text(encoding="utf-8")).body:
        if isinstance(item, ast.Assign) and ast.unparse(item.targets[0]) == "EXAMPLES":
            return str(ast.literal_eval(item.value))
    raise AssertionError(f"{module.name} has no examples")


@pytest.mark.parametrize("module", MODULES, ids=lambda module: module.stem)
def test_examples_of_modules(module: Path, tmp_path: Path) -> None:
    name = module.stem
    cluster = yaml.safe_load((SHIPPED["two-clusters"] if name == "remote_migrate" else LAB).read_text(encoding="utf-8"))
    cluster["guests"] |= OTHERWISE.get(name, {})
    (tmp_path / "lab.yml").write_text(yaml.safe_dump(cluster), encoding="utf-8")
    tasks = yaml.safe_load(BEFORE.get(name, "")) or []
    play = {"name": name, "hosts": HOSTS.get(name, "localhost"), "gather_facts": False}
    # Once more for what may find nothing to follow.
    times = 2 if name == "follow" else 1
    play["tasks"] = [*tasks, *yaml.safe_load(examples_of(module)) * times]
    page = tmp_path / f"{name}.md"
    text = yaml.safe_dump([play], sort_keys=False)
    page.write_text(f"<!-- lab: {tmp_path / 'lab.yml'} -->\n\n```yaml\n{text}```\n", encoding="utf-8")
    Reader(page, tmp_path).read()


@pytest.mark.long
@pytest.mark.parametrize("page", ROLES, ids=lambda page: page.parent.name)
def test_examples_of_roles(page: Path, tmp_path: Path) -> None:
    (tmp_path / page.name).write_text(f"<!-- lab: {LAB} -->\n\n{page.read_text(encoding='utf-8')}", encoding="utf-8")
    Reader(tmp_path / page.name, tmp_path).read()
