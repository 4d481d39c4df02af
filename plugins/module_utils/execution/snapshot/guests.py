# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The configurations of guests: one request each, and for a guest with snapshots their list and one for each."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from ...api.errors import NotFound
from ...api.read import parsed_config
from ...common.ignoring import log_ignored
from ...model.cluster.resources import Guest, Resources
from ...model.guests.guest_config import (
    GuestConfig,
    SnapshotDisk,
    parse_guest_config,
    snapshot_disks,
    with_pending_changes,
)
from ..controller import is_controller
from ..locate import read_resources
from .reader import WORKERS, Reader


class GuestReading:
    """Reads the configurations of guests, and follows guests that move meanwhile.

    :ivar found: configurations by vmid.
    """

    def __init__(self, reader: Reader, guests: Iterable[Guest], pending_of_containers: bool = False) -> None:
        self._pending_of_containers = pending_of_containers
        self.reader = reader
        self.found: dict[int, GuestConfig] = {}
        self._guests = {guest.vmid: guest for guest in guests}
        self._lock = threading.Lock()
        self._again: Resources | None = None

    def guests(self) -> tuple[Guest, ...]:
        """Return the guests as read: moved ones on their new node, vanished ones left out."""
        return tuple(self._guests[vmid] for vmid in sorted(self._guests))

    def steps(self, guests: Sequence[Guest]) -> list[Callable[[], None]]:
        """Return functions that read the guests: the first one alone, then a share for each thread.

        The first shows whether the node answers.
        """
        shares = (guests[:1], *(guests[1 + number :: WORKERS] for number in range(WORKERS)))
        return [partial(self._read_guests, share) for share in shares if share]

    def _read_guests(self, guests: Iterable[Guest]) -> None:
        """Read the configuration of each guest, and look for one that has left its node."""
        for guest in guests:
            try:
                self._read(guest)
            except NotFound as error:
                log_ignored(error)
                self._read_moved_guest(guest)

    def _read(self, guest: Guest) -> None:
        """Read and store a guest's configuration, with its pending changes and the disks of its snapshots."""
        answer, rows = self._fetch_config(guest)
        if answer is None:
            return
        config = with_pending_changes(parsed_config(self.reader.session(), guest, answer), answer, rows)
        if config.snapshot is not None:
            config = replace(config, snapshot_disks=self._read_snapshots(guest))
        if is_controller(config.name, config.nics):
            config = replace(config, controller=True)
        self.found[guest.vmid] = config

    def _fetch_config(self, guest: Guest) -> tuple[dict[str, Any] | None, list[dict[str, Any]]]:
        """Return the current configuration, and the rows of ``pending``. These have all of it, except raw LXC keys."""
        if guest.type == "qemu":
            rows = self.reader.get("guest_configs", f"{guest.path}/pending")
            if rows is None:
                return None, []
            return {row["key"]: row["value"] for row in rows if "value" in row}, rows
        answer = self.reader.get("guest_configs", f"{guest.path}/config", {"current": 1})
        if answer is None or not (guest.running and self._pending_of_containers):
            return answer, []
        return answer, self.reader.get("guest_configs.pending", f"{guest.path}/pending") or []

    def _read_snapshots(self, guest: Guest) -> tuple[SnapshotDisk, ...] | None:
        """Return what the snapshots refer to; None if one of them cannot be read."""
        part, configs = "guest_configs.snapshots", {}
        rows = self.reader.get(part, f"{guest.path}/snapshot")
        for name in (str(row["name"]) for row in rows or () if row["name"] != "current"):
            answer = self.reader.get(part, f"{guest.path}/config", {"snapshot": name})
            if answer is None:
                return None
            configs[name] = parse_guest_config(guest.vmid, guest.type, guest.node, answer)
        return snapshot_disks(configs) if rows is not None else None

    def _read_moved_guest(self, guest: Guest) -> None:
        """Read a guest on its new node, or drop it if it no longer exists."""
        now = self._locate(guest)
        if now is None:
            with self._lock:
                del self._guests[guest.vmid]
            return
        self._guests[guest.vmid] = now
        try:
            self._read(now)
        except NotFound as error:
            log_ignored(error)
            self.reader.missing("guest_configs", f"{now.label} moved while it was being read.", vmid=guest.vmid)

    def _locate(self, guest: Guest) -> Guest | None:
        """Return a guest that has moved, on its new node; None if it is gone.

        All such guests share one reading of the cluster.
        """
        with self._lock:
            known = self._again.guest(guest.vmid) if self._again is not None else None
            if known is None or known.node == guest.node:
                self._again = read_resources(self.reader.session())
                known = self._again.guest(guest.vmid)
            return known
