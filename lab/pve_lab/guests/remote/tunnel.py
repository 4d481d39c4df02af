# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The target's side of a migration between clusters (``mtunnel`` in API2/Qemu.pm and API2/LXC.pm)."""

from __future__ import annotations

from dataclasses import dataclass, replace

from pve_lab.errors import ApiFault, BadParameters, Die
from pve_lab.guests.migrate.copy import free_disk_name, renamed, stream_format
from pve_lab.guests.power import boot_ct, checked_start
from pve_lab.guests.remote.permissions import check_config
from pve_lab.guests.start import launch
from pve_lab.guests.start_network import bridges
from pve_lab.guests.storagemap import StorageMap
from pve_lab.pve.cluster import Cluster
from pve_lab.pve.formats import GuestConfig, parse_property_string, print_property_string
from pve_lab.pve.identity import identity
from pve_lab.pve.node import Node
from pve_lab.pve.pmxcfs import VmEntry
from pve_lab.pve.storage import Volume
from pve_lab.pve.storage_types import allocated_size
from pve_lab.pve.tasks import Task
from pve_lab.pve.thin_pools import data_bytes
from pve_lab.pve.twice import let_run
from pve_lab.pve.users import Identity
from pve_lab.sim.engine import Sim


@dataclass(frozen=True, slots=True)
class Destination:
    """Where a guest is sent, and as whom.

    :ivar prefixed: the token began with ``PVEAPIToken=``; only the websocket needs that.
    """

    cluster: Cluster
    node: Node
    user: Identity
    vmid: int
    bridges: StorageMap
    delete: bool
    prefixed: bool
    allow_new_uid: bool


def relayed(fault: ApiFault) -> Die:
    """Return an answer of the other cluster as the API client of a node reports it."""
    details = "".join(f"\n{name}: {text}" for name, text in (fault.errors or {}).items())
    return Die(f"{fault.status} {fault.reason}{details}")


