# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Where a guest belongs: what the user says, and what that means for the guest as it is."""

from __future__ import annotations

from dataclasses import dataclass, field

from ...model.cluster.resources import Guest
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ..replication.replica_set import Settings

FOR_MIGRATION = "only for a migration by pve.mobility.guest_layout"
"""The comment of a job that the user has not asked for. The run after an interrupted one removes it."""


@dataclass(frozen=True, slots=True)
class Wish:
    """The options of ``guest_layout``. None leaves something as it is."""

    node: str | None = None
    storage: str | None = None
    replicas: tuple[str, ...] | None = None
    schedule: str | None = None
    rate: float | None = None


@dataclass(frozen=True, slots=True)
class Layout:
    """The end that a wish describes.

    :ivar storage: the storage of all disks; None if they stay.
    :ivar replicas: the other nodes that keep a copy.
    :ivar names_replicas: whether the user has named them. Otherwise no job is enabled, and no HA rule is created.
    """

    node: str
    storage: str | None = None
    replicas: frozenset[str] = frozenset()
    names_replicas: bool = False
    settings: Settings = field(default_factory=Settings)

    @property
    def holders(self) -> frozenset[str]:
        """All nodes with the guest's data."""
        return self.replicas | {self.node}


def layout_of(wish: Wish, state: ClusterState, guest: Guest) -> Layout:
    """Return the end of a wish. Replicas that are left out stay, and swap places with a guest that migrates to one."""
    node = wish.node or guest.node
    settings = Settings(wish.schedule, rate=wish.rate, enabled=None if wish.replicas is None else True)
    if wish.replicas is not None:
        return Layout(node, wish.storage, frozenset(wish.replicas) - {node}, names_replicas=True, settings=settings)
    own = (job for job in state.jobs_of(guest.vmid) if _is_of_user(job))
    return Layout(node, wish.storage, frozenset(job.moved(node).target for job in own), settings=settings)


def _is_of_user(job: ReplicationJob) -> bool:
    return job.removing is None and job.comment != FOR_MIGRATION
