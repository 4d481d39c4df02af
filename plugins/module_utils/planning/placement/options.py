# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options of the checks for one move, the drain of a node, or the whole cluster."""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ...checks.corosync_link import SafeRates
from ...checks.finding import Finding, Severity
from ...common.errors import Invalid
from ...model.cluster.thresholds import Thresholds
from ...model.guests.placement import Placement
from ...model.moves.shutdown import ShutdownTerms
from ...model.moves.storage_map import storage_map_for
from ...model.records.guest_changes import GuestChanges
from ...model.software.old_code import OldCode
from ...model.state import ClusterState
from ...model.zfs.zfs_facts import ZfsFacts


@dataclass(frozen=True, slots=True)
class Options:
    """The options that all checks take.

    :ivar accept: IDs of findings that do not count as blocking.
    :ivar storage_map: the target storage for each source storage; the key ``""`` has the default.
    :ivar isolated: whether nobody else can listen to the migration network.
    :ivar bwlimit: KiB/s of each move, for estimates; 0 for no limit.
    :ivar may_limit: whether the user has not set ``bwlimit``, so that the plan chooses one where corosync needs it.
    :ivar safe_rates: the rates that the plan has to keep; empty unless it has turned out to need that limit.
    :ivar homes: the node from which the work has taken each guest, by VMID.
    :ivar changes: what the work has changed about those guests, by VMID.
    :ivar live_options: the names of the user's options for live migrations that only a request can obey.
    """

    accept: frozenset[str] = frozenset()
    thresholds: Thresholds = field(default_factory=Thresholds)
    zfs: Mapping[str, ZfsFacts] = field(default_factory=dict)
    with_local_disks: bool = True
    storage_map: Mapping[str, str] = field(default_factory=dict)
    isolated: bool = False
    bwlimit: float = 0.0
    may_limit: bool = False
    safe_rates: SafeRates = field(default_factory=dict)
    placement: Placement = field(default_factory=Placement)
    port_speeds: Mapping[str, Mapping[str, int | None]] = field(default_factory=dict)
    old_code: Mapping[str, OldCode] = field(default_factory=dict)
    homes: Mapping[int, str] = field(default_factory=dict)
    changes: Mapping[int, GuestChanges] = field(default_factory=dict)
    terms: ShutdownTerms = field(default_factory=ShutdownTerms)
    live_options: tuple[str, ...] = ()

    def changes_to_undo(self, vmid: int, target: str) -> GuestChanges:
        """Return what was changed about a guest if the target is its home; otherwise nothing."""
        nothing = GuestChanges(vmid)
        return self.changes.get(vmid, nothing) if self.homes.get(vmid) == target else nothing

    def storage_map_of(self, state: ClusterState, vmid: int, target: str, *, same_pool: bool) -> Mapping[str, str]:
        """Return the storage map for one move. At home, the guest's disks get the storages that they had."""
        before = self.changes_to_undo(vmid, target).storages
        return storage_map_for(
            state, vmid, target, self.storage_map, before=before, same_pool=same_pool or bool(before)
        )

    def blocking(self, findings: Iterable[Finding]) -> tuple[Finding, ...]:
        """Return the findings that block and were not accepted."""
        return tuple(item for item in findings if item.severity is Severity.BLOCK and item.id not in self.accept)


def thresholds(given: Mapping[str, Any] | None) -> Thresholds:
    """Return the given thresholds, and defaults for the others.

    :raises Invalid: a threshold is negative, or a headroom is above 100 percent.
    """
    limits = {name: float(value) for name, value in (given or {}).items() if value is not None}
    for name, value in limits.items():
        if not 0 <= value <= (100 if name.endswith("headroom") else math.inf):
            unit = "a percentage from 0 to 100" if name.endswith("headroom") else "0 or more"
            raise Invalid(f"thresholds: {name} is {value:g}, but must be {unit}.")
    return Thresholds(**limits)


def storage_map(value: Any, option: str = "target_storage") -> dict[str, str]:
    """Parse ``target_storage`` into a mapping from source to target storage; ``""`` is the default.

    The value is a storage, a mapping, or Proxmox VE's own ``a:b,c``. Its ``1`` says that every disk keeps its storage,
    as without the option.

    :param option: the name of the option, for messages.
    :raises Invalid: the value has two defaults, a source twice or an empty name, or is of another type.
    """
    if not value or str(value).strip() == "1":
        return {}
    if isinstance(value, Mapping):
        pairs = [(str(source).strip(), str(target).strip()) for source, target in value.items()]
    elif isinstance(value, str):
        parts = [part.strip().rpartition(":") for part in value.split(",")]
        pairs = [(source.strip(), target.strip()) for source, _colon, target in parts]
    else:
        raise Invalid(f"{option} is neither a storage nor a mapping of source to target storages.")
    result: dict[str, str] = {}
    for source, target in pairs:
        if not target:
            raise Invalid(f"{option}: no target storage is given for {source or 'the default'}.")
        if source in result:
            raise Invalid(f"{option}: {source or 'the default'} is mapped twice.")
        result[source] = target
    return result
