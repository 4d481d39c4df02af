# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Advice of ``guest_layout`` says where an option works that the module lacks."""

import pytest

from ansible_collections.pve.mobility.plugins.plugin_utils.step_advice import with_modules_named

HAS_NO = "This task has no option {}: take that step with pve.mobility.{}"


@pytest.mark.parametrize(
    ("text", "added"),
    [
        ("use a restart migration (mode=restart)", ". " + HAS_NO.format("mode", "migrate")),
        ("Or migrate it with eject=true and mode=restart.", f" {HAS_NO.format('eject or mode', 'migrate')}."),
        ("Set on_timeout: cancel", ". " + HAS_NO.format("on_timeout", "migrate or pve.mobility.move_disk")),
        ("Raise stop_timeout", ""),
        ("See pve.mobility.status. Add repair: true", ". " + HAS_NO.format("repair", "replication_job")),
        ("set allow_stop: true, raise timeout, or set accept=a", ""),
        ("leave this copy, or delete it with remote_migrate and delete=true", ""),
        ("give that drain up with state=abandoned", ""),
        ("HA ignores the option bwlimit. Set a network (role migration_network)", ""),
    ],
)
def test_only_an_option_of_a_step_gets_its_module(text, added):
    assert with_modules_named(text) == text + added
