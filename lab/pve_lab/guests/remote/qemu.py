# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Migration of a VM to another cluster (the branches for ``remote`` in QemuMigrate.pm)."""

from __future__ import annotations

from functools import partial

from pve_lab.errors import Die
from pve_lab.guests.drives import Drive, VolumeUse, parse_drive, volume_uses
from pve_lab.guests.locks import check_lock
from pve_lab.guests.migrate.memory import Ram
from pve_lab.guests.migrate.mirror import Mirrors
from pve_lab.guests.migrate.qemu import QemuMigration
from pve_lab.guests.migrate.scan import has_clones
from pve_lab.guests.remote.sender import Sender
from pve_lab.guests.resources import clipboard_blocks, local_resources
from pve_lab.pve.storage import Volume
from pve_lab.pve.twice import let_run
from pve_lab.sim.engine import Sim

_SCAN = "Problem found while scanning volumes - "


class RemoteVm(Sender, QemuMigration):
    """:ivar mirrored: drive, source storage, volume and its copy."""

    mirrored: list[tuple[str, str, Volume, Volume]]

    def prepare(self) -> Sim:
        self.config = self.cluster.config(self.entry).copy()
        check_lock(self.config, "qemu")
        process = self.node.running.get(self.vmid)
        if process is not None:
            self.was_paused = process.qmpstatus == "paused"
            self.log("conntrack state migration not supported or disabled, active connections might get dropped")
        if local_resources(self.cluster, self.config, False).mapped and self.target.name not in self.cluster.nodes:
            raise Die("Can't use an undefined value as an ARRAY reference")
        self._check_devices(process is not None)
        if clipboard_blocks(self.config, process):
            raise Die("VMs with 'clipboard' set to 'vnc' are not live migratable")
        yield from self.open_tunnel()
        return process is not None

    def phase1(self) -> Sim:
        self.log(f"starting migration of VM {self.vmid} to node '{self.target.name}' ({self.way.address})")
        self.lock_source("migrate")
        found = self._scan()
        live = [pair for pair in found if self.running and _reference(pair[0]) == "attached"]
        if len(live) < len(found):
            self.log("copying local disk images")
        if not self.running:
            self.enter("disks")
        for use, volume in found:
            if (use, volume) not in live:
                yield from self.send_volume(use.volid, volume)
        config, self.mirrored = self.mapped_config(), []
        for use, volume in live:
            key, source = str(use.drivename), use.volid.partition(":")[0]
            storage = self.options.storages.target(source)
            self.log(f"Allocating volume for drive '{key}' on remote storage '{storage}'..")
            copy = yield from self.command("disk", partial(self.tunnel.allocate_disk, storage, volume))
            new = self.moved[use.volid] = f"{storage}:{copy.name}"
            self.log(f"volume '{use.volid}' is '{new}' on the target")
            options = parse_drive(key, config.current[key]).options
            config.current[key] = Drive(key, new, options | {"format": copy.format}).print()
            self.mirrored.append((key, source, volume, copy))
        yield from self.send_config(config)

    def _scan(self) -> list[tuple[VolumeUse, Volume]]:
        found, errors = [], []
        for volid, use in sorted(volume_uses(self.config).items()):
            if volid == "none" or (volid.startswith("/") and use.shared):
                continue
            kind = "generated" if use.is_cloudinit or use.is_tpmstate else "local"
            self.log(f"found {kind} disk '{volid}' ({_reference(use)})")
            try:
                found.append((use, self._volume(use)))
            except Die as fault:
                errors.append(f"can't migrate local disk '{volid}': {fault.reason}")
        if len({id(volume) for _use, volume in found}) < len(found):
            raise Die(f"{_SCAN}detected not supported aliased volumes")
        if errors:
            self.log(*errors)
            raise Die(f"{_SCAN}can't migrate VM - check log")
        for use, volume in found:
            if volume.parent is not None:
                raise Die(f"{_SCAN}can't migrate '{use.volid}' as it's a clone of '{volume.parent}'")
        return found

    def _volume(self, use: VolumeUse) -> Volume:
        if use.volid.startswith("/"):
            raise Die("local file/device")
        if use.cdrom and not use.is_cloudinit:
            raise Die("local cdrom image")
        volume = self.cluster.storages.find(use.volid, self.node.name)
        if volume is None:
            raise Die(f"unable to determine size for volume '{use.volid}'")
        if volume.vmid != self.vmid:
            raise Die(f"owned by other VM (owner = VM {volume.vmid})")
        if use.snapshots and not (use.is_cloudinit or use.is_vmstate):
            if self.running:
                raise Die("online storage migration not possible if non-replicated snapshot exists")
            raise Die("remote migration with snapshots not supported yet")
        if has_clones(self.cluster, use.volid, self.node.name):
            raise Die("referenced by linked clone(s)")
        return volume

    def phase1_cleanup(self) -> Sim:
        self.log("aborting phase 1 - cleanup resources")
        self._unlock_source()
        yield from self.close_tunnel(cleanup=True)

    def _memory_limit(self) -> float | None:
        return (self.limit() or 0) * 1024 or None

    def phase2(self) -> Sim:
        process = self.node.running.get(self.vmid)
        if process is None:
            raise Die(f"VM {self.vmid} not running")
        yield from self.command("start", partial(self.tunnel.start, process.machine, process.memory))
        self.streaming = True
        pipes, socket = self.way.stream(), f"unix:/run/qemu-server/{self.vmid}"
        if self.mirrored:
            self.log("starting storage migration")
            self.enter("disks")
            self.mirrors = Mirrors(self, pipes, self.blockdev)
            for key, storage, volume, copy in self.mirrored:
                self.log(f"{key}: start migration to nbd:{socket}_nbd.migrate:exportname=drive-{key}")
                place = (self.tunnel.cluster, self.options.storages.target(storage), self.tunnel.node.name)
                self.mirrors.add(key, volume, copy, volume.size, self.limit(storage), place=place)
            yield from self.mirrors.wait_ready()
            yield from self.mirrors.switch_to_active()
        yield from self.command("bwlimit")
        self.enter("memory")
        self._announce_memory(f"{socket}.migrate")
        self.ram = Ram(self, process, pipes, self._memory_limit())
        self.ram.start()
        yield from self.ram.follow()
        self.tunnel.set_status("paused")
        if self.mirrors is not None:
            self.task.log("all 'mirror' jobs are ready")
            yield from self.mirrors.complete()
        self.enter("switchover")

    def phase2_cleanup(self) -> Sim:
        if not self.errors:
            return
        self.failed = True
        self.log("aborting phase 2 - cleanup resources", "migrate_cancel")
        for work in (self.ram, self.mirrors):
            if work is not None:
                work.cancel()
        process = self.node.running.get(self.vmid)
        if process is not None and process.qmpstatus in {"postmigrate", "finish-migrate"}:
            let_run(self.cluster, process)
        self._unlock_source()
        yield from self.command("stop", self.tunnel.stop)
        yield from self.close_tunnel(cleanup=True)

    def phase3_cleanup(self) -> Sim:
        if self.failed:
            return
        if self.mirrors is not None:
            self.log("stopping NBD storage migration server on target.")
            yield from self._attempt(self.command("nbdstop"))
        if self.running and not self.was_paused:
            yield from self._attempt(self.command("resume", partial(self.tunnel.set_status, "running")))
        self._enter_or_note("cleanup")
        yield from self._stop_source()
        yield from self.command("unlock", self.tunnel.unlock)
        yield from self.close_tunnel()
        self.delete_source()


def _reference(use: VolumeUse) -> str:
    if use.is_cloudinit or use.is_tpmstate:
        return "in current VM config"
    return "attached" if use.is_attached else "unused" if use.is_unused else "pending change"
