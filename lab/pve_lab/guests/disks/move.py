# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Moving a disk of a VM to another storage: the worker of ``qmmove`` (qemu-server QemuServer.pm:clone_disk).

The lock of the VM's file is held throughout, and nothing else tells that a disk is under way.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from pve_lab.errors import ApiFault, Die
from pve_lab.guests import bandwidth
from pve_lab.guests.config import add_unused
from pve_lab.guests.create import EFI_VARS
from pve_lab.guests.disks.convert import Convert, allocated, target_format
from pve_lab.guests.disks.judge import Move, check_io_uring, judge
from pve_lab.guests.disks.volumes import SLOW_FREE, file_path, formatting, has_files, pipes, room, to_base
from pve_lab.guests.drives import CLOUDINIT_SIZE, EFI_SIZE, TPM_SIZE, UNUSED, Drive
from pve_lab.guests.locks import config_lock, locked
from pve_lab.guests.migrate.mirror import Mirrors
from pve_lab.guests.migrate.worker import Steps
from pve_lab.guests.mishaps import strike
from pve_lab.guests.release import free
from pve_lab.guests.start import has_tpm_formats
from pve_lab.guests.trim import trim_if_agent_runs, trims_after_moves
from pve_lab.pve.formats import GuestConfig, format_size
from pve_lab.pve.storage import Volume
from pve_lab.pve.storage_types import allocated_size
from pve_lab.sim.engine import Sim

if TYPE_CHECKING:
    from pve_lab.pve.cluster import Cluster
    from pve_lab.pve.node import Node, Running
    from pve_lab.pve.tasks import Task

ALLOC_SECONDS = 0.2


def move_disk(cluster: Cluster, node: Node, move: Move, task: Task) -> Sim:
    """:raises Die: locked, refused, ``storage migration failed: …``."""
    work = DiskMove(cluster, node, task, move)
    yield from locked(cluster, node.name, config_lock("qemu", move.vmid), task, work.run(), task=task)


