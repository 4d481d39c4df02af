# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The first copies that other jobs still have to make. A pool shows their space as free until they arrive.

Requests: 1 for the jobs, and 1 for each node with a job to the same target. If copies are still to come, 1 for each
storage of their nodes. If space may get short, 1 for each of their guests, and for each of their disks.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from ...api import read
from ...api.errors import ApiError
from ...api.session import Session
from ...checks.receiving_pool import usable_bytes
from ...checks.replication_jobs import first_copy_needs, pool_of
from ...common.grouped import group_by_key
from ...common.ignoring import ignoring
from ...common.propstring import parse_int
from ...model.cluster.resources import Guest, Resources
from ...model.guests.guest_config import GuestConfig
from ...model.replication.jobs import ReplicationJob
from ...model.state import ClusterState
from ...model.storage.disk import owner_of
from ...model.storage.storage_types import ZFS
from ...model.storage.storages import Storage, StorageStatus
from ...model.verdicts.replica import dataset_of, replicated_disks
from ...model.zfs.zfs_space import SpaceNeed, VolumeCopy, ZfsPlace, zfs_space
from ...planning.replication.replica_set import GuestPlan
from ...work.claims import Claims
from ..rights import recent_rights
from ..zfs.reservations import read_zvols

MOST_MEASURED = 4
"""The copies whose guests are read one by one if no list shows their volumes. More are only read to rule out a wait."""
_FULL_PERCENT = 1


@dataclass(slots=True)
class FirstCopies:
    """What is still to come on the pools that get new replicas.

    :ivar state: the snapshot, with what was measured of its guests.
    :ivar taken: the space that the copies of other jobs need, by node and pool.
    :ivar deciding: the jobs whose first copies will show whether a pool has room for the new ones.
    """

    state: ClusterState
    taken: dict[tuple[str, str], SpaceNeed] = field(default_factory=dict)
    deciding: list[ReplicationJob] = field(default_factory=list)


def count_first_copies(
    session: Session,
    resources: Resources,
    state: ClusterState,
    plans: Sequence[GuestPlan],
    *,
    is_foreseen: bool = False,
) -> FirstCopies:
    """Read what comes before the first copies of these plans.

    :param state: the snapshot that ``read_disks`` has returned.
    :param is_foreseen: whether it is a prediction, whose free space differs from that of the pools now.
    """
    found = FirstCopies(state)
    new = group_by_key((target, plan.guest) for plan in plans for target in plan.first_copies if plan.online(target))
    if not new:
        return found

    guests = resources.by_vmid
    by_target = session.once((_read_jobs_by_target,), partial(_read_jobs_by_target, session))
    jobs = [job for target in new for job in by_target.get(target, ()) if job.guest in guests]
    coming, unread = _read_coming_copies(session, resources, guests, jobs)
    if coming:
        # Their volumes grow.
        session.zvols.clear()

    reading = _Reading(session, found, guests=guests, unread=unread, is_foreseen=is_foreseen)
    for target, own in new.items():
        if any(job.target == target for job in jobs):
            _count_on_target(reading, state, target, own, coming)
    for pool, need in claimed_space(session, state, {plan.guest.vmid for plan in plans}, jobs).items():
        found.taken[pool] = found.taken.get(pool, SpaceNeed()) + need
    return found


def _read_jobs_by_target(session: Session) -> dict[str, list[ReplicationJob]]:
    return group_by_key((job.target, job) for job in read.replication_jobs(session))


def claimed_space(
    session: Session, state: ClusterState, own: Collection[int], jobs: Iterable[ReplicationJob]
) -> dict[tuple[str, str], SpaceNeed]:
    """Return by node and pool what other tasks have claimed for replicas that have none of these jobs yet."""
    with_job = {(job.guest, job.target) for job in jobs}
    taken: dict[tuple[str, str], SpaceNeed] = {}
    for claim in Claims(session.clock, (node.name for node in state.nodes)).replicas():
        storage = state.storage(claim.storage)
        if storage is not None and claim.vmid not in own and (claim.vmid, claim.node) not in with_job:
            pool = pool_of(storage, claim.node)
            taken[pool] = taken.get(pool, SpaceNeed()) + SpaceNeed.between(claim.least, claim.most, claim.most)
    return taken


def _read_coming_copies(
    session: Session, resources: Resources, guests: Mapping[int, Guest], jobs: Sequence[ReplicationJob]
) -> tuple[list[ReplicationJob], list[ReplicationJob]]:
    """Ask the nodes that run these jobs. Return all their jobs without a first copy, and the jobs of silent nodes."""
    online = {node.name for node in resources.nodes if node.online}
    # The settings of a job may name a node that its guest has left.
    sources = {guests[job.guest].node for job in jobs}
    unsynced = read_unsynced(session, sources & online)

    coming = [job for there in unsynced.values() for job in there]
    unread = [job for job in jobs if guests[job.guest].node not in unsynced and not (job.disabled or job.removing)]
    return coming, unread


