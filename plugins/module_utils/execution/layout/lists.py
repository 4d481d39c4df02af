# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads the configurations, jobs, rules and replicas of guests. Each list is read once for all of them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import cache, cached_property, partial

from ...api import read
from ...api.errors import ApiError, NodeUnreachable
from ...api.session import Session
from ...common.grouped import group_by_key
from ...common.ignoring import ignoring
from ...model.cluster.resources import Guest, Resources
from ...model.guests.guest_config import GuestConfig
from ...model.ha.ha_config import NODES, HaRule
from ...model.replication.jobs import ReplicationJob
from ...model.replication.replica_evidence import ReplicaEvidence
from ...model.state import ClusterState
from ...model.storage.disk import volume_name
from ...model.storage.storages import Storage
from ...model.verdicts.replica import Replica, judge_replica, replicated_disks
from ...planning.replication.replica_set import effective_jobs
from ..replication.read import read_verdicts
from ..snapshot.collect import start_obstacles
from ..snapshot.paused import as_unpaused
from ..snapshot.reader import Reader


class GuestLists:
    """What the plans of these guests need. Nothing is read before the first of them asks for it."""

    def __init__(self, session: Session, seen: Resources, guests: Sequence[Guest]) -> None:
        self._session, self._seen, self._guests = session, seen, guests
        # Nodes answer faster about one guest.
        self._only = guests[0].vmid if len(guests) == 1 else None
        self._starts = start_obstacles(session, guests)
        self._jobs_on = cache(self._read_jobs_on)
        self._volumes = cache(self._read_volumes)

    def state_of(self, guest: Guest) -> ClusterState:
        """Return the cluster with this guest alone."""
        return ClusterState(
            nodes=self._seen.nodes,
            guests=(guest,),
            guest_configs=(self._configs.get(guest.vmid) or read.config(self._session, guest),),
            replication_jobs=self._jobs_of(guest),
            storages=self._storages,
            # The rule of a guest that HA ignores for now will count again.
            ha_rules=self._rules_of(guest) if guest.hastate is not None else (),
            start_obstacles=self._starts,
        )

    def read_replicas(self, states: Sequence[ClusterState]) -> dict[int, dict[str, Replica]]:
        """Return the verdict on each replica, by VMID and node. More than lists of volumes is only read in doubt."""
        verdicts: dict[str, Replica] = {}
        for state in states:
            with_volumes = replace(state, replica_evidence=self._evidence(state))
            verdicts |= {job.id: judge_replica(with_volumes, job) for job in state.replication_jobs}
        doubtful = {id for id, found in verdicts.items() if found.job.disabled or not found.can_replace_another}
        verdicts |= read_verdicts(self._session, doubtful)
        replicas: dict[int, dict[str, Replica]] = {state.guests[0].vmid: {} for state in states}
        for replica in verdicts.values():
            replicas[replica.job.guest][replica.node] = replica
        return replicas

    @cached_property
    def _configs(self) -> dict[int, GuestConfig]:
        """The configurations of several guests, read side by side. A failed read is repeated for its error."""
        found: dict[int, GuestConfig] = {}

        def read_one(guest: Guest) -> None:
            with ignoring(ApiError):
                found[guest.vmid] = read.config(reader.session(), guest)

        if self._only is None:
            with Reader(self._session) as reader:
                reader.each([partial(read_one, guest) for guest in self._guests])
        return found

    @cached_property
    def _storages(self) -> tuple[Storage, ...]:
        return tuple(read.storages(self._session))

    @cached_property
    def _ha(self) -> ClusterState:
        return ClusterState(ha_rules=read.ha_rules(self._session))

    def _rules_of(self, guest: Guest) -> tuple[HaRule, ...]:
        """Return all rules if the guest has partners or rivals. Otherwise, other guests do not matter."""
        own = self._ha.rules_of(guest.sid)
        if any(rule.type != NODES for rule in own):
            return self._ha.ha_rules
        return tuple(replace(rule, sids=(guest.sid,)) for rule in own)

    def _jobs_of(self, guest: Guest) -> tuple[ReplicationJob, ...]:
        states = self._jobs_on(guest.node)
        jobs = [job.with_state(states.get(job.id)) for job in self._settings.get(guest.vmid, ())]
        return as_unpaused(self._session, effective_jobs(jobs, guest.node))

    def _read_jobs_on(self, node: str) -> dict[str, ReplicationJob]:
        with ignoring(NodeUnreachable):
            return {job.id: job for job in read.replication_on(self._session, node, self._only)}
        return {}

    @cached_property
    def _settings(self) -> dict[int, list[ReplicationJob]]:
        return group_by_key((job.guest, job) for job in read.replication_jobs(self._session))

    def _evidence(self, state: ClusterState) -> ReplicaEvidence:
        volumes = {}
        for job in (job for job in state.replication_jobs if job.target not in state.offline):
            for storage in sorted({str(disk.storage) for disk in replicated_disks(state, job.guest)}):
                if (listed := self._volumes(job.target, storage)) is not None:
                    volumes[job.target, storage] = frozenset(listed.get(job.guest, ()))
        return ReplicaEvidence(volumes=volumes)

    def _read_volumes(self, node: str, storage: str) -> dict[int | None, list[str]] | None:
        with ignoring(ApiError):
            listed = read.volumes(self._session, node, storage, self._only)
            return group_by_key((volume.vmid, volume_name(volume.volid)) for volume in listed)
        return None
