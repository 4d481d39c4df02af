# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""The storages and guests that the suite creates, and their removal."""

from __future__ import annotations

import os
import secrets
from contextlib import suppress
from functools import cached_property
from typing import Any

from tests.acceptance import linux
from tests.acceptance.cluster import Cluster, ClusterError
from tests.acceptance.judge import BLOCK, Judge, block_with, disks_of, holds_a_mark, is_on_lvm, runs_linux
from tests.acceptance.thin_pools import ThinPools

IDS = range(9100, 9200)
DRILL_IDS = range(9_009_100, 9_009_200)
NAME = "acceptance"
"""The tag of the suite's guests. The names of all else that it makes start with it."""
FILES = f"{NAME}-files"
FILES_PATH = f"/var/lib/pve-{NAME}"
DISK_GIB = 0.0078125
OWNER = f"{NAME}-owner@pve"
"""The user who may use the pool of the suite's guests."""
VLAN = 20
_NEVER = "*-01-01 00:00"
"""Runs that nobody has asked for would change replicas and lock guests while they are judged."""

# The whole operating system of a VM. It reads and writes its disk, as a boot does. Then it sleeps until the ACPI power
# button is pressed, and powers off. A busy one repeats its write at each tick of the timer, with the same data.
_SYSTEM = (
    "31c0 8ec0 bb0080"  # the buffer is at 0:8000
    "be2c01 b82002 b90100 b600 cd13 4e 75f3"  # int 0x13, 300 times: read 16 KiB
    "b80103 b111 ba8000 cd13"  # int 0x13: write sector 17, after the mark
    "fb"  # sti
    "ba0206 b80001 ef"  # out 0x602, 0x100: enable the power button
    "f4"  # hlt
    "ba0006 ed f6c401 74{back}"  # in 0x600: jump back unless it was pressed
    "ba0406 b80020 ef"  # out 0x604, 0x2000: power off
)
_TO_HLT, _TO_WRITE = "f6", "e4"
_VM = {"memory": 64, "kvm": 0, "cpu": "qemu64", "vga": "none", "tablet": 0, "boot": "order=virtio0"}


def _boot_sector(busy: bool) -> bytes:
    system = bytes.fromhex(_SYSTEM.format(back=_TO_WRITE if busy else _TO_HLT))
    return system.ljust(510, b"\0") + b"\x55\xaa"


def without_zfs() -> bool:
    """Whether the user wants the suite to work as on a cluster that has no ZFS."""
    return bool(os.environ.get("ACCEPTANCE_WITHOUT_ZFS"))


class Unsuitable(Exception):
    """The suite must not or cannot run on this cluster."""


