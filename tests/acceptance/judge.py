# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read what is true on the cluster, including the content of disks. The judge uses nothing of plugins/."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import asdict, dataclass, replace
from typing import Any

from tests.acceptance.cluster import Cluster, ClusterError

BLOCK = 4096
_DISK = re.compile(r"(ide|sata|scsi|virtio|mp|efidisk|tpmstate)\d+|rootfs")
_MARK = re.compile(rb"mark: (.*)\n")
_NOT_COMPARED = frozenset({"digest", "meta", "uid"})

RECORD = "pve-mobility"
"""The pool with the record of work in progress. Those below it are locks."""


class Unreadable(AssertionError):
    """A disk has no mark, or a disk or the memory of a VM cannot be read. Two such readings would prove nothing."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Guest:
    """What a playbook must leave as it was, unless it is meant to change it.

    :ivar settings: the configuration with its pending changes, without the names of volumes.
    :ivar storages: the storage ID of each disk.
    :ivar marks: what the suite has written to each disk.
    :ivar memory: what the suite has told a running VM with Linux, which only a live move keeps.
    :ivar replicas: the nodes that hold the guest or a replica of it; empty without a job.
    """

    node: str
    status: str
    settings: dict[str, Any]
    storages: dict[str, str]
    marks: dict[str, str]
    memory: str | None
    firewall: dict[str, Any]
    snapshots: list[str]
    replicas: list[str]
    ha: str | None


def without_nodes(guests: Mapping[int, Guest]) -> dict[int, Guest]:
    return {vmid: replace(guest, node="") for vmid, guest in guests.items()}


def block_with(mark: str) -> bytes:
    return f"mark: {mark}\n".encode().ljust(BLOCK)


def disks_of(config: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Return the key and volume ID of each disk."""
    for key, value in config.items():
        if _DISK.fullmatch(key) and not _is_disc(value):
            yield key, value.partition(",")[0]


def _is_disc(drive: str) -> bool:
    return "media=cdrom" in drive and "cloudinit" not in drive


def holds_a_mark(key: str, volid: str) -> bool:
    """Proxmox VE writes the others itself."""
    return "cloudinit" not in volid and key != "tpmstate0"


def runs_linux(config: Mapping[str, Any]) -> bool:
    """The suite's other VMs have no serial port."""
    return "serial0" in config


