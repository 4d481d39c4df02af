# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Mirroring the disks of a running VM to the target, all at once, before its RAM (qemu-server BlockJob.pm).

Each job copies the whole virtual disk, then what the guest wrote meanwhile, until it is ready; from then on every
write of the guest waits for the target too ("actively synced"). A job that is slower than the guest never gets ready.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import TYPE_CHECKING

from pve_lab.errors import Die
from pve_lab.guests.bandwidth import kib
from pve_lab.guests.migrate.worker import Interrupted, Lost
from pve_lab.pve import thin_pools
from pve_lab.pve.formats import render_bytes, render_duration
from pve_lab.pve.storage import Volume
from pve_lab.sim.engine import Sim

if TYPE_CHECKING:
    from pve_lab.guests.migrate.worker import Steps
    from pve_lab.pve.cluster import Cluster
    from pve_lab.sim.network import Pipe, Transfer

SLICE = 16 * 2**20
"""Bytes that a job with a bandwidth limit writes at once; then it sleeps until they are due."""
CLOSE_ENOUGH = 0.5
"""Seconds of writing that may be left when a job counts as ready."""


@dataclass(slots=True, eq=False)
class Job:
    """One block job.

    :ivar size: virtual size; :ivar total: bytes of all passes that have begun; :ivar began: time of the latest one.
    :ivar thin: the place of a target on LVM-thin, which grows with the job. :ivar skipped: bytes not written.
    """

    id: str
    drive: str
    source: Volume
    target: Volume
    size: float
    limit: float | None
    total: float = 0.0
    base: float = 0.0
    room: float | None = None
    failed: bool = False
    unequal: bool = False
    ready: bool = False
    reported: bool = False
    transfer: Transfer | None = None
    thin: tuple[Cluster, str, str] | None = None
    skipped: int = 0
    began: float = 0.0

    @property
    def done(self) -> float:
        return self.base + (self.transfer.done if self.transfer is not None else 0.0)

    def backlog(self, now: float) -> float:
        """Bytes to send: the rest of this pass, and what the guest has written during it. No block counts twice."""
        written = self.source.write_rate * (now - self.began) if self.transfer is not None else 0.0
        return min(self.total - self.done + written, max(self.size, self.source.size))

    def line(self, seconds: int, now: float) -> str:
        total = self.done + self.backlog(now)
        share = 100 * self.done / total if total else 100.0
        text = (
            f"{self.id}: transferred {render_bytes(self.done)} of {render_bytes(total)} ({share:.2f}%) "
            f"in {render_duration(seconds)}"
        )
        return f"{text}, ready" if self.ready else text