def _count_on_target(
    reading: _Reading, state: ClusterState, target: str, own: Sequence[Guest], coming: Sequence[ReplicationJob]
) -> None:
    """Count the coming copies on each active pool of a node that gets disks of the guests in ``own``."""
    others = [job for job in coming if job.target == target and job.guest in reading.guests]
    own_storages = {disk.storage for guest in own for disk in replicated_disks(state, guest.vmid)}
    pools = group_by_key((pool_of(item, target), item) for item in state.storages if item.type == ZFS)

    for storages in pools.values():
        name = next((item.id for item in storages if item.id in own_storages), "")
        status = state.storage_on(name, target)
        if status is not None and status.active:
            reading.count(status, storages, others, own)


def read_unsynced(session: Session, nodes: Iterable[str]) -> dict[str, list[ReplicationJob]]:
    """Return the jobs that have yet to make their first copy, for each of these nodes that answers."""
    found = {}
    for node in sorted(nodes):
        with ignoring(ApiError):
            jobs = [replace(job, source=node) for job in read.replication_on(session, node) if not job.last_sync]
            found[node] = [job for job in jobs if not job.removing and (job.running or not job.disabled)]
    return found


def is_stalled(job: ReplicationJob) -> bool:
    """Return whether a first copy has failed. Proxmox VE tries it again without end, but it may never succeed."""
    return bool(job.fail_count) and not job.running


