# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""A role ignores neither a variable nor a start in its middle in silence."""

import pytest
import yaml

from ansible_collections.pve.mobility.plugins.plugin_utils.extra_vars import role_variables
from ansible_collections.pve.mobility.plugins.plugin_utils.ignored_variables import (
    ignored_variable_warnings,
    renamed_options,
)
from ansible_collections.pve.mobility.plugins.plugin_utils.role_advice import RoleAdvice
from tools.area import CHECKOUT

ROLES = CHECKOUT / "roles"
KNOWN = role_variables(ROLES)


def warnings(role, option, policy=None):
    return ignored_variable_warnings(role, KNOWN[role], renamed_options(role), {f"{role}_{option}"}, policy)


@pytest.mark.parametrize(
    ("role", "option", "right"),
    [
        ("rolling_upgrade", "proof", "rolling_upgrade_policy: {proof:"),
        ("rolling_upgrade", "proof_by_tag", "rolling_upgrade_policy: {proof_by_tag:"),
        ("rolling_upgrade", "targets", "rolling_upgrade_to "),
        ("rolling_upgrade", "report", "rolling_upgrade_reports "),
        ("drain_node", "trim", "drain_node_policy: {trim:"),
        ("drain_node", "node_host", "drain_node_host "),
        ("drain_storage", "start_until", "drain_storage_until "),
        ("api_access", "account", "api_access_user "),
        ("offsite_copies", "job", "offsite_copies_name "),
    ],
)
def test_the_warning_names_the_variable_that_works(role, option, right):
    (warning,) = warnings(role, option)
    assert f"{role}_{option}," in warning and right in warning
    assert RoleAdvice(role, KNOWN[role]).reworded(warning) == warning


def test_no_warning_for_a_variable_that_has_its_effect_or_is_the_users_own():
    assert warnings("rolling_upgrade", "max_pause") == []
    assert warnings("rolling_upgrade", "proof", {"proof": 443}) == []
    assert warnings("rolling_upgrade", "ticket") == []
    assert warnings("zfs_storage", "proof") == []


@pytest.mark.parametrize("file", sorted((CHECKOUT / "playbooks").glob("*.yml")), ids=lambda file: file.stem)
def test_each_option_of_a_playbook_is_a_variable_of_its_role_or_gets_the_warning(file):
    for task in (task for play in yaml.safe_load(file.read_bytes()) for task in play.get("tasks", ())):
        options = task.get("pve.mobility.variables") or {}
        if role := options.get("role"):
            names = [*options.get("needs", ()), *options["takes"]]
            assert [name for name in names if f"{role}_{name}" not in KNOWN[role] and not warnings(role, name)] == []


@pytest.mark.parametrize(
    "file",
    [*sorted(ROLES.glob("*/tasks/main.yml")), ROLES / "drain_node/tasks/restore.yml"],
    ids=lambda file: f"{file.parents[1].name}-{file.stem}",
)
def test_each_role_ends_with_a_refusal_that_names_its_first_task(file):
    first, *_, last = yaml.safe_load(file.read_bytes())
    if included := last.get("ansible.builtin.include_tasks"):
        last = yaml.safe_load(file.with_name(included).read_bytes())[0]
    assert f"'pve.mobility.{file.parents[1].name} : {first['name']}'" in last["ansible.builtin.fail"]["msg"]
