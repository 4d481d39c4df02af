# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A loop does not wait for the same SSH timeout at each item, and a small migration logs in nowhere."""

import json

import pytest

from tests.helpers.harness import play, running_lab

pytestmark = pytest.mark.own_lab
NODES = ["pve1", "pve2", "pve3"]


@pytest.mark.parametrize(("memory", "tried"), [("1G", []), ("16G", ["pve1", "pve2"])])
def test_no_node_is_tried_twice(memory, tried, tmp_path):
    guests = {vmid: {"node": "pve1", "memory": memory, "disk": "shared:64G"} for vmid in (100, 101)}
    guests[110] = {"node": "pve3", "disk": "shared:1G", "ha": True}
    ssh, log = tmp_path / "ssh", tmp_path / "tried"
    log.touch()
    ssh.write_text(
        f"#!/bin/sh\nfor word; do case $word in pve?) echo $word >>{log};; esac; done\necho no >&2; exit 255\n"
    )
    ssh.chmod(0o755)
    inventory = tmp_path / "hosts.ini"
    inventory.write_text("\n".join(["[pve_nodes]", *NODES]))
    task = {"pve.mobility.migrate": {"guest": "{{ item }}", "target": "pve2"}, "loop": [100, 101]}
    playbook = tmp_path / "loop.yml"
    playbook.write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "tasks": [task]}]))
    with running_lab({"nodes": NODES, "guests": guests, "ha": {"settled": True}}) as lab:
        outcome = play(playbook, lab, inventory=inventory, environment={"ANSIBLE_SSH_EXECUTABLE": str(ssh)})
    assert outcome.code == 0, outcome.text
    assert log.read_text().split() == tried