@dataclass(slots=True)
class _Reading:
    """Reads the sizes of first copies: in bulk, and exactly where that decides.

    :ivar unread: the jobs of the nodes that do not answer. Their first copy may be missing too.
    """

    session: Session
    found: FirstCopies
    guests: dict[int, Guest]
    unread: Sequence[ReplicationJob]
    is_foreseen: bool = False
    _lists: dict[tuple[str, str], dict[int | None, list[VolumeCopy]]] = field(default_factory=dict)

    def count(
        self, pool: StorageStatus, storages: Sequence[Storage], jobs: Sequence[ReplicationJob], own: Sequence[Guest]
    ) -> None:
        """Note what the jobs will bring to one pool, which has these storages, before the guests in ``own``."""
        # A copy may have ended between the snapshot and the reading of the jobs.
        arrived = 0 if self.is_foreseen else max(0, pool.avail - self._read_free(pool))
        meanwhile = SpaceNeed.between(arrived, arrived, arrived)
        needs = {job: self._worst_need(job, pool, storages) for job in jobs}

        usable = usable_bytes(pool.total, pool.avail, _FULL_PERCENT)
        data: dict[ReplicationJob, int] = {}

        def new_need() -> SpaceNeed:
            return meanwhile + SpaceNeed.total(_need_on(self.found.state, guest, pool.node, storages) for guest in own)

        def may_fill() -> bool:
            total = SpaceNeed.total([new_need(), *needs.values()])
            return max(total.worst, total.lasting) > usable

        is_hidden = any(not self._volumes(job.source, storages, job.guest) for job in jobs)
        if jobs and (is_hidden or may_fill()):
            # A policy runs once, and never waits.
            is_policy = len(own) > 1
            may_wait = not is_policy and self._measure_own(own[0])
            for count, job in enumerate(sorted(jobs, key=lambda job: -needs[job].most)):
                if count >= MOST_MEASURED and not is_policy and not (may_wait and may_fill()):
                    break
                with ignoring(ApiError):
                    needs[job], data[job] = self._measured_need(job, storages)
            # An upper bound, such as the size of a thin volume with snapshots, is only worth a warning.
            if may_wait and new_need().least_lasting + sum(data.values()) > usable:
                unsure = [job for job, size in data.items() if size > needs[job].least_lasting]
                self.found.deciding += [job for job in unsure if not is_stalled(job)]
        for job in self.unread:
            if job.target == pool.node and not self._volumes(pool.node, storages, job.guest):
                needs[job] = _at_most(self.guests[job.guest].maxdisk)
        total = SpaceNeed.total(needs.values())
        self.found.taken[pool_of(storages[0], pool.node)] = replace(total, worst=total.most) + meanwhile

    def _worst_need(self, job: ReplicationJob, pool: StorageStatus, storages: Sequence[Storage]) -> SpaceNeed:
        """Return the most that a copy needs. No list shows which volumes a job leaves out."""
        volumes = self._volumes(job.source, storages, job.guest)
        if not volumes and not recent_rights(self.session).sees_volumes(pool.storage, job.guest):
            return _at_most(self.guests[job.guest].maxdisk)
        return _at_most(sum(zfs_space(volume, ZfsPlace(pool.layout)).lasting for volume in volumes))

    def _measured_need(self, job: ReplicationJob, storages: Sequence[Storage]) -> tuple[SpaceNeed, int]:
        """Return what a copy still needs, and the bytes of its guest's data that were not seen to have arrived."""
        guest = self.guests[job.guest]
        config = self._with_usage(read.config(self.session, guest), guest.node)
        state = replace(self.found.state, guests=(guest,), guest_configs=(config,), replication_jobs=())
        need = _need_on(state, guest, job.target, storages)
        # A job also has no state after HA has recovered its guest, and then only sends the changes.
        if not job.running and not self._volumes(job.target, storages, job.guest):
            return _at_most(need.lasting) if is_stalled(job) else need, need.least_lasting
        arrived = self._with_usage(replace(config, used={}), job.target).used
        rest = _at_most(need.lasting - sum(arrived.values()))
        is_read = bool(arrived) or (guest.type == "qemu" and job.target in read_zvols(self.session, [job.target]))
        if job.running and is_read:
            rest = replace(rest, least=max(0, need.least - sum(arrived.values())))
        return rest, max(0, need.least_lasting - sum(arrived.values()))

    def _measure_own(self, guest: Guest) -> bool:
        """Add the data of a guest to the snapshot, which lacks it if the guest fits alone. Return if it is known."""
        state = self.found.state
        config = state.config(guest.vmid)
        if config is None:
            return False
        measured = self._with_usage(config, guest.node)
        others = (item for item in state.guest_configs if item is not config)
        self.found.state = replace(state, guest_configs=(*others, measured))
        return bool(measured.used)

    def _with_usage(self, config: GuestConfig, node: str) -> GuestConfig:
        """Return a configuration with what its replicated volumes hold on a node, as far as that can be read."""
        zvols = read_zvols(self.session, [node]).get(node, {})
        used, reserved = dict(config.used), dict(config.reserved)
        for disk in filter(config.replicates, config.disks):
            dataset = dataset_of(self.found.state, disk.volid)
            may_read = recent_rights(self.session).sees_volumes(str(disk.storage), config.vmid)
            if dataset in zvols:
                used[disk.key], reserved[disk.key] = zvols[dataset].used, zvols[dataset].reserved
            elif dataset and may_read and disk.key not in used:
                row = read.get_or_none(self.session, f"/nodes/{node}/storage/{disk.storage}/content/{disk.volid}")
                if size := parse_int(row or {}, "used"):
                    used[disk.key] = size
        return replace(config, used=used, reserved=reserved)

    def _volumes(self, node: str, storages: Iterable[Storage], vmid: int) -> list[VolumeCopy]:
        """Return the volumes of a guest that are seen on these storages of a node."""
        volumes: list[VolumeCopy] = []
        for storage in {item.where: item for item in storages if item.on(node)}.values():
            if (node, storage.id) not in self._lists:
                self._lists[node, storage.id] = self._list_volumes(node, storage)
            volumes += self._lists[node, storage.id].get(vmid, ())
        return volumes

    def _list_volumes(self, node: str, storage: Storage) -> dict[int | None, list[VolumeCopy]]:
        """Return the volumes of a storage by VMID. The API has their sizes, and the shell the data of VMs."""
        any_copy = VolumeCopy(size=0, source=storage.zfs_place(None), stream=True, replica=True)
        by_api, by_shell = [], []
        with ignoring(ApiError):
            for volume in read.volumes(self.session, node, storage.id):
                by_api.append((volume.vmid, replace(any_copy, size=volume.size, container=volume.format == "subvol")))
        for dataset, space in read_zvols(self.session, [node]).get(node, {}).items():
            parent, _slash, name = dataset.rpartition("/")
            if parent == storage.where:
                copy = replace(any_copy, size=space.used, used=space.used, reserved=space.reserved)
                by_shell.append((owner_of(f"{storage.id}:{name}"), copy))
        return group_by_key(by_api) | group_by_key(by_shell)

    def _read_free(self, pool: StorageStatus) -> int:
        row = read.get_or_none(self.session, f"/nodes/{pool.node}/storage/{pool.storage}/status")
        return parse_int(row, "avail") if row and row.get("active") else pool.avail


def _need_on(state: ClusterState, guest: Guest, target: str, storages: Collection[Storage]) -> SpaceNeed:
    needs = first_copy_needs(state, guest, target)
    return SpaceNeed.total(needs[storage.id] for storage in storages if storage.id in needs)


def _at_most(size: int) -> SpaceNeed:
    size = max(0, size)
    return SpaceNeed.between(0, size, size)
