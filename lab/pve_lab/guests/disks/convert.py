# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""``qemu-img convert``: the disk of a VM that does not use it is copied (qemu-server QemuServer/QemuImage.pm)."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

import simpy

from pve_lab.errors import Die
from pve_lab.guests import bandwidth, vmware
from pve_lab.guests.disks.volumes import path, pipes, room
from pve_lab.guests.drives import EFI_SIZE
from pve_lab.guests.migrate.worker import Interrupted, Steps
from pve_lab.guests.mishaps import strike
from pve_lab.pve.formats import render_bytes
from pve_lab.pve.storage import Volume
from pve_lab.pve.thin_pools import data_bytes, halt_writers
from pve_lab.sim.engine import Sim

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.tasks import Task
    from pve_lab.sim.network import Transfer

STEP = 0.0117
"""Share of a disk after which qemu-img reports again."""
LONGEST_LOOK = 5.0
"""Seconds after which a copy is looked at again, in case its rate has changed."""


def allocated(cluster: Cluster, storage: str, source: Volume) -> int:
    """Bytes to write: only what is allocated, unless the new volume may hold old data (LVM)."""
    return source.size if cluster.storages.definition(storage).type == "lvm" else data_bytes(source)


def target_format(cluster: Cluster, storage: str, source: str, wanted: str | None, task: Task) -> str:
    """QemuServer.pm:resolve_dst_disk_format: what the target cannot hold becomes its default, without an error."""
    supported = cluster.storages.formats(storage)
    default = cluster.storages.default_format(storage)
    if wanted is None:
        return source if source in supported else default
    if wanted in supported:
        return wanted
    task.log(f"format '{wanted}' is not supported by the target storage '{storage}' - using '{default}' instead")
    return default


@dataclass(slots=True)
class Convert:
    """One copy. ``source`` and ``target`` are volume IDs, ``limit`` is in KiB/s, ``key`` that of the disk."""

    worker: Steps
    source: str
    target: str
    limit: float | None = None
    key: str = ""

    def run(self) -> Sim:
        """:raises Die: ``copy failed: …``."""
        cluster, node, task = self.worker.cluster, self.worker.node.name, self.worker.task
        origin, storage = (volid.partition(":")[0] for volid in (self.source, self.target))
        source, target = cluster.storages.find(self.source, node), cluster.storages.find(self.target, node)
        assert source is not None and target is not None
        self._percent(0.0, source)
        fits, writes = room(cluster, storage, node), allocated(cluster, storage, source)
        # An ESXi host does not say which blocks are empty.
        reads = source.size if cluster.storages.definition(origin).type == "esxi" else writes
        transfer = cluster.network.start(
            pipes(cluster, origin, storage, node),
            reads if writes <= fits else reads * fits // writes,
            self.limit * 1024 if self.limit else None,
        )
        failed = f"copy failed: command '{self._command(source, target)}' failed"
        try:
            fault = strike(cluster, task, "disks")
            for share in self._report(transfer, source, reads):
                if fault == "lose-source" and transfer.done * 2 >= reads:
                    vmware.vanish(cluster, origin, node)
                if not vmware.readable(cluster, self.source, node):
                    task.log(f"qemu-img: error while reading at byte {int(transfer.done)}: Input/output error")
                    raise Die(f"{failed}: exit code 1")
                yield from self.worker.wait(share)
                target.used = int(transfer.done) * writes // max(1, reads)
        except Interrupted as signal:
            raise Die(f"{failed}: interrupted by signal") from signal
        finally:
            target.used = int(transfer.done) * writes // max(1, reads)
            cluster.network.stop(transfer)
        if writes > fits:
            halt_writers(cluster, storage, node)
            task.log(f"qemu-img: error while writing at byte {int(fits)}: No space left on device")
            raise Die(f"{failed}: exit code 1")
        self._percent(1.0, source)
        if source.format != target.format or cluster.storages.definition(origin).type == "zfspool":
            self._percent(1.0, source)

    def _report(self, transfer: Transfer, source: Volume, total: int) -> Iterator[simpy.Event]:
        """What to wait for until the next line of the log is due, or the end."""
        engine, share = self.worker.engine, STEP
        while not transfer.finished.triggered:
            due = (share * total - transfer.done) / transfer.rate if transfer.rate else LONGEST_LOOK
            yield transfer.finished | engine.sleep(min(max(due, 1e-3), LONGEST_LOOK))
            done = transfer.done / total if total else 1.0
            if done >= share and not transfer.finished.triggered:
                self._percent(done, source)
                share = done + STEP

    def _percent(self, share: float, source: Volume) -> None:
        done, total = render_bytes(int(source.size * share)), render_bytes(source.size)
        self.worker.task.log(f"transferred {done} of {total} ({100 * share:.2f}%)")

    def _command(self, source: Volume, target: Volume) -> str:
        """As run_command prints it (QemuImage.pm:convert); an EFI disk is only copied as far as it has data."""
        cluster = self.worker.cluster
        first, second = path(cluster, self.source), path(cluster, self.target)
        if self.key == "efidisk0":
            sizes = f"bs=1048576 osize={EFI_SIZE}"
            return f"/usr/bin/qemu-img dd -n -f {source.format} -O {target.format} {sizes} if={first} of={second}"
        rate = f"-r {bandwidth.kib(self.limit)}K " if self.limit else ""
        zero = "zeroinit:" if cluster.storages.definition(self.target.partition(":")[0]).type != "lvm" else ""
        return f"/usr/bin/qemu-img convert -p -n {rate}-f {source.format} -O {target.format} {first} {zero}{second}"
