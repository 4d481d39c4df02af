# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests with their tasks."""

from ansible_collections.pve.mobility.plugins.module_utils.api.task_list import guest_history
from ansible_collections.pve.mobility.plugins.module_utils.execution.power.reading import Power
from tests.unit.checks.made import VM
from tests.unit.move.canned import Canned


def power_of(guest=VM, *tasks, **more):
    return Power(guest, guest_history(Canned(tasks=tasks), guest.vmid, "pve1", "pve2"), **more)