class Stage:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.judge = Judge(cluster)
        self.nodes = cluster.nodes
        self.thin_pools = ThinPools(cluster, NAME)
        self._membership: dict[str, str] = {}
        self._inherited_syncs: dict[str, int] = {}

    def refuse_other_guests(self) -> None:
        """:raises Unsuitable: the cluster has a guest that the suite has not created, or is not complete."""
        # Without it, the list of guests would be incomplete.
        if "VM.Audit" not in self.cluster.get("/access/permissions", path="/vms").get("/vms", {}):
            raise Unsuitable("The token cannot see all guests. Use one of root@pam without privilege separation.")
        for row in self.cluster.get("/nodes"):
            if row["status"] != "online":
                raise Unsuitable(f"Node {row['node']} is {row['status']}. Start it.")
            if row["node"] not in self.cluster.hosts:
                raise Unsuitable(f"Node {row['node']} is not in the inventory. Add it to the group pve_nodes.")
        others = [vmid for vmid, place in self.judge.places().items() if not self._is_own(vmid, place)]
        if others:
            raise Unsuitable(
                f"The cluster has guests that the suite has not created: {', '.join(map(str, sorted(others)))}."
                " The suite restarts nodes and cuts their power, so use a test cluster without guests."
            )

    def _is_own(self, vmid: int, place: str) -> bool:
        if vmid not in IDS and vmid not in DRILL_IDS:
            return False
        config = self.cluster.get(f"{place}/config")
        on_own_storage = any(volid.startswith(NAME) for _key, volid in disks_of(config))
        return on_own_storage or NAME in config.get("tags", "").split(";")

    def pools_of(self, host: str) -> set[str]:
        with suppress(ClusterError):
            return set(self.cluster.run(host, "zpool", "list", "-H", "-o", "name").decode().split())
        return set()

    @cached_property
    def dataset(self) -> str | None:
        """The parent of the suite's datasets; None if no ZFS pool is on all nodes."""
        pools = set.intersection(*map(self.pools_of, self.nodes))
        return f"{max(pools)}/{NAME}" if pools and not without_zfs() else None

    @property
    def has_local_storage(self) -> bool:
        return bool(self.dataset or self.thin_pools.group)

    @cached_property
    def shared(self) -> str | None:
        """A shared storage that keeps disks in files, if the cluster has one."""
        for row in sorted(self.cluster.get("/storage"), key=lambda row: row["storage"]):
            usable = not row.get("disable") and not row.get("nodes") and "images" in row["content"]
            if usable and row.get("shared") and "path" in row:
                return str(row["storage"])
        return None

    @cached_property
    def survives_a_node(self) -> bool:
        """Whether the others keep their quorum without one node. Otherwise HA would fence them."""
        return len(self.nodes) > 2 or bool(self.cluster.get("/cluster/config/qdevice"))

    def add_storage(self, storage: str, place: str) -> None:
        """Add one on ZFS, or without that on LVM-thin.

        :param place: names its dataset or thin pool, which may have another storage ID already.
        """
        if self.dataset is None:
            self.add_thin_storage(storage, place)
            return
        pool = f"{self.dataset}/{place}"
        for node in self.nodes:
            self.cluster.run(node, "zfs", "create", "-p", pool)
        options = {"type": "zfspool", "pool": pool, "sparse": 1, "content": "images,rootdir"}
        self.cluster.change("POST", "/storage", storage=storage, **options)

    def add_thin_storage(self, storage: str, place: str) -> None:
        (pool,) = {self.thin_pools.provide(node, place) for node in self.nodes}
        options = {"type": "lvmthin", "vgname": self.thin_pools.group, "thinpool": pool, "content": "images,rootdir"}
        self.cluster.change("POST", "/storage", storage=storage, **options)

    def volumes(self, node: str, place: str) -> list[str]:
        """Return the names of the volumes in a place of :meth:`add_storage`, as ZFS or LVM lists them."""
        if self.dataset is None:
            return self.thin_pools.volumes(node, place)
        return [name.rpartition("/")[2] for name in self.judge.datasets(node, f"{self.dataset}/{place}")[1:]]

    def add_files(self) -> None:
        """Add a storage with a container template on the first node."""
        options = {"type": "dir", "path": FILES_PATH, "content": "vztmpl,import,iso", "nodes": self.nodes[0]}
        self.cluster.change("POST", "/storage", storage=FILES, **options)
        # Proxmox VE creates the folders when it activates the storage.
        self.cluster.get(f"/nodes/{self.nodes[0]}/storage/{FILES}/content")
        self.cluster.build_template(self.nodes[0], f"{FILES_PATH}/template/cache/{NAME}.tar.gz")

    def add_pool(self, *storages: str) -> None:
        """Add the pool that all further guests are created in, and a user who may use it."""
        self.cluster.change("POST", "/pools", poolid=NAME)
        self._membership = {"pool": NAME}
        if storages:
            self.cluster.change("PUT", "/pools", poolid=NAME, storage=",".join(storages))
        self.cluster.change("POST", "/access/users", userid=OWNER)
        self.cluster.change("PUT", "/access/acl", path=f"/pool/{NAME}", users=OWNER, roles="PVEVMUser,PVEDatastoreUser")

    def add_backup_job(self, *vmids: int, job: str = NAME) -> None:
        """It goes with the last of its guests."""
        options = {"vmid": ",".join(map(str, vmids)), "storage": "local", "schedule": _NEVER}
        self.cluster.change("POST", "/cluster/backup", id=job, **options)

    def add_firewall(self, place: str) -> None:
        """The firewall of the datacenter stays as it is: turning it on could lock the suite out."""
        rule = {"type": "in", "action": "ACCEPT", "proto": "tcp", "dport": "443"}
        self.cluster.change("POST", f"{place}/firewall/rules", enable=1, **rule)
        self.cluster.change("PUT", f"{place}/firewall/options", enable=1)

    @cached_property
    def has_kernel(self) -> bool:
        return self.cluster.has_kernel(self.nodes[0])

    @cached_property
    def _network(self) -> str:
        """Proxmox VE refuses a tag on a bridge without ports."""
        rows = self.cluster.get(f"/nodes/{self.nodes[0]}/network", type="any_bridge")
        has_ports = any(
            row["iface"] == self.bridge and (row.get("bridge_ports") or row.get("ovs_ports")) for row in rows
        )
        return f"bridge={self.bridge},firewall=1" + (f",tag={VLAN}" if has_ports else "")

    @cached_property
    def bridge(self) -> str:
        rows = self.cluster.get(f"/nodes/{self.nodes[0]}/network", type="any_bridge")
        return str(min(row["iface"] for row in rows))

    def create_vm(self, vmid: int, name: str, storage: str, **options: Any) -> str:
        """Create a stopped VM, by default on the first node, and return its API path."""
        config = _VM | {"virtio0": f"{storage}:{DISK_GIB},format=raw", "net0": f"virtio,{self._network}"}
        return self._create("qemu", vmid, name=name, **config | options)

    def create_linux(self, vmid: int, name: str, storage: str) -> str:
        """Create a VM that has a value in its memory once it is started; a usual one without :attr:`has_kernel`."""
        if not self.has_kernel:
            return self.create_vm(vmid, name, storage)
        place = self.create_vm(vmid, name, storage, virtio0=f"{storage}:{linux.DISK_GIB},format=raw", **linux.VM)
        disks = dict(disks_of(self.cluster.get(f"{place}/config")))
        self.cluster.install_linux(self.nodes[0], self.judge.path(disks["virtio0"]))
        return place

    def create_server(self, vmid: int, name: str, storage: str, *, shutdown_s: int = 0, **options: Any) -> str:
        """Create a VM with Linux that obeys its power button. It mounts an ISO of the name ``mounted.iso``."""
        disk = f"{storage}:{linux.DISK_GIB},format=raw"
        place = self.create_vm(vmid, name, storage, virtio0=disk, **linux.VM, **options)
        path = self.judge.path(dict(disks_of(self.cluster.get(f"{place}/config")))["virtio0"])
        mounts = "/mounted.iso" in options.get("ide2", "")
        self.cluster.install_server(self.nodes[0], vmid, path, shutdown_s=shutdown_s, mounts=mounts)
        return place

    def create_container(self, vmid: int, name: str, storage: str, **options: Any) -> str:
        """Create a stopped container with a mount point on the first node, and return its API path."""
        config = {
            "ostemplate": f"{FILES}:vztmpl/{NAME}.tar.gz",
            "ostype": "unmanaged",
            "unprivileged": 1,
            "memory": 32,
            "rootfs": f"{storage}:0.125",
            "mp0": f"{storage}:0.125,mp=/data,backup=1",
            "net0": f"name=eth0,{self._network}",
        }
        return self._create("lxc", vmid, hostname=name, **config | options)

    def _create(self, kind: str, vmid: int, node: str | None = None, **config: Any) -> str:
        collection = f"/nodes/{node or self.nodes[0]}/{kind}"
        self.cluster.change("POST", collection, vmid=vmid, tags=NAME, **self._membership, **config)
        self.write_marks(vmid)
        return f"{collection}/{vmid}"

    def write_marks(self, vmid: int, *, busy: bool = False) -> None:
        """Write a new mark to each disk, which no other disk has.

        :param busy: from its next start, the VM keeps writing to its disk.
        """
        place = self.judge.places()[vmid]
        for key, volid in disks_of(self.cluster.get(f"{place}/config")):
            if holds_a_mark(key, volid):
                mark = f"{vmid} {key} {secrets.token_hex(4)}"
                self.write_mark(place.split("/")[2], self.judge.path(volid, key), mark, busy=busy)

    def write_mark(self, node: str, path: str, mark: str, *, busy: bool = False) -> None:
        data = block_with(mark)
        if not path.endswith("/mark"):
            data = (_boot_sector(busy) + data)[:BLOCK]
        if is_on_lvm(path):
            self.cluster.write_logical_volume(node, path, data)
        else:
            self.cluster.run(node, "dd", f"of={path}", "conv=notrunc,fsync", "status=none", data=data)

    def start(self, *places: str) -> None:
        for place in places:
            self.cluster.change("POST", f"{place}/status/start")
        for place in places:
            if "/qemu/" in place:
                self.wait_for_boot(place)

    def wait_for_boot(self, place: str) -> None:
        """A VM misses the power button until its system has started."""
        if runs_linux(self.cluster.get(f"{place}/config")):
            self.fill_memory(place, secrets.token_hex(4))
        else:
            status = f"{place}/status/current"
            self.cluster.wait(f"the boot of {place}", lambda: self.cluster.get(status).get("diskwrite"))

    def fill_memory(self, place: str, value: str) -> None:
        _root, _nodes, node, _type, vmid = place.split("/")
        # A system that boots misses what it is told.
        self.cluster.memory(node, int(vmid))
        self.cluster.wait(f"the answer of {place}", lambda: self.cluster.memory(node, int(vmid), value) == value)

    def replicate(self, vmid: int, target: str) -> None:
        job = {"id": f"{vmid}-0", "type": "local", "target": target, "schedule": _NEVER}
        self.cluster.change("POST", "/cluster/replication", **job)
        # Proxmox VE keeps the state of a removed job for up to a minute, and a new one with its ID inherits it.
        path = f"/nodes/{self.judge.places()[vmid].split('/')[2]}/replication/{job['id']}"
        self._inherited_syncs[job["id"]] = self.cluster.get(f"{path}/status").get("last_sync", 0)
        self.cluster.change("POST", f"{path}/schedule_now")

    def wait_for_replicas(self) -> None:
        def done() -> bool:
            jobs = [job for node in self.nodes for job in self.cluster.get(f"/nodes/{node}/replication")]
            have_run = all(job.get("last_sync", 0) > self._inherited_syncs.get(job["id"], 0) for job in jobs)
            return have_run and not any(job.get("pid") for job in jobs)

        self.cluster.wait("the first run of the replication jobs", done)

    def add_to_ha(self, *vmids: int) -> None:
        for vmid in vmids:
            self.cluster.change("POST", "/cluster/ha/resources", sid=f"vm:{vmid}", state="started")
        self.wait_for_ha()

    def wait_for_ha(self) -> None:
        def settled() -> bool:
            rows = self.cluster.get("/cluster/ha/status/current")
            services = [row for row in rows if row["type"] == "service"]
            active = {row["node"] for row in rows if row["type"] == "lrm" and "active" in row["status"]}
            return all(row.get("crm_state") == row["state"] == "started" and row["node"] in active for row in services)

        self.cluster.wait("the HA manager", settled)

    def remove_guests(self, *vmids: int) -> None:
        """Remove guests with their HA rules, replication jobs and replicas."""
        change, get = self.cluster.change, self.cluster.get
        places = {vmid: place for vmid, place in self.judge.places().items() if vmid in vmids}
        for rule in get("/cluster/ha/rules"):
            if any(int(sid.partition(":")[2]) in places for sid in rule["resources"].split(",")):
                change("DELETE", f"/cluster/ha/rules/{rule['rule']}")
        for row in get("/cluster/ha/resources"):
            if int(row["sid"].partition(":")[2]) in places:
                change("DELETE", f"/cluster/ha/resources/{row['sid']}")
        for job in get("/cluster/replication"):
            if job["guest"] in places:
                change("DELETE", f"/cluster/replication/{job['id']}", force=1)
        # Linked clones have higher IDs than their templates.
        for vmid in sorted(places, reverse=True):
            self._remove_guest(vmid, places[vmid])
        for node in self.nodes if self.dataset else ():
            for dataset in self._own_datasets(node):
                if any(f"-{vmid}-" in dataset for vmid in vmids):
                    self.cluster.run(node, "zfs", "destroy", "-r", dataset)
        for node in self.nodes:
            for volume in self.thin_pools.volumes(node):
                if any(f"-{vmid}-" in volume for vmid in vmids):
                    self.thin_pools.remove_volume(node, volume)

    def _remove_guest(self, vmid: int, place: str) -> None:
        config = self.cluster.get(f"{place}/config")
        if "lock" in config:
            self.cluster.run(place.split("/")[2], "qm" if "/qemu/" in place else "pct", "unlock", str(vmid))
        if config.get("protection"):
            self.cluster.change("PUT", f"{place}/config", protection=0)
        if self.cluster.get(f"{place}/status/current")["status"] != "stopped":
            self.cluster.change("POST", f"{place}/status/stop")
        self.cluster.change("DELETE", place, purge=1)

    def _own_datasets(self, node: str) -> list[str]:
        with suppress(ClusterError):
            return self.judge.datasets(node, str(self.dataset))
        return []

    def remove_storages(self, prefix: str) -> None:
        for row in self.cluster.get("/storage"):
            if row["storage"].startswith(prefix):
                self.cluster.change("DELETE", f"/storage/{row['storage']}")

    def _remove_pool(self) -> None:
        self._membership = {}
        if any(row["userid"] == OWNER for row in self.cluster.get("/access/users")):
            self.cluster.change("DELETE", f"/access/users/{OWNER}")
        if any(row["poolid"] == NAME for row in self.cluster.get("/pools")):
            self.cluster.change("DELETE", "/pools", poolid=NAME)

    def remove_backup_jobs(self, prefix: str) -> None:
        for row in self.cluster.get("/cluster/backup"):
            if row["id"].startswith(prefix):
                self.cluster.change("DELETE", f"/cluster/backup/{row['id']}")

    def clear(self) -> None:
        """Remove all that the suite has made, also in a run that was interrupted."""
        for node in filter(self.judge.in_maintenance, self.nodes):
            self.cluster.run(node, "ha-manager", "crm-command", "node-maintenance", "disable", node)
        self.remove_guests(*(vmid for vmid, place in self.judge.places().items() if self._is_own(vmid, place)))
        self.remove_storages(NAME)
        self.remove_backup_jobs(NAME)
        self._remove_pool()
        self.thin_pools.remove()
        for node in self.nodes:
            self.cluster.run(node, "rm", "-rf", FILES_PATH)
            if self.dataset and self._own_datasets(node):
                self.cluster.run(node, "zfs", "destroy", "-r", self.dataset)