class DiskMove(Steps):
    """One move of one disk."""

    def __init__(self, cluster: Cluster, node: Node, task: Task, move: Move) -> None:
        super().__init__(cluster, node, node, task)
        self.move = move
        self.made: list[str] = []
        """New volumes, which go again when the move fails."""

    @property
    def process(self) -> Running | None:
        return self.node.running.get(self.move.vmid)

    def run(self) -> Sim:
        found = judge(self.cluster, self.node, self.move)
        old = found.drive.volid
        self._tell(
            f"copying volume '{old}' from current storage '{found.origin}' to target storage '{self.move.storage}'"
        )
        yield self.engine.sleep(0.05)
        strike(self.cluster, self.task, "prepare")
        if found.snapshotted:
            self.task.log("moving disk with snapshots, snapshots will not be moved!")
        try:
            yield from self.interruptible(self._copy(found.config, found.drive, found.origin, found.format))
        except ApiFault as fault:
            for volid in self.made:
                try:
                    free(self.cluster, volid, self.node.name)
                except Die as complaint:
                    self.task.log(complaint.reason)
            raise Die(f"storage migration failed: {fault.reason}") from fault
        if not self.move.delete:
            strike(self.cluster, self.task, "cleanup")
        else:
            self._tell(f"removing source volume '{old}' after successful copy")
            yield self.engine.sleep(SLOW_FREE)
            try:
                strike(self.cluster, self.task, "cleanup")
                self._free_source(found.drive)
            except Die as complaint:
                # Only a warning of Perl's: the task ends as OK, and the volume belongs to nobody.
                self.task.log(complaint.reason)

    def _free_source(self, drive: Drive) -> None:
        """:raises Die: also if it is a cloud-init drive on a block device, which the running VM still has open."""
        storage, _colon, name = drive.volid.partition(":")
        if drive.cloudinit and self.process is not None and not has_files(self.cluster, storage):
            values = self.cluster.storages.definition(storage)
            if values.type == "zfspool":
                raise Die(f"zfs error: cannot destroy '{values.values['pool']}/{name}': dataset is busy")
            if values.type in ("lvm", "lvmthin"):
                volume = f"{values.values['vgname']}/{name}"
                raise Die(f"lvremove '{volume}' error:   Logical volume {volume} in use.")
        free(self.cluster, drive.volid, self.node.name)

    def _tell(self, line: str) -> None:
        """Log what only qemu-server 9.1.7 and later say of a move."""
        if self.node.release >= (9, 2):
            self.task.log(line)

    # ------------------------------------------------------------ the copy

    def _copy(self, config: GuestConfig, drive: Drive, origin: str, format: str) -> Sim:
        cluster, move, node = self.cluster, self.move, self.node.name
        source = cluster.storages.find(drive.volid, node)
        process = None if UNUSED.match(move.disk) else self.process
        if process is not None and move.disk == "tpmstate0":
            raise Die("cannot move TPM state while VM is running")
        self.task.log(f"create full clone of drive {move.disk} ({drive.volid})")
        if source is None or not cluster.storages.active(origin, node):
            raise Die(f"no such volume '{drive.volid}'")
        if process is not None and move.disk != "efidisk0" and not drive.cloudinit:
            check_io_uring(cluster, drive, origin, move.storage, _blockdev(process))
        wanted = target_format(cluster, move.storage, format, move.format, self.task)
        target = yield from self._allocate(drive, source, wanted)
        new = f"{move.storage}:{target.name}"
        if not drive.cloudinit:
            limit = bandwidth.limit(cluster, "move", [origin, move.storage], move.bwlimit, move.user)
            if process is None:
                yield from Convert(self, drive.volid, new, limit, drive.key).run()
            else:
                yield from self._mirror(process, source, target, limit)
        target.write_rate, target.system, target.data = source.write_rate, source.system, source.data
        yield from self.pause(0.1)
        if config.current.get("template") == "1":
            new = to_base(cluster, new, node)
        self._note(drive, new, target)
        if process is not None and trims_after_moves(config):
            trim_if_agent_runs(cluster, self.node, move.vmid)

    def _note(self, drive: Drive, new: str, target: Volume) -> None:
        """The configuration gets the new volume; the old one is kept as unused unless it is to go."""
        move, cluster = self.move, self.cluster
        entry = cluster.entry_on(self.node, "qemu", move.vmid)
        config = cluster.config(entry).copy()
        options = {key: value for key, value in drive.options.items() if key != "format"}
        if not UNUSED.match(move.disk):
            options["size"] = format_size(target.size)
        config.current[move.disk] = Drive(move.disk, new, options).print()
        if not move.delete and drive.cloudinit:
            # QemuConfig.pm:add_unused_volume
            self.task.log(f"found unused cloudinit disk '{drive.volid}', removing it")
            self._free_source(drive)
        elif not move.delete:
            key = add_unused(config, drive.volid)
            self._tell(f"adding source volume '{drive.volid}' as '{key}' to config")
        cluster.write_config(self.node, entry, config)
        self.made = []

    def _allocate(self, drive: Drive, source: Volume, format: str) -> Sim:
        cluster, storage, node, vmid = self.cluster, self.move.storage, self.node.name, self.move.vmid
        storages = cluster.storages
        files = has_files(cluster, storage)
        size = {"efidisk0": EFI_SIZE, "tpmstate0": TPM_SIZE}.get(drive.key, source.size)
        if drive.key == "tpmstate0" and not has_tpm_formats(self.node):
            format = "raw"
        name = storages.free_name(storage, node, vmid, format)
        if drive.cloudinit:
            size = CLOUDINIT_SIZE
            name = f"{vmid}/vm-{vmid}-cloudinit.{format}" if files else f"vm-{vmid}-cloudinit"
            if format != "raw" and not files:
                raise Die(f"volume name '{name}' does not match requested format '{format}'")
        elif drive.key not in ("efidisk0", "tpmstate0"):
            size = allocated_size(storages.definition(storage).type, format, size)
        block = 16384 if storages.definition(storage).type == "zfspool" else None
        yield from self.pause(ALLOC_SECONDS)
        target = storages.alloc(storage, node, Volume(name, "images", format, size, 0, vmid, block_size=block))
        self.made.append(f"{storage}:{name}")
        if files:
            self.task.log(formatting(file_path(cluster, f"{storage}:{name}"), format, size))
        self._tell(f"allocated target volume '{storage}:{name}'")
        return target

    # ------------------------------------------------------------ a VM that runs

    def _mirror(self, process: Running, source: Volume, target: Volume, limit: float | None) -> Sim:
        move = self.move
        kind = self.cluster.storages.definition(move.storage).type
        rounded = allocated_size(kind, target.format, EFI_VARS) != EFI_VARS
        if move.disk == "efidisk0" and rounded and not _blockdev(process):
            # BlockJob.pm: only blockdev_mirror limits the target to the size that QEMU sees.
            raise Die("block job (mirror) error: drive-efidisk0: Source and target image have different sizes")
        origin = self.cluster.config_on(self.node, "qemu", move.vmid).current[move.disk].partition(":")[0]
        mirrors = Mirrors(
            self, pipes(self.cluster, origin, move.storage, self.node.name), _blockdev(process),
            "Operation canceled (io-status: ok)",
        )  # fmt: skip
        fits = room(self.cluster, move.storage, self.node.name)
        carried = allocated(self.cluster, move.storage, source)
        if kind == "lvmthin" and move.disk != "efidisk0" and _is_block_device(self.cluster, origin):
            # QEMU finds no holes there, and the zeroes that it copies are allocated.
            carried = source.size
        stuck = move.disk in process.mirrored
        job = mirrors.add(
            move.disk, source, target, source.size, limit, skip=source.size - carried, room=fits,
            place=(self.cluster, move.storage, self.node.name),
        )  # fmt: skip
        if stuck:
            yield from self._already_mirrored(process, mirrors)
        process.mirrored.append(move.disk)
        try:
            strike(self.cluster, self.task, "disks")
            yield from mirrors.wait_ready()
        except ApiFault:
            mirrors.cancel()
            process.mirrored.remove(move.disk)
            raise
        finally:
            target.used = int(max(0.0, job.done - (source.size - carried)))
        target.used = carried
        yield from mirrors.complete()
        process.mirrored.remove(move.disk)

    def _already_mirrored(self, process: Running, mirrors: Mirrors) -> Sim:
        """The job of a worker that was killed is still there; trying again gets rid of it (timelines 06e)."""
        job = mirrors.jobs[0].id
        mirrors.cancel()
        self.task.log(f"{job}: Cancelling block job", f"WARN: {job}: Operation canceled (io-status: ok)")
        yield from self.pause(1.0)
        process.mirrored.remove(self.move.disk)
        self.task.log(
            f"{job}: Done.", "WARN: unable to cancel block jobs - ",
            f"WARN: unable to delete blockdev 'z{self.engine.random.getrandbits(120):030x}' - ",
        )  # fmt: skip
        raise Die(
            f"error starting blockdev mirrror - VM {self.move.vmid} qmp command 'blockdev-mirror' failed - "
            "Need a root block node"
        )


def _is_block_device(cluster: Cluster, storage: str) -> bool:
    section = cluster.storages.definition(storage)
    return section.type in {"zfspool", "lvm", "lvmthin", "iscsi"} or section.values.get("krbd") == "1"


def _blockdev(process: Running) -> bool:
    """QEMU block devices as of machine 10.0."""
    match = re.search(r"-(\d+)\.(\d+)", process.machine)
    return match is None or (int(match[1]), int(match[2])) >= (10, 0)
