# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an action refuses before it works, and where a rehearsal works."""

from __future__ import annotations

from unittest import mock

import pytest
from ansible import constants as C
from ansible.plugins.action import ActionBase
from ansible.utils.display import Display

from ansible_collections.pve.mobility.plugins.module_utils.api.errors import Blocked
from ansible_collections.pve.mobility.plugins.plugin_utils.action import ROLES, VERBOSITY, Action
from ansible_collections.pve.mobility.plugins.plugin_utils.cluster_access.choice import Way, choose
from ansible_collections.pve.mobility.plugins.plugin_utils.cluster_access.said import Said
from ansible_collections.pve.mobility.plugins.plugin_utils.role_entries import RoleEntry, note_entry, read_entry
from tests.helpers.worker import run_task

from .site import TOKEN


def test_a_rehearsal_looks_for_no_cluster():
    assert choose(Said(is_rehearsal=True), None) == Way()


def test_a_host_does_not_enter_a_role_unless_the_others_can_know_of_it(site, monkeypatch):
    action, entry = site.action(), RoleEntry(call="call", leader="localhost")
    note_entry(action, "drain_node", entry)
    assert read_entry(action, "drain_node", "localhost") == entry
    monkeypatch.setattr(C, "DEFAULT_LOCAL_TMP", str(site.folder / "gone"))
    with pytest.raises(Blocked, match="The temporary folder of Ansible cannot be written"):
        note_entry(action, "drain_node", entry)


@pytest.mark.parametrize(("verbosity", "is_shown"), [(VERBOSITY - 1, False), (VERBOSITY, True)])
def test_the_trace_is_shown_from_its_verbosity_on(site, monkeypatch, verbosity, is_shown):
    lines = []
    monkeypatch.setattr(Display(), "verbosity", verbosity)
    monkeypatch.setattr(Display(), "vvv", lambda line, host=None: lines.append(line))
    site.run("cluster_info", TOKEN | {"subset": ["nodes"]}, task={"check_mode": True})
    assert any("cluster_info in check mode with " in line for line in lines) is is_shown


@pytest.mark.parametrize(
    ("file", "variables"),
    [("site.yml", True), (ROLES.with_name("playbooks") / "drain.yml", False)],
    ids=["own", "ours"],
)
def test_advice_only_names_the_variables_of_a_role_in_a_play_of_the_user(site, file, variables):
    action = site.action("", play={"roles": ["pve.mobility.drain_node"]}, file=site.folder / file)
    # The first task of a role is role_turn, which gives no advice itself.
    assert (Action._role_advice.func(action) is not None) is variables


def test_an_action_does_no_work_with_an_ansible_that_lacks_a_part(site):
    action = site.action("cluster_info", TOKEN)
    with mock.patch.object(ActionBase, "_remote_expand_user", property()):
        result = action._result()
    assert (result["failed"], "has no _remote_expand_user" in result["msg"]) == (True, True)


def test_the_variables_of_an_unknown_role_are_refused():
    result = run_task("variables", {"role": "drain_nodes"})
    assert result["failure"]["kind"] == "invalid" and "Did you mean drain_node?" in result["msg"]
