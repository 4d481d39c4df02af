# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The controller only takes a drain over from a host if both mean the same cluster and user."""

import pytest

from ansible_collections.pve.mobility.plugins.plugin_utils.door.choice import is_same_from_controller

NAMED = {"api_host": ["pve1.example.org"], "api_user": "ops@pve", "validate_certs": True}


@pytest.mark.parametrize(
    ("arguments", "is_same"),
    [
        (NAMED, True),
        ({}, False),
        ({"api_host": NAMED["api_host"]}, False),
        (NAMED | {"api_host": ["localhost"]}, False),
        (NAMED | {"api_host": ["127.0.0.1:8006"]}, False),
        (NAMED | {"validate_certs": False}, False),
    ],
)
def test_the_play_has_to_name_a_verified_cluster(arguments, is_same):
    assert is_same_from_controller(arguments, NAMED | arguments, is_local=False) is is_same
