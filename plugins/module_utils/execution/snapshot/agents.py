# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The addresses of a VM according to its agent. They are only asked for where a plan shuts the VM down."""

from __future__ import annotations

from ...api.read import get_or_none
from ...api.session import Session
from ...model.cluster.resources import Guest


class AgentAddresses:
    """Asks each agent once. Without VM.GuestAgent.Audit, or without an answer, a VM has no known addresses."""

    def __init__(self, session: Session, guests: tuple[Guest, ...]) -> None:
        self._session = session
        self._guests = guests
        self._found: dict[int, frozenset[str] | None] = {}

    def __call__(self, guest: Guest) -> frozenset[str]:
        return self._ask(guest) or frozenset()

    def answers(self, guest: Guest) -> bool:
        """Return whether the agent answers this user."""
        return self._ask(guest) is not None

    def _ask(self, guest: Guest) -> frozenset[str] | None:
        if guest.vmid not in self._found:
            # A plan may have put the guest on another node already.
            real = next((item for item in self._guests if item.vmid == guest.vmid), guest)
            self._found[guest.vmid] = self._read(real)
        return self._found[guest.vmid]

    def _read(self, guest: Guest) -> frozenset[str] | None:
        answer = get_or_none(self._session, f"{guest.path}/agent/network-get-interfaces")
        if answer is None:
            return None
        interfaces = answer.get("result")
        if not isinstance(interfaces, list):
            return frozenset()
        rows = [row for item in interfaces if item.get("name") != "lo" for row in item.get("ip-addresses") or ()]
        return frozenset(str(row["ip-address"]) for row in rows if row.get("ip-address"))
