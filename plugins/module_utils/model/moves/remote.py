# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Moves between clusters: the facts of both sides, and what belongs to a guest (docs/proxmox-ve.md §1.6)."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ...common.propstring import parse_properties
from ..cluster.resources import Guest
from ..guests.guest_config import GuestConfig
from ..guests.identity import Identity, TransferMarks, is_copy, short_hash
from ..ha.ha_config import HaRule
from ..replication.jobs import ReplicationJob
from ..state import ClusterState
from ..storage.disk import Disk, DiskKind
from .disk_move import StoredVolume

HA_SETTINGS = ("state", "max_restart", "max_relocate", "comment", "failback", "auto-rebalance", "group")


@dataclass(frozen=True, slots=True)
class GuestCopy:
    """A guest as one cluster has it now, with exact status and lock. ``raw`` holds secrets, and is never shown."""

    guest: Guest
    config: GuestConfig
    raw: Mapping[str, Any] = field(repr=False)
    machine: str | None = None

    @property
    def uid(self) -> str:
        """The guest's ``uid`` from its option ``meta``; empty if it has none."""
        return parse_properties(str(self.raw.get("meta", ""))).get("uid", "")

    @property
    def genid(self) -> str:
        """Return the ``vmgenid``. Before the first start, 0 and 1 stand in for one."""
        value = str(self.raw.get("vmgenid", ""))
        return "" if value in ("0", "1") else value

    @property
    def identity(self) -> Identity:
        return replace(self.config.identity, genid=short_hash(self.genid))

    @property
    def marks(self) -> TransferMarks:
        """Return the guest's identity in the form in which the record of a move stores it."""
        macs = ",".join(sorted(nic.mac.upper() for nic in self.config.nics if nic.mac))
        hardware = parse_properties(str(self.raw.get("smbios1", ""))).get("uuid") or macs or self.config.name
        typed = f"{self.guest.type} {hardware}" if hardware else ""
        return TransferMarks(typed, frozenset({self.uid, self.genid}) - {""})

    def belongs_to(self, transfer: Transfer) -> bool:
        """Return whether this is the guest of the given move, in either cluster."""
        return any(is_copy(known, self.identity) for known in transfer.identity.identities())

    @property
    def volumes(self) -> list[Disk]:
        """The disks that a move copies, shared ones included."""
        return [disk for disk in self.config.disks if disk.storage and disk.kind is not DiskKind.CDROM]

    def removal(self) -> str:
        """Return the command that destroys the guest even if locked, with its ACL, pool entry and firewall."""
        vmid = self.guest.vmid
        steps = []
        if self.guest.type == "lxc":
            if self.guest.lock:
                steps.append(f"pct unlock {vmid}")
            if self.config.protection:
                steps.append(f"pct set {vmid} --protection 0")
            steps.append(f"pct destroy {vmid}")
        else:
            if self.guest.running:
                steps.append(f"qm stop {vmid}")
            if self.config.protection:
                steps.append(f"qm set {vmid} --protection 0")
            steps.append(f"qm destroy {vmid}")
            steps = [f"{step} --skiplock 1" for step in steps]
        return " && ".join(steps)


@dataclass(frozen=True, slots=True)
class Belongings:
    """The HA settings, jobs and pool that a cluster keeps for a guest outside its configuration.

    :ivar ha: the settings of the guest's HA resource; None without one.
    :ivar rules: the guest's HA rules. Only resource affinity rules have ``sids``.
    :ivar comments: the comments of the HA rules.
    :ivar backups: IDs of backup jobs.
    """

    ha: Mapping[str, str] | None = None
    rules: tuple[HaRule, ...] = ()
    comments: Mapping[str, str] = field(default_factory=dict)
    jobs: tuple[ReplicationJob, ...] = ()
    pool: str | None = None
    backups: tuple[str, ...] = ()

    def names(self) -> list[str]:
        """Return a short description of each item, such as ``replication to pve2``."""
        names = ["HA"] if self.ha is not None else []
        names += [f"HA rule {rule.id}" for rule in self.rules]
        names += [f"replication to {job.target}" for job in self.jobs]
        if self.pool is not None:
            names.append(f"pool {self.pool}")
        names += [f"backup job {name}" for name in self.backups]
        return names


@dataclass(frozen=True, slots=True)
class Transfer:
    """The move of one guest, as it is planned and recorded.

    :ivar status: the status that the guest must have after the move; empty if any will do.
    :ivar had: the HA settings, jobs and pool that the guest had in the source cluster.
    :ivar gets: the HA settings, jobs and pool that the guest gets in the target cluster.
    :ivar omitted: what is not rebuilt in the target cluster, and why.
    :ivar earlier_task: the task of the guest's newest migration before this move, which must not be taken for this
        move's task.
    """

    vmid: int
    type: str
    name: str
    source: str
    target: str
    target_vmid: int
    identity: TransferMarks = field(default_factory=TransferMarks)
    status: str = ""
    had: Belongings = field(default_factory=Belongings)
    gets: Belongings = field(default_factory=Belongings)
    omitted: tuple[str, ...] = ()
    earlier_task: str = ""

    @property
    def origin(self) -> Guest:
        """The guest as the source cluster has it."""
        return Guest(self.vmid, self.type, self.source, name=self.name)

    @property
    def arrival(self) -> Guest:
        """The guest as the target cluster will have it."""
        return Guest(self.target_vmid, self.type, self.target, name=self.name)


@dataclass(frozen=True, slots=True)
class ClusterFacts:
    """A snapshot, and what else a move between clusters depends on.

    :ivar may: a function that tells whether the user has a privilege (second argument) on a path (first argument).
    :ivar firewall: the firewall objects that the datacenter defines, such as ``group web``, ``alias db`` and ``ipset
        admins``.
    :ivar datacenter: the options of datacenter.cfg, as the API returns them.
    """

    name: str
    state: ClusterState
    may: Callable[[str, str], bool]
    firewall: frozenset[str] = frozenset()
    firewall_on: bool = False
    datacenter: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Departure:
    """A guest that is to move to another cluster, with the storages and bridges that it gets there.

    :ivar storages, bridges: all storages and bridges that the guest uses, each with its name in the target cluster.
    :ivar stored: the volumes that the guest's storages list, by volume ID.
    :ivar twins: the guests of the target cluster that have the identity of this guest.
    :ivar cpu_models: the definition of the guest's custom CPU model in each of the two clusters; None where it is
        missing.
    :ivar acl: the guest's ACL entries, each as ``user (role)``; None if they cannot be read.
    """

    copy: GuestCopy
    target_vmid: int
    storages: Mapping[str, str]
    bridges: Mapping[str, str]
    had: Belongings
    pending: Mapping[str, str] = field(default_factory=dict, repr=False)
    snapshots: tuple[str, ...] = ()
    firewall_rules: tuple[Mapping[str, Any], ...] = ()
    stored: Mapping[str, StoredVolume] = field(default_factory=dict)
    twins: tuple[GuestCopy, ...] = ()
    cpu_models: tuple[Mapping[str, Any] | None, ...] = ()
    acl: tuple[str, ...] | None = ()

    @property
    def guest(self) -> Guest:
        return self.copy.guest
