# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The user's tasks around a drain, run by the playbooks. One that loses its host is an ordinary failure."""

from __future__ import annotations

import json

import pytest

from tests.integration.harness import play, running_lab, webhook
from tests.integration.test_rolling_upgrade import CLUSTER, upgrade

NOTE = """
- copy:
    content: "{{ pve_node }} {{ pve_guests | map(attribute='action') | sort | join(' ') }}"
    dest: %s
"""
LOSE = """
- raw: "true"
  delegate_to: gone
  vars: {ansible_connection: ssh, ansible_ssh_executable: %s}
- copy: {content: "", dest: %s}
"""


@pytest.fixture(scope="module")
def lab():
    with running_lab(CLUSTER, speed=60.0) as running:
        yield running


def noting(folder, name):
    (folder / f"{name}.yml").write_text(NOTE % (folder / name))
    return str(folder / f"{name}.yml")


def test_a_lost_connection_ends_with_the_report_and_the_webhook(lab, tmp_path):
    ssh = tmp_path / "ssh"
    ssh.write_text("#!/bin/sh\necho 'No route to host' >&2\nexit 255\n")
    ssh.chmod(0o755)
    (tmp_path / "lose.yml").write_text(LOSE % (ssh, tmp_path / "continued"))
    hooks = {"before_drain": str(tmp_path / "lose.yml"), "after_drain": noting(tmp_path, "after")}
    with webhook() as (url, messages):
        lost = upgrade(lab, tmp_path, nodes="pve1", pve_notify_url=url, **hooks)
    assert lost.code != 0
    assert "your tasks for 'before_drain' failed: A host could not be reached" in messages[0]["text"], lost.text
    assert not json.loads((tmp_path / "report.json").read_text())["good"]
    assert not (tmp_path / "continued").exists()
    assert (tmp_path / "after").read_text() == "pve1 live live shutdown stay"


def test_a_drain_runs_them_too(lab, tmp_path):
    hooks = {f"{name}_drain": noting(tmp_path, name) for name in ("before", "after")}
    variables = {"node": "pve2", "journal": str(tmp_path / "journal"), **hooks}
    drained = play("pve.mobility.evacuate_node", lab, variables=variables)
    assert drained.code == 0, drained.text
    assert [(tmp_path / name).read_text() for name in ("before", "after")] == ["pve2 live restart"] * 2
