# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a move that failed has left on the node where the guest is not: looked up, not guessed from its log.

A copy that is cancelled or killed leaves a volume behind and does not say so.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from dataclasses import dataclass

from ...api import read, tasks
from ...api.errors import ApiError, NodeUnreachable, PermissionDenied
from ...api.session import Session
from ...common.ignoring import log_ignored
from ...model.cluster.resources import Guest
from ...model.state import ClusterState
from ...model.storage.storages import DISKS, SeenVolume, Storage, StorageStatus, parse_storage_status, storage_aliases
from ...model.verdicts.unused import VolumeUse, VolumeUsers
from ..rights import read_rights
from .handle import MoveHandle

_LOCAL = re.compile(r"^found (?:local|generated)(?:, replicated)? (?:disk|volume) '(([^':]+):[^']+)'")
_MADE = re.compile(r"^volume '[^']+' is '([^']+)' on the target")


@dataclass(frozen=True, slots=True)
class MoveLeftovers:
    """The volumes that a failed move has left behind.

    :ivar volumes: the volumes, each as ``volid on node``.
    :ivar node: the node that was searched.
    :ivar unseen: why the search was not possible or not complete; empty if it was.
    """

    volumes: tuple[str, ...]
    node: str
    unseen: str = ""


def find_move_leftovers(
    session: Session, moving: MoveHandle, lines: list[str], guest_is_on: str, *, whole_log: bool = True
) -> MoveLeftovers:
    """Look for volumes of the guest on the other node of the move.

    :param lines: the log of the move; it names the local disks.
    :param guest_is_on: the node that has the guest.
    :param whole_log: whether the log was read after the end of the task.
    """
    node = moving.source if guest_is_on == moving.target else moving.target
    storages = {match[2] for line in lines if (match := _LOCAL.match(tasks.strip_timestamp(line)))}
    copied: set[str] = set()
    mirrored: set[str] = set()
    if node == moving.target:
        storages = {moving.storage_map.get(name, moving.storage_map.get("", name)) for name in storages}
        copied = tasks.copied_volumes(lines)
        mirrored = {match[1] for line in lines if (match := _MADE.match(tasks.strip_timestamp(line)))}
    storages |= {volid.partition(":")[0] for volid in copied}
    if not storages or not node:
        return MoveLeftovers((), node, "" if whole_log else "the end of the log could not be read")
    guest = Guest(moving.vmid, moving.type, guest_is_on, name=moving.name)
    try:
        return _find_unused_volumes(session, guest, node, storages, copied, mirrored)
    except ApiError as error:
        return MoveLeftovers((), node, error.message.rstrip("."))


def _find_unused_volumes(
    session: Session, guest: Guest, node: str, storages: set[str], copied: set[str], mirrored: set[str]
) -> MoveLeftovers:
    """Return the volumes of the guest on a node that are no replicas, and that it does not use.

    If the node cannot list them, the log is believed. It names a replica like a volume that the move has created.

    :param copied: the volumes that the log shows as sent to the node. Proxmox VE does not remove these.
    :param mirrored: the volumes that the log shows as allocated for a mirror. Proxmox VE removes these, unless the node
        is dead.
    """
    definitions = read.storages(session)
    statuses: list[StorageStatus] = []
    found, unseen = copied, ""
    try:
        statuses += _read_statuses(session, node)
        found = _list_volumes(session, guest.vmid, node, storages, definitions)
    except NodeUnreachable as error:
        log_ignored(error)
        found, unseen = copied | mirrored, f"{node} does not answer"
    except PermissionDenied as error:
        log_ignored(error)
        unseen = "Datastore.Audit is missing"
    except ApiError as error:
        unseen = f"the list of its volumes has failed: {(error.reason or error.message).strip().rstrip('.')}"
    if not found and not unseen and not _may_list_volumes(session, guest.vmid, storages):
        found, unseen = copied, "VM.Config.Disk is missing"
    if not found:
        return MoveLeftovers((), node, unseen)
    state = ClusterState(
        guests=(guest,),
        guest_configs=(read.config(session, guest),),
        storages=tuple(definitions),
        storage_status=(*statuses, *_read_statuses(session, guest.node)),
        replication_jobs=read.replication_jobs(session, guest),
    )
    is_replica_node = node in state.replicas_of(guest)
    users, left = VolumeUsers(state), []
    for volid in sorted(found):
        verdict = users.judge(SeenVolume(node, volid))
        if is_replica_node and state.storage(volid.partition(":")[0]) is None:
            unseen = "Datastore.Audit is missing"
        # A copy cannot be created under the name of its original on a storage that both nodes share.
        elif verdict.use is VolumeUse.MAYBE_SAME and volid not in copied | mirrored:
            unseen = f"{volid} is there, but {verdict.reason}"
        elif verdict.use not in (VolumeUse.IN_USE, VolumeUse.REPLICA, VolumeUse.ONLY_COPY):
            left.append(f"{volid} on {node}")
    return MoveLeftovers(tuple(left), node, unseen)


def _may_list_volumes(session: Session, vmid: int, storages: Collection[str]) -> bool:
    rights = read_rights(session)
    return all(rights.sees_volumes(storage, vmid) for storage in storages)


def _read_statuses(session: Session, node: str) -> list[StorageStatus]:
    return [parse_storage_status(node, row) for row in session.get(f"/nodes/{node}/storage")]


def _list_volumes(session: Session, vmid: int, node: str, storages: set[str], definitions: list[Storage]) -> set[str]:
    """Return the guest's volumes on those of the storages that are not shared. A shared one holds the disks in use."""
    local = {storage.id for storage in definitions if not storage.shared and storage.on(node)}
    found: set[str] = set()
    looked: set[str] = set()
    for name in sorted(storages & local):
        aliases = storage_aliases(definitions, name)
        shared = any(storage.shared for storage in definitions if storage.id in aliases)
        if looked.isdisjoint(aliases) and not shared:
            found |= {item.volid for item in read.volumes(session, node, name, vmid) if item.content in DISKS}
            looked.add(name)
    return found
