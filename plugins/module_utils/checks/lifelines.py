# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Shutdowns that end the run which asks for them: of the controller, and of the gateway of the nodes."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ..model.moves.shutdown import GuestShutdown, Occasion
from ..model.verdicts.lifelines import gateway_address
from .finding import Finding, Kind, Severity
from .twins import LAST, check_last_twin

CONTROLLER = Kind("controller-stops", Severity.BLOCK)
CUT = Kind("connection-cut", Severity.BLOCK)
LAST_TWIN = LAST
CONSENTS = (CONTROLLER.id, CUT.id, LAST_TWIN.id)
"""The IDs of the findings that neither another target nor staying on the node avoids."""

_ELSEWHERE = "run Ansible on a machine outside the cluster"
_SAME_NETWORK = "run Ansible in the nodes' own network, where it needs no gateway, and accept this"
_ONBOOT = "set onboot (Start at boot) for it"


def check_consents(shutdown: GuestShutdown) -> list[Finding]:
    """Return the findings of :data:`CONSENTS`."""
    return with_all_consents([*_check_lifelines(shutdown), *check_last_twin(shutdown)])


def _check_lifelines(shutdown: GuestShutdown) -> Iterator[Finding]:
    """Report that the run ends with the controller, and that nobody may be left to start it or the gateway again."""
    config, guest = shutdown.config, shutdown.guest
    if config is None:
        return
    gateway = gateway_address(shutdown.state, guest)
    starts_at_boot = config.onboot or shutdown.managed or shutdown.state.managed(guest)
    node_brings_it_back = shutdown.occasion is Occasion.REBOOT and starts_at_boot
    found = []
    if config.controller:
        message = f"{guest.label} seems to be the Ansible controller itself, so shutting it down ends this run halfway"
        found.append(CONTROLLER.found(message, way=_ELSEWHERE))
    if gateway is not None and not node_brings_it_back:
        message = (
            f"{guest.label} has the address of the nodes' gateway ({gateway}), so shutting it down may cut this run off"
            " from the cluster, and leave guests off"
        )
        way = _way_by_reboot(shutdown, starts_at_boot) or _SAME_NETWORK
        found.append(CUT.found(message, way=way, gateway=gateway))
    elif config.controller and not (node_brings_it_back or shutdown.is_one_task):
        message = f"nothing would start the Ansible controller {guest.label} again after its shutdown"
        found.append(CUT.found(message, way=_way_by_reboot(shutdown, starts_at_boot) or _ELSEWHERE))
    yield from found


def _way_by_reboot(shutdown: GuestShutdown, starts_at_boot: bool) -> str:
    """Return how the reboot of its node would bring the guest back; empty if it cannot."""
    if shutdown.occasion is Occasion.REBOOT:
        return f"{_ONBOOT}, so that the reboot of its node starts it again"
    if not shutdown.reboot_possible:
        return ""
    also = "" if starts_at_boot else f", and {_ONBOOT}"
    return f"set pinned=auto{also}, so that its node shuts it down, reboots and starts it without this run"


def with_all_consents(findings: Iterable[Finding]) -> list[Finding]:
    """Return the findings, of which the blocking consents name all of their IDs, so that one ``accept`` is enough."""
    findings = list(findings)
    present = {found.id for found in findings if found.id in CONSENTS and found.severity is Severity.BLOCK}
    accept = ",".join(name for name in CONSENTS if name in present)
    return [
        found.with_other_remedy(f"{found.evidence['way']}. To take the risk, set accept={accept}")
        if found.id in present and found.severity is Severity.BLOCK
        else found
        for found in findings
    ]
