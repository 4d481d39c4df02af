# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The VMs that HA's balancer can reboot, and how to prevent that."""

from __future__ import annotations

from collections.abc import Container, Iterable, Mapping
from typing import Any

from ...common.propstring import parse_bool
from ..cluster.resources import Guest
from .ha_config import HaRule, parse_ha_resource, partner_groups
from .manager import MAY_START

HOW_TO_EXEMPT = "auto-rebalance=0 on the HA resource of such a VM"


def parse_exempt_guests(resources: Iterable[Mapping[str, Any]]) -> frozenset[int]:
    """Return the VMIDs of the rows of ``GET /cluster/ha/resources`` that have ``auto-rebalance=0``."""
    exempt = (row for row in resources if not parse_bool(row.get("auto-rebalance"), default=True))
    return frozenset(parse_ha_resource(row).vmid for row in exempt)


def vms_kept_with_containers(guests: Iterable[Guest], rules: Iterable[HaRule], exempt: Container[int]) -> list[Guest]:
    """Return the VMs that the balancer can reboot. It relocates a container, and its partners in the same way."""
    started = {guest.sid: guest for guest in guests if guest.hastate in MAY_START}
    groups = partner_groups(rules)
    found = []
    for guest in started.values():
        partners = [started[sid] for sid in groups.get(guest.sid, ()) if sid in started]
        has_container = any(partner.type == "lxc" for partner in partners)
        is_exempt = any(partner.vmid in exempt for partner in partners)
        if guest.type == "qemu" and has_container and not is_exempt:
            found.append(guest)
    return found
