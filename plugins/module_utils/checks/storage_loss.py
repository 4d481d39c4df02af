# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks the removal of a storage, or its removal from some nodes.

Proxmox VE itself checks nothing of this.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from ..common.propstring import natural_item_key
from ..common.quantity import format_count, format_short_list
from ..model.cluster.access import RoleGrant
from ..model.cluster.resources import Guest
from ..model.guests.backup import BackupJob
from ..model.guests.guest_config import GuestConfig
from ..model.moves.disk_move import StoredVolume
from .finding import Finding, block, warn
from .replica_loss import ReplicaLoss, check_last_copy

NAMED = "storage-still-named"
PERMISSIONS = "storage-has-permissions"


@dataclass(frozen=True, slots=True)
class StorageUsers:
    """Who may use a storage ID.

    :ivar unknown: the reason why there may be more users than are listed; empty if all are known.
    """

    grants: Sequence[RoleGrant] = ()
    pools: Sequence[str] = ()
    unknown: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class StorageLoss:
    """What the nodes lose when a storage, or some of its nodes or content types, is removed.

    :ivar content: the content types that each node loses.
    :ivar volumes: the volumes on the storage, for each node that loses something.
    :ivar unseen: nodes whose volumes or guests could not be read, with the reason.
    :ivar configs: the configurations of the VMs on the nodes that lose something.
    :ivar users: the permissions and pools of the storage ID, if the ID is removed.
    :ivar heirs: the storage IDs that take the place of this one, with their users.
    """

    storage: str
    content: Mapping[str, frozenset[str]]
    guests: Mapping[int, Guest]
    volumes: Mapping[str, Iterable[StoredVolume]] = field(default_factory=dict)
    unseen: Mapping[str, str] = field(default_factory=dict)
    offline: frozenset[str] = frozenset()
    configs: Sequence[GuestConfig] = ()
    backup_jobs: Sequence[BackupJob] = ()
    users: StorageUsers = field(default_factory=StorageUsers)
    heirs: Mapping[str, StorageUsers] = field(default_factory=dict)


def check_storage_in_use(loss: StorageLoss) -> Iterator[Finding]:
    """Report volumes that would become unreachable: block for local guests, and warn of the others."""
    at_home: dict[tuple[str, int], list[str]] = {}
    elsewhere: dict[str, list[str]] = {}
    for node, volumes in loss.volumes.items():
        for volume in volumes:
            guest = loss.guests.get(volume.vmid or 0)
            if volume.content not in loss.content.get(node, ()):
                continue
            if guest is not None and guest.node == node:
                at_home.setdefault((node, guest.vmid), []).append(volume.volid)
            else:
                elsewhere.setdefault(node, []).append(volume.volid)
    for (node, vmid), volids in sorted(at_home.items()):
        guest = loss.guests[vmid]
        state = "runs" if guest.running else "is stopped"
        yield block(
            "storage-in-use",
            f"{guest.label} on {node} {state} and has {', '.join(sorted(volids))}"
            f" on {loss.storage}, which it could no longer reach",
            "move its disks to another storage first, or leave the storage as it is there",
            guest=vmid,
            node=node,
            volumes=sorted(volids),
            running=guest.running,
        )
    for node, volids in sorted(elsewhere.items(), key=natural_item_key):
        yield warn(
            "storage-holds-copies",
            f"{loss.storage} on {node} holds {format_count(len(volids), 'volume')} of guests on other nodes, such as"
            f" {min(volids)}: replicas, or leftovers",
            "remove replication jobs to that node first if they are replicas",
            node=node,
            volumes=sorted(volids),
        )


def check_unread_nodes(loss: StorageLoss) -> Iterator[Finding]:
    """Report nodes for which it is unknown whether guests have disks on the storage."""
    for node, why in sorted(loss.unseen.items(), key=natural_item_key):
        yield block(
            "storage-unproven",
            f"it is unknown whether guests of {node} have disks on {loss.storage} ({why})",
            f"bring {node} back, or leave the storage as it is there; accept storage-unproven if {node} has none",
            node=node,
        )


def check_last_copies(loss: StorageLoss) -> Iterator[Finding]:
    """Report volumes on the storage that may be the last reachable copy of a guest on an offline node."""
    for node, volumes in sorted(loss.volumes.items(), key=natural_item_key):
        owners = {volume.vmid for volume in volumes if volume.content in loss.content[node]}
        for vmid in sorted(loss.guests.keys() & owners):
            guest = loss.guests[vmid]
            yield from check_last_copy(
                ReplicaLoss(guest=guest, lost=[node], home_online=guest.node not in loss.offline)
            )


def check_storage_references(loss: StorageLoss) -> Iterator[Finding]:
    """Report VMs and backup jobs that name the storage as ``vmstatestorage`` or for fleecing.

    These settings have no volume until they are needed, and no fallback then.
    """
    nodes = {node for node, content in loss.content.items() if "images" in content}
    for config in loss.configs:
        if config.vmstatestorage == loss.storage and config.node in nodes:
            yield block(
                NAMED,
                f"{loss.guests[config.vmid].label} has {loss.storage} as its vmstatestorage, so its hibernation and"
                " its snapshots with memory would fail",
                "give it another vmstatestorage first",
                guest=config.vmid,
                node=config.node,
            )
    for job in loss.backup_jobs:
        runs_there = job.node in nodes if job.node else bool(nodes)
        if job.fleecing == loss.storage and runs_there:
            message = f"the backup job {job.id} uses {loss.storage} for fleecing"
            yield block(NAMED, message, "give it another storage for fleecing first", job=job.id)


def check_lost_permissions(loss: StorageLoss) -> Iterator[Finding]:
    """Report permissions and pool memberships that would be lost with the storage ID.

    Proxmox VE deletes the permissions on an ID with it. That is expected if no other ID takes its place.
    """
    users, heirs = loss.users, loss.heirs.values()
    heir = next(iter(loss.heirs), "STORAGE")
    kept = {(grant.who, grant.role) for other in heirs for grant in other.grants}
    problems = []
    if lost := [grant for grant in users.grants if (grant.who, grant.role) not in kept]:
        who = format_short_list(sorted({grant.who for grant in lost}))
        commands = "; ".join(_grant_command(grant, heir) for grant in lost[:5])
        problems.append((f"the permissions of {who} on {loss.storage} would be lost", f"grant them first ({commands})"))
    for pool in users.pools:
        if not any(pool in other.pools for other in heirs):
            message = f"{loss.storage} is in the pool {pool}, whose users would lose their permissions on it"
            problems.append((message, f"define {heir} and add it to the pool first"))
    if users.unknown:
        message = f"it is unknown whether {loss.storage} is in a pool, whose users would lose it: {users.unknown}"
        problems.append((message, "run api_access again with the feature standards"))
    for message, remedy in problems:
        if heirs:
            yield block(PERMISSIONS, message, f"{remedy}, or accept {PERMISSIONS} (in a file: zfs_storage_accept)")
        else:
            yield warn(PERMISSIONS, message, "give them another storage if they need one")


def _grant_command(grant: RoleGrant, storage: str) -> str:
    """Return the ``pveum`` command that gives the same role on another storage."""
    if grant.who.startswith("@"):
        kind = "groups"
    elif "!" in grant.who:
        kind = "tokens"
    else:
        kind = "users"
    return f"pveum acl modify /storage/{storage} --{kind} '{grant.who.removeprefix('@')}' --roles {grant.role}"
