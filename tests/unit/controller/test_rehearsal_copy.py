# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The last guard of a rehearsal, where connections are opened, and the account that a task gets."""

from __future__ import annotations

import json

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.api.connection import Connection
from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Invalid
from ansible_collections.pve.mobility.plugins.module_utils.api.rehearsal import COPY_VARIABLE, with_simulated_connection
from ansible_collections.pve.mobility.plugins.module_utils.api.transport import Transport
from ansible_collections.pve.mobility.plugins.plugin_utils.reports.maintenance import of_nodes
from ansible_collections.pve.mobility.plugins.plugin_utils.terminal.summary import summary_lines

COPY = {
    "hosts": ["127.0.0.1:1"],
    "addresses": {"pve1": "10.0.0.1"},
    "ca": "ca.pem",
    "token_id": "root@pam!lab",
    "token_secret": "of-root",
    "password": "lab",
    "other_secrets": ["of-the-cluster-file"],
}


@pytest.fixture
def description(tmp_path, monkeypatch):
    path = tmp_path / "lab.json"
    path.write_text(json.dumps(COPY), encoding="utf-8")
    monkeypatch.setenv(COPY_VARIABLE, str(path))
    return path


def transport(host):
    """It connects only with its first request."""
    return Transport(Connection((host,), "root@pam"), host)


def test_only_hosts_of_the_copy_are_contacted(description):
    assert transport("127.0.0.1:1").host == "127.0.0.1:1"
    with pytest.raises(Invalid, match="is not simulated"):
        transport("127.0.0.1:2")


def test_nothing_is_contacted_after_the_rehearsal_has_ended(description):
    """A task with async may outlast it."""
    description.unlink()
    with pytest.raises(Invalid, match="nothing is contacted"):
        transport("127.0.0.1:1")


def test_a_rehearsal_of_an_older_lab_stays_on_this_machine(monkeypatch):
    monkeypatch.setenv("PVE_MOBILITY_REHEARSAL_TARGET", "")
    assert transport("127.0.0.1:1").host == "127.0.0.1:1"
    with pytest.raises(Invalid, match="Update pve-lab"):
        transport("pve1.example.org:8006")


@pytest.mark.parametrize(("secret", "user"), [("of-the-cluster-file", "mobility@pve"), ("of-production", "root@pam")])
def test_a_token_is_kept_if_the_copy_knows_it(description, secret, user):
    options = with_simulated_connection(
        {"api_host": ["pve1.example.org"], "api_user": "mobility@pve", "api_token_secret": secret}
    )
    assert (options["api_host"], options["api_user"]) == (COPY["hosts"], user)


@pytest.mark.parametrize("description", ["", "lab.json"])
def test_the_summary_of_an_upgrade_leaves_the_downtimes_to_a_rehearsal(monkeypatch, description):
    monkeypatch.setenv(COPY_VARIABLE, description)
    guest = {"vmid": 120, "name": "gpu", "state": "started again", "why": "", "outage_s": 265}
    report = of_nodes("", [{"name": "pve1", "state": "done", "stopped": [guest]}])
    assert ("4 min 25 s" in "".join(summary_lines(report))) == (not description)
