# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the record of a recovery holds back: copies that replication must not overwrite."""

from __future__ import annotations

import enum
import re
from collections.abc import Iterable
from dataclasses import dataclass, replace

from ...common.codec import Malformed, deserialize
from ...common.errors import Invalid
from ...common.quantity import join_with_and
from ..guests.guest_config import GuestConfig
from ..replication.jobs import ReplicationJob
from ..replication.replica_failure import replication_job_command
from ..storage.disk import Disk, DiskKind
from ..storage.storages import Storage
from .record import RecordedGuest, WorkRecord

KIND = "recovery"
AWAITED = "copy-awaited"
"""The flag of a job that was enabled again, and has not made its copy yet."""
_MARK = re.compile(r" ?\[held by the recovery of ([A-Za-z0-9-]+)\]")


@dataclass(frozen=True, slots=True)
class RecoveryData:
    """The data that only the record of a recovery has.

    :ivar unsaved: the guests, each with a node whose disks of that guest may hold data that the guest does not have.
    """

    unsaved: tuple[RecordedGuest, ...] = ()


def unsaved_copies(record: WorkRecord) -> tuple[RecordedGuest, ...]:
    """Return the guests and nodes whose old disks may hold data that the guest does not have.

    :raises Invalid: the data of the record is damaged, as after an edit.
    """
    try:
        return deserialize(RecoveryData, record.data).unsaved
    except Malformed as problem:
        raise Invalid(
            f"The record of the {record.title} is damaged ({problem}). End it:"
            f" {recover_node_command(record.subject, 'abandoned')}"
        ) from None


def awaited_jobs(record: WorkRecord) -> set[str]:
    """Return the IDs of the replication jobs that were enabled again, but have not made a copy yet."""
    return {flag.subject for flag in record.flags if flag.kind == AWAITED}


def local_disks(config: GuestConfig, storages: Iterable[Storage]) -> list[Disk]:
    """Return the volumes that a node must have to start a guest. A cloud-init drive is made again."""
    local = {storage.id for storage in storages if not storage.shared}
    attached = (disk for disk in config.disks if disk.attached and disk.kind is not DiskKind.CLOUDINIT)
    return [disk for disk in attached if disk.storage in local]


def holding_recovery_node(job: ReplicationJob) -> str:
    """Return the node whose recovery has disabled a job; empty if there is none.

    The job's comment says so, for those who may not read the record.
    """
    match = _MARK.search(job.comment or "")
    return match[1] if match else ""


def with_holder(job: ReplicationJob, node: str) -> ReplicationJob:
    """Return the job with a comment that names the node whose recovery holds it.

    An empty ``node`` removes that part of the comment.
    """
    mark = f" [held by the recovery of {node}]" if node else ""
    return replace(job, comment=(_MARK.sub("", job.comment or "") + mark).strip() or None)


def recover_node_command(node: str, state: str = "") -> str:
    """Return the command that runs the playbook ``recover_node``; without a state, in check mode."""
    return f"ansible-playbook pve.mobility.recover_node -e node={node} {f'-e state={state}' if state else '--check'}"


def dead_node_remedy(node: str) -> str:
    """Return the advice to bring a dead node back or to recover its guests."""
    return f"bring {node} back, or start its guests on other nodes ({recover_node_command(node)})"


def keep_writes_remedy(job: ReplicationJob) -> str:
    """Return the advice that keeps what a guest has written last on a dead node. The first way needs no shell."""
    disable = replication_job_command(job, "enabled=false")
    return (
        f"after a failover, disable the job before {job.target} boots (`{disable}`). With SSH as root, this keeps the"
        f" writes of all its guests: ansible-playbook pve.mobility.recover_node -e node={job.target}"
    )


class RecoveryPhase(enum.Enum):
    """How far a recovery is. The value is its stored form, which all releases read, and so must never change."""

    STARTING = "starting its guests"
    WAITING = "waiting for {} to return or to be retired"
    BACK = "waiting for its guests to return to {}"
    RETURNING = "moving guests back to {}"
    RETIRING = "retiring {}"

    @classmethod
    def of(cls, record: WorkRecord) -> RecoveryPhase:
        """Return the phase that the step of a record stands for."""
        for phase in cls:
            if record.step == phase.step(record.subject):
                return phase
        # A record that was just made has no step, and older releases had other words.
        older = {"waiting": cls.WAITING, "moving": cls.RETURNING, "resuming": cls.RETURNING, "retiring": cls.RETIRING}
        return older.get(record.step.partition(" ")[0], cls.STARTING)

    def step(self, node: str) -> str:
        """Return the text that a record stores as its step in this phase."""
        return self.value.format(node)

    @property
    def next_state(self) -> str:
        """Return the ``state`` with which the recovery goes on; empty for the default."""
        if self is RecoveryPhase.STARTING:
            return ""
        return "retired" if self is RecoveryPhase.RETIRING else "returned"


def is_retiring(record: WorkRecord) -> bool:
    """Return whether the recovery is retiring its node for good."""
    return RecoveryPhase.of(record) is RecoveryPhase.RETIRING


def restore_warning(config: GuestConfig) -> str:
    """Return a clause on the unused disks of a guest that lacks a disk; empty if it has none.

    One of them may be the missing disk, and a restore over a container deletes them all.
    """
    unused = [f"{disk.key} ({disk.volid})" for disk in config.disks if disk.kind is DiskKind.UNUSED]
    if not unused:
        return ""
    return f"look at {join_with_and(unused)} first, which may have its data, and which a restore over it can delete"
