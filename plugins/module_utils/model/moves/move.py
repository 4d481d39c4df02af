# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The request and the facts for moving one guest to another node."""

from __future__ import annotations

import enum
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property

from ..cluster.memory import Load
from ..cluster.resources import Guest, Node
from ..cluster.thresholds import Thresholds
from ..guests.guest_config import GuestConfig
from ..guests.placement import Placement
from ..guests.precondition import LocalDisk, Precondition
from ..ha.ha_config import HaRule
from ..ha.manager import HaStatus
from ..records.guest_changes import GuestChanges
from ..replication.jobs import ReplicationJob
from ..state import ClusterState
from ..storage.disk import DiskKind
from ..verdicts.local_networks import Whereabouts
from .discs import discs_to_eject, without_discs
from .predicted_precondition import local_disks, predict_precondition
from .shutdown import GuestShutdown, Occasion, ShutdownTerms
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


def changes_by_move(
    state: ClusterState, guest: Guest, discs: Mapping[str, str], storage_map: Mapping[str, str], mode: Mode
) -> GuestChanges:
    """Return how a guest is before a move that takes out these discs and changes these storages."""
    config = state.config(guest.vmid)
    mapped_disks = config.disks if config is not None and storage_map else ()
    storages = {}
    for disk in mapped_disks:
        storage = state.storage(disk.storage or "")
        if storage is not None and not storage.shared and disk.kind is not DiskKind.CDROM:
            storages[disk.key] = storage.id
    return GuestChanges(guest.vmid, discs, storages, restarted=guest.type == "qemu" and mode is Mode.RESTART)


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
    :ivar as_partner: whether an HA rule takes the guest along with another one, so that the HA manager starts the move,
        by force.
    :ivar bwlimit: the requested bandwidth limit in KiB/s; 0 for no limit.
    :ivar safe_limit: the limit in KiB/s that we set, to leave room for corosync; 0 for none.
    :ivar following: guests that are kept together with this one, and that the same work will bring to the target.
    :ivar eject: whether discs that the target lacks are taken out first.
    :ivar homeward: whether the target is the node from which the same work has taken the guest.
    :ivar max_pause: the user's limit for the pause of a live move in seconds; 0 for none. Planners leave it out, so
        that no VM restarts to be spared a pause.
    :ivar whereabouts: what the same work does with other guests; None while a plan has yet to decide that.
    :ivar must_stay: whether the guest has to stay on the target although nothing holds HA still.
    :ivar sent_before: the guests that the same call has asked HA to bring to the target. A plan keeps HA rules itself.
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
    as_partner: bool = False
    bwlimit: float = 0.0
    safe_limit: int = 0
    placement: Placement = field(default_factory=Placement)
    following: frozenset[int] = frozenset()
    eject: bool = False
    homeward: bool = False
    terms: ShutdownTerms = field(default_factory=ShutdownTerms)
    max_pause: float = 0.0
    whereabouts: Whereabouts | None = field(default_factory=Whereabouts)
    must_stay: bool = False
    sent_before: frozenset[int] = frozenset()

    @classmethod
    def for_start(cls, shutdown: GuestShutdown, node: Node) -> MoveFacts:
        """Return the facts for judging the next start of a guest on a node, which may be its own."""
        guest, state = shutdown.guest, shutdown.state
        return cls(
            guest=guest,
            target=node,
            mode=Mode.RESTART,
            precondition=predict_precondition(state, guest, shutdown.config),
            ha=state.ha if shutdown.managed else None,
            replication=state.jobs_of(guest.vmid),
            state=state,
        )

    @property
    def shutdown(self) -> GuestShutdown | None:
        """The shutdown that is part of the move; None if there is none."""
        if self.mode is not Mode.RESTART:
            return None
        return GuestShutdown(self.guest, self.state, Occasion.MIGRATION, managed=self.managed, terms=self.terms)

    @cached_property
    def device_precondition(self) -> Precondition:
        """The precondition by which devices are judged. Proxmox VE's own does not know of pending ones."""
        if self.restarts_vm and self.config is not None and self.config.pending_keys:
            return predict_precondition(self.state, self.guest, self.config)
        return self.precondition

    @property
    def local_disks(self) -> tuple[LocalDisk, ...]:
        """Return the volumes, media and paths of a VM that only its node has."""
        config, listed = self.config, self.precondition.local_disks
        if self.discs:
            # A snapshot keeps its disc.
            listed = tuple(disk for disk in listed if disk.snapshots or disk.volid not in self.discs.values())
        if config is not None and config.unshared_isos:
            for disk in config.disks:
                if config.lacks_iso_on(self.target.name, disk.volid):
                    listed += (
                        LocalDisk(
                            volid=disk.volid, cdrom=True, attached=True, cloudinit=False, tpmstate=False, drive=disk.key
                        ),
                    )
        if config is None or config.type != "qemu" or not any(disk.shared for disk in config.disks):
            return listed
        return (*listed, *local_disks(self.state, config, flagged=True))

    @property
    def live(self) -> bool:
        return self.mode is Mode.ONLINE

    @property
    def restarts_vm(self) -> bool:
        """Whether a VM is shut down, moved and started."""
        return self.mode is Mode.RESTART and self.guest.type == "qemu"

    @property
    def needs_qemu(self) -> bool:
        """Whether the target has to start a VM, for a live move or after a restart."""
        return self.live or self.restarts_vm

    @property
    def managed(self) -> bool:
        """Whether the move goes through the HA manager, which ignores most options of a move."""
        return self.ha is not None

    @cached_property
    def config(self) -> GuestConfig | None:
        """The configuration with which the guest arrives; None if it was not read."""
        config = self.state.config(self.guest.vmid)
        if config is None:
            return None
        if self.mode is Mode.RESTART:
            config = config.after_restart
        return without_discs(config, self.discs)

    @cached_property
    def discs(self) -> Mapping[str, str]:
        """The discs that are taken out before the move, by drive."""
        config = self.state.config(self.guest.vmid) if self.eject else None
        return discs_to_eject(self.state, config, self.target.name) if config is not None else {}

    @property
    def changed_storages(self) -> dict[str, str]:
        """The new storage of the volumes that get another one, by their present storage."""
        sources = ((volume.disk.storage or "", volume.to) for volume in self.volumes)
        return {source: to for source, to in sources if source != to}

    @property
    def changes(self) -> GuestChanges:
        """What the move changes about the guest, and its return has to undo."""
        return changes_by_move(self.state, self.guest, self.discs, self.changed_storages, self.mode)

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
            source = volume.disk.storage or ""
            if source not in self.storage_map:
                source = ""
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
            # A move may still be followed when its guest is on the target already.
            guests = filter(None, map(state.guest, self.arriving))
            arriving = Load.total(state.load_of(guest.vmid) for guest in guests if guest.node != self.target.name)
            # Ballooning takes no memory from a guest while it is being moved.
            load += Load(arriving.memory, least=arriving.memory, used=arriving.used, cpus=arriving.cpus)
        if self.leaving:
            load -= Load.total(map(state.load_of, self.leaving))
        return load
