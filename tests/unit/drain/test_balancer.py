# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""When a drain has HA's balancer paused, and which VMs the balancer can reboot."""

from dataclasses import replace

import pytest

from ansible_collections.pve.mobility.plugins.module_utils.model.cluster.resources import Guest
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.balancer import vms_kept_with_containers
from ansible_collections.pve.mobility.plugins.module_utils.model.ha.ha_config import RESOURCES, HaRule
from ansible_collections.pve.mobility.plugins.module_utils.planning.loans.balancer import (
    DrainStatus,
    reason_to_pause,
)

VM = Guest(100, "qemu", "pve2", hastate="started")
OTHER_VM = Guest(101, "qemu", "pve2", hastate="started")
CONTAINER = Guest(200, "lxc", "pve2", hastate="started")


@pytest.mark.parametrize(
    ("is_switching", "is_in_mode", "awaits_return", "guest_at_risk", "because"),
    [
        (True, False, False, "", "a task"),
        (True, True, True, "100 web", "a task"),
        (False, True, False, "", None),
        (False, True, True, "100 web", None),
        (False, False, True, "", "guests back to pve1"),
        (False, False, True, "100 web", "guests back to pve1"),
        (False, False, False, "100 web", "100 web"),
        (False, False, False, "", None),
    ],
)
def test_the_first_row_that_applies_wins(is_switching, is_in_mode, awaits_return, guest_at_risk, because):
    reason = reason_to_pause(DrainStatus("pve1", is_switching, is_in_mode, awaits_return, guest_at_risk))
    if because is None:
        assert reason is None
    else:
        assert because in reason.why


@pytest.mark.parametrize(
    ("partners", "exempt", "at_risk"),
    [
        ([VM, CONTAINER], [], [100]),
        ([VM, OTHER_VM, CONTAINER], [], [100, 101]),
        ([VM, OTHER_VM], [], []),
        ([VM, replace(CONTAINER, hastate="stopped")], [], []),
        ([replace(VM, hastate="ignored"), CONTAINER], [], []),
        ([VM, CONTAINER], [200], []),
    ],
)
def test_only_a_started_vm_with_a_started_container_can_be_rebooted(partners, exempt, at_risk):
    rule = HaRule("together", RESOURCES, tuple(guest.sid for guest in partners))
    guests = (*partners, Guest(102, "qemu", "pve2", hastate="started"))
    assert [vm.vmid for vm in vms_kept_with_containers(guests, [rule], exempt)] == at_risk
