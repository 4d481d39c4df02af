# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The request and the facts for moving one guest to another node."""

from __future__ import annotations

import enum
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property

from .cluster import Guest, Node
from .guest_config import GuestConfig
from .ha import HaStatus
from .ha_config import HaRule
from .placement import Placement
from .precondition import LocalDisk, Precondition
from .predicted_precondition import local_disks
from .replication import ReplicationJob
from .state import ClusterState, Load
from .thresholds import Thresholds
from .volume_transfer import VolumeTransfer, volume_transfers


class Mode(enum.Enum):
    """How a guest moves."""

    ONLINE = "online"
    RESTART = "restart"
    OFFLINE = "offline"


def default_move_mode(guest: Guest, running: bool) -> Mode:
    """Return the mode that keeps a guest in its state, with the shortest pause."""
    if not running:
        return Mode.OFFLINE
    return Mode.ONLINE if guest.type == "qemu" else Mode.RESTART


@dataclass(frozen=True)
class MoveFacts:
    """The move of one guest to a node, with the facts needed to check it.

    :ivar storage_map: source storage → target storage; the key ``""`` is the default for all others.
    :ivar ha: the status of the HA manager; None if it does not handle the guest.
    :ivar rules: the guest's HA rules, if HA manages it.
    :ivar state: the cluster, as far as it was read: ``migrate`` asks for little, ``preflight`` for everything. A check
        that needs a part asks whether the state knows it.
    :ivar arriving: vmids of guests that the same work brings to the target, this one not among them.
    :ivar leaving: the VMIDs of the guests that the same work first takes away from the target.
    :ivar along: whether an HA rule takes the guest along with another one, so that the HA manager starts the move, by
        force.
    :ivar bwlimit: the requested bandwidth limit in KiB/s; 0 for no limit.
    :ivar following: guests that are kept together with this one, and that the same work will bring to the target.
    """

    guest: Guest
    target: Node
    mode: Mode
    precondition: Precondition
    ha: HaStatus | None = None
    replication: tuple[ReplicationJob, ...] = ()
    with_local_disks: bool = True
    storage_map: Mapping[str, str] = field(default_factory=dict)
    rules: tuple[HaRule, ...] = ()
    state: ClusterState = field(default_factory=ClusterState)
    thresholds: Thresholds = field(default_factory=Thresholds)
    arriving: frozenset[int] = frozenset()
    leaving: frozenset[int] = frozenset()
    along: bool = False
    bwlimit: float = 0.0
    placement: Placement = field(default_factory=Placement)
    following: frozenset[int] = frozenset()

    @property
    def local_disks(self) -> tuple[LocalDisk, ...]:
        """Return the volumes, media and paths of a VM that only its node has."""
        config, listed = self.config, self.precondition.local_disks
        if config is None or config.type != "qemu" or not any(disk.shared for disk in config.disks):
            return listed
        return (*listed, *local_disks(self.state, config, flagged=True))

    @property
    def live(self) -> bool:
        return self.mode is Mode.ONLINE

    @property
    def managed(self) -> bool:
        """Whether the move goes through the HA manager, which ignores most options of a move."""
        return self.ha is not None

    @cached_property
    def config(self) -> GuestConfig | None:
        """The guest's configuration; None if it was not read."""
        return self.state.config(self.guest.vmid)

    @cached_property
    def volumes(self) -> tuple[VolumeTransfer, ...]:
        """The guest's volumes and how each gets to the target; empty if its configuration was not read."""
        config = self.config
        mapping = {} if self.managed else self.storage_map
        return volume_transfers(self.state, config, self.target.name, mapping) if config is not None else ()

    @cached_property
    def needed_storage_map(self) -> dict[str, str]:
        """The entries of the storage map that concern one of the guest's volumes; all, if those are unknown.

        Only these may be sent: Proxmox VE demands each storage of a map on the target, whether it is used or not.
        """
        if self.config is None:
            return dict(self.storage_map)
        if self.managed:
            return {}
        needed = {}
        for volume in self.volumes:
            source = volume.disk.storage if volume.disk.storage in self.storage_map else ""
            is_local = volume.copied or volume.storage is None
            if source in self.storage_map and is_local and not volume.replicated:
                needed[source] = self.storage_map[source]
        return needed

    @cached_property
    def load_of_target(self) -> Load:
        """The load of the target after the moves that come before this one."""
        state = self.state
        load = state.loads.get(self.target.name) or Load()
        if self.arriving:
            arriving = Load.total(map(state.load_of, self.arriving))
            # Count the maximum of what arrives: ballooning takes no memory from a guest while it is being moved.
            load += Load(arriving.memory, least=arriving.memory, used=arriving.memory, cpus=arriving.cpus)
        if self.leaving:
            load -= Load.total(map(state.load_of, self.leaving))
        return load