class Tunnel:
    """The worker on the target. It only cleans up when it is told to."""

    def __init__(self, to: Destination, type: str, sender: Task, storages: set[str], networks: set[str]) -> None:
        """:raises ApiFault: the target refuses the guest."""
        cluster, node = self.cluster, self.node = to.cluster, to.node
        self.to = to
        self.entry = VmEntry(to.vmid, node.name, type)
        self.volumes: list[str] = []
        self.new_uid = False
        self.closed = cluster.engine.event()
        self._quit = False
        self._sender = sender
        cluster.users.require(to.user, f"/vms/{to.vmid}", "VM.Allocate")
        cluster.users.require(to.user, "/", "Sys.Incoming")
        content, what = ("images", "vm images") if type == "qemu" else ("rootdir", "CT rootdirs")
        for storage in sorted(storages):
            cluster.storages.check_available(storage, node.name)
            cluster.users.require(to.user, f"/storage/{storage}", "Datastore.AllocateSpace")
            if not cluster.storages.holds(storage, content, node):
                raise Die(f"storage '{storage}' does not support {what}")
        for bridge in sorted(networks - bridges(cluster, node)):
            raise Die(f"bridge '{bridge}' does not exist")
        cluster.check_quorum(node)
        if (taken := cluster.guest(to.vmid)) is not None:
            own, other = ("VM" if kind == "qemu" else "CT" for kind in (type, taken.type))
            why = f"{other} {to.vmid} already exists on node '{taken.node}'"
            raise BadParameters({"vmid": f"unable to create empty {own} config - {why}"})
        cluster.write(node, self.entry.path, "lock: create\n")
        name = "qmtunnel" if type == "qemu" else "vzmtunnel"
        self.task = cluster.tasks.fork_worker(node, name, str(to.vmid), to.user.authuser, self._serve)

    def _serve(self, task: Task) -> Sim:
        task.log("mtunnel started")
        if not self.to.prefixed:
            yield self.cluster.engine.sleep(300)
            self.cluster.fs.delete(self.entry.path)
            raise Die("Exiting mtunnel")
        assert self._sender.ended is not None
        yield self.closed | self._sender.ended
        if not self._quit:
            raise Die("mtunnel exited unexpectedly")
        task.log("switching to exit-mode, waiting for client to disconnect", "mtunnel exited")

    def identify(self, uid: str) -> None:
        for entry in self.cluster.fs.vmlist.values():
            if identity(self.cluster.config(entry).current.get("meta", "")).get("uid") == uid:
                self.new_uid = True
                if not self.to.allow_new_uid:
                    raise Die(
                        f"guest {entry.vmid} in the target cluster already has the uid '{uid}' of this guest - use"
                        " 'allow-new-uid' to migrate it with a new uid"
                    )

    def import_disk(self, storage: str, volume: Volume, source_type: str) -> Volume:
        """Create the volume for an offline copy."""
        storages, vmid = self.cluster.storages, self.to.vmid
        kind = storages.definition(storage).type
        exports = "lvm" if source_type == "rbd" else source_type
        if stream_format(exports, kind, volume, volume.format in {"qcow2", "vmdk"}) is None:
            raise Die(f"no matching import/export format found for storage '{storage}'")
        copy = replace(volume, vmid=vmid, name=volume.name.replace(f"-{volume.vmid}-", f"-{vmid}-"))
        name = renamed(kind, copy)
        if storages.find(f"{storage}:{name}", self.node.name) is not None:
            name = free_disk_name(self.cluster, storage, self.node.name, copy, name)
        return storages.alloc(storage, self.node.name, replace(copy, name=name, snapshots=[], dirty=0))

    def allocate_disk(self, storage: str, volume: Volume) -> Volume:
        """Create the volume for a mirror, which writes every block."""
        storages, vmid = self.cluster.storages, self.to.vmid
        definition = storages.definition(storage)
        format = volume.format if volume.format in storages.formats(storage) else storages.default_format(storage)
        name = storages.free_name(storage, self.node.name, vmid, format)
        used = data_bytes(volume) if definition.values.get("sparse") == "1" else volume.size
        if definition.type == "lvmthin":
            used = 0
        size = allocated_size(definition.type, format, volume.size)
        copy = replace(volume, name=name, vmid=vmid, format=format, size=size, used=used, snapshots=[], dirty=0)
        copy = storages.alloc(storage, self.node.name, replace(copy, zeroes=0, shared=0))
        self.volumes.append(f"{storage}:{name}")
        return copy

    def configure(self, sent: GuestConfig, firewall: str | None) -> None:
        if firewall:
            self.cluster.write(self.node, f"firewall/{self.to.vmid}.fw", firewall)
        dropped = ("lock", "parent", "lxc")
        values = {key: value for key, value in sent.current.items() if key.partition(".")[0] not in dropped}
        check_config(self.cluster, self.entry.type, self.to.vmid, values, self.to.user)
        meta = parse_property_string(values.get("meta", ""))
        if "uid" in meta:
            meta["rtime"] = str(int(self.cluster.engine.now * 1000))
            if self.new_uid:
                del meta["uid"]
            values["meta"] = print_property_string(meta)
        self.cluster.write_config(self.node, self.entry, GuestConfig(values | {"lock": "migrate"}))

    def start(self, machine: str = "", memory: str = "") -> Sim:
        cluster, config = self.cluster, self.cluster.config(self.entry)
        if self.entry.type == "lxc":
            yield from boot_ct(cluster, self.node, self.entry, config, self.task)
        else:
            yield from checked_start(cluster, self.node, self.to.vmid, config, machine, self.task)
            process = launch(cluster, self.node, self.entry, config, machine, "inmigrate")
            process.memory = memory
            process.growing_since = None
        if not self.node.powered:
            self.stop()

    def set_status(self, status: str) -> None:
        if self.to.vmid not in self.node.running:
            raise Die(f"VM {self.to.vmid} not running")
        process = self.node.running[self.to.vmid]
        if status == "running":
            let_run(self.cluster, process)
        else:
            process.qmpstatus = status

    def stop(self) -> None:
        self.node.running.pop(self.to.vmid, None)

    def unlock(self) -> None:
        self.cluster.set_lock(self.entry, None)

    def quit(self, cleanup: bool = False) -> None:
        if cleanup:
            for volid in self.volumes:
                self.task.log(f"freeing volume '{volid}' as part of cleanup")
                self.cluster.storages.free(volid, self.node.name)
            self.cluster.fs.delete(f"firewall/{self.to.vmid}.fw")
            self.cluster.fs.delete(self.entry.path)
        self._quit = True
        self.closed.succeed()