class Mirrors:
    """All block jobs of one worker.

    :param blockdev: QEMU block devices as of machine 10.0. :param complaint: what a job says that is cancelled.
    """

    def __init__(
        self,
        worker: Steps,
        pipes: tuple[Pipe, ...],
        blockdev: bool,
        complaint: str = "Input/output error (io-status: ok)",
    ) -> None:
        self.m = worker
        self.pipes = pipes
        self.blockdev = blockdev
        self.complaint = complaint
        self.jobs: list[Job] = []
        self.cancelled = worker.engine.event()

    def add(
        self,
        drive: str,
        source: Volume,
        target: Volume,
        size: int,
        limit: float | None,
        bitmap: bool = False,
        skip: int = 0,
        room: int | None = None,
        place: tuple[Cluster, str, str] | None = None,
    ) -> Job:
        """Start a job.

        :param size: bytes that it counts: the whole disk, or what a dirty bitmap has. :param limit: KiB/s.
        :param skip: bytes of them that need not be carried, because they are zero there too.
        :param room: bytes that fit on the target, None when it has been looked at before.
        :param place: cluster, storage and node of the target.
        """
        m = self.m
        name = f"{'mirror' if self.blockdev else 'drive'}-{drive}"
        if bitmap:
            m.task.log(f"drive mirror re-using dirty bitmap 'repl_{drive}'")
        more = f" with bandwidth limit: {kib(limit)} KiB/s" if limit else ""
        m.task.log(f"drive mirror is starting for drive-{drive}{more}")
        job = Job(
            name, drive, source, target, float(size), limit * 1024 if limit else None, float(size), float(skip), room
        )
        self.jobs.append(job)
        if place is not None and thin_pools.pool_of(*place) is not None:
            job.thin, job.room = place, None
            # Seen on real LVM: an EFI disk stays thin.
            job.skipped = size - thin_pools.data_bytes(source) if drive == "efidisk0" else skip
        # QEMU is told the size of an EFI disk, and a replica has that of its original.
        job.unequal = target.size != source.size and drive != "efidisk0" and not bitmap
        if not job.unequal:
            m.engine.spawn(self._run(job))
        return job

    def _run(self, job: Job) -> Sim:
        """QEMU's side: the disk, then what was written meanwhile, until little is left."""
        network, engine = self.m.cluster.network, self.m.engine
        left = job.size - job.base
        while True:
            job.began = engine.env.now
            fits = left if job.room is None else min(left, job.room)
            job.transfer = network.start(self.pipes, fits, job.limit)
            transfer = job.transfer
            yield transfer.finished | self.cancelled
            network.stop(transfer)
            job.failed = fits < left
            if self.cancelled.triggered or job.failed:
                return
            job.base += left
            job.transfer = None
            seconds = max(1e-6, engine.env.now - job.began)
            left = min(job.source.write_rate * seconds, job.source.size)
            rate = max(1.0, job.size / seconds)
            if left <= rate * CLOSE_ENOUGH or left < 65536:
                job.ready = True
                return
            job.total += left

    def cancel(self) -> None:
        if not self.cancelled.triggered:
            self.cancelled.succeed()

    # ------------------------------------------------------------ the worker that watches

    def wait_ready(self) -> Sim:
        """BlockJob.pm:monitor with completion ``skip``.

        :raises Die: ``block job (mirror) error: …``; the jobs are cancelled then.
        """
        m = self.m
        began = int(m.engine.now)
        broken: float | None = None
        if unequal := next((job.id for job in self.jobs if job.unequal), None):
            yield from self._give_up()
            complaint = "Source and target image have different sizes (io-status: ok)"
            raise Die(f"block job (mirror) error: {unequal}: {complaint}")
        try:
            while True:
                seconds = int(m.engine.now) - began
                if (starved := next((job for job in self.jobs if not self._allocate(job)), None)) is not None:
                    yield from self._overflow(starved, seconds)
                for job in self.jobs:
                    if not job.reported:
                        if seconds or job.ready:
                            m.task.log(job.line(seconds, m.engine.env.now))
                        job.reported = job.ready
                if any(job.failed for job in self.jobs) or (broken is not None and seconds >= broken):
                    raise Lost
                if all(job.ready for job in self.jobs):
                    m.task.log("all 'mirror' jobs are ready")
                    return
                yield from m.pause(1.0)
                if broken is None:
                    try:
                        m.check_link()
                    except Lost:
                        broken = self._noticed(seconds)
        except Interrupted as fault:
            yield from self._give_up(f"WARN: {{}}: {self.complaint}")
            raise Die("block job (mirror) error: interrupted by signal") from fault
        except Lost as fault:
            first = self.jobs[0].id
            yield from self._give_up()
            raise Die(f"block job (mirror) error: {first}: {self.complaint}") from fault

    def _allocate(self, job: Job) -> bool:
        """Let a target on LVM-thin take what was written, zeroes included, and return whether its pool had room."""
        pool = thin_pools.pool_of(*job.thin) if job.thin is not None else None
        if pool is None:
            return True
        fitted = thin_pools.grow(pool, job.target, int(min(job.done, job.size)) - job.skipped)
        job.target.zeroes = max(0, job.target.used - thin_pools.data_bytes(job.source))
        return fitted

    def _overflow(self, job: Job, seconds: int) -> Sim:
        """The job stands still while the kernel queues its writes; then all writers get errors.

        :raises Die: always.
        """
        assert job.thin is not None
        self.cancel()
        job.base, job.transfer = float(job.target.used + job.skipped), None
        for waited in range(thin_pools.QUEUE_SECONDS):
            self.m.task.log(job.line(seconds + waited, self.m.engine.env.now))
            yield from self.m.pause(1.0)
        thin_pools.halt_writers(*job.thin)
        yield from self._give_up()
        raise Die(f"block job (mirror) error: {job.id}: No space left on device (io-status: ok)")

    def _noticed(self, seconds: int) -> float:
        """When a job fails whose target has gone: the next slice is not written, the one after it sees that."""
        waits = [SLICE / job.limit for job in self.jobs if job.limit]
        return min((math.ceil(seconds / wait) + 1) * wait for wait in waits) if waits else 0.0

    def _give_up(self, warning: str = "") -> Sim:
        m = self.m
        self.cancel()
        for job in self.jobs:
            m.task.log(f"{job.id}: Cancelling block job", *([warning.format(job.id)] if warning else []))
        yield from m.quietly(1.1)
        for job in self.jobs:
            m.task.log(f"{job.id}: Done.")
        self.jobs = []

    def switch_to_active(self) -> Sim:
        """Since QEMU 8.2."""
        m = self.m
        m.log("switching mirror jobs to actively synced mode")
        for job in self.jobs:
            m.task.log(f"{job.id}: switching to actively synced mode")
        yield from m.pause(1.0)
        for job in self.jobs:
            m.task.log(f"{job.id}: successfully switched to actively synced mode")

    def complete(self) -> Sim:
        """block-job-cancel of ready jobs: the target keeps what it has."""
        m = self.m
        for job in self.jobs:
            m.task.log(f"{job.id}: Completing block job...", f"{job.id}: Completed successfully.")
        yield from m.pause(1.0)
        for job in self.jobs:
            m.task.log(f"{job.id}: mirror-job finished")
        self.cancel()
