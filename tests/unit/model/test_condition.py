# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the words of Proxmox VE for the state of a guest mean."""

from __future__ import annotations

from typing import Any

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.condition import Condition, guest_status
from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest


@pytest.mark.parametrize(
    ("status", "lock", "meant", "has_memory"),
    [
        ("running", None, Condition.RUNNING, True),
        ("running", "migrate", Condition.RUNNING, True),
        ("paused", None, Condition.PAUSED, True),
        ("prelaunch", None, Condition.PAUSED, True),
        ("io-error", None, Condition.PAUSED, True),
        ("inmigrate", None, Condition.STRANDED, True),
        ("inmigrate", "migrate", Condition.STRANDED, True),
        ("stopped", None, Condition.STOPPED, False),
        ("stopped", "suspended", Condition.HIBERNATED, False),
        ("unknown", None, Condition.UNKNOWN, False),
    ],
)
def test_states_differ(status: str, lock: str | None, meant: Condition, has_memory: bool) -> None:
    guest = Guest(130, "qemu", "pve2", status=status, lock=lock)
    assert (guest.condition, guest.running) == (meant, has_memory)


@pytest.mark.parametrize(
    ("current", "status"),
    [
        ({"status": "running", "qmpstatus": "inmigrate"}, "inmigrate"),
        ({"status": "running"}, "running"),  # a container
        ({}, "unknown"),
    ],
)
def test_what_qemu_does_counts_and_not_that_it_has_a_process(current: dict[str, Any], status: str) -> None:
    assert guest_status(current) == status
