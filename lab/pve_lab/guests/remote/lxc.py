# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Migration of a container to another cluster (the branches for ``remote`` in LXC/Migrate.pm)."""

from __future__ import annotations

from pve_lab.errors import Die
from pve_lab.guests.drives import drives
from pve_lab.guests.locks import check_lock
from pve_lab.guests.migrate.lxc import LxcMigration
from pve_lab.guests.migrate.scan import MIGRATABLE
from pve_lab.guests.power import halt_ct
from pve_lab.guests.remote.sender import Sender
from pve_lab.guests.replication.jobs import mount_type, of_guest
from pve_lab.pve.storage import Volume
from pve_lab.sim.engine import Sim


class RemoteContainer(Sender, LxcMigration):
    """Most refusals come after the shutdown."""

    def prepare(self) -> Sim:
        self.config = self.cluster.config(self.entry).copy()
        check_lock(self.config, "lxc")
        self.was_running = self.vmid in self.node.running
        if self.was_running and self.options.online:
            raise Die("lxc live migration is currently not implemented")
        for drive in drives(self.config.current, "lxc"):
            if drive.storage is None and drive.options.get("shared") != "1":
                raise Die(f"cannot migrate local {mount_type(drive.volid)} mount point '{drive.key}'")
        yield from self.open_tunnel()
        if self.was_running:
            self.log(f"shutdown CT {self.vmid}")
            self.enter("shutdown")
            yield from self.apart(halt_ct(self.cluster, self.node, self.vmid, self.options.timeout, False))
        return False

    def phase1(self) -> Sim:
        self.log(f"starting migration of CT {self.vmid} to node '{self.target.name}' ({self.way.address})")
        self.lock_source("migrate")
        volids = [drive.volid for drive in drives(self.config.current, "lxc", unused=True) if drive.storage]
        found = {volid: self._volume(volid) for volid in volids}
        if of_guest(self.cluster, self.vmid):
            raise Die("cannot remote-migrate replicated VM")
        self.enter("disks")
        for volid, volume in found.items():
            self.volumes.append(volid)
            yield from self.send_volume(volid, volume)
        yield from self.send_config(self.mapped_config())
        self.enter("switchover")
        self.config_moved = True

    def _volume(self, volid: str) -> Volume:
        self.log(f"found local volume '{volid}' (in current VM config)")
        volume = self.cluster.storages.find(volid, self.node.name)
        kind = self.cluster.storages.definition(volid.partition(":")[0]).type
        if volume is None or volume.vmid != self.vmid:
            why = "owned by other guest"
        elif self.config.snapshots:
            why = "remote migration with snapshots not supported yet"
        elif kind not in MIGRATABLE | {"cifs", "nfs", "rbd"}:
            why = f"storage type '{kind}' not supported"
        elif volume.parent is not None:
            why = f"clone of '{volume.parent}'"
        else:
            return volume
        self.log(f"can't migrate local volume '{volid}': {why}")
        raise Die("can't migrate CT - check log")

    def phase1_cleanup(self) -> Sim:
        yield from super().phase1_cleanup()
        yield from self.close_tunnel(cleanup=True)

    def phase3(self) -> Sim:
        yield from ()

    def final_cleanup(self) -> Sim:
        self.log("start final cleanup")
        effect = self.enter("cleanup")
        if not self.config_moved:
            yield from self._back_to_work(effect)
            return
        try:
            yield from self.command("unlock", self.tunnel.unlock)
        except Die as fault:
            self.error(f"Failed to clear migrate lock - {fault.reason}")
        if self.was_running:
            self.log("start container on target node")
            yield from self.command("start", self.tunnel.start)
        self.delete_source()
        yield from self.close_tunnel()