class Judge:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster

    def places(self) -> dict[int, str]:
        """Return the API path of each guest."""
        rows = self.cluster.get("/cluster/resources", type="vm")
        return {row["vmid"]: f"/nodes/{row['node']}/{row['type']}/{row['vmid']}" for row in rows}

    def guests(self) -> dict[int, Guest]:
        """Return all guests except those of nodes that are off."""
        members = {row["name"] for row in self.cluster.get("/cluster/status") if row.get("online")}
        jobs = self.cluster.get("/cluster/replication")
        ha = {row["sid"].partition(":")[2]: row.get("state") for row in self.cluster.get("/cluster/ha/resources")}
        found = {}
        for vmid, place in self.places().items():
            if place.split("/")[2] in members:
                found[vmid] = self._guest(vmid, place, jobs, ha.get(str(vmid)))
        return found

    def wait_for_names(self) -> None:
        """Nodes report names every ten seconds. Until then, a new guest has none, or a placeholder."""

        def reported() -> bool:
            members = {row["name"] for row in self.cluster.get("/cluster/status") if row.get("online")}
            rows = [row for row in self.cluster.get("/cluster/resources", type="vm") if row["node"] in members]
            return all(self._name_in_config(row) == row.get("name") for row in rows)

        self.cluster.wait("the names of the guests", reported)

    def _name_in_config(self, row: Mapping[str, Any]) -> str:
        config = self.cluster.get(f"/nodes/{row['node']}/{row['type']}/{row['vmid']}/config")
        return str(config.get("name") or config["hostname"])

    def _guest(self, vmid: int, place: str, jobs: list[dict[str, Any]], ha: str | None) -> Guest:
        node = place.split("/")[2]
        config = self.cluster.get(f"{place}/config")
        disks = dict(disks_of(config))
        settings = {key: value for key, value in config.items() if key not in _NOT_COMPARED}
        for key in disks:
            options = config[key].split(",")[1:]
            # A move rounds the size up, and may name the format.
            settings[key] = sorted(item for item in options if not item.startswith(("size=", "format=")))
        for key in filter(lambda key: _is_disc(str(config[key])), config):
            # Proxmox VE notes the size of a disc when it is inserted.
            settings[key] = config[key].partition(",size=")[0]
        targets = {job["target"] for job in jobs if job["guest"] == vmid and not job.get("disable")}
        status = self.cluster.get(f"{place}/status/current")["status"]
        return Guest(
            node=node,
            status=status,
            settings=settings,
            storages={key: volid.partition(":")[0] for key, volid in disks.items()},
            marks=self._marks(node, config),
            memory=self._memory(node, vmid) if status == "running" and runs_linux(config) else None,
            firewall=self._firewall(place),
            snapshots=sorted(row["name"] for row in self.cluster.get(f"{place}/snapshot")),
            replicas=sorted({node, *targets}) if targets else [],
            ha=ha,
        )

    def _memory(self, node: str, vmid: int) -> str:
        try:
            return self.cluster.memory(node, vmid)
        except ClusterError:
            raise Unreadable(f"VM {vmid} on {node} does not answer on its serial port.") from None

    def _firewall(self, owner: str) -> dict[str, Any]:
        """:param owner: the API path of a guest, or of the cluster."""
        rules = [_normalize(row) for row in self.cluster.get(f"{owner}/firewall/rules")]
        return {"options": _normalize(self.cluster.get(f"{owner}/firewall/options")), "rules": rules}

    def path(self, volid: str, key: str = "") -> str:
        """Return the file or device that has the mark of a volume.

        :param key: on LVM, only this tells the volume of a container. Its mark is then named as a file in the device.
        """
        storage, _colon, name = volid.partition(":")
        definition = next((row for row in self.cluster.get("/storage") if row["storage"] == storage), None)
        if definition is None:
            return f"/undefined-storage/{volid}"
        if definition["type"] == "lvmthin":
            return f"/dev/{definition['vgname']}/{name}" + ("/mark" if key.startswith(("rootfs", "mp")) else "")
        if definition["type"] != "zfspool":
            return f"{definition['path']}/images/{name}"
        return dataset_path(f"{definition['pool']}/{name.rpartition('/')[2]}")

    def mark(self, host: str, path: str) -> str:
        """:raises Unreadable: there is none."""
        found = _MARK.search(self._read(host, path, f"bs={BLOCK}", "count=1"))
        if found is None:
            raise Unreadable(f"{path} on {host} has no mark.")
        return found[1].decode()

    def _read(self, host: str, path: str, *options: str) -> bytes:
        # The page cache of a zvol does not notice a receive or a rollback.
        direct = ["iflag=direct"] if path.startswith("/dev/") else []
        try:
            if is_on_lvm(path):
                return self.cluster.read_logical_volume(host, path)
            if path.endswith(".qcow2"):
                return self.cluster.read_image(host, path)
            with self._mounted(host, path):
                return self.cluster.run(host, "dd", f"if={path}", *options, "status=none", *direct)
        except ClusterError as error:
            raise Unreadable(f"{path} on {host} is unreadable: {error}") from None

    @contextmanager
    def _mounted(self, host: str, path: str) -> Iterator[None]:
        """Mount the dataset of a container's mark meanwhile. Proxmox VE only mounts it when the container starts."""
        dataset = path.removeprefix("/").removesuffix("/mark")
        question = ("zfs", "get", "-H", "-o", "value", "mounted", dataset)
        if not path.endswith("/mark") or self.cluster.run(host, *question).strip() != b"no":
            yield
            return
        # Read-only, because a new time of access would change the disk.
        self.cluster.run(host, "zfs", "mount", "-o", "ro", dataset)
        try:
            yield
        finally:
            self.cluster.run(host, "zfs", "unmount", dataset)

    def marks_on(self, host: str, vmid: int) -> dict[str, str]:
        """Return the marks in a host's copies of a guest's disks, which have the names of the originals."""
        return self._marks(host, self.cluster.get(f"{self.places()[vmid]}/config"))

    def _marks(self, host: str, config: Mapping[str, Any]) -> dict[str, str]:
        disks = disks_of(config)
        return {key: self.mark(host, self.path(volid, key)) for key, volid in disks if holds_a_mark(key, volid)}

    def disks(self, vmid: int) -> dict[str, str]:
        """Return the dataset of each disk of a guest on ZFS."""
        pools = {row["storage"]: row.get("pool") for row in self.cluster.get("/storage")}
        volumes = {key: volid.split(":") for key, volid in disks_of(self.cluster.get(f"{self.places()[vmid]}/config"))}
        return {key: f"{pools[storage]}/{name}" for key, (storage, name) in volumes.items()}

    def checksums(self, vmid: int) -> dict[str, str]:
        """Return the checksum of each disk on the guest's node. That of a container is the checksum of its mark."""
        node = self.places()[vmid].split("/")[2]
        return {key: self.checksum(node, dataset) for key, dataset in self.disks(vmid).items()}

    def checksum(self, host: str, dataset: str) -> str:
        path = dataset_path(dataset)
        self.mark(host, path)
        return hashlib.sha256(self._read(host, path, "bs=1M")).hexdigest()

    def replication_snapshots(self, host: str, dataset: str) -> dict[str, str]:
        """Return the GUID of each by its name; none if the host lacks the dataset."""
        listing = self.cluster.run(host, "zfs", "list", "-H", "-p", "-t", "snapshot", "-o", "name,guid").decode()
        return dict(line.split() for line in listing.splitlines() if line.startswith(f"{dataset}@__replicate_"))

    def lacking_on(self, host: str, vmid: int) -> list[str]:
        """Return the disks of a guest of which ``zfs list`` shows no snapshot that a host shares with the original."""
        node = self.places()[vmid].split("/")[2]
        lacking = []
        for key, dataset in self.disks(vmid).items():
            original, copy = (self.replication_snapshots(name, dataset) for name in (node, host))
            if not original.items() & copy.items():
                lacking.append(key)
        return sorted(lacking)

    def datasets(self, host: str, below: str) -> list[str]:
        return self.cluster.run(host, "zfs", "list", "-H", "-r", "-o", "name", below).decode().split()

    def settings(self) -> dict[str, Any]:
        """Return what the cluster has besides its guests."""
        get = self.cluster.get
        return {
            "storages": {row["storage"]: _normalize(row) for row in get("/storage")},
            "options": get("/cluster/options"),
            "jobs": {row["id"]: (row["guest"], row.get("schedule")) for row in get("/cluster/replication")},
            "rules": {row["rule"]: _normalize(row) for row in get("/cluster/ha/rules")},
        } | self.organization()

    def organization(self) -> dict[str, Any]:
        """Return who may use what, and what is backed up. Hardly any playbook may change that."""
        get = self.cluster.get
        pools = [row["poolid"] for row in get("/pools") if row["poolid"].partition("/")[0] != RECORD]
        return {
            "users": sorted(row["userid"] for row in get("/access/users")),
            "acl": sorted(sorted(row.items()) for row in get("/access/acl")),
            "pools": {pool: self.members(pool) for pool in pools},
            "backups": {row["id"]: _normalize(row) for row in get("/cluster/backup")},
            "firewall": self._firewall("/cluster"),
        }

    def members(self, pool: str) -> list[str]:
        """Return the IDs of the guests and storages in a pool."""
        rows = self.cluster.get("/pools", poolid=pool)[0]["members"]
        return sorted({str(row.get("vmid") or row["storage"]) for row in rows})

    def in_maintenance(self, node: str) -> bool:
        rows = self.cluster.get("/cluster/ha/status/current")
        return any(row["type"] == "lrm" and row["node"] == node and "maintenance" in row["status"] for row in rows)

    def boot_id(self, node: str) -> str:
        return self.cluster.run(node, "cat", "/proc/sys/kernel/random/boot_id").decode()


def differences(found: Any, expected: Any, place: str = "") -> Iterator[str]:
    """Return one line for each value that differs."""
    if isinstance(found, Guest) and isinstance(expected, Guest):
        found, expected = asdict(found), asdict(expected)
    if isinstance(found, dict) and isinstance(expected, dict):
        for key in found | expected:
            yield from differences(found.get(key), expected.get(key), f"{place} {key}")
    elif found != expected:
        yield f"{place.strip()}: {found!r}, expected {expected!r}"


def dataset_path(dataset: str) -> str:
    return f"/{dataset}/mark" if "subvol-" in dataset.rpartition("/")[2] else f"/dev/zvol/{dataset}"


def is_on_lvm(path: str) -> bool:
    return path.startswith("/dev/") and not path.startswith("/dev/zvol/")


def _normalize(row: Mapping[str, Any]) -> dict[str, list[str]]:
    """Proxmox VE prints lists in any order, and the digest is that of the whole file."""
    return {key: sorted(str(value).split(",")) for key, value in row.items() if key not in {"digest", "next-run"}}
