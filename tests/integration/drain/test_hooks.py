# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The user's tasks around a drain, run by the playbooks. One that loses its host is an ordinary failure."""

from __future__ import annotations

import json

import pytest

from tests.helpers.harness import inventory_of, play, running_lab, webhook
from tests.integration.upgrade.playbook import CLUSTER, QUICK, upgrade

NOTE = """
- shell: echo "%s {{ pve_node }} {{ pve_guests | map(attribute='action') | sort | join(' ') }}" >> %s
"""
OWN_PLAY = """
- hosts: localhost
  gather_facts: false
  tasks:
    - block:
        - include_role: {name: pve.mobility.rolling_upgrade}
      rescue:
        - debug: {msg: "rescued: {{ rolling_upgrade_reported.answer }}"}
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


@pytest.fixture
def noting(tmp_path):
    """Return the two hooks around the drain. They write what they get to a file, which ``noted`` reads."""
    for name in ("before", "after"):
        (tmp_path / f"{name}.yml").write_text(NOTE % (name, tmp_path / "notes"))
    return {f"{name}_drain": str(tmp_path / f"{name}.yml") for name in ("before", "after")}


def noted(folder):
    lines = (folder / "notes").read_text().splitlines()
    (folder / "notes").unlink()
    return lines


@pytest.fixture
def lose(tmp_path):
    ssh = tmp_path / "ssh"
    ssh.write_text("#!/bin/sh\necho 'No route to host' >&2\nexit 255\n")
    ssh.chmod(0o755)
    (tmp_path / "lose.yml").write_text(LOSE % (ssh, tmp_path / "continued"))
    yield str(tmp_path / "lose.yml")
    assert not (tmp_path / "continued").exists()


def test_a_drain_and_its_return_run_them_and_catch_up(lab, tmp_path, noting, lose):
    variables = {"node": "pve2", "targets": "pve1", "journal": str(tmp_path / "journal"), **noting}
    with webhook() as (url, messages):
        lost = play(
            "pve.mobility.evacuate_node", lab, variables=variables | {"after_drain": lose, "pve_notify_url": url}
        )
    assert lost.code != 0
    assert "The hook 'after_drain' failed for pve2, with the guests 110, 200" in messages[0]["text"], lost.text
    assert noted(tmp_path) == ["before pve2 live restart"]

    variables |= {"state": "returned", "exclude": "110", "journal": str(tmp_path / "elsewhere/journal")}
    returned = play("pve.mobility.evacuate_node", lab, variables=variables)
    assert returned.code == 0, returned.text
    assert noted(tmp_path) == ["before pve2 restart", "after pve2 live restart"]


@pytest.mark.long
def test_an_upgrade_reports_a_lost_connection_in_each_of_them(tmp_path, noting, lose):
    def stopped(lab, **hooks):
        with webhook() as (url, messages):
            lost = upgrade(lab, tmp_path, nodes="pve1", pve_notify_url=url, **noting | hooks)
        assert lost.code != 0, lost.text
        assert not json.loads((tmp_path / "report.json").read_text())["good"]
        (tmp_path / "report.json").unlink()
        return messages[0]["text"]

    guests = {vmid: CLUSTER["guests"][vmid] for vmid in (102, 120)}
    with running_lab(CLUSTER | {"guests": guests}, speed=60.0) as lab:
        text = stopped(lab, before=lose, after_drain=lose)
        assert "the hook 'before' failed: A host could not be reached" in text
        assert "after_drain is still due for pve1, with the guests 102 app, 120 gpu" in text
        assert noted(tmp_path) == ["before pve1 live shutdown"]

        (tmp_path / "play.yml").write_text(OWN_PLAY)
        options = {"auto": True, "after": lose, "folder": str(tmp_path / "state"), **noting}
        options["drop_safeguards"] = ["before"]
        own = play(
            tmp_path / "play.yml",
            lab,
            variables={f"rolling_upgrade_{name}": value for name, value in options.items()},
            inventory=inventory_of(lab, tmp_path / "hosts"),
            environment=QUICK | {"ANSIBLE_CALLBACKS_ENABLED": "pve.mobility.unreachable"},
        )
        assert "the hook 'after' failed: A host could not be reached" in own.text.partition("rescued: ")[2], own.text
        assert noted(tmp_path) == ["after pve1 live shutdown", "before pve1 shutdown"]

        (tmp_path / "nothing.yml").write_text("[]")
        text = stopped(lab, homing="end", after=str(tmp_path / "nothing.yml"), before_drain=lose)
        assert "1 of 1 node done" in text
        assert "the hook 'before_drain' failed: A host could not be reached" in text
        assert noted(tmp_path) == ["after pve1 shutdown", "after pve1 live"]
