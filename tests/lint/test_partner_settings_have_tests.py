# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each setting of a guest that the code for HA partners reads has a test with partners that differ in it."""

import ast

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.guests.guest_config import GuestConfig
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.ha_config import HaResource
from tests.lint.syntax import nodes_of
from tools.area import CHECKOUT

FOLDERS = ("checks", "execution/executor", "execution/loans", "execution/move", "execution/power")
"""Where guests are judged, shut down, migrated and started."""
OF_A_GUEST = {name for kind in (Guest, GuestConfig, HaResource) for name in dir(kind) if name[0] != "_"} | {"discs"}
NO_SETTINGS = {
    "vmid",
    "sid",
    "name",
    "label",
    "node",
    "state",
    "guest",
    "arriving",
    "as_partner",
    "storage_map",
    "with_local_disks",
}
"""They say which guest it is and where, or are about the cluster or the request."""
TESTS = {
    "startup": "test_each_has_its_own_time_to_shut_down",
    "running": "test_each_arrives_in_its_own_state",
    "status": "test_each_arrives_in_its_own_state",
    "type": "test_only_the_container_restarts",
    "mode": "test_only_the_container_restarts",
    "discs": "test_each_gets_its_own_iso_back",
    "replication": "test_the_replica_of_the_leader_does_not_count_for_the_partner",
    "precondition": "test_a_device_of_the_partner_holds_both_back",
    "rules": "test_a_rival_of_the_partner_holds_both_back",
    "lock": "test_a_lock_of_the_partner_holds_both_back",
    "agent": "test_only_its_own_agent_shows_that_a_partner_has_booted",
    "failback": "test_each_has_its_own_failback_after_a_drain",
    "managed": "test_a_guest_that_ha_does_not_take_along_stays",
    "hastate": "test_a_guest_that_ha_does_not_take_along_stays",
}
"""The test of each setting, in a file ``tests/integration/move/test_partner*.py``."""


def settings_in(source):
    """Yield what functions that deal with partners read of a guest, and the facts that a partner's move replaces."""
    for function in nodes_of(source):
        if not isinstance(function, ast.FunctionDef):
            continue
        nodes = list(ast.walk(function))
        attributes = {node.attr for node in nodes if isinstance(node, ast.Attribute)}
        variables = {node.id for node in nodes if isinstance(node, ast.Name)}
        if any("partner" in name for name in (function.name, *attributes, *variables)):
            yield from attributes & OF_A_GUEST
        if function.name == "_partner_move":
            yield from (keyword.arg for keyword in function.body[-1].value.keywords)


def test_each_setting_that_is_read_for_partners_has_a_test():
    files = (file for folder in FOLDERS for file in (CHECKOUT / "plugins/module_utils" / folder).rglob("*.py"))
    found = {name for file in files for name in settings_in(file.read_text(encoding="utf-8"))}
    assert found - NO_SETTINGS == TESTS.keys()


@pytest.mark.parametrize("test", sorted(set(TESTS.values())))
def test_a_named_test_exists(test):
    files = (CHECKOUT / "tests/integration/move").glob("test_partner*.py")
    assert any(f"def {test}(" in file.read_text(encoding="utf-8") for file in files)


def test_the_rule_sees_a_setting_that_is_read_for_a_partner():
    source = "def stop(partner): return config(partner).startup\ndef other(guest): return guest.lock"
    assert list(settings_in(source)) == ["startup"]
